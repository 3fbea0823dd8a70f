"""The events of a detector, for `for` and `async for`."""
import os
import sys
import weakref
from collections.abc import Iterable
from typing import get_args

from .._core.event import Cursor, Event, Verdict
from .._core.feed import Feed
from .._core.frames import checked_name
from .._core.messages import is_count
from .._core.replica import Replica, Start
from .._endpoints import feed_addresses, secured
from .._keys import KeyPath
from .cursor_file import CursorFile
from .stream import Stream
from .subscriber import Sockets, Subscriber


class Events(Stream[Event]):
    """An iterator from `events`, for one thread or task at a time. It ends only after `close`.

    An event is done when you ask for the next one, or when a `with` block ends without an exception. A cursor file has the last event
    that is done, so an event whose handling was interrupted comes again.
    """

    def __init__(self, subscriber: Subscriber) -> None:
        super().__init__(subscriber)
        self._subscriber = subscriber

    @property
    def lag(self) -> float:
        """How many seconds the last event has waited for this loop, at least. From two seconds on, a warning is logged too."""
        return self._subscriber.lag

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

    `Event` lists the kinds, among them `silent` and `gap`. To act on nodes that join and die, use `members`.
    If the invitation or the variables name several detectors, the loop turns to the next one after `silent`, and `gap` follows.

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
    detectors = [Sockets(*secured(names, key, server_key, insecure, for_nodes=False)) for names in feed_addresses(endpoint, control)]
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
    feed = Feed(Replica(start, after=cursor, starts_over=start_over, may_change_detector=len(detectors) > 1), level, group, wanted)
    result = Events(Subscriber(feed, detectors, file))
    if file:
        _by_cursor_file[path] = result
    return result
