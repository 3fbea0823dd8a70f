"""Orders a subscriber's view of the feed. It follows FeedReplica.swift, and has the same tests."""
import enum
from dataclasses import dataclass
from typing import Literal

from .event import Cursor
from .messages import JSONObject, Page

Start = Literal["snapshot", "beginning", "now"]

_BUFFER_LIMIT = 10_000  # early events; further ones are dropped, since they can be fetched


@dataclass(frozen=True)
class Published:
    cursor: Cursor
    data: JSONObject


@dataclass(frozen=True)
class Live:
    """Everything up to here was delivered."""

    cursor: Cursor


@dataclass(frozen=True)
class Gap:
    """The events after this sequence are no longer kept. The state that they led to follows."""

    after: int


@dataclass(frozen=True)
class RolledBack:
    """The log ends here, although the detector reported more before. The state that it still has follows."""

    to: int


Delivery = Published | Live | Gap | RolledBack


@dataclass(frozen=True)
class Query:
    action: Literal["events", "snapshot"]
    since: int
    epoch: int


class _Phase(enum.Enum):
    FETCHING_STATE = enum.auto()
    FETCHING_EVENTS = enum.auto()
    LIVE = enum.auto()
    CHECKING_ROLLBACK = enum.auto()  # live, but a beacon had a lower sequence than the one before


