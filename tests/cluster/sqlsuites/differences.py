"""Reads differences.txt, and checks outcomes against it."""
import pathlib
from typing import Dict, List, Mapping, NamedTuple

LIST = pathlib.Path(__file__).with_name("differences.txt")


class Difference(NamedTuple):
    suite: str
    test: str
    reason: str  # the first column of a row in the manual


def read() -> List[Difference]:
    return [Difference(*line.split(maxsplit=2)) for line in LIST.read_text().splitlines()
            if line and not line.startswith("#")]


def surprises(listed: List[Difference], on_sqlite: Mapping[str, str],
              on_raftcs: Mapping[str, str], is_whole: bool) -> List[str]:
    """The differences that are not listed, and the lines that describe none."""
    differing: Dict[str, str] = {}
    for test in sorted({*on_sqlite, *on_raftcs}):
        theirs, ours = on_sqlite.get(test, "absent"), on_raftcs.get(test, "absent")
        if ours == "absent" and any(name.startswith(test + ".") for name in on_raftcs):
            continue  # SQLite skipped the whole class, and its tests are compared by their names
        if theirs != ours and ours != "passed":
            differing[test] = f"{theirs} on SQLite, {ours} on raftcs"
    known = [line.test for line in listed]
    return [*(f"not listed: {test} ({how})" for test, how in differing.items()
              if test not in known),
            *(f"listed, but does not differ: {test}" for test in known
              if test not in differing and (is_whole or test in on_sqlite))]
