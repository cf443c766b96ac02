"""Cheap access to the library, for the code that runs once for each command or query.

With declared argument types, ctypes spends 0.1 µs on each argument. These functions declare none,
so every argument must already have its C form: bytes, None, a c_void_p, a byref(), an int for a
32-bit parameter, or a word() for a 64-bit one. A plain int would be truncated to 32 bits.
"""
from __future__ import annotations

import sys
from ctypes import CFUNCTYPE, PYFUNCTYPE, c_char, c_int32, c_void_p
from typing import Any, Callable

from ._library import api

word: Callable[[int], Any] = c_void_p.from_param
WORDS = tuple(map(word, range(1024)))  # indexing is much cheaper than a call
# The address space. MEMORY[a:a + n] is string_at(a, n) without a foreign call.
MEMORY: Any = (c_char * sys.maxsize).from_address(0)

# These never wait and never call Python, so they keep the interpreter's lock. Releasing it
# would switch to the thread that runs the methods, and back, for each command.
submit: Callable[..., int] = PYFUNCTYPE(c_int32)(("raftcs_client_submit", api.library))
event_info: Callable[..., int] = PYFUNCTYPE(c_int32)(("raftcs_event_info", api.library))
event_destroy: Callable[..., None] = PYFUNCTYPE(None)(("raftcs_event_destroy", api.library))
destroy_batch: Callable[..., None] = PYFUNCTYPE(None)(("raftcs_event_destroy_batch", api.library))

next_batch: Callable[..., int] = CFUNCTYPE(c_int32)(("raftcs_queue_next_batch", api.library))
query: Callable[..., int] = CFUNCTYPE(c_int32)(("raftcs_client_query", api.library))
query_wait: Callable[..., int] = CFUNCTYPE(c_int32)(("raftcs_client_query_wait", api.library))
query_attended: Callable[..., int] = CFUNCTYPE(c_int32)(
    ("raftcs_client_query_attended", api.library))
