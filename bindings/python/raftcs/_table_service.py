"""Offers a class with tables to the library, whose workers call its methods."""
from __future__ import annotations

import datetime
import functools
import inspect
import os
import traceback
from ctypes import POINTER, addressof, c_char_p, cast, sizeof
from pathlib import Path
from threading import get_ident
from typing import Any, Callable, Dict, List, Optional, Sequence, Tuple, Union

from . import _ffi, _table_ffi
from ._breakpoint import breakpoint_advice
from ._callback import Callback, is_interrupt
from ._compiled_codec import arguments_decoder_of, encoder_of, row_encoder_of
from ._direct import MEMORY, word
from ._held_rows import HeldRows
from ._index_checks import check_reads
from ._table import Call, CallFailed, check
from ._table_constants import ADVICE, Constants, Copies, is_cache
from ._table_described import write_untyped
from ._table_ffi import SmType, TableMethod, TableService, Txn
from ._table_page import ResultEncoder
from ._table_values import TableValue, doc_bytes, table_value
from ._typed_definition import Definition, Refused, Task, definition_of, milliseconds
from ._typed_replica import DEADLINE_MAX_MS, Context, When
from ._typed_values import NIL, ValueType
from ._write_barrier import may_bypass
from .msgpack import pack, unpack

HOOKS = {"on_timer": "timer", "on_session_start": "session_start", "on_session_end": "session_end"}
_TRACEBACK_BYTES_MAX = 15_000  # the library would cut off the end, which matters most
_PACKAGE = Path(__file__).parent
_STANDARD_LIBRARY = str(Path(traceback.__file__).parent) + "/"


@functools.lru_cache(maxsize=64)  # a thread reuses one address
def _txn_at(address: int) -> Tuple[Txn, Any]:
    return Txn.from_address(address), word(address)


def _timer_name(name: Any) -> bytes:
    if not isinstance(name, str):
        raise TypeError(f"the name of a timer must be a str, not {type(name).__name__}")
    return name.encode()


def wall_ms(unix_time_s: float) -> float:
    """Truncating the result rounds up, so that no timer is early."""
    return unix_time_s * 1000 + 0.999


def _unix_time_s(when: datetime.datetime, function: str) -> float:
    if when.tzinfo is None:
        raise ValueError(f"{function}() needs a time zone, because the members' own may differ")
    return when.timestamp()


def _clamped_ms(ms: float) -> int:
    return int(max(0, min(ms, DEADLINE_MAX_MS)))


def _task_of(service: type, method: Any) -> Task:
    function = getattr(method, "__func__", method)
    found = [each for each in definition_of(service).tasks if each.function is function]
    if not found:
        raise TypeError(f"cannot schedule {getattr(method, '__name__', method)!r}: pass self.NAME, "
                        f"where NAME is a method of {service.__name__} with @raftcs.task")
    # An alias keeps a former name for the calls that are already scheduled.
    return next((each for each in found if each.name == function.__name__), found[0])


class TableContext(Context):
    __slots__ = ("_call", "_caller", "_now_ms", "_session", "_session_error", "_user")

    def __init__(self, call: Call, txn: Txn) -> None:
        self._call, self._caller, self._user, self.version = call, txn.caller, txn.user, 1
        self.index, self._session, self._now_ms = txn.index, txn.session, txn.now_ms
        self._session_error = txn.session_error

    @property
    def now_ms(self) -> int:
        self._call.saw_time = True
        now_ms: int = self._now_ms
        return now_ms

    @now_ms.setter
    def now_ms(self, now_ms: int) -> None:
        self._now_ms = now_ms

    @property
    def session(self) -> int:
        self._call.saw_caller = self._call.saw_session = True
        if self._session_error:
            raise RuntimeError(self._session_error.decode())
        session: int = self._session
        return session

    @session.setter
    def session(self, session: int) -> None:
        self._session = session

    @property
    def caller(self) -> str:
        self._call.saw_caller = True
        return str(self._caller.decode(errors="replace"))

    @property
    def user(self) -> str:
        self._call.saw_caller = True
        return str(self._user.decode(errors="replace"))

    @property
    def capabilities(self) -> Dict[str, str]:
        txn = cast(self._call.txn(), POINTER(Txn)).contents
        if not txn.capabilities:
            raise TypeError("ctx.capabilities exists only in on_session_start. "
                            "Store what other methods need in a table")
        return dict(unpack(MEMORY[txn.capabilities:txn.capabilities + txn.capabilities_len]))

    def _schedule(self, when: When, task: Any, arguments: Tuple[Any, ...],
                  name: Optional[str]) -> None:
        if isinstance(when, datetime.datetime):
            clock, ms = _table_ffi.TIMER_AT, wall_ms(_unix_time_s(when, "schedule"))
        elif isinstance(when, datetime.timedelta):
            clock, ms = _table_ffi.TIMER_AFTER, milliseconds(when)
        else:  # A number could be a delay or a time.
            raise TypeError("schedule() needs a timedelta, or a datetime with a time zone, not "
                            + type(when).__name__)
        call = _task_of(self._call.service, task).encode_call(arguments)
        raw = None if name is None else _timer_name(name)
        check(self._call.functions.schedule(self._call.txn(), raw, len(raw or b""), clock,
                                            _clamped_ms(ms), call, len(call)))

    def _set_timer(self, name: str, clock: int, ms: float) -> None:
        txn, raw = self._call.txn(), _timer_name(name)
        check(self._call.functions.set_timer(txn, raw, len(raw), clock, _clamped_ms(ms)))

    def after(self, delay_ms: Union[datetime.timedelta, int], name: str) -> None:
        self._set_timer(name, _table_ffi.TIMER_AFTER, milliseconds(delay_ms))

    def at(self, when: Union[datetime.datetime, float], name: str) -> None:
        if isinstance(when, datetime.datetime):
            when = _unix_time_s(when, "at")
        elif isinstance(when, datetime.date):
            raise TypeError("at() needs a datetime with a time zone, not a date")
        self._set_timer(name, _table_ffi.TIMER_AT, wall_ms(when))

    def cancel(self, name: str) -> None:
        txn, raw = self._call.txn(), _timer_name(name)
        check(self._call.functions.cancel_timer(txn, raw, len(raw)))

    def push(self, session: int, name: str, *values: Any) -> bool:
        txn, raw = self._call.txn(), pack([name, *map(write_untyped, values)])
        return check(self._call.functions.push(txn, session % (1 << 64), raw, len(raw)))


