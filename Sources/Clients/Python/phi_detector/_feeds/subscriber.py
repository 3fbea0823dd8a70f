"""Carries messages between a `Feed` and the two sockets of a detector. It never waits: `Events` does, in a thread or a task."""
import time
from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

import zmq

from .._connection import Connection
from .._core.event import Event
from .._core.feed import SILENCE_TIMEOUT, Feed, Silence
from .._core.messages import BEACON_TOPIC, MAX_SIZE
from .._endpoints import Endpoint
from .._host.waiting import Socket
from .._log import logger
from .cursor_file import CursorFile
from .stream import MAX_WAIT

_TIME_TO_CONNECT = 1.0  # s, for each detector in a search


class Sockets(NamedTuple):
    """Of one detector."""

    events: Endpoint
    control: Endpoint


class Subscriber:
    """At the start, it searches once through the detectors for one that is up and has the log of the cursor."""

    def __init__(self, feed: Feed, detectors: Sequence[Sockets], file: CursorFile | None) -> None:
        self._feed = feed
        self._file = file
        self._is_silence_logged = False
        self._detectors = deque(detectors)
        # The second round takes any log.
        self._turns_of_search = 2 * len(detectors) if len(detectors) > 1 else 0
        self._connect(time.monotonic())

    @property
    def sources(self) -> list[Socket]:
        return self._events.sockets + self._control.sockets

    @property
    def seconds_to_wait(self) -> float:
        """For input at `sources`, after `poll` returned None."""
        return min(MAX_WAIT, min(self._events.wake_up, self._control.wake_up) - time.monotonic())

    def poll(self) -> Event | None:
        """The event that it returned before is now done. It reads only when nothing is ready, so a slow loop uses no more memory."""
        self.save_cursor()
        event = self._feed.next_event() or self._exchange()
        if event is None:
            self.save_cursor()
        elif event.kind == "live":
            self._is_silence_logged = False
        if report := self._measure_lag(event):
            logger.warning("%s", report)
        return event

    @property
    def lag(self) -> float:
        return self._feed.lag.seconds

    def save_cursor(self) -> None:
        if self._file and self._feed.position:
            self._file.save(self._feed.position)

    def close(self) -> None:
        self._events.close()
        self._control.close()
        if self._file:
            self._file.close()

    def _connect(self, now: float) -> None:
        topics = [(zmq.SUBSCRIBE, topic.encode()) for topic in (self._feed.prefix, BEACON_TOPIC)]
        self._events = Connection(self._detectors[0].events, zmq.SUB, [(zmq.MAXMSGSIZE, MAX_SIZE), (zmq.RCVHWM, 10_000), *topics], is_unattended=True)
        self._control = Connection(self._detectors[0].control, zmq.DEALER, [(zmq.MAXMSGSIZE, MAX_SIZE)], is_unattended=True)
        self._connect_by = now + _TIME_TO_CONNECT
        for connection in (self._events, self._control):
            connection.advance(now)

    def _turn_to_next_detector(self, now: float) -> None:
        self._events.close()
        self._control.close()
        self._detectors.rotate(-1)
        self._turns_of_search = max(0, self._turns_of_search - 1)
        self._connect(now)

    def _receive_events(self, now: float) -> None:
        for frames in self._events.receive():
            if self._turns_of_search > len(self._detectors) and self._feed.is_of_other_log(frames):
                self._turn_to_next_detector(now)
                return
            self._turns_of_search = 0
            self._feed.receive(frames)
        if self._turns_of_search and not self._events.is_connected and (self._events.has_failed or now > self._connect_by):
            self._turn_to_next_detector(now)

    def _measure_lag(self, event: Event | None) -> str | None:
        if event is None:
            return self._feed.report_when_idle()
        if event.cursor is None:
            return None
        now = time.monotonic()
        if request := self._feed.end_request(now):
            self._control.advance(now)
            self._receive_replies()
            self._control.send(request)
        return self._feed.lag.report_before(event.cursor.sequence, now)

    def _receive_replies(self) -> None:
        for frames in self._control.receive():
            self._feed.receive_reply(frames[-1])

    def _exchange(self) -> Event | None:
        now = time.monotonic()
        self._feed.advance(now)
        self._events.advance(now)
        self._control.advance(now)
        self._receive_events(now)
        self._receive_replies()
        if request := self._feed.request(can_send=self._control.is_connected):
            self._control.send(request)
        if self._control.is_connected and (request := self._feed.wait_request()):
            self._control.send(request)
        self._events.set_subscribed(self._feed.prefix.encode(), self._feed.news.needs_topics or not self._control.is_connected)
        if event := self._feed.next_event():
            return event
        silence = self._feed.silence()
        return self._report(silence, now) if silence else None

    def _report(self, silence: Silence, now: float) -> Event:
        connection = self._events if silence.is_of_feed else self._control
        cause = connection.problem or silence.refusal or "it is connected, and may be stopped or cut off"
        text = f"No {'message' if silence.is_of_feed else 'answer'} from {connection.endpoint.address} for {SILENCE_TIMEOUT:g} s: {cause}."
        # What has silenced the feed has most likely cut the control connection too, and the missed events come through that.
        if silence.is_of_feed and not self._is_silence_logged:
            self._control.replace(now)
        # A long answer may take some time on a slow link.
        if silence.is_of_feed or silence.count % 3 == 0:
            connection.replace(now)
        if len(self._detectors) > 1:
            self._turn_to_next_detector(now)
        if not self._is_silence_logged:
            logger.warning("%s", text)
        self._is_silence_logged = True
        return Event("silent", text)
