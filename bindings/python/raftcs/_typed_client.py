"""The typed client: the methods of a service as attributes."""
from __future__ import annotations

import dataclasses
import functools
import inspect
from itertools import chain, repeat
from typing import (Any, Callable, Dict, Mapping, Optional, Sequence, Tuple, Type, TypeVar, Union,
                    overload)

from . import _ffi, errors
from ._compiled_codec import Decoder, result_decoder_of, untyped_decoder, untyped_encoder
from ._declared import Declared
from ._events import Reply
from ._layout import Layout, Unsupported, declared_layout, described_layout
from ._live_query import READ_OPTIONS, AsyncWatch, Watch
from ._table_described import (DESCRIBE, UndescribedField, field_check_of, read_described,
                               write_described)
from ._table_values import TableValue, table_value
from ._typed_definition import METHODS_MARKER, Method, Refused, definition_of
from ._typed_hints import hints_of
from ._typed_values import NIL, pairs, plain
from .msgpack import pack, unpack

Service = TypeVar("Service")
UNMATCHED = (Refused.NO_SUCH_METHOD, Refused.WRONG_ARGUMENTS)  # no method has run
_OF_COMMANDS = Declared("command", is_blocking_command=False)  # the leader answers DESCRIBE


@dataclasses.dataclass
class Stub:
    is_query: bool
    encode: Callable[[Sequence[Any], Mapping[str, Any]], bytes]
    decode: Callable[[bytes], Any]
    options: Mapping[str, Any] = dataclasses.field(default_factory=dict)  # of each call
    description: Optional[Dict[str, Any]] = None
    with_defaults: Optional[Method] = None  # if the options depend on the passed arguments

    def result(self, reply: Reply) -> Any:
        if code := reply.app_code:
            if code == Refused.BAD_RESULT:
                raise self.bad_result(reply)
            raise Refused(code, reply.data.decode(errors="replace"))
        try:
            return self.decode(reply.data)
        except (ValueError, Refused) as error:  # also from a dataclass that validates itself
            raise self.bad_result(reply) from error

    def bad_result(self, reply: Reply) -> errors.RaftcsError:
        what = "the query ran" if self.is_query else "the command was applied"
        return errors.make(
            _ffi.ERR_MALFORMED, f"{what}, but its result is too large or not of the declared type",
            _ffi.OUTCOME_NONE if self.is_query else _ffi.OUTCOME_APPLIED, app_code=reply.app_code)


def _known_fields(kind: Any, value: Any) -> Any:
    """A parsed result without the fields that a newer service has added. `kind` is described."""
    if isinstance(kind, str):
        return value
    if kind[0] == "optional":
        return _known_fields(kind[1], value)
    if kind[0] == "list" and isinstance(value, list):
        return [_known_fields(kind[1], item) for item in value]
    if kind[0] == "map" and isinstance(value, tuple):
        return tuple(part for key, item in pairs(value)
                     for part in (key, _known_fields(kind[2], item)))
    if kind[0] == "record" and isinstance(value, tuple):
        kinds = {each["name"].encode(): each["type"] for each in kind[1]}
        return tuple(part for key, item in pairs(value) if isinstance(key, bytes) and key in kinds
                     for part in (key, _known_fields(kinds[key], item)))
    return value


def _layout_of(method: Method) -> Layout:
    if isinstance(method.result, TableValue):
        return declared_layout(method.result)
    if method.result is NIL:
        raise Unsupported
    try:  # The types of a deterministic service are a subset, with the same encoding.
        return declared_layout(table_value(hints_of(method.function)["return"]))
    except Exception:  # only a table service checks the defaults of a record
        raise Unsupported from None


