"""A subscriber without its sockets: turns messages and the time into events and requests."""
import json
from collections import deque
from dataclasses import dataclass

from .event import Cursor, Event, published_event
from .messages import EVENT_TOPICS, FeedMessage, JSONObject, Page, as_object, is_count, parse_object
from .replica import Delivery, Gap, Live, Published, Query, Replica

SILENCE_TIMEOUT = 5.0  # s
_RETRY_INTERVAL = 1.0  # s
_MAX_STEP = 1.0  # s of the time between two calls that count as waiting


@dataclass(frozen=True)
class Silence:
    """The detector sends nothing, or leaves requests unanswered."""

    is_of_feed: bool
    #: How often in a row requests were reported as unanswered.
    count: int = 0
    #: The detector's last error, if it answers with errors.
    refusal: str = ""


@dataclass
class _Request:
    query: Query
    id: int
    unanswered_since: float
    due: float
    silences: int = 0
    refusal: str = ""


class Feed:
    """Call `advance`, pass what has arrived, send `request`, and then take `next_event` until it returns None.

    Its clock runs only while the subscriber looks: a slow loop, or a stopped process, is not the detector's silence.
    """

    def __init__(self, replica: Replica, level: str | None, group: str | None) -> None:
        #: Of the topics to subscribe to. The level comes first in a topic, so a group alone is selected here.
        self.prefix = EVENT_TOPICS + ("".join(f"{name}/" for name in (level, group) if name) if level else "")
        #: Everything up to here was returned, or is not wanted.
        self.position: Cursor | None = None
        self._replica = replica
        self._level = level
        self._group = group
        self._ready: deque[Delivery] = deque()
        self._clock = 0.0
        self._last_look: float | None = None
        self._last_heard = 0.0
        self._is_heard = True
        self._owes_live = True
        self._request: _Request | None = None
        self._last_id = 0
        self._listening = self._last_listening = self._reported_listening = "yes"

    def advance(self, now: float) -> None:
        if self._last_look is not None:
            self._clock += min(now - self._last_look, _MAX_STEP)
        self._last_look = now

    def receive(self, frames: list[bytes]) -> None:
        """Raises ValueError if the detector does not have the level."""
        message = FeedMessage.parse(frames)
        if message is None:
            return
        self._last_heard = self._clock
        self._is_heard = True
        if message.is_beacon:
            self._replica.receive_beacon(message.epoch, message.sequence, self._own_sequence(message.data))
            self._note_listening(message.data.get("listening"))
        elif self._level:
            self._replica.receive_number(message.epoch, message.sequence)
        else:
            self._replica.receive_event(message.epoch, message.sequence, message.data)

    def receive_reply(self, data: bytes) -> None:
        reply, request = parse_object(data), self._request
        if request is None or reply.get("id") != request.id:
            return
        error = as_object(reply.get("error"))
        if page := Page.parse(as_object(reply.get("ok"))):
            self._request = None
            self._replica.receive_page(page, request.query)
        elif error.get("code") == "gone":
            self._request = None
            self._replica.receive_gone(request.query)
        else:
            # It is repeated only when it is due. After `other-epoch`, the feed is about to announce that epoch.
            request.refusal = str(error.get("message", "the reply cannot be read"))

    def request(self, can_send: bool) -> bytes | None:
        """What to send to the control endpoint now."""
        query, request = self._replica.query, self._request
        if query is None:
            self._request = None
            return None
        # A repeated request keeps its id: on a slow link, the answer to the first one may be on its way.
        if request is None or request.query != query:
            self._last_id += 1
            request = self._request = _Request(query, self._last_id, unanswered_since=self._clock, due=self._clock)
        if not can_send or self._clock < request.due:
            return None
        request.due = self._clock + _RETRY_INTERVAL
        fields = {"id": request.id, "do": query.action, "since": query.since, "epoch": query.epoch}
        return json.dumps(fields | ({"prefix": self.prefix} if self._level else {})).encode()

    def next_event(self) -> Event | None:
        self._ready += self._replica.dequeue()
        while self._ready:
            if event := self._event(self._ready.popleft()):
                return event
        if (cursor := self._replica.live_at) and (event := self._event(Live(cursor))):
            return event
        if self._listening == self._reported_listening:
            return None
        self._reported_listening = self._listening
        verb = "notices" if self._listening == "yes" else f"is {self._listening}, and may not notice"
        return Event("listening", f"The detector {verb} silent nodes in time.", code=self._listening)

    def silence(self) -> Silence | None:
        """Returns each silence again after SILENCE_TIMEOUT."""
        request = self._request
        if self._clock - self._last_heard > SILENCE_TIMEOUT:
            self._last_heard = self._clock
            self._is_heard = False
            self._owes_live = True
            return Silence(is_of_feed=True)
        if request and self._clock - request.unanswered_since > SILENCE_TIMEOUT:
            request.unanswered_since = self._clock
            request.silences += 1
            self._owes_live = True
            return Silence(is_of_feed=False, count=request.silences, refusal=request.refusal)
        return None

    def _event(self, delivery: Delivery) -> Event | None:
        if isinstance(delivery, Published):
            self.position = delivery.cursor
            event = published_event(delivery.cursor, delivery.data)
            return event if self._group in (None, event.group) else None
        if isinstance(delivery, Live):
            self.position = delivery.cursor
            if not (self._owes_live and self._is_heard):
                return None
            self._owes_live = False
            return Event("live", f"Up to date at event {delivery.cursor.sequence} of epoch {delivery.cursor.epoch}.")
        self._owes_live = True
        after = delivery.after if isinstance(delivery, Gap) else delivery.to
        return Event("gap", f"The detector no longer has all events after event {after}. The present state follows.")

    def _own_sequence(self, beacon: JSONObject) -> int | None:
        if self._level is None:
            return None
        levels = as_object(beacon.get("levels"))
        if levels and self._level not in levels:
            raise ValueError(f"the detector has no level {self._level!r}: expected one of {', '.join(map(repr, sorted(levels)))}")
        sequence = as_object(levels.get(self._level)).get("sequence")
        return sequence if is_count(sequence) else 0

    def _note_listening(self, said: object) -> None:
        """Two beacons in a row must say it: a single one may meet a pause of a tenth of a second."""
        if isinstance(said, str):
            if said == self._last_listening:
                self._listening = said
            self._last_listening = said