class Replica:
    """No event is delivered twice, and none is missing without a report of it.

    The caller passes what arrived, delivers what `dequeue` returns, and sends `query`. This is the subscriber's half of the Clone
    pattern (Hintjens, "ZeroMQ", chapter 5): subscribe, buffer, fetch, discard what is older, apply the rest.
    """

    def __init__(self, start: Start = "snapshot", *, after: Cursor | None = None, starts_over: bool = False, may_change_detector: bool = False) -> None:
        """With `starts_over`, the whole state follows a gap, and not only what changed in it. A new log is then a gap, too.

        With `may_change_detector`, another log begins with its state, because its old events would repeat what was delivered.
        """
        self._may_change_detector = may_change_detector
        self._start = start
        self._starts_over = starts_over
        self._phase = _Phase.FETCHING_EVENTS
        self._epoch = after.epoch if after else None
        self._delivered = after.sequence if after else 0
        self._known = 0  # the highest sequence in any message
        self._last_beacon = 0
        self._suspected_gap: int | None = None  # the sequence after which a gap begins, until an answer confirms it
        self._fruitless_answers = 0  # in a row without new events, although a higher sequence is known
        self._buffer: dict[int, JSONObject] = {}
        self._deliveries: list[Delivery] = []

    @property
    def query(self) -> Query | None:
        """None while nothing is missing. Send it again if no answer arrives."""
        if self._epoch is None or self._phase is _Phase.LIVE:
            return None
        return Query("snapshot" if self._phase is _Phase.FETCHING_STATE else "events", self._delivered, self._epoch)

    @property
    def live_at(self) -> Cursor | None:
        """None while something is missing."""
        return self._cursor(self._delivered) if self._phase is _Phase.LIVE else None

    @property
    def last_known(self) -> Cursor | None:
        """The last event that the log is known to have; None before the first message."""
        return None if self._epoch is None else self._cursor(max(self._known, self._delivered))

    def dequeue(self) -> list[Delivery]:
        deliveries, self._deliveries = self._deliveries, []
        return deliveries

    def receive_event(self, epoch: int, sequence: int, data: JSONObject) -> None:
        self._adopt(epoch, last=max(0, sequence - 1))
        if sequence <= self._delivered:
            return
        self._known = max(self._known, sequence)
        if len(self._buffer) < _BUFFER_LIMIT:
            self._buffer[sequence] = data
        self._deliver_ready()

    def receive_number(self, epoch: int, sequence: int) -> None:
        """For a subscriber of some topics: their numbers have holes, and only the detector knows which of those mean something."""
        self._adopt(epoch, last=max(0, sequence - 1))
        self._known = max(self._known, sequence)
        self._deliver_ready()

    def receive_beacon(self, epoch: int, sequence: int, own: int | None = None) -> None:
        """`own` is the sequence of the last event that this subscriber may receive, unless it receives all."""
        self._adopt(epoch, last=sequence)
        # Messages that overtook each other on the way look the same. Only the detector knows.
        if sequence < self._last_beacon and self._phase is _Phase.LIVE:
            self._phase = _Phase.CHECKING_ROLLBACK
            self._last_beacon = sequence
        # While a request is pending, its answer may be older than this beacon. Then the next beacon starts the check.
        self._last_beacon = max(self._last_beacon, sequence)
        self._known = max(self._known, sequence if own is None else own)
        # Without this, a quiet level would later ask for what the log no longer has.
        if own is not None and self._phase is _Phase.LIVE and own <= self._delivered:
            self._delivered = max(self._delivered, sequence)
        self._deliver_ready()

    def receive_page(self, page: Page, asked: Query) -> None:
        if asked != self.query or page.epoch != self._epoch:
            return
        if page.through < asked.since:
            self._roll_back(page.through)
            return
        if self._suspected_gap is not None:
            self._deliveries.append(Gap(self._suspected_gap))
        self._suspected_gap = None
        self._deliveries += [Published(self._cursor(sequence), data) for sequence, data in page.events if sequence > self._delivered]
        self._delivered = max(self._delivered, page.through)
        if page.more:
            return
        # One such answer may have crossed with new events. A second one is of a log that ends before what it reported.
        is_fruitless = self._phase is _Phase.FETCHING_EVENTS and asked.since == page.through < self._known
        self._fruitless_answers = self._fruitless_answers + 1 if is_fruitless else 0
        if self._fruitless_answers >= 2:
            self._roll_back(page.through)
            return
        self._phase = _Phase.FETCHING_EVENTS
        self._deliver_ready()

    def receive_gone(self, asked: Query) -> None:
        if asked != self.query:
            return
        self._suspected_gap = self._delivered
        if self._starts_over:
            self._delivered = self._known = 0  # beacons say again which events there are
        self._phase = _Phase.FETCHING_STATE

    def _cursor(self, sequence: int) -> Cursor:
        return Cursor(self._epoch or 0, sequence)

    def _adopt(self, epoch: int, last: int) -> None:
        """A log that follows another one began after this subscriber, or after its cursor, so all of it is fetched."""
        if epoch == self._epoch:
            return
        is_following = self._epoch is not None
        start = self._start
        if is_following:
            start = "snapshot" if self._may_change_detector else "beginning"
        # What the earlier log said about nodes that never come back would stay true for ever.
        if is_following and (self._starts_over or self._may_change_detector):
            self._deliveries.append(Gap(self._delivered))
        self._epoch = epoch
        self._forget_announced(last=0)
        self._delivered = last if start == "now" else 0
        self._phase = _Phase.FETCHING_STATE if start == "snapshot" else _Phase.FETCHING_EVENTS

    def _roll_back(self, last: int) -> None:
        self._deliveries.append(RolledBack(last))
        self._forget_announced(last)
        if self._delivered > last or self._starts_over:
            self._delivered = 0
            self._phase = _Phase.FETCHING_STATE
        else:
            self._deliver_ready()

    def _forget_announced(self, last: int) -> None:
        self._buffer = {}
        self._known = self._last_beacon = last
        self._suspected_gap = None
        self._fruitless_answers = 0

    def _deliver_ready(self) -> None:
        """Delivers the next events in order. If a known event is then missing, it has to be fetched."""
        if self._phase not in (_Phase.LIVE, _Phase.FETCHING_EVENTS):
            return
        while self._delivered + 1 in self._buffer:
            self._delivered += 1
            self._deliveries.append(Published(self._cursor(self._delivered), self._buffer.pop(self._delivered)))
        self._known = max(self._known, self._delivered)
        # Removes events that an answer delivered first. Only if there are any, because a flood makes the buffer long.
        if len(self._buffer) > self._known - self._delivered:
            self._buffer = {sequence: data for sequence, data in self._buffer.items() if sequence > self._delivered}
        if self._delivered < self._known:
            self._phase = _Phase.FETCHING_EVENTS
        elif self._phase is not _Phase.LIVE:
            self._phase = _Phase.LIVE
            self._deliveries.append(Live(self._cursor(self._delivered)))