@functools.lru_cache(maxsize=1024)
def _declared_decoder(method: Method) -> Decoder:
    kind, parse = method.result, untyped_decoder()

    def decode_plain(raw: bytes) -> Any:
        parsed = parse(raw)
        try:
            return kind.read(parsed)
        except ValueError:
            if isinstance(kind, TableValue):  # its records ignore unknown fields themselves
                raise
            return kind.read(_known_fields(kind.description, parsed))

    return result_decoder_of(lambda: _layout_of(method), decode_plain)


def _declared(name: str, method: Method) -> Stub:
    encoders = method.encoders
    count = len(encoders)
    head = pack([name, *[None] * count])[:-count or None]

    def encode(values: Sequence[Any], named: Mapping[str, Any]) -> bytes:
        try:
            if named or len(values) != count:
                bound = method.parameters.bind(*values, **named)
                bound.apply_defaults()
                values = bound.args
            if count == 1:
                return head + encoders[0](values[0])
            if count == 2:
                return head + encoders[0](values[0]) + encoders[1](values[1])
            parts = [head]
            for encoder, value in zip(encoders, values):
                parts.append(encoder(value))
            return b"".join(parts)
        except (TypeError, ValueError) as error:
            # A deterministic service's text is exact, because replicas compare it.
            why = f": {error}; " if method.has_tables else ": "
            raise Refused(Refused.WRONG_ARGUMENTS,
                          method.wrong_arguments.replace(": ", why, 1)) from error

    return Stub(method.is_query, encode, _declared_decoder(method))


def _with_defaults(kind: Any, value: Any) -> Any:
    """Fills in the omitted fields of the records in a plain value. `kind` is its described type."""
    if isinstance(kind, str):
        return value
    if kind[0] == "optional":
        return _with_defaults(kind[1], value)
    if kind[0] == "list" and isinstance(value, list):
        return [_with_defaults(kind[1], item) for item in value]
    if kind[0] == "map" and isinstance(value, dict):
        return {key: _with_defaults(kind[2], item) for key, item in value.items()}
    if kind[0] == "record" and isinstance(value, dict):
        kinds = {each["name"]: each["type"] for each in kind[1]}
        omitted = {each["name"]: each["default"] for each in kind[1]
                   if "default" in each and each["name"] not in value}
        return omitted | {key: _with_defaults(kinds.get(key, "unknown"), item)
                          for key, item in value.items()}
    return value


@functools.lru_cache(maxsize=1024)
def _described_decoder(packed_kind: bytes, has_formats: bool, checks_fields: bool) -> Decoder:
    """The type is packed to be a key: each client.service() gets a description of its own."""
    kind = unpack(packed_kind)
    knows_fields = field_check_of(kind) if checks_fields else None

    def decode_plain(raw: bytes) -> Any:
        value = unpack(raw)
        if knows_fields and not knows_fields(value):
            raise UndescribedField
        return read_described(kind, value) if has_formats else value

    return result_decoder_of(lambda: described_layout(kind), decode_plain)


def _is_sent_as_given(kind: Any, applies_defaults: bool) -> bool:
    """Whether a value of built-in classes needs no conversion. `kind` is its described type."""
    name, *parts = [kind] if isinstance(kind, str) else kind
    if name == "record":
        return all((applies_defaults or "default" not in each)
                   and _is_sent_as_given(each["type"], applies_defaults) for each in parts[0])
    if name in ("optional", "list", "set", "map", "tuple"):
        return all(_is_sent_as_given(part, applies_defaults) for part in parts)
    return name not in ("json", "duration")


