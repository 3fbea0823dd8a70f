"""Makes something that can be polled an iterator, for `for` and `async for`."""
import contextlib
import math
import sys
import threading
import time
import weakref
from collections.abc import Iterator
from types import TracebackType
from typing import TYPE_CHECKING, Generic, Protocol, TypeVar

from .._host.waiting import Socket, has_input, wait_in_program

if TYPE_CHECKING:
    if sys.version_info >= (3, 11):
        from typing import Self
    else:
        from typing_extensions import Self

Element = TypeVar("Element")
Polled_co = TypeVar("Polled_co", covariant=True)

MAX_WAIT = 0.25  # s; the resolution of retries and silences, and how soon a waiting loop sees that it was closed


class Source(Protocol[Polled_co]):
    """It never waits. After `poll` has returned None, its stream waits for input at `sources`, for at most `seconds_to_wait`."""

    @property
    def sources(self) -> list[Socket]: ...

    @property
    def seconds_to_wait(self) -> float: ...

    def poll(self) -> Polled_co | None: ...

    def close(self) -> None: ...


class Stream(Generic[Element]):
    """For one thread or task at a time. It ends only after `close`."""

    def __init__(self, source: Source[Element]) -> None:
        self._source = source
        self._is_closed = False
        self._has_exited = False
        self._was_interrupted = False
        self._use = threading.Lock()  # held by the one who uses the sockets
        self._release = weakref.finalize(self, source.close)
        self._release.atexit = False  # a daemon thread may still be reading

    def get(self, timeout: float | None = None) -> Element | None:
        """The next element; None after `timeout` seconds, or after `close`."""
        end = math.inf if timeout is None else time.monotonic() + timeout
        self._note_done()
        with self._reading():
            while not self._is_closed:
                if element := self._source.poll():
                    return element
                if (rest := end - time.monotonic()) <= 0:
                    break
                wait_in_program(self._source.sources, min(rest, self._source.seconds_to_wait))
        return None

    def close(self) -> None:
        """Ends the loop and the connections. Any thread, or a signal handler, may call it."""
        self._is_closed = True
        # Otherwise the reader closes them.
        if self._use.acquire(blocking=False):
            try:
                self._release()
            finally:
                self._use.release()

    def __iter__(self) -> "Self":
        return self

    def __next__(self) -> Element:
        if element := self.get():
            return element
        raise StopIteration

    def __aiter__(self) -> "Self":
        return self

    async def __anext__(self) -> Element:
        """A cancellation loses no element: nothing is awaited between taking one and returning it."""
        import asyncio  # here, since it takes as long to load as the rest of this package

        try:
            asyncio.get_running_loop()
        except RuntimeError:
            raise RuntimeError("`async for` over events needs asyncio: under trio, call `await trio.to_thread.run_sync(events.get, 1)`") from None
        self._note_done()
        with self._reading():
            await asyncio.sleep(0)  # a flood must not starve other tasks
            while not self._is_closed:
                if element := self._source.poll():
                    return element
                await self._input()
        raise StopAsyncIteration

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        try:
            if error is None:
                self._note_done()
        finally:
            self._has_exited = True
            self.close()

    async def __aenter__(self) -> "Self":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        self.__exit__(kind, error, traceback)

    def _note_done(self) -> None:
        """The program has finished with the last element."""

    def _end_use(self) -> None:
        self._use.release()
        if self._is_closed:
            self.close()

    @contextlib.contextmanager
    def _reading(self) -> Iterator[None]:
        if not self._use.acquire(blocking=False):
            if not self._is_closed:
                raise RuntimeError("another thread or task is waiting for these events: make one iterator for each")
            yield
            return
        try:
            self._was_interrupted = False
            yield
        except KeyboardInterrupt:
            self._was_interrupted = True
            raise
        finally:
            self._end_use()

    async def _input(self) -> None:
        import asyncio

        loop, signalled = asyncio.get_running_loop(), asyncio.Event()
        sources = self._source.sources
        # The descriptor of a ZeroMQ socket signals only what happens after the socket was last asked.
        seconds = 0 if any(map(has_input, sources)) else self._source.seconds_to_wait
        timer = loop.call_later(seconds, signalled.set)
        for source in sources:
            loop.add_reader(source.fileno(), signalled.set)
        try:
            await signalled.wait()
        finally:
            timer.cancel()
            for source in sources:
                loop.remove_reader(source.fileno())
