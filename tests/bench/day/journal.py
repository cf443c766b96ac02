"""The records of a run, one JSON object a line. The verdict and the plot need nothing else."""
import json
import time
from collections import defaultdict
from pathlib import Path
from typing import Any, TextIO

Record = dict[str, Any]
Records = dict[str, list[Record]]  # by kind


class Journal:
    def __init__(self, file: TextIO) -> None:
        self.file = file
        self.begun_s = time.monotonic()

    def now_s(self) -> float:
        return time.monotonic() - self.begun_s

    def write(self, kind: str, **fields: Any) -> None:
        record = {'kind': kind, 'at_s': round(self.now_s(), 3), **fields}
        print(json.dumps(record), file=self.file, flush=True)


def read(path: Path) -> Records:
    records: Records = defaultdict(list)
    # A run in progress may have written only a part of its last line.
    for record in map(json.loads, path.read_text().split('\n')[:-1]):
        records[record['kind']].append(record)
    return records
