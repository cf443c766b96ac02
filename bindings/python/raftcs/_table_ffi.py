"""The structs of raftcs_tables.h, and the one of raftcs_plugin.h that offers a table service."""
from __future__ import annotations

from ctypes import (CFUNCTYPE, POINTER, PYFUNCTYPE, Structure, c_char_p, c_int32, c_int64, c_size_t,
                    c_uint32, c_uint64, c_void_p)

SM_TABLES = 64
QUERY_ON_CALLER = 1
LOADS_FILES = 2
EXTENSION = b"raftcs.tables/1"
TIMER_AFTER, TIMER_AT = 0, 1
ORIGIN_UNKNOWN, ORIGIN_NONE = 0, 1
FETCH_KEYS, FETCH_ROWS, FETCH_PICKLE, FETCH_ONE = 1, 2, 4, 8


class RowBatch(Structure):
    _fields_ = [("struct_size", c_uint32), ("flags", c_uint32), ("rows_max", c_uint32),
                ("count", c_uint32), ("values", c_void_p), ("values_len", c_size_t),
                ("last_key", c_void_p), ("last_key_len", c_size_t),
                ("first_origin", c_uint64), ("has_ended", c_uint64), ("scan", c_uint64)]


class Range(Structure):
    _fields_ = [("struct_size", c_uint32), ("reverse", c_uint32),
                ("start", c_char_p), ("start_len", c_size_t),
                ("stop", c_char_p), ("stop_len", c_size_t),
                ("prefix", c_char_p), ("prefix_len", c_size_t)]


_KEY = (c_int32, c_void_p, c_uint32, c_char_p, c_size_t)
_DIRECT = PYFUNCTYPE(c_int32)  # takes its arguments as the functions of _direct.py do


# The functions never block, so they keep the interpreter's lock.
class Txn(Structure):
    _fields_ = [
        ("struct_size", c_uint32), ("method", c_uint32), ("host", c_void_p), ("context", c_void_p),
        ("index", c_uint64), ("session", c_uint64), ("now_ms", c_int64), ("caller", c_char_p),
        ("argument_count", c_size_t), ("arguments", c_void_p),
        ("argument_array", c_void_p), ("argument_array_len", c_size_t),
        ("get", _DIRECT),
        ("put", _DIRECT),
        ("erase", PYFUNCTYPE(*_KEY)),
        ("count", PYFUNCTYPE(c_int32, c_void_p, c_uint32, POINTER(c_uint64))),
        ("scan", _DIRECT),
        ("set_timer", PYFUNCTYPE(c_int32, c_void_p, c_char_p, c_size_t, c_int32, c_int64)),
        ("cancel_timer", PYFUNCTYPE(c_int32, c_void_p, c_char_p, c_size_t)),
        ("push", PYFUNCTYPE(c_int32, c_void_p, c_uint64, c_char_p, c_size_t)),
        ("reply", _DIRECT),
        ("refuse", PYFUNCTYPE(c_int32, c_void_p, c_int32, c_char_p, c_size_t)),
        ("fail", PYFUNCTYPE(c_int32, c_void_p, c_char_p, c_size_t)),
        ("get_row", _DIRECT),
        ("put_row", _DIRECT),
        ("fetch", _DIRECT),
        ("note", PYFUNCTYPE(c_int32, c_void_p, c_char_p, c_size_t)),
        ("value", c_void_p), ("push_value", c_void_p), ("user", c_char_p),
        ("ignores_caller", c_uint64), ("ignores_time", c_uint64),
        ("schedule", PYFUNCTYPE(c_int32, c_void_p, c_char_p, c_size_t, c_int32, c_int64,
                                c_char_p, c_size_t)),
        ("schedule_value", c_void_p), ("capabilities", c_void_p), ("capabilities_len", c_size_t),
        ("session_error", c_char_p), ("relies_on_session", c_uint64),
    ]


Run = CFUNCTYPE(c_int32, c_void_p)
Extension = CFUNCTYPE(c_void_p, c_void_p, c_char_p)


class TableMethod(Structure):
    _fields_ = [("declaration", c_char_p), ("run", Run)]


class TableService(Structure):
    _fields_ = [("struct_size", c_uint32), ("timeout_ms", c_uint32), ("tables", POINTER(c_char_p)),
                ("methods", POINTER(TableMethod)), ("context", c_void_p), ("doc", c_char_p),
                ("flags", c_uint64), ("warnings", c_char_p)]


class SmType(Structure):
    _fields_ = [("struct_size", c_uint32), ("flags", c_uint32), ("id", c_char_p),
                ("snapshot_versions", c_uint32 * 2), ("apply_versions", c_uint32 * 2),
                ("functions", c_void_p * 11), ("extension", Extension)]
