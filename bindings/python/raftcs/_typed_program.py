"""Runs typed services over channels (docs/extend/plugin-protocol.md), embedded or as a program."""
from __future__ import annotations

import hashlib
import io
import struct
import sys
import threading
import traceback
from ctypes import byref, c_size_t, c_void_p, string_at
from pathlib import Path
from typing import Any, Callable, Dict, Iterable, List, Optional, Tuple

from . import _ffi, errors
from ._breakpoint import breakpoint_advice
from ._compiled_codec import fast_parse
from ._library import api
from ._plugin_code import (is_plugin_file, method_files, pin_zipapp, program_files,
                           reads_beside_itself)
from ._table_ffi import SM_TABLES
from ._table_service import TableType
from ._typed_definition import Definition, definition_of
from ._typed_replica import PART_BYTES, RESULT_BYTES_MAX, Context, Replica
from .config import raise_error
from .msgpack import pack

HOOKS = {"on_session_start": 1, "on_session_end": 2, "on_timer": 8, "on_index_jump": 16}
HAS_DIGEST, BEGIN_HIGHEST, EARLY_REPLIES, TYPED = 8, 16, 32, 1024
DIGEST_KIND = 2 << 32
LAYOUT_MASK, LAYOUT_SHIFT = 0x7FFFFF, 40
LOG_WARNING = 3
LOG_ERROR = 4
FOREVER = -1
_DONE_HEAD = b"\x95\xa4done\x00\xdd"  # ["done", 0, [ and then a count of 32 bits
_reply_head = struct.Struct(">BBIBIBI").pack  # [entry, app_code, and the payload's length


class Aborted(BaseException):
    """The node ended the call. Not an Exception, so that a method does not swallow it."""

    def __init__(self, status: int) -> None:
        super().__init__(status)
        self.status = status


def _check(status: int) -> None:
    if status != _ffi.OK:
        raise Aborted(status)


class Channel:
    def __init__(self, handle: c_void_p) -> None:
        self._handle = handle

    def send(self, message: bytes) -> None:
        _check(api.raftcs_channel_send(self._handle, message, len(message)))

    def receive(self) -> Any:
        data, size = c_void_p(), c_size_t()
        _check(api.raftcs_channel_receive(self._handle, FOREVER, byref(data), byref(size)))
        return fast_parse(string_at(data, size.value))

    def ask(self, *question: Any) -> Any:
        self.send(pack(question))
        return self.receive()[1]


class _Sink(io.RawIOBase):
    def __init__(self, consume: Callable[[bytes], None]) -> None:
        self._consume = consume

    def writable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        part = bytes(data[:PART_BYTES])
        self._consume(part)
        return len(part)


class _Source(io.RawIOBase):
    def __init__(self, channel: Channel) -> None:
        self._parts = iter(lambda: channel.ask("read") or b"", b"")
        self._part = io.BytesIO()

    def readable(self) -> bool:
        return True

    def readinto(self, room: Any) -> int:
        count = self._part.readinto(room)
        if count == 0:
            part = next(self._parts, b"")
            if isinstance(part, int):
                raise Aborted(part)
            self._part = io.BytesIO(part)
            count = self._part.readinto(room)
        return count