def _described(method: Dict[str, Any], checks_fields: bool = True) -> Stub:
    """The service checks the values. An omitted argument without a default is sent as nil."""
    names = [each["name"] for each in method["arguments"]]
    is_plain = all(_is_sent_as_given(each.get("format", each["type"]),
                                     bool(method.get("applies_defaults")))
                   for each in method["arguments"])
    pack_plain = untyped_encoder(lambda _: b"")

    def encode_plain(values: Sequence[Any], named: Mapping[str, Any]) -> bytes:
        """Most calls pass all arguments, as values that need no conversion."""
        rest = names[len(values):]
        if not is_plain or len(values) + len(named) != len(names) or named.keys() != set(rest):
            return encode(values, named)
        call = [method["name"], *values, *map(named.__getitem__, rest)]
        return pack_plain(call) or encode(values, named)

    def encode(values: Sequence[Any], named: Mapping[str, Any]) -> bytes:
        arguments = method["arguments"]
        rest = {each["name"]: each.get("default") for each in arguments[len(values):]}
        for name in named.keys() - rest.keys():
            raise Refused(Refused.WRONG_ARGUMENTS,
                          f"wrong arguments: '{name}' is unknown, or given twice")
        if not method.get("applies_defaults"):
            given = plain([*values, *{**rest, **named}.values()])
            for i, each in enumerate(arguments):
                given[i] = _with_defaults(each["type"], given[i])
            return pack([method["name"], *given])
        # The service applies the last defaults, so a call stays the same when an argument is added.
        while rest and next(reversed(rest)) not in named:
            rest.popitem()
        kinds = {each["name"]: each.get("format", each["type"]) for each in arguments}
        try:
            given = list(map(write_described, chain(kinds.values(), repeat("unknown")), values))
            given += [write_described(kinds[name], named[name]) if name in named else default
                      for name, default in rest.items()]
            return pack([method["name"], *given])
        except (TypeError, ValueError) as error:
            raise Refused(Refused.WRONG_ARGUMENTS, f"wrong arguments: {error}") from error

    result = method.get("result_format", method.get("result", "nil"))
    may_change = checks_fields and bool(method.get("applies_defaults"))
    decode = _described_decoder(pack(result), "result_format" in method, may_change)
    return Stub(method["kind"] == "query", encode_plain, decode, description=method)


def _takes_declaration(send: Callable[..., Any]) -> bool:
    """A subclass of a client may take none."""
    return any(each.name == "_declared" or each.kind is each.VAR_KEYWORD
               for each in inspect.signature(send).parameters.values())


@functools.lru_cache(maxsize=1024)
def _adapting_options(client: Any, method: Method, passed: int = 0) -> Mapping[str, Any]:
    """Only records and defaults can be adapted.
    An argument that the caller has passed may be omitted only if it has an empty default value."""
    if not method.has_tables or not {"{", "="} & set(method.declaration):
        return {}
    send = client.query if method.is_query else client.submit
    if not _takes_declaration(send):
        return {}
    is_blocking = not (method.is_query or inspect.iscoroutinefunction(send))
    return {"_declared": Declared(method.declare(passed) + "\nfills_defaults", is_blocking)}


class Target:
    """A service, and the methods that are known of it."""

    def __init__(self, client: Any, service: Union[type, str], name: Optional[str]) -> None:
        self.client = client
        self.is_async = inspect.iscoroutinefunction(client.submit)
        self.is_declared = not isinstance(service, str)
        self.stubs: Dict[str, Stub] = {}
        self.keeps_keys_unused = False  # of calls that reach no method
        if isinstance(service, str):
            self.name = name or service
            return
        definition = definition_of(service)
        self.name = name or definition.id.rpartition(".")[2]
        for key, method in definition.methods.items():
            self.stubs[key.decode()] = stub = _declared(key.decode(), method)
            stub.options = _adapting_options(client.__class__, method)
            if stub.options and any(each.default is not each.empty
                                    for each in method.parameters.parameters.values()):
                stub.with_defaults = method

    def learn(self, description: Reply, wanted: str) -> Stub:
        try:
            marker, content = unpack(description.data)
        except (TypeError, ValueError):
            marker = None
        if description.app_code != 0 or marker != METHODS_MARKER:
            raise errors.make(_ffi.ERR_UNSUPPORTED, f"service '{self.name}' does not describe its "
                              "methods; use submit() and query()")
        self.stubs = {method["name"]: _described(method) for method in content["methods"]}
        self.keeps_keys_unused = bool(content.get("takes_names"))
        if wanted not in self.stubs:
            raise Refused(Refused.NO_SUCH_METHOD, "no such method")
        return self.stubs[wanted]

    def known_call(self, name: str, values: Sequence[Any],
                   named: Mapping[str, Any]) -> Optional[Tuple[Stub, bytes]]:
        """None: the call needs a newer description."""
        stub = self.stubs.get(name)
        if stub is None or (stub.description and len(values) > len(stub.description["arguments"])):
            return None
        try:
            return stub, stub.encode(values, named)
        except Refused:
            if self.is_declared:
                raise
            return None

    def reread(self, description: Reply, name: str, reply: Reply) -> Any:
        """Decodes a result by a newer description."""
        described = self.learn(description, name).description
        assert described is not None
        return _described(described, checks_fields=False).result(reply)


