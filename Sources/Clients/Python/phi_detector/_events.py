"""The events of a detector, for `for` and `async for`."""
import contextlib
import math
import os
import sys
import threading
import time
import weakref
from collections.abc import Iterable, Iterator
from types import TracebackType
from typing import TYPE_CHECKING, get_args

from ._connection import has_input, wait_in_program
from ._core.event import Cursor, Event, Verdict
from ._core.feed import Feed
from ._core.frames import checked_name
from ._core.messages import is_count
from ._core.replica import Replica, Start
from ._cursor_file import CursorFile
from ._endpoints import one_address, secured
from ._keys import KeyPath
from ._subscriber import Subscriber

if TYPE_CHECKING:
    if sys.version_info >= (3, 11):
        from typing import Self
    else:
        from typing_extensions import Self


class Events:
    """An iterator from `events`, for one thread or task at a time. It ends only after `close`.

    An event is done when you ask for the next one, or when a `with` block ends without an exception. A cursor file has the last event
    that is done, so an event whose handling was interrupted comes again.
    """

    def __init__(self, subscriber: Subscriber) -> None:
        self._subscriber = subscriber
        self._is_closed = False
        self._has_exited = False
        self._was_interrupted = False
        self._use = threading.Lock()  # held by the one who uses the sockets
        self._release = weakref.finalize(self, subscriber.close)
        self._release.atexit = False  # a daemon thread may still be reading

    @property
    def lag(self) -> float:
        """How many seconds the last event has waited for this loop, at least. From two seconds on, a warning is logged too."""
        return self._subscriber.lag

    def get(self, timeout: float | None = None) -> Event | None:
        """The next event; None after `timeout` seconds, or after `close`."""
        end = math.inf if timeout is None else time.monotonic() + timeout
        self._note_done()
        with self._reading():
            while not self._is_closed:
                if event := self._subscriber.poll():
                    return event
                if (rest := end - time.monotonic()) <= 0:
                    break
                wait_in_program(self._subscriber.sources, min(rest, self._subscriber.seconds_to_wait))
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

    def __next__(self) -> Event:
        if event := self.get():
            return event
        raise StopIteration

    def __aiter__(self) -> "Self":
        return self

    async def __anext__(self) -> Event:
        """A cancellation loses no event: nothing is awaited between taking one and returning it."""
        import asyncio  # here, since it takes as long to load as the rest of this package

        try:
            asyncio.get_running_loop()
        except RuntimeError:
            raise RuntimeError("`async for` over events needs asyncio: under trio, call `await trio.to_thread.run_sync(events.get, 1)`") from None
        self._note_done()
        with self._reading():
            await asyncio.sleep(0)  # a flood must not starve other tasks
            while not self._is_closed:
                if event := self._subscriber.poll():
                    return event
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

    def _give_up_if_abandoned(self) -> None:
        """A notebook keeps the iterator of an interrupted cell alive. Its last event is not done, and so comes again."""
        if (self._was_interrupted or hasattr(sys, "ps1")) and not self._use.locked():
            self._has_exited = True
            self.close()

    def _note_done(self) -> None:
        """Also after `close`: a signal handler that calls it lets the loop finish its event."""
        if not self._has_exited and self._use.acquire(blocking=False):
            try:
                self._subscriber.save_cursor()
            finally:
                self._end_use()

    def _end_use(self) -> None:
        self._use.release()
        if self._is_closed:
            self.close()

    @contextlib.contextmanager
    def _reading(self) -> Iterator[None]:
        if not self._use.acquire(blocking=False):
            if not self._is_closed:
                raise RuntimeError("another thread or task is waiting for these events: call phi_detector.events once for each")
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
        sources = self._subscriber.sources
        # The descriptor of a ZeroMQ socket signals only what happens after the socket was last asked.
        seconds = 0 if any(map(has_input, sources)) else self._subscriber.seconds_to_wait
        timer = loop.call_later(seconds, signalled.set)
        for source in sources:
            loop.add_reader(source.fileno(), signalled.set)
        try:
            await signalled.wait()
        finally:
            timer.cancel()
            for source in sources:
                loop.remove_reader(source.fileno())


_by_cursor_file = weakref.WeakValueDictionary[str, Events]()


def events(
    *, level: str | None = None, group: str | None = None, endpoint: str | None = None, control: str | None = None,
    start: Start = "snapshot", cursor: Cursor | str | os.PathLike[str] | None = None, start_over: bool = True,
    key: KeyPath | None = None, server_key: KeyPath | None = None, insecure: bool | None = None,
    states: Verdict | Iterable[Verdict] = (),
) -> Events:
    """Follows a detector's events in order, each once, across lost connections and restarts. The detector need not run yet.

        for event in phi.events(level="suspect"):
            if event.to == "suspected":
                print(event.group, event.node, event.explanation)

    `Event` lists the kinds, among them `silent` and `gap`.

    Args:
        level: Only transitions at this level. The loop raises ValueError if the detector has no such level.
        group: Only events of this group.
        states: Of the transitions, only those into or out of these states. With "suspected", no suspicion waits behind the first
            events of a large fleet.
        endpoint: Where the detector publishes events. By default PHI_EVENTS, or tcp://127.0.0.1:7711.
        control: Where it answers requests for missed events. By default PHI_CONTROL, or tcp://127.0.0.1:7712.
        start: Begin with the last transition of each node ("snapshot"), with the oldest event that is kept ("beginning"), or with
            the next one ("now").
        cursor: Continue after an `Event.cursor`, or keep the position in this file. A position overrides `start`.
        start_over: Whether the state of all nodes follows a `gap`. If False, only what changed follows, and a new log is no gap.
        key, server_key, insecure: As for `heartbeat`.

    Raises:
        ValueError: If a name, an endpoint, or a key is invalid.
        CursorError: If the file is damaged or in use. The loop raises it if the file cannot be written.
    """
    if start not in get_args(Start):
        raise ValueError(f"start must be one of {', '.join(map(repr, get_args(Start)))}, found {start!r}")
    for part, name in (("level", level), ("group", group)):
        if name is not None:
            checked_name(part, name)
    wanted = [states] if isinstance(states, str) else list(states)
    for state in wanted:
        if state not in get_args(Verdict):
            raise ValueError(f"a state must be one of {', '.join(map(repr, get_args(Verdict)))}, found {state!r}")
    names = [one_address(endpoint, "PHI_EVENTS", beside=control), one_address(control, "PHI_CONTROL", beside=endpoint)]
    endpoints = secured(names, key, server_key, insecure, for_nodes=False)
    file = None
    if isinstance(cursor, (str, os.PathLike)):
        path = os.path.abspath(cursor)
        if earlier := _by_cursor_file.get(path):
            earlier._give_up_if_abandoned()
        file = CursorFile(cursor)
        cursor = file.cursor
    elif cursor is not None:
        cursor = Cursor(*cursor)  # JSON and databases return a list
        if not all(map(is_count, cursor)):
            raise ValueError(f"invalid cursor {cursor!r}: pass the cursor of an event, or the path of a file")
    feed = Feed(Replica(start, after=cursor, starts_over=start_over), level, group, wanted)
    result = Events(Subscriber(feed, endpoints[0], endpoints[1], file))
    if file:
        _by_cursor_file[path] = result
    return result
