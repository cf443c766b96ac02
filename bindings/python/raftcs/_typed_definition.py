"""The decorators that declare a typed service, and what they find in its class."""
from __future__ import annotations

import inspect
import re
from collections import deque
from datetime import timedelta
from typing import (TYPE_CHECKING, Any, Callable, Dict, List, Mapping, NamedTuple, Optional,
                    Sequence, TypeVar, Union)

from . import errors
from ._compiled_codec import encoder_of
from ._index import Index
from ._table import Table
from ._table_records import MISSING
from ._table_values import Role, TableValue, declare_doc, declare_field, table_value
from ._typed_hints import hints_of, own_annotations
from ._typed_values import NIL, ValueType, checked_name, describe_fields, type_of
from .msgpack import pack

if TYPE_CHECKING:
    from ._typed_signatures import Command, Query, TaskDecorator

METHODS_MARKER = "raftcs.methods/1"
Class = TypeVar("Class", bound=type)


class Refused(errors.ApplyRejected):
    """A method raises it to refuse a call, before it changes anything; the typed client raises it
    again. A method's own codes are 1 to CODE_MAX."""

    CODE_MAX = 999_999
    NO_SUCH_METHOD = 1_000_001
    WRONG_ARGUMENTS = 1_000_002
    BAD_RESULT = 1_000_003  # not a refusal: the app_code of an errors.Malformed
    OVER_QUOTA = 1_000_004  # not a refusal: the app_code of an errors.PluginFailed

    def __init__(self, code: int, text: str = "") -> None:
        super().__init__(text or f"code {code}", app_code=code)
        self.code = code
        self.text = str(text)

    def __str__(self) -> str:
        return str(self.args[0])


class _Mark(NamedTuple):
    """What a decorator leaves on its function."""

    keyword: str  # of its declaration
    since: int = 1
    period_ms: int = 0