class _Entry:
    """A method, or a hook, whose `result` is None."""

    def __init__(self, function: Callable[..., Any], is_query: bool, has_context: bool,
                 argument_types: Sequence[TableValue],
                 result: Union[ValueType, TableValue, None]) -> None:
        self.function, self.is_query, self.has_context = function, is_query, has_context
        self.result = result
        self.encode_result = (row_encoder_of(result) if isinstance(result, TableValue)
                              else encoder_of(NIL))
        self.encode_pages = (ResultEncoder(result).encode if isinstance(result, TableValue)
                             else self.encode_result)
        self.decode_arguments = arguments_decoder_of(argument_types) if argument_types else None


def _reason(error: BaseException) -> str:
    """Names the innermost line of the user's own code, not one of a library that it called."""
    outside = [each for each in traceback.extract_tb(error.__traceback__)
               if Path(each.filename).parent != _PACKAGE and not each.filename.startswith("<")]
    frames = [each for each in outside if each.filename == outside[0].filename or not (
        each.filename.startswith(_STANDARD_LIBRARY) or "-packages/" in each.filename)]
    place = f" ({Path(frames[-1].filename).name}:{frames[-1].lineno})" if frames else ""
    text = "".join(traceback.format_exception_only(type(error), error)).strip()
    return text + place + breakpoint_advice(error, "raftcs.Harness")


def _traceback(error: BaseException) -> bytes:
    lines = traceback.format_exception(type(error), error, error.__traceback__)
    return "".join(lines).rstrip().encode(errors="replace")[-_TRACEBACK_BYTES_MAX:]


def _locked_class(definition: Definition) -> type:
    """A subclass that can assign and delete only its caches."""
    def guarded(method: Any) -> Any:
        def change(self: Any, name: str, *value: Any) -> None:
            if not is_cache(name) or name in definition.tables or name in definition.indexes:
                raise AttributeError(f"cannot assign to '{name}'. {ADVICE}")
            method(self, name, *value)
        return change

    cls = definition.cls
    return type(cls.__name__, (cls,), {"__slots__": (), "__setattr__": guarded(cls.__setattr__),
                                       "__delattr__": guarded(cls.__delattr__)})