class RemoteMethod:
    """A method of a service. On an AsyncClient, a call returns a coroutine."""

    def __init__(self, target: Target, name: str, options: Mapping[str, Any]) -> None:
        self._target = target
        self._name = name
        self._options = options

    def options(self, **options: Any) -> RemoteMethod:
        """This method with keyword arguments of Client.submit or Client.query.

        With `repeat=True`, a watch also gives an equal result after a write to what it read."""
        return RemoteMethod(self._target, self._name, {**self._options, **options})

    def __call__(self, /, *values: Any, **named: Any) -> Any:
        target = self._target
        if target.is_async:
            return self._call_async(values, named)
        if not target.is_declared:
            return self._call_by_name(values, named)[0]
        stub = target.stubs[self._name]
        send = target.client.query if stub.is_query else target.client.submit
        options = self._options_for(stub, values, named) if stub.with_defaults else self._options
        return stub.result(send(target.name, stub.encode(values, named), **options))

    def with_index(self, /, *values: Any, **named: Any) -> Any:
        """Calls it, and returns the result and its log index, for options(min_index=...)."""
        target = self._target
        if target.is_async:
            return self._call_async(values, named, with_index=True)
        if not target.is_declared:
            return self._call_by_name(values, named)
        stub = target.stubs[self._name]
        send = target.client.query if stub.is_query else target.client.submit
        reply = send(target.name, stub.encode(values, named),
                     **self._options_for(stub, values, named))
        return stub.result(reply), reply.index

    def watch(self, /, *values: Any, **named: Any) -> Any:
        """A raftcs.Watch of this query, or on an AsyncClient a raftcs.AsyncWatch."""
        target, stub = self._target, self._target.stubs.get(self._name)
        options = self._options_for(stub, values, named) if stub else self._options
        kind = AsyncWatch if target.is_async else Watch
        return kind(target, self._name, values, named, options)

    def _options_for(self, stub: Stub, values: Sequence[Any],
                     named: Mapping[str, Any]) -> Mapping[str, Any]:
        method, passed = stub.with_defaults, len(values)
        if method is None:
            return self._options
        for position, name in enumerate(method.parameters.parameters if named else (), 1):
            if name in named:
                passed = position
        return {**self._options, **_adapting_options(self._target.client.__class__, method, passed)}

    def _call_by_name(self, values: Sequence[Any], named: Mapping[str, Any]) -> Tuple[Any, int]:
        target = self._target
        known = target.known_call(self._name, values, named)
        stub, payload = known or self._describe_and_encode(values, named)
        send = target.client.query if stub.is_query else target.client.submit
        reply = send(target.name, payload, **self._options)
        if reply.app_code in UNMATCHED and known:
            newer, again = self._encode(self._describe_after(stub), values, named)
            may_repeat = target.keeps_keys_unused or not self._options.get("name")
            if may_repeat and (newer.is_query, again) != (stub.is_query, payload):
                return self._call_by_name(values, named)
        try:
            return stub.result(reply), reply.index
        except UndescribedField:
            try:
                return target.reread(self._describe_after(stub), self._name, reply), reply.index
            except errors.RaftcsError as error:  # its outcome is not that of the call
                raise stub.bad_result(reply) from error

    async def _call_async(self, values: Sequence[Any], named: Mapping[str, Any],
                          with_index: bool = False) -> Any:
        target = self._target
        stub, payload = (target.known_call(self._name, values, named)
                         or self._encode(await self._describe(), values, named))
        send = target.client.query if stub.is_query else target.client.submit
        reply = await send(target.name, payload, **self._options_for(stub, values, named))
        # Sending it again could put it after a later command, so only the next call benefits.
        if reply.app_code in UNMATCHED and not target.is_declared:
            target.learn(await self._describe_after(stub), self._name)
        try:
            result = stub.result(reply)
        except UndescribedField:
            try:
                result = target.reread(await self._describe_after(stub), self._name, reply)
            except errors.RaftcsError as error:
                raise stub.bad_result(reply) from error
        return (result, reply.index) if with_index else result

    def _encode(self, description: Reply, values: Sequence[Any],
                named: Mapping[str, Any]) -> Tuple[Stub, bytes]:
        stub = self._target.learn(description, self._name)
        return stub, stub.encode(values, named)

    def _describe_and_encode(self, values: Sequence[Any],
                             named: Mapping[str, Any]) -> Tuple[Stub, bytes]:
        description = self._describe()
        try:
            return self._encode(description, values, named)
        except Refused:
            stub = self._target.stubs.get(self._name)
            if stub is not None and stub.is_query:
                raise
        return self._encode(self._describe(of_commands=True), values, named)

    def _describe_after(self, called: Stub) -> Any:
        return self._describe(of_commands=not called.is_query)

    def _describe(self, of_commands: bool = False) -> Any:
        """Commands run the leader's code, and queries may go to a member with other code."""
        options = {key: value for key, value in self._options.items() if key in READ_OPTIONS}
        if of_commands and _takes_declaration(self._target.client.query):
            options["_declared"] = _OF_COMMANDS
        return self._target.client.query(self._target.name, DESCRIBE, **options)