def milliseconds(delay: Union[timedelta, int]) -> int:
    """Rounds up, so that no timer is early."""
    return -(delay // timedelta(milliseconds=-1)) if isinstance(delay, timedelta) else delay


class Method:
    """A command or query with its types."""

    result: Union[ValueType, TableValue]
    description: Dict[str, Any]  # in a deterministic service
    declaration: str  # in a table service, which the library describes
    argument_types: List[TableValue]  # in a table service

    def __init__(self, name: str, function: Any, has_tables: bool, period_ms: int = 0) -> None:
        self.function, self._period_ms = function, period_ms
        self._keyword, self.since, _ = function.__raftcs_method__
        self.is_query = self._keyword == "query"
        self.is_subscription = self._keyword == "subscription"
        parameters = list(inspect.signature(function).parameters.values())
        hints = hints_of(function)
        if not self.is_query and (len(parameters) < 2 or getattr(
                hints.get(parameters[1].name), "__name__", "Context") != "Context"):
            raise TypeError(f"a {self._keyword} takes a raftcs.Context after self")
        self.has_context = not self.is_query or (len(parameters) > 1 and getattr(
            hints.get(parameters[1].name), "__module__", "") == "raftcs._typed_replica")
        if inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(function) or any(
                each.kind is not each.POSITIONAL_OR_KEYWORD for each in parameters):
            raise TypeError("a method must be a plain function: no async, yield, * or /")
        self.parameters = inspect.Signature(parameters[2 if self.has_context else 1:])
        if not {"return", *self.parameters.parameters} <= hints.keys():
            raise TypeError("annotate every argument and the result; write -> None for no result")
        has_result = hints["return"] not in (None, type(None))
        self.has_tables = has_tables
        if has_tables:
            self._declare(checked_name(name), hints_of(function, extras=True), has_result)
        else:
            self._describe(checked_name(name), hints, has_result)

    def _take_arguments(self, name: str, kinds: Mapping[str, Union[ValueType, TableValue]]) -> None:
        self.readers = [kind.read for kind in kinds.values()]
        text = ", ".join(f"{each}: {kind.text}" for each, kind in kinds.items())
        self.wrong_arguments = f"wrong arguments: expected {name}({text})"

    def _describe(self, name: str, hints: Dict[str, Any], has_result: bool) -> None:
        kinds = {each: type_of(hints[each]) for each in self.parameters.parameters}
        self._take_arguments(name, kinds)
        self.encoders = list(map(encoder_of, kinds.values()))
        self.result = result = type_of(hints["return"]) if has_result else NIL
        self.encode_result = encoder_of(result)
        arguments, _ = describe_fields(kinds, {
            each.name: each.default for each in self.parameters.parameters.values()})
        self.description = {"name": name, "kind": "query" if self.is_query else "command",
                            "arguments": arguments, "result": result.description}

    def _declare(self, name: str, hints: Dict[str, Any], has_result: bool) -> None:
        kinds = {each: table_value(hints[each], Role.ARGUMENT)
                 for each in self.parameters.parameters}
        self._take_arguments(name, kinds)
        self.argument_types = list(kinds.values())
        self.encoders = [encoder_of(table_value(hints[each], Role.SENT)) for each in kinds]
        result = table_value(hints["return"], Role.RESULT) if has_result else None
        self.result = result or NIL
        ending = (result.declaration if result else "nil") + (
            f" every {self._period_ms}" if self._period_ms else "")

        def declare(required: int) -> str:
            arguments = ", ".join(
                declare_field(checked_name(each.name), hints[each.name], kinds[each.name],
                              MISSING if each.default is each.empty or i < required and each.default
                              else each.default)
                for i, each in enumerate(self.parameters.parameters.values()))
            return (f"{self._keyword} {name}({arguments}) -> {ending}"
                    + declare_doc(inspect.getdoc(self.function)))

        self.declare = declare  # of the first arguments, it keeps only empty defaults
        self.declaration = declare(0)


class Task(Method):
    """A command that only a timer runs."""

    def __init__(self, name: str, function: Any, has_tables: bool, period_ms: int) -> None:
        if not has_tables:
            raise TypeError("only a table service has tasks. Declare a raftcs.Table, or use "
                            "ctx.after() and on_timer")
        super().__init__(name, function, has_tables, period_ms)
        self.name = name

    def encode_call(self, values: Sequence[Any]) -> bytes:
        """Wrong arguments are a bug of the service, so they fail its call and do not refuse it."""
        try:
            if len(values) != len(self.encoders):
                self.parameters.bind(*values)  # The code that runs the task adds its defaults.
            head = pack([self.name, *[None] * len(values)])[:-len(values) or None]
            return head + b"".join(
                [encode(value) for encode, value in zip(self.encoders, values)])
        except (TypeError, ValueError) as error:
            raise TypeError(f"cannot schedule a task with {self.wrong_arguments}: "
                            f"{error}") from error


class Definition(NamedTuple):
    cls: type
    id: str
    version: int
    snapshot_version: int
    compare: bool
    early_replies: bool
    methods: Dict[bytes, Method]  # sorted
    tables: Dict[str, Table[Any, Any]]  # empty for a deterministic service
    timeout_ms: int
    indexes: Dict[str, Index[Any, Any]]
    tasks: List[Task]  # not among the methods, which clients can call

    def table_of(self, index: str) -> str:
        for name, table in self.tables.items():
            if table is self.indexes[index]._table:
                return name
        raise TypeError(f"{self.cls.__name__}.{index} is an index of a table that this class does "
                        "not have. Declare the index again after its table")

    def describe(self, version: int) -> Any:
        methods = [each.description for each in self.methods.values() if each.since <= version]
        return [METHODS_MARKER, {"type": self.id, "version": version, "methods": methods}]


def definition_of(cls: type) -> Definition:
    found = getattr(cls, "__raftcs_service__", None)
    if not isinstance(found, Definition) or found.cls is not cls:
        raise TypeError(f"{cls!r} is not a class with the decorator @raftcs.service")
    return found


def _mark(function: Any, mark: _Mark) -> Any:
    if function is None:
        return lambda later: _mark(later, mark)
    if (getattr(function, "__raftcs_method__", mark).keyword == "task") != (mark.keyword == "task"):
        raise TypeError(f"{function.__name__} cannot be both a task and a method for clients. "
                        "Write a command that calls the task")
    function.__raftcs_method__ = mark
    return function


def _command(function: Any = None, /, *, since: int = 1, subscription: bool = False) -> Any:
    """Marks a method that may change the state: (self, ctx, arguments...). It exists from the
    behaviour version `since` on. A key with the role `read` may send a `subscription`."""
    return _mark(function, _Mark("subscription" if subscription else "command", since))


def _query(function: Any = None, /, *, since: int = 1) -> Any:
    """Marks a method that only reads: (self, arguments...). It exists from the behaviour version
    `since` on."""
    return _mark(function, _Mark("query", since))


def _task(function: Any = None, /, *, every: Optional[timedelta] = None) -> Any:
    """Marks a method of a table service for ctx.schedule(): (self, ctx, arguments...) -> None.
    Clients cannot call it. With `every`, it runs when its code becomes active, and then at that
    interval (docs/extend/tasks.md)."""
    if not (function is None or callable(function)) or not (
            every is None or (isinstance(every, timedelta) and every > timedelta(0))):
        raise TypeError("give a task's period as a positive timedelta: "
                        "@raftcs.task(every=timedelta(hours=1))")
    return _mark(function, _Mark("task", period_ms=milliseconds(every or 0)))


command: Command = _command
query: Query = _query
task: TaskDecorator = _task


def _period_ms_of(cls: type, name: str) -> int:
    """A task with several names has one schedule. The first alias, a former name, keeps it."""
    function = getattr(cls, name)
    period_ms: int = function.__raftcs_method__.period_ms
    aliases = (each for base in reversed(cls.__mro__) for each in vars(base)
               if getattr(cls, each, None) is function and each != function.__name__)
    return period_ms if period_ms and next(aliases, name) == name else 0


def _methods_of(cls: type, has_tables: bool) -> Dict[bytes, Method]:
    methods = {}
    for name, member in inspect.getmembers(cls):
        try:
            if hasattr(member, "__raftcs_method__"):
                kind = Task if member.__raftcs_method__.keyword == "task" else Method
                methods[name.encode()] = kind(name, member, has_tables, _period_ms_of(cls, name))
            elif isinstance(member, (dict, list, set, deque)) and not (
                    has_tables or name.isupper() or name.startswith("__")):
                raise TypeError("a class attribute is not replicated. Set it in __init__, or write "
                                "a constant's name in capitals")
        except TypeError as error:
            raise TypeError(f"{cls.__name__}.{name}: {error}") from None
    return methods


def _check_kind(definition: Definition) -> None:
    """Refuses what only the other kind of service has."""
    cls, methods = definition.cls, definition.methods.values()
    for name, annotation in own_annotations(cls).items():
        if re.match(r"(raftcs\.)?(_table\.)?Table\b", str(annotation)) and not hasattr(cls, name):
            raise TypeError(f"{cls.__name__}.{name} is only annotated; declare a table as "
                            f"{name} = raftcs.Table(KEY, ROW)")
    for name in definition.indexes:
        definition.table_of(name)
    if not definition.tables:
        if definition.timeout_ms or any(each.is_query and each.has_context for each in methods):
            raise TypeError(f"{cls.__name__} declares no raftcs.Table, so it can have neither "
                            "timeout_ms nor a query with a context")
        return
    if not 0 <= definition.timeout_ms < 1 << 32:
        raise TypeError("timeout_ms must be a positive number of milliseconds")
    used = {"version or since": definition.version != 1, "compare": not definition.compare,
            "snapshot_version": definition.snapshot_version != 1,
            "early_replies": definition.early_replies,
            **{name: hasattr(cls, name) for name in ("write_snapshot", "on_index_jump")}}
    for name in filter(used.get, used):
        raise TypeError(f"{cls.__name__} is a table service, which has no use for {name}")
    for name in ("on_timer", "on_session_start", "on_session_end"):
        hook = getattr(cls, name, None)
        if inspect.iscoroutinefunction(hook) or inspect.isgeneratorfunction(hook):
            raise TypeError(f"{cls.__name__}.{name} must be a plain function: no async or yield")
        wanted = ["self", "ctx", "name"] if name == "on_timer" else ["self", "ctx"]
        try:
            if hook is not None:
                inspect.signature(hook).bind(*wanted)
        except TypeError:
            raise TypeError(f"{cls.__name__}.{name} must take ({', '.join(wanted)})") from None
    if len(set(map(id, definition.tables.values()))) < len(definition.tables):
        raise TypeError(f"{cls.__name__} has two names for one raftcs.Table; a name is a table")


def service(type_id: str, *, version: int = 1, snapshot_version: int = 1,
            compare: bool = True, early_replies: bool = False,
            timeout_ms: int = 0) -> Callable[[Class], Class]:
    """Makes a class a replicated service.

    A class that declares a raftcs.Table is a table service. `timeout_ms` is the deadline of each of
    its calls, 2000 by default.

    Any other class is a deterministic service, whose state is its attributes.
    `version` is its highest behaviour version; `since` raises it too. `snapshot_version` is the
    format that its write_snapshot writes. With `compare`, replicas compare a hash of the state.
    `early_replies` replies after one commit instead of two; see execution-modes.md."""
    if not isinstance(type_id, str):
        raise TypeError('give the service a type id: @raftcs.service("org.example.name")')

    def decorate(cls: Class) -> Class:
        if hasattr(cls, "write_snapshot") != hasattr(cls, "read_snapshot"):
            raise TypeError(f"{cls.__name__} needs both write_snapshot and read_snapshot, or none")
        tables = dict(inspect.getmembers(cls, lambda member: isinstance(member, Table)))
        indexes = dict(inspect.getmembers(cls, lambda member: isinstance(member, Index)))
        marked = _methods_of(cls, bool(tables))
        tasks = [each for each in marked.values() if isinstance(each, Task)]
        methods = {name: each for name, each in marked.items() if each not in tasks}
        highest = max([version, *(each.since for each in methods.values())])
        definition = Definition(cls, type_id, highest, snapshot_version, compare, early_replies,
                                methods, tables, timeout_ms, indexes, tasks)
        _check_kind(definition)
        setattr(cls, "__raftcs_service__", definition)
        return cls

    return decorate
