"""Runs outside suites on SQLite and on raftcs; scripts/sql-suites.sh starts it.

Fails if an outcome differs and differences.txt lacks it, or if a line there no longer applies.
"""
import collections
import json
import os
import pathlib
import subprocess
import sys
from typing import Dict, List

import differences
from rig.cluster import Cluster

HERE = pathlib.Path(__file__).parent
# Those that test the database layer, not forms, templates and the like.
DJANGO_MODULES = """
    aggregation aggregation_regress annotations backends basic bulk_create constraints
    custom_columns custom_lookups custom_pk datatypes dates datetimes db_functions db_utils defer
    delete delete_regress expressions expressions_case expressions_window extra_regress
    filtered_relation fixtures force_insert_update get_or_create indexes inspectdb introspection
    lookup m2m_through many_to_many many_to_one migrations model_fields model_indexes
    model_inheritance model_regress multiple_database null_queries one_to_one or_lookups ordering
    prefetch_related queries raw_query reserved_names schema select_for_update select_related
    string_lookup timezones transaction_hooks transactions update update_only_fields""".split()


def run(work: pathlib.Path, suite: str, tests: List[str], endpoints: str = "") -> Dict[str, str]:
    """Returns the outcomes by test. Without endpoints the database is SQLite."""
    stem = work / f"{suite}-on-{'raftcs' if endpoints else 'sqlite'}"
    log, outcomes = stem.with_suffix(".log"), stem.with_suffix(".json")
    outcomes.unlink(missing_ok=True)
    environment = {**os.environ, "SUITE_OUTCOMES": str(outcomes), "RAFTCS_ENDPOINTS": endpoints,
                   "PYTHONPATH": f"{work / suite}:{os.environ['PYTHONPATH']}"}
    if not endpoints:
        del environment["RAFTCS_ENDPOINTS"]
    command = [str(HERE / "cpython_runner.py"), *tests]
    if suite == "django":
        command = ["tests/runtests.py", "--settings=django_settings", "--parallel=1", "--noinput",
                   *(tests or DJANGO_MODULES)]
    with log.open("w") as output:
        subprocess.run([sys.executable, *command], cwd=work / suite, env=environment, check=False,
                       stdout=output, stderr=subprocess.STDOUT)
    found: Dict[str, str] = json.loads(outcomes.read_text()) if outcomes.exists() else {}
    if not found:
        sys.exit(f"the suite did not run to its end: see {log}")
    print(f"{stem.name}: {dict(collections.Counter(found.values()))}, see {log}", flush=True)
    return found


def main(work: pathlib.Path, suites: List[str], tests: List[str]) -> int:
    if not set(suites) <= {"cpython", "django"}:
        sys.exit("usage: sql-suites.sh [django|cpython [TEST...]]")
    found = []
    for suite in suites:
        with Cluster(1) as cluster:
            on_raftcs = run(work, suite, tests, cluster.endpoints)
        listed = [line for line in differences.read() if line.suite == suite]
        found += differences.surprises(listed, run(work, suite, tests), on_raftcs, not tests)
    print("\n".join(found) or "all differences are listed")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]), sys.argv[2:3] or ["cpython", "django"], sys.argv[3:]))