class Proxy:
    """Has no public attributes of its own, so none can hide a method."""

    def __init__(self, target: Target) -> None:
        self.__target = target

    def __getattr__(self, name: str) -> RemoteMethod:
        if name.startswith(("__", "_Proxy__")) or (
                self.__target.is_declared and name not in self.__target.stubs):
            raise AttributeError(f"the service has no command or query '{name}'")
        stub = self.__target.stubs.get(name)
        method = RemoteMethod(self.__target, name, stub.options if stub else {})
        if stub:
            vars(self)[name] = method  # the next lookup does not get here
        return method


class BlockingServices:
    """The method service() of a client whose calls return their result."""

    @overload
    def service(self, service: Type[Service], name: Optional[str] = None, /) -> Service: ...
    @overload
    def service(self, service: str, name: Optional[str] = None, /) -> Proxy: ...

    def service(self, service: Union[type, str], name: Optional[str] = None, /) -> Any:
        """The methods of a typed service: client.service(Seats).hold("A1", "ann", 5000).

        Give its class, and its name unless that is the last part of the type id. Or give only its
        name, and the service describes itself. Calls raise raftcs.Refused for a refusal."""
        return Proxy(Target(self, service, name))


class AsyncServices:
    """The method service() of a client whose calls are awaited."""

    @overload
    def service(self, service: Type[Service], name: Optional[str] = None, /) -> Type[Service]: ...
    @overload
    def service(self, service: str, name: Optional[str] = None, /) -> Proxy: ...

    def service(self, service: Union[type, str], name: Optional[str] = None, /) -> Any:
        """As Client.service, but await each call. To a type checker the result is `type[Seats]`."""
        return Proxy(Target(self, service, name))
