"""Settings for Django's runtests.py: on raftcs if RAFTCS_ENDPOINTS is set, else on SQLite."""
import os

DATABASES = {
    alias: {"ENGINE": "raftcs.frameworks.django", "NAME": alias}
    if "RAFTCS_ENDPOINTS" in os.environ else {"ENGINE": "django.db.backends.sqlite3"}
    for alias in ("default", "other")}
SECRET_KEY = "for tests"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
TEST_RUNNER = "django_runner.Runner"
