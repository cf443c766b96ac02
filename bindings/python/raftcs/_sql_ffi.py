"""Made by bindings/gen/generate.py from raftcs_sql.h: do not edit."""
from ctypes import (CDLL, POINTER, Structure, c_char_p, c_int32, c_int64, c_size_t,
                    c_uint32, c_uint64, c_void_p)
from typing import Any, Callable, Dict, Tuple

# enum raftcs_sql_code
SQL_OK = 0
SQL_ERROR = 1
SQL_ABORT = 4
SQL_BUSY = 5
SQL_NOMEM = 7
SQL_INTERRUPT = 9
SQL_TOOBIG = 18
SQL_CONSTRAINT = 19
SQL_MISMATCH = 20
SQL_MISUSE = 21
SQL_RANGE = 25
SQL_ROW = 100
SQL_DONE = 101
SQL_CONFLICT = 517

# enum raftcs_sql_type
SQL_INTEGER = 1
SQL_FLOAT = 2
SQL_TEXT = 3
SQL_BLOB = 4
SQL_NULL = 5

# enum raftcs_sql_change_kind
SQL_CHANGE_NONE = 0
SQL_CHANGE_INSERT = 1
SQL_CHANGE_UPDATE = 2
SQL_CHANGE_DELETE = 3
SQL_CHANGE_LOST = 4

# enum raftcs_sql_next
SQL_NEXT_DONE = 0
SQL_NEXT_COMMAND = 1
SQL_NEXT_QUERY = 2

# enum raftcs_sql_saw
SQL_SAW_END = 1
SQL_SAW_LAST_ID = 2
SQL_SAW_CHANGES = 4
SQL_SAW_ENOUGH = 8
SQL_SAW_CHANGES_LATER = 16
SQL_SAW_LAST_ID_LATER = 32
SQL_SAW_BATCH = 64

# enum raftcs_sql_mode
SQL_MODE_ATOMIC = 0
SQL_MODE_PARTIAL = 1
SQL_MODE_DEFERRED = 2
SQL_MODE_IMPLICIT = 3
SQL_MODE_PEEK = 4

# enum raftcs_sql_follower_next
SQL_FOLLOWER_COMMAND = 1
SQL_FOLLOWER_QUERY = 2
SQL_FOLLOWER_NEWS = 3
SQL_FOLLOWER_CHANGES = 4
SQL_FOLLOWER_FAILED = 5

# enum raftcs_sql_kind
SQL_KIND_COMMAND = 0
SQL_KIND_QUERY = 1
SQL_KIND_SETTING = 2
SQL_KIND_BEGIN = 3
SQL_KIND_BEGIN_LOCKED = 4
SQL_KIND_COMMIT = 5
SQL_KIND_ROLLBACK = 6
SQL_KIND_SAVEPOINT = 7
SQL_KIND_RELEASE = 8
SQL_KIND_ROLLBACK_TO = 9


class SqlChange(Structure):
    _fields_ = [
        ("struct_size", c_uint32),
        ("kind", c_int32),
        ("table", c_char_p),
        ("version", c_int64),
        ("last", c_int64),
    ]


class SqlProtocolOptions(Structure):
    _fields_ = [
        ("struct_size", c_uint32),
        ("flags", c_uint32),
        ("lock_wait_ms", c_int64),
        ("lock_hold_ms", c_int64),
        ("like", c_void_p),
    ]


class SqlTurn(Structure):
    _fields_ = [
        ("struct_size", c_uint32),
        ("next", c_int32),
        ("data", c_void_p),
        ("data_len", c_size_t),
        ("wait_ms", c_int32),
        ("code", c_int32),
        ("outcome", c_int32),
        ("statement", c_uint32),
        ("text", c_char_p),
        ("result", c_uint64),
        ("count", c_uint32),
        ("in_transaction", c_int32),
        ("same", c_void_p),
        ("same_len", c_size_t),
        ("script_changes", c_int64),
        ("total_changes", c_int64),
        ("last_id", c_int64),
        ("first_with_id", c_uint64),
    ]


