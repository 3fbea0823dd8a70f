"""A subscriber without its sockets: turns messages and the time into events and requests."""
import json
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass

from .event import Cursor, Event, published_event
from .messages import EVENT_TOPICS, FeedMessage, JSONObject, Page, as_object, is_count, parse_object
from .replica import Delivery, Gap, Live, Published, Query, Replica
from .timing import LagMeter, NewsWait

SILENCE_TIMEOUT = 5.0  # s
_RETRY_INTERVAL = 1.0  # s
_MAX_STEP = 1.0  # s of the time between two calls that count as waiting
# The ids of the two requests that fetch no events. All others count from 1.
_ID_OF_WAIT = -1
_ID_OF_END = -2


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

    def __init__(self, replica: Replica, level: str | None, group: str | None, states: Sequence[str] = ()) -> None:
        #: Of the topics to subscribe to. The level comes first in a topic, so a group alone is selected here.
        self.prefix = EVENT_TOPICS + ("".join(f"{name}/" for name in (level, group) if name) if level else "")
        #: Everything up to here was returned, or is not wanted.
        self.position: Cursor | None = None
        self._replica = replica
        self._level = level
        self._group = group
        self._states = list(states)
        self.news = NewsWait()
        self.lag = LagMeter()
        self._heard_epoch: int | None = None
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

    def is_of_other_log(self, frames: list[bytes]) -> bool:
        """Whether the sender of this message cannot continue after the last event."""
        message, known = FeedMessage.parse(frames), self._replica.last_known
        return message is not None and known is not None and message.epoch != known.epoch

    def receive(self, frames: list[bytes]) -> None:
        """Raises ValueError if the detector does not have the level."""
        message = FeedMessage.parse(frames)
        if message is None:
            return
        self._last_heard = self._clock
        self._is_heard = True
        if message.epoch != self._heard_epoch:
            self._heard_epoch = message.epoch
            self.lag.forget_ends()
        if message.is_beacon:
            self._replica.receive_beacon(message.epoch, message.sequence, self._own_sequence(message.data))
            self._note_listening(message.data.get("listening"))
        elif self._level:
            self._replica.receive_number(message.epoch, message.sequence)
        else:
            self._replica.receive_event(message.epoch, message.sequence, message.data)

    def receive_reply(self, data: bytes) -> None:
        reply, request = parse_object(data), self._request
        if reply.get("id") in (_ID_OF_WAIT, _ID_OF_END):
            self._receive_end_of_log(reply)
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
        return self._encode(request.id, query.action, Cursor(query.epoch, query.since))

    def wait_request(self) -> bytes | None:
        """Asks the detector to say when it has a wanted event."""
        known = self._replica.last_known
        return self._encode(_ID_OF_WAIT, "wait", known) if self._states and known and self.news.is_due(self._clock) else None

    def end_request(self, now: float) -> bytes | None:
        """Asks the detector where its log ends. Call it for each event."""
        if not self.lag.is_question_due(now) or not (known := self._replica.last_known):
            return None
        self._last_look = now  # the time of the replies that are read next
        self.lag.note_end(known.sequence, now)
        return self._encode(_ID_OF_END, "snapshot", Cursor(known.epoch, 2**63 - 1))

    def report_when_idle(self) -> str | None:
        cursor = self._replica.live_at
        return self.lag.report_when_idle(cursor.sequence) if cursor else None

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

    def _encode(self, number: int, action: str, since: Cursor) -> bytes:
        fields: JSONObject = {"id": number, "do": action, "since": since.sequence, "epoch": since.epoch}
        if self._level:
            fields["prefix"] = self.prefix
        if self._states:
            fields["state"] = ",".join(self._states)
        return json.dumps(fields).encode()

    def _receive_end_of_log(self, reply: JSONObject) -> None:
        page, known = Page.parse(as_object(reply.get("ok"))), self._replica.last_known
        if page and (known is None or page.epoch != known.epoch):
            page = None
        if reply["id"] == _ID_OF_WAIT:
            self.news.note_answer(is_success=page is not None)
            if page and page.more:
                self._replica.receive_number(page.epoch, page.through)
        elif page and self._last_look is not None:
            self.lag.note_end(page.through, self._last_look)

    def _is_wanted(self, data: JSONObject) -> bool:
        """Topics have no states, so other transitions arrive too."""
        if self._group not in (None, data.get("group")):
            return False
        return not self._states or data.get("kind") != "transition" or data.get("from") in self._states or data.get("to") in self._states

    def _event(self, delivery: Delivery) -> Event | None:
        if isinstance(delivery, Published):
            self.position = delivery.cursor
            return published_event(delivery.cursor, delivery.data) if self._is_wanted(delivery.data) else None
        if isinstance(delivery, Live):
            self.position = delivery.cursor
            if not (self._owes_live and self._is_heard):
                return None
            self._owes_live = False
            return Event("live", f"Up to date at event {delivery.cursor.sequence} of epoch {delivery.cursor.epoch}.")
        self._owes_live = True
        self.lag.forget_ends()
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