class Instance:
    """Answers the calls on one channel. The method on_NAME handles the call NAME."""

    _replica: Replica

    def __init__(self, channel: Channel, definitions: Dict[bytes, Definition]) -> None:
        self._channel = channel
        self._definitions = definitions

    def run(self) -> None:
        while True:
            name, *arguments = self._channel.receive()
            try:
                done = getattr(self, "on_" + name.decode())(*arguments) or self._done()
            except Aborted as aborted:
                done = pack(["done", aborted.status])
            except BaseException as error:  # sys.exit() in a method is a failure like any other
                done = self._failed(error)
            self._channel.send(done)

    def _failed(self, error: BaseException) -> bytes:
        place = traceback.extract_tb(error.__traceback__)[-1]
        reason = f"{type(error).__name__}: {error} ({Path(place.filename).name}:{place.lineno})"
        reason += breakpoint_advice(error, "raftcs.TestCluster")
        trace = traceback.format_exc().rstrip()
        self._channel.send(pack(["log", LOG_ERROR, trace.encode(errors="replace")]))
        return pack(["done", _ffi.ERR_PLUGIN_FAILED, [], None, 0, reason.encode(errors="replace")])

    def _done(self, replies: Iterable[Tuple[int, bytes]] = (), digest: int = 0) -> bytes:
        parts, size = [], 0
        for entry, (code, reply) in enumerate(replies):
            size += len(reply)
            if size > RESULT_BYTES_MAX:  # a message has a size limit
                _check(self._channel.ask("reply", entry, code, reply))
            else:
                parts.append(_reply_head(0x93, 0xCE, entry, 0xCE, code, 0xC6, len(reply)) + reply)
        return b"".join([_DONE_HEAD, len(parts).to_bytes(4, "big"), *parts,
                         pack(self._replica.next_timer_ns()), pack(digest)])

    def on_create(self, type_id: bytes, *_: Any) -> None:
        channel = self._channel

        def push(session: int, payload: bytes) -> bool:
            status: int = channel.ask("push", session, payload)
            if status not in (_ffi.ERR_BUSY, _ffi.ERR_TOO_LARGE):
                _check(status)
            return status == _ffi.OK

        self._replica = Replica(self._definitions[type_id], push)

    def on_apply(self, version: int, time_ns: int, commands: List[Any], *_: Any) -> bytes:
        replica = self._replica
        return self._done(
            replica.call(each[2], version, Context(replica, version, time_ns, each[1], each[0]))
            for each in commands)

    def on_query(self, version: int, _time: int, _session: int, payload: bytes, *_: Any) -> bytes:
        return self._done([self._replica.call(payload, version, None)])

    def on_timer(self, version: int, time_ns: int, *_: Any) -> None:
        self._replica.run_timers(Context(self._replica, version, time_ns))

    def on_session_started(self, version: int, time_ns: int, session: int, *_: Any) -> None:
        self._replica.state.on_session_start(Context(self._replica, version, time_ns, session))

    def on_session_ended(self, version: int, time_ns: int, session: int, *_: Any) -> None:
        self._replica.state.on_session_end(Context(self._replica, version, time_ns, session))

    def on_leap(self, _version: int, index: int, *_: Any) -> None:
        self._replica.state.on_index_jump(index)

    def on_snapshot(self, *_: Any) -> None:
        self._write_snapshot(lambda part: _check(self._channel.ask("write", part)))
        if codec := self._replica.codec:
            for warning in codec.new_warnings():
                self._channel.send(pack(["log", LOG_WARNING, warning.encode()]))

    def on_digest(self, *_: Any) -> bytes:
        digest = hashlib.sha256()
        self._write_snapshot(digest.update, is_digest=True)
        return self._done(digest=int.from_bytes(digest.digest()[:8], "little"))

    def on_restore(self, snapshot_version: int, *_: Any) -> None:
        self._replica.read_snapshot(io.BufferedReader(_Source(self._channel)), snapshot_version)

    def _write_snapshot(self, consume: Callable[[bytes], None], is_digest: bool = False) -> None:
        with _Sink(consume) as sink:  # closed first, so that nothing is flushed after a failure
            out = io.BufferedWriter(sink, PART_BYTES)
            self._replica.write_snapshot(out, is_digest)
            out.close()


