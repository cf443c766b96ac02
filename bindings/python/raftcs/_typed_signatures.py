"""What a type checker sees of a command, query or task. Nothing imports this at run time.

On an instance, a method is that of a blocking client, or that of the service itself if it is given
the context. On the class, it is that of an AsyncClient, which therefore poses as the class."""
from __future__ import annotations

from typing import TYPE_CHECKING, Any, Callable, Coroutine, Protocol, Tuple, TypeVar, overload

if TYPE_CHECKING:
    from datetime import timedelta

    from typing_extensions import Concatenate, ParamSpec

    from ._live_query import AsyncWatch, Watch
    from ._typed_replica import Context

    P = ParamSpec("P")
    Q = ParamSpec("Q")
    R = TypeVar("R", covariant=True)
    S = TypeVar("S")
    T = TypeVar("T")

    class BlockingMethod(Protocol[P, R]):
        @overload
        def __call__(self, *values: P.args, **named: P.kwargs) -> R: ...

        @overload
        def __call__(self, ctx: Context, /, *values: P.args, **named: P.kwargs) -> R: ...

        def options(self, **options: Any) -> BlockingMethod[P, R]: ...

        def with_index(self, *values: P.args, **named: P.kwargs) -> Tuple[R, int]: ...

    class AsyncMethod(Protocol[P, R]):
        @overload
        def __call__(self, *values: P.args, **named: P.kwargs) -> Coroutine[Any, Any, R]: ...

        @overload
        def __call__(self, base: Any, ctx: Context, /, *values: P.args, **named: P.kwargs) -> R: ...

        def options(self, **options: Any) -> AsyncMethod[P, R]: ...

        def with_index(self, *values: P.args,
                       **named: P.kwargs) -> Coroutine[Any, Any, Tuple[R, int]]: ...

    class BlockingQuery(BlockingMethod[P, R], Protocol[P, R]):
        def options(self, **options: Any) -> BlockingQuery[P, R]: ...

        def watch(self, *values: P.args, **named: P.kwargs) -> Watch[R]: ...

    class AsyncQuery(AsyncMethod[P, R], Protocol[P, R]):
        def options(self, **options: Any) -> AsyncQuery[P, R]: ...

        def watch(self, *values: P.args, **named: P.kwargs) -> AsyncWatch[R]: ...

    class ServiceQuery(Protocol[P, R]):
        @overload
        def __get__(self, instance: None, owner: Any) -> AsyncQuery[P, R]: ...

        @overload
        def __get__(self, instance: object, owner: Any) -> BlockingQuery[P, R]: ...

    class ServiceMethod(Protocol[P, R]):
        @overload
        def __get__(self, instance: None, owner: Any) -> AsyncMethod[P, R]: ...

        @overload
        def __get__(self, instance: object, owner: Any) -> BlockingMethod[P, R]: ...

    class _Unrelated:
        """Only a parameter of type Any or object accepts it. Such a one is not the context."""

    class Command(Protocol):
        @overload
        def __call__(self, function: Callable[Concatenate[S, Context, Q], T],
                     /) -> ServiceMethod[Q, T]: ...

        @overload
        def __call__(self, *, since: int = 1, subscription: bool = False) -> Command: ...

    class TaskDecorator(Protocol):
        @overload
        def __call__(self, function: Callable[Concatenate[S, Context, Q], None],
                     /) -> Callable[Concatenate[S, Context, Q], None]: ...

        @overload
        def __call__(self, *, every: timedelta | None = None) -> TaskDecorator: ...

    class Query(Protocol):
        @overload
        def __call__(self, function: Callable[Concatenate[S, _Unrelated, Q], T],
                     /) -> ServiceQuery[..., T]: ...

        @overload
        def __call__(self, function: Callable[Concatenate[S, Context, Q], T],
                     /) -> ServiceQuery[Q, T]: ...

        @overload
        def __call__(self, function: Callable[Concatenate[S, Q], T], /) -> ServiceQuery[Q, T]: ...

        @overload
        def __call__(self, *, since: int = 1) -> Query: ...
