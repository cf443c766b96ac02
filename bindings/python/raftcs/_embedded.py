"""Runs a query of an embedded table service on the calling thread, without the client's queue."""
from __future__ import annotations

from ctypes import byref, c_void_p
from typing import Any, List, Optional, Tuple

from . import _ffi
from ._base import Bytes, name_of, payload_of, reply_of
from ._callback import raise_escaped
from ._declared import CALL_ON_CALLER
from ._direct import MEMORY, event_destroy, event_info, query_wait, word
from ._events import INFO_BYTES, Reply, copy_event, fields_of

# The output parameters of queries that have ended, each with its byref(). New ones cost 0.5 µs.
_idle: List[Tuple[c_void_p, Any, _ffi.EventInfo, Any]] = []


def on_caller(options: _ffi.CallOptions) -> Any:
    """The byref() of a copy with which the library refuses a query that it would have to send.
    Ctrl-C could not end the wait for that one."""
    copy = _ffi.CallOptions.from_buffer_copy(options)
    copy.flags = CALL_ON_CALLER
    return byref(copy)


def query_on_caller(client: c_void_p, service: str, query: Bytes, options: Any) -> Optional[Reply]:
    """`options` is from on_caller(). None: the query has not run, and must be sent as usual."""
    raw = query if type(query) is bytes else payload_of(query)
    try:
        event, to_event, info, to_info = outputs = _idle.pop()
    except IndexError:
        event, info = c_void_p(), _ffi.EventInfo(INFO_BYTES)
        _, to_event, _, to_info = outputs = event, byref(event), info, byref(info)
    try:
        if query_wait(client, name_of(service), raw, word(len(raw)), options, to_event):
            return None
        event_info(event, to_info)
        _, _, status, _, app_code, _, _, op_id, index, data, size, _ = fields_of(info)
        if status:
            raise_escaped()
            return reply_of(copy_event(event, info))
        return tuple.__new__(Reply, (MEMORY[data:data + size], app_code, index, op_id))
    finally:
        event_destroy(event)
        event.value = None
        _idle.append(outputs)
