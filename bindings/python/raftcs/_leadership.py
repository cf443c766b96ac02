"""Runs a function once for each term in which an embedded server leads."""
from __future__ import annotations

import threading
from typing import Callable, List, Optional, Tuple

LeaderFunction = Callable[[int, threading.Event], None]


class Leadership:
    """The server calls these methods with its mailbox locked."""

    def __init__(self) -> None:
        self._functions: List[LeaderFunction] = []
        self._term: Optional[Tuple[int, threading.Event]] = None

    def add(self, function: LeaderFunction) -> None:
        self._functions.append(function)
        self._run(function)

    def started(self, term: int) -> None:
        self._term = (term, threading.Event())
        for function in self._functions:
            self._run(function)

    def stopped(self) -> None:
        if self._term is not None:
            self._term[1].set()
        self._term = None

    def _run(self, function: LeaderFunction) -> None:
        if self._term is not None:
            threading.Thread(target=function, args=self._term, name="raftcs-leader",
                             daemon=True).start()
