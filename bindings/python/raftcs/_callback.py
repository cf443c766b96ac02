"""Lets the library call Python cheaply on its own threads, and safely on the caller's."""
from __future__ import annotations

import operator
import signal
import sys
import threading
import traceback
from ctypes import pythonapi
from types import FrameType
from typing import Any, Callable, Dict, Generator, Iterable, Tuple

from . import _ffi

_escaped = threading.local()


class Callback(threading.local):
    """Wraps `run` for a ctypes callback. If `run` raises, the callback returns PLUGIN_FAILED, and
    raise_escaped() raises the exception later on the same thread.

    A signal that arrives while the library runs is handled at the start of the next Python
    function, before any `try`. ctypes would print the KeyboardInterrupt, drop it, and return an
    undefined status. So the callback starts no function: it resumes a generator that is already
    inside a `try`. Each thread has its own."""

    __call__: Any = property(operator.attrgetter("enter"))

    def __init__(self, run: Callable[[int], int]) -> None:
        """Runs once on each thread."""
        # On a thread of the library, ctypes would create and delete a thread state for each call,
        # which costs more than most methods. This reference keeps it. It is never released, so a
        # worker that exits leaves one page of memory behind.
        pythonapi.PyGILState_Ensure()
        calls = _calls(run, self.__dict__)
        self.resume = calls.send
        next(calls)


def _calls(run: Callable[[int], int], state: Dict[str, Any]) -> Generator[int, int, None]:
    status = _ffi.OK
    while True:
        try:
            while True:
                state["enter"] = state["resume"]
                argument = yield status
                state["enter"] = run  # a nested call cannot resume a running generator
                status = run(argument)
        except BaseException as error:
            state["enter"] = run
            if isinstance(error, GeneratorExit):
                return
            # Omits this frame, because traceback.clear_frames() would close the generator.
            error.__traceback__ = error.__traceback__ and error.__traceback__.tb_next
            _escaped.error, status = error, _ffi.ERR_PLUGIN_FAILED


def raise_escaped() -> None:
    """Call this when a function of the library that may run a callback has failed."""
    error = vars(_escaped).pop("error", None)
    if error is not None:
        raise error


def is_interrupt(error: BaseException) -> bool:
    """Whether Ctrl-C or a signal handler has raised `error`, and not the code that was running."""
    return _is_main_thread() and (isinstance(error, KeyboardInterrupt)
                                  or _has_handler(traceback.walk_tb(error.__traceback__)))


def is_in_signal_handler() -> bool:
    return _is_main_thread() and _has_handler(traceback.walk_stack(sys._getframe()))


def _is_main_thread() -> bool:
    return threading.get_ident() == threading.main_thread().ident


def _has_handler(frames: Iterable[Tuple[FrameType, int]]) -> bool:
    codes = []
    for handler in filter(callable, map(signal.getsignal, signal.valid_signals())):
        function: Any = getattr(handler, "func", handler)  # of a functools.partial
        codes += [getattr(each, "__code__", None) for each in (function, function.__call__)]
    return any(frame.f_code in codes for frame, _ in frames)
