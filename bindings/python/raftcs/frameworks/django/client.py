"""`manage.py dbshell` opens the shell of `raftcs sql`."""
from __future__ import annotations

from typing import Any, Dict, List, Sequence, Tuple

from django.db.backends.base import client  # type: ignore[import]


class DatabaseClient(client.BaseDatabaseClient):  # type: ignore[misc]
    """SQLite's client would create a local file with the name of the service."""

    executable_name = "raftcs"

    @classmethod
    def settings_to_cmd_args_env(cls, settings_dict: Dict[str, Any],
                                 parameters: Sequence[str]) -> Tuple[List[str], None]:
        """Without HOST, the command line finds the servers as it usually does."""
        config = settings_dict["OPTIONS"].get("config", settings_dict["HOST"])
        if config and not isinstance(config, str):
            raise NotImplementedError("dbshell needs the servers' addresses as a string in HOST. "
                                      "Run 'raftcs sql' with your settings instead.")
        endpoints = ["-e", config] if config else []
        service = ["-s", str(settings_dict["NAME"])]
        return [cls.executable_name, *endpoints, "sql", *service, *parameters], None