class TableType:
    """The raftcs_sm_type_t of a class. It is never freed, because a worker may outlive a server."""

    _made: Dict[type, TableType] = {}

    @classmethod
    def of(cls, definition: Definition) -> TableType:
        if definition.cls not in cls._made:
            cls._made[definition.cls] = cls(definition)
        return cls._made[definition.cls]

    def __init__(self, definition: Definition) -> None:
        self._definition = definition
        self._may_observe = not may_bypass(
            definition.cls, [table._row for table in definition.tables.values()])
        self._constants = Constants(definition.cls, [
            *(each.function for each in (*definition.methods.values(), *definition.tasks)),
            *(getattr(definition.cls, hook, None) for hook in HOOKS)])
        self.compares_constants = os.environ.get("RAFTCS_DEV") == "1"
        self._idle = [self._new_instance()]  # a failing __init__ is an error now, not later
        self._entries: List[_Entry] = []
        declarations = []
        for method in (*definition.methods.values(), *definition.tasks):
            declarations.append(method.declaration)
            self._entries.append(_Entry(method.function, method.is_query, method.has_context,
                                        method.argument_types, method.result))
        for hook, declaration in HOOKS.items():
            if hasattr(definition.cls, hook):
                declarations.append(declaration)
                self._entries.append(_Entry(getattr(definition.cls, hook), False, True,
                                            [table_value(str)] * (hook == "on_timer"), None))
        run = _table_ffi.Run(Callback(self._run))
        methods = [TableMethod(each.encode(), run) for each in declarations]
        tables = [table._declaration(name).encode() for name, table in definition.tables.items()]
        tables += [index._declaration(name, definition.table_of(name)).encode()
                   for name, index in definition.indexes.items()]
        self._service = TableService(
            sizeof(TableService), definition.timeout_ms, (c_char_p * (len(tables) + 1))(*tables),
            (TableMethod * (len(methods) + 1))(*methods), None,
            doc_bytes(inspect.cleandoc(definition.cls.__doc__ or "")) or None,
            _table_ffi.QUERY_ON_CALLER, self._constants.warnings().encode())
        self._type = SmType(
            sizeof(SmType), _table_ffi.SM_TABLES, definition.id.encode(), (1, 1), (1, 1),
            extension=_table_ffi.Extension(
                lambda _, name: addressof(self._service) if name == _table_ffi.EXTENSION else None))
        self.address = addressof(self._type)

    def declare_other_files(self) -> None:
        self._service.flags |= _table_ffi.LOADS_FILES

    def _new_instance(self) -> Tuple[Any, Call, Tuple[Copies, Copies]]:
        """Each running call has its own, also one that is nested in another."""
        cls: Any = self._definition.cls
        instance, call = cls.__new__(cls), Call(cls)
        for number, (name, table) in enumerate(self._definition.tables.items()):
            setattr(instance, name, table._bound(name, number, call))
        self._bind_indexes(instance, call)
        instance.__init__()
        copies = self._constants.freeze(instance, call)
        instance.__class__ = _locked_class(self._definition)
        return instance, call, copies

    def _bind_indexes(self, instance: Any, call: Call) -> None:
        definition = self._definition
        indexes: Dict[str, List[Any]] = {name: [] for name in definition.tables}
        for number, (name, index) in enumerate(definition.indexes.items(), len(definition.tables)):
            owner = definition.table_of(name)
            setattr(instance, name, index._bound(name, number, getattr(instance, owner)))
            indexes[owner].append(getattr(instance, name))
        for name in definition.tables:
            table = getattr(instance, name)
            check_reads(table, indexes[name])
            paths = [path for index in indexes[name] for path in index._row_paths()]
            if paths and table._is_tracked:
                table._held = HeldRows(table, paths, self._may_observe)
                call.held += (table._held,)

    def _run(self, address: int) -> int:
        txn, pointer = _txn_at(address)
        try:
            try:
                instance, call, copies = self._idle.pop()
            except IndexError:
                instance, call, copies = self._new_instance()
            try:
                call.address, call.saw_caller, call.saw_time = pointer, False, False
                call.saw_session = call.has_pages = False
                self._invoke(instance, call, txn, copies[self.compares_constants])
            finally:
                if call.tracked is None:  # a query, however it has ended
                    txn.ignores_caller = not call.saw_caller
                    txn.ignores_time = not call.saw_time
                elif call.saw_session:
                    txn.relies_on_session = 1
                call.end()
                self._idle.append((instance, call, copies))
        except Refused as refusal:
            text = refusal.text.encode(errors="replace")
            is_valid = isinstance(refusal.code, int) and 1 <= refusal.code <= Refused.CODE_MAX
            txn.refuse(address, refusal.code if is_valid else 0, text, len(text))
        except BaseException as error:  # sys.exit() in a method is a failure like any other
            if is_interrupt(error):
                raise
            text = _traceback(error)
            txn.note(address, text, len(text))
            if isinstance(error, CallFailed):
                return _ffi.ERR_PLUGIN_FAILED
            text = _reason(error).encode(errors="replace")
            txn.fail(address, text, len(text))
        return _ffi.OK

    def _invoke(self, instance: Any, call: Call, txn: Txn, copies: Copies) -> None:
        entry = self._entries[txn.method]
        functions = call.functions or call.copy_functions(txn)
        call.thread = get_ident()
        call.tracked = None if entry.is_query else {}
        arguments = [instance, TableContext(call, txn)] if entry.has_context else [instance]
        if entry.decode_arguments:
            start = txn.argument_array
            arguments += entry.decode_arguments(MEMORY[start:start + txn.argument_array_len])
        if copies.places:
            copies.refresh()
        try:
            result = entry.function(*arguments)
        finally:
            if copies.places:
                copies.check()
        if entry.result is None and (inspect.isawaitable(result) or inspect.isgenerator(result)
                                     or inspect.isasyncgen(result)):
            raise TypeError("a hook must finish its work before it returns: no async or yield")
        if call.tracked:
            call.write_back()
        if entry.result is None or (result is None and entry.result is NIL):
            return
        try:
            reply = (entry.encode_pages if call.has_pages else entry.encode_result)(result)
        except ValueError as error:
            raise TypeError(f"its result must be of type {entry.result.text}: {error}") from None
        functions.reply(call.address, reply, word(len(reply)))