class Program:
    """The services that one program or embedded server offers."""

    def __init__(self, classes: Iterable[type], version: Optional[str]) -> None:
        definitions = [definition_of(cls) for cls in classes]
        if not definitions:
            raise TypeError("name at least one service class")
        self._name = definitions[0].id.rpartition(".")[2]
        self._offers = {each.id: _offer(each) for each in definitions}
        self._definitions = {each.id.encode(): each for each in definitions if not each.tables}
        self.table_types = [TableType.of(each).address for each in definitions if each.tables]
        self._version = version or _source_hash(method_files(definitions))

    def _hello(self, ids: Iterable[str]) -> bytes:
        return pack(["hello", 1, self._name, self._version, [self._offers[each] for each in ids]])

    def connect(self, address: str) -> None:
        handle, error = c_void_p(), c_void_p()
        types = (c_void_p * len(self.table_types))(*self.table_types)
        status = api.raftcs_tables_serve(address.encode(), types, len(types),
                                         self._version.encode(), byref(error))
        if status != _ffi.ERR_UNSUPPORTED:
            return raise_error(status, error)
        hello = self._hello(self._offers)
        raise_error(api.raftcs_channel_connect(address.encode(), hello, len(hello),
                                               byref(handle), byref(error)), error)
        self._run(handle)

    def register(self, server: c_void_p) -> None:
        """Its threads end when the server stops."""
        handle, error = c_void_p(), c_void_p()
        for each in self.table_types:
            raise_error(api.raftcs_server_register_sm_with(server, each, None,
                                                           self._version.encode(), byref(error)),
                        error)
        if not self._definitions:
            return
        hello = self._hello(each.id for each in self._definitions.values())
        raise_error(api.raftcs_server_register_program(server, hello, len(hello),
                                                       byref(handle), byref(error)), error)
        threading.Thread(target=self._accept, args=(handle,), name="raftcs-accept",
                         daemon=True).start()

    def _accept(self, program: c_void_p) -> None:
        threads: List[threading.Thread] = []
        while api.raftcs_program_accept(program, FOREVER, byref(handle := c_void_p())) == _ffi.OK:
            threads = [each for each in threads if each.is_alive()]
            threads.append(threading.Thread(target=self._run, args=(handle,),
                                            name="raftcs-service", daemon=True))
            threads[-1].start()
        for each in threads:
            each.join()
        api.raftcs_program_destroy(program)

    def _run(self, handle: c_void_p) -> None:
        try:
            Instance(Channel(handle), self._definitions).run()
        except Aborted as aborted:
            if aborted.status != _ffi.ERR_CLOSED:
                errors.check(aborted.status)
        finally:
            api.raftcs_channel_destroy(handle)


def _offer(service: Definition) -> List[Any]:
    if service.tables:
        return [service.id, 0, SM_TABLES, 1, 1, 1, 1, 0]
    # A state that cannot be snapshotted is an error now, not later.
    codec = Replica(service, lambda _session, _payload: False).codec
    layout = (codec.layout_hash() & LAYOUT_MASK | 1) << LAYOUT_SHIFT if codec else 0
    calls = sum(bit for hook, bit in HOOKS.items() if hasattr(service.cls, hook))
    flags = TYPED | BEGIN_HIGHEST | (HAS_DIGEST if service.compare else 0)
    return [service.id, calls, flags | (EARLY_REPLIES if service.early_replies else 0),
            1, service.version, 1, service.snapshot_version,
            layout + DIGEST_KIND + service.snapshot_version, 0,
            b" ".join(name for name, each in service.methods.items() if each.is_subscription)]


def _source_hash(files: Iterable[Path]) -> str:
    """Changes when the code is corrected, so that the node retries a command that crashed it."""
    sources = sorted(path.read_bytes() for path in files)
    return hashlib.sha256(b"".join(sources)).hexdigest()[:12]


def serve(*services: type, version: Optional[str] = None) -> None:
    """Runs these service classes for the node that started this program, NAME.run in its plugins
    directory. `version` identifies the code; the default is a hash of its source files."""
    tabled = [each for each in map(definition_of, services) if each.tables]
    if tabled:
        files = program_files([definition_of(cls) for cls in services])
        version = version or _source_hash(files)
        if not all(map(is_plugin_file, files)) or reads_beside_itself(files, tabled):
            for each in tabled:
                TableType.of(each).declare_other_files()
    program = Program(services, version)
    if len(sys.argv) < 2:
        raise SystemExit("This program is a raftcs plugin. Install it as NAME.run in a plugins "
                         "directory, and try it with: raftcs dev --plugins DIRECTORY")
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # so that print() reaches the node's log
    pin_zipapp()
    program.connect(sys.argv[1])
