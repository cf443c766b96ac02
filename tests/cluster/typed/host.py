"""Calls a state machine through raftcs_plugin.h, without a cluster: the test sets the time."""
import io
import struct
from ctypes import (CFUNCTYPE, POINTER, addressof, byref, c_int32, c_int64, c_uint32, c_uint64,
                    c_void_p, cast, create_string_buffer, memmove, string_at)
from typing import Any

from raftcs._library import api
from raftcs.config import raise_error
from raftcs.msgpack import pack, unpack

FUNCTIONS = ('create destroy apply query session_started session_ended snapshot_begin '
             'snapshot_write snapshot_end restore digest extension next_timer_ns timer').split()
Reply = tuple[int, bytes]


class Failed(Exception):
    """The state machine returned a status."""


def open_plugin(path: str) -> c_void_p:
    plugin, error = c_void_p(), c_void_p()
    raise_error(api.raftcs_plugin_open(path.encode(), byref(plugin), byref(error)), error)
    return plugin


class Machine:
    def __init__(self, plugin: c_void_p, number: int, version: int) -> None:
        self.version = version
        self.time_ns = 1_000_500_000
        self.pushes: list[tuple[int, Any]] = []
        self._kept: list[Any] = []
        self._replies: dict[int, Reply] = {}
        self._log: list[bytes] = []
        table = (c_uint64 * 18).from_address(api.raftcs_plugin_type(plugin, number))
        self._functions = dict(zip(FUNCTIONS, table[4:]))
        log = self._callback(lambda _, *text: self._log.append(string_at(*text)), c_int32)
        host = self._struct('IQQQ', 3, 0, log, self._keep(CFUNCTYPE(c_void_p)(lambda: None)))
        self._sink = self._struct('IQQQ', 0, 0, self._callback(self._reply, c_uint32, c_int32),
                                  self._callback(self._push, c_uint64))
        self._sm = c_void_p()
        self._must('create', host, self._struct('IQ', version, self._bytes(b'test')),
                   byref(self._sm))

    def _keep(self, value: Any) -> Any:
        self._kept.append(value)
        return cast(value, c_void_p).value

    def _bytes(self, data: bytes) -> int:
        return self._keep(create_string_buffer(data))

    def _struct(self, form: str, *values: int) -> int:
        return self._bytes(struct.pack('I' + form, struct.calcsize('I' + form), *values))

    def _callback(self, function: Any, *before: Any, after: Any = ()) -> int:
        """Takes its own struct, `before`, a pointer, a length and `after`, and returns OK."""
        kind = CFUNCTYPE(c_int32, c_void_p, *before, c_void_p, c_uint64, *after)
        return self._keep(kind(lambda _, *values: function(*values) or 0))

    def _call(self, name: str, result: Any, *values: Any) -> Any:
        return CFUNCTYPE(result, *[c_void_p] * len(values))(self._functions[name])(*values)

    def _must(self, name: str, *values: Any) -> None:
        if status := self._call(name, c_int32, *values):
            raise Failed(f'{status}: ' + b' '.join(self._log).decode(errors='replace'))

    def _reply(self, entry: int, code: int, data: int, size: int) -> None:
        self._replies[entry] = (code, string_at(data, size))

    def _push(self, session: int, data: int, size: int) -> None:
        self.pushes.append((session, unpack(string_at(data, size))))

    def _payload(self, call: Any) -> tuple[int, int]:
        raw = call if isinstance(call, bytes) else pack(call)
        return self._bytes(raw), len(raw)

    def apply(self, *calls: Any) -> list[Reply]:
        commands = b''.join(struct.pack('4Q', 7, 3, *self._payload(call)) for call in calls)
        self._must('apply', self._sm, self._struct(
            'IIIqQ', 32, len(calls), self.version, self.time_ns, self._bytes(commands)), self._sink)
        return [self._replies.pop(entry) for entry in range(len(calls))]

    def query(self, call: Any) -> Reply:
        self._must('query', self._sm, self._struct(
            'IQqQQ', self.version, 0, self.time_ns, *self._payload(call)), self._sink)
        return self._replies.pop(0)

    def session(self, hook: str, session: int) -> None:
        reason = hook == 'session_ended'
        self._must(hook, self._sm, self._struct(
            'iQq40xIi', reason, session, self.time_ns, self.version, 1), self._sink)

    def leap(self, index: int) -> None:
        functions = self._call('extension', c_void_p, self._sm, b'raftcs.leap/1')
        self._functions['leap'] = c_uint64.from_address(functions + 8).value
        self._must('leap', self._sm, self._struct('IQ', self.version, index))

    def next_timer_ns(self) -> int:
        return self._call('next_timer_ns', c_int64, self._sm)

    def timer(self, time_ns: int) -> None:
        self._must('timer', self._sm, self._struct('Iq', self.version, time_ns), self._sink)

    def digest(self) -> int:
        return self._call('digest', c_uint64, self._sm)

    def snapshot(self) -> bytes:
        parts, state = [], c_void_p()
        write = self._callback(lambda *part: parts.append(string_at(*part)))
        self._must('snapshot_begin', self._sm, addressof(state))
        self._must('snapshot_write', self._sm, state, self._struct('IQQ', 0, 0, write))
        self._call('snapshot_end', None, self._sm, state)
        return b''.join(parts)

    def restore(self, snapshot: bytes, snapshot_version: int = 1) -> 'Machine':
        source = io.BytesIO(snapshot)

        def read(room: int, size: int, count: Any) -> None:
            part = source.read(size)
            memmove(room, part, len(part))
            count[0] = len(part)

        self._must('restore', self._sm, self._struct('IQ', snapshot_version, 7),
                   self._struct('IQQ', 0, 0, self._callback(read, after=[POINTER(c_uint64)])))
        return self

    def destroy(self) -> None:
        self._call('destroy', None, self._sm)
