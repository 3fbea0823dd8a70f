"""What the blocks of a node and of a job share."""
import functools
from collections.abc import Callable
from types import TracebackType
from typing import Any, Protocol, TypeVar, cast

Function = TypeVar("Function", bound=Callable[..., Any])


class Block(Protocol):
    def __enter__(self) -> object: ...
    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None, /) -> None: ...
    async def __aenter__(self) -> object: ...
    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None, /) -> None: ...


def decorated(function: Function, block: Block) -> Function:
    """A function that runs each call of `function` within the block."""
    import inspect  # here, since few programs need it

    if not callable(function):
        raise TypeError(f"only a function can be decorated, found {function!r}")
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError(f"cannot decorate the generator {function.__name__}, whose call returns before its work begins: use `with` inside it")

    @functools.wraps(function)
    def call(*arguments: Any, **options: Any) -> Any:
        with block:
            return function(*arguments, **options)

    @functools.wraps(function)
    async def call_and_await(*arguments: Any, **options: Any) -> Any:
        async with block:
            return await function(*arguments, **options)

    return cast(Function, call_and_await if inspect.iscoroutinefunction(function) else call)


async def without_blocking_the_loop(wait: Callable[[], None]) -> None:
    """Calls `wait` on another thread. Without a running loop of asyncio, as under trio, it calls `wait` directly."""
    import asyncio  # here, since it takes as long to load as the rest of this package

    try:
        waiting = asyncio.get_running_loop().run_in_executor(None, wait)
    except RuntimeError:  # also if the loop is shutting down
        wait()
    else:
        await asyncio.shield(waiting)