class SqlFollowerStep(Structure):
    _fields_ = [
        ("struct_size", c_uint32),
        ("next", c_int32),
        ("data", c_void_p),
        ("data_len", c_size_t),
        ("wait_ms", c_int64),
        ("version", c_int64),
        ("has_begun", c_int32),
        ("code", c_int32),
        ("outcome", c_int32),
        ("reserved", c_int32),
        ("text", c_char_p),
    ]


class SqlText(Structure):
    _fields_ = [
        ("struct_size", c_uint32),
        ("kind", c_int32),
        ("text", c_char_p),
        ("text_len", c_size_t),
        ("name", c_char_p),
        ("name_len", c_size_t),
        ("behind", c_size_t),
        ("is_complete", c_int32),
        ("reserved", c_int32),
    ]


# name -> (result, arguments)
FUNCTIONS: Dict[str, Tuple[Any, Tuple[Any, ...]]] = {
    "raftcs_sql_protocol_create":
        (c_int32, (POINTER(SqlProtocolOptions), POINTER(c_void_p),)),
    "raftcs_sql_protocol_destroy":
        (None, (c_void_p,)),
    "raftcs_sql_protocol_run":
        (c_int32, (c_void_p, c_void_p, c_size_t, POINTER(SqlTurn),)),
    "raftcs_sql_protocol_run_with":
        (c_int32, (c_void_p, c_void_p, c_size_t, c_int32, POINTER(SqlTurn),)),
    "raftcs_sql_protocol_more":
        (c_int32, (c_void_p, c_uint64, POINTER(SqlTurn),)),
    "raftcs_sql_protocol_answer":
        (c_int32, (c_void_p, c_int32, c_int32, c_int32, c_void_p, c_size_t, c_char_p,
                   POINTER(SqlTurn),)),
    "raftcs_sql_protocol_saw":
        (c_int32, (c_void_p, c_uint64, c_uint64, c_uint32,)),
    "raftcs_sql_follower_create":
        (c_int32, (c_char_p, c_void_p, c_size_t, c_int64, POINTER(c_void_p),)),
    "raftcs_sql_follower_destroy":
        (None, (c_void_p,)),
    "raftcs_sql_follower_next":
        (c_int32, (c_void_p, POINTER(SqlFollowerStep),)),
    "raftcs_sql_follower_answer":
        (c_int32, (c_void_p, c_int32, c_int32, c_int32, c_void_p, c_size_t, c_char_p,)),
    "raftcs_sql_follower_heard":
        (c_int32, (c_void_p,)),
    "raftcs_sql_follower_lost":
        (c_int32, (c_void_p,)),
    "raftcs_sql_first_statement":
        (c_int32, (c_char_p, c_size_t, POINTER(SqlText),)),
}


class Api:
    """The functions of one loaded library."""

    raftcs_sql_protocol_create: Callable[..., int]
    raftcs_sql_protocol_destroy: Callable[..., None]
    raftcs_sql_protocol_run: Callable[..., int]
    raftcs_sql_protocol_run_with: Callable[..., int]
    raftcs_sql_protocol_more: Callable[..., int]
    raftcs_sql_protocol_answer: Callable[..., int]
    raftcs_sql_protocol_saw: Callable[..., int]
    raftcs_sql_follower_create: Callable[..., int]
    raftcs_sql_follower_destroy: Callable[..., None]
    raftcs_sql_follower_next: Callable[..., int]
    raftcs_sql_follower_answer: Callable[..., int]
    raftcs_sql_follower_heard: Callable[..., int]
    raftcs_sql_follower_lost: Callable[..., int]
    raftcs_sql_first_statement: Callable[..., int]

    def __init__(self, library: CDLL) -> None:
        self.library = library
        for name, (result, arguments) in FUNCTIONS.items():
            function: Any = getattr(library, name, None)
            if function is not None:
                function.restype = result
                function.argtypes = arguments
            setattr(self, name, function)
