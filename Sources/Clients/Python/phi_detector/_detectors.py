"""The detectors to which a node sends."""
import logging
import math
import time
from collections.abc import Callable, Iterable, Sequence

import zmq

from . import _liveness
from ._connection import Connection, Options
from ._core.frames import Announcement
from ._endpoints import Endpoint
from ._host.waiting import Source, wait_in_program

#: Takes a level of `logging`, and a text.
Log = Callable[[int, str], None]

# docs/reference/protocol.md#socket-options-for-nodes has the reasons.
_OPTIONS: Options = [
    (zmq.XPUB_VERBOSE, 1), (zmq.IMMEDIATE, 1), (zmq.SNDHWM, 16), (zmq.MAXMSGSIZE, 1024), (zmq.TCP_MAXRT, _liveness.TCP_MAXRT),
    (zmq.HEARTBEAT_IVL, _liveness.HEARTBEAT_IVL), (zmq.HEARTBEAT_TIMEOUT, _liveness.HEARTBEAT_TIMEOUT),
]
LINGER = 500  # ms for the last frames to leave
STARTING_TIME = 2.0  # s in which a node's first connections may still be under way
_TIME_OF_OTHERS = 1.0  # s that further detectors may take after the first
_READING_TIME = 0.01  # s after which a node stops reading a flood of subscriptions, and lets the other nodes of its thread run
_WARNING_DELAY = 3.0  # s without a subscriber; a quick restart of the detector is not logged


class Detector:
    """The connection to a detector or a relay, and what it has subscribed to."""

    def __init__(self, endpoint: Endpoint, announcement: Announcement, interval: float, log: Log, now: float, *, shares_context: bool = False) -> None:
        self.connection = Connection(endpoint, zmq.XPUB, _OPTIONS, interval, shares_context=shares_context)
        self.has_subscribed = False  # to any nodes, through the present connection
        self.prefixes: set[bytes] = set()  # those that cover this node: at most eleven
        self._announcement = announcement
        self._log = log
        self._warning_due = now + _WARNING_DELAY
        self._has_warned = False
        self._reading_time = _READING_TIME if shares_context else math.inf
        self._has_unread = False

    @property
    def wake_up(self) -> float:
        return min(self.connection.wake_up, self._warning_due)

    @property
    def is_starting(self) -> bool:
        return self._has_unread or not self.has_subscribed and (self.connection.is_connected or not self.connection.has_failed)

    def advance(self, now: float) -> bool:
        """Returns whether there is a new subscriber of this node."""
        self.connection.advance(now)
        is_new = False
        self._has_unread = False
        for message, *_ in self.connection.receive():
            self.has_subscribed = True
            if message.startswith(b"\x01") and self._announcement.is_selected_by(message[1:]):
                self.prefixes.add(message[1:])
                is_new = True
            elif message.startswith(b"\x00"):
                self.prefixes.discard(message[1:])
            if time.monotonic() > now + self._reading_time:
                self._has_unread = self.connection.has_message
                break
        if is_new:
            self.connection.advance(now)  # the report of the handshake comes before the subscription
        if not self.connection.is_connected:
            self.has_subscribed = False
            self.prefixes.clear()
        self._log_changes(now)
        return is_new

    def warn(self) -> None:
        """Once for each outage."""
        if not self._has_warned:
            problem = self.connection.problem or "it is connected, but has not subscribed"
            self._log(logging.WARNING, f"no detector receives heartbeats at {self.connection.endpoint.address}: {problem}")
        self._has_warned = True
        self._warning_due = math.inf

    def _log_changes(self, now: float) -> None:
        if self.has_subscribed:
            if self._has_warned:
                self._log(logging.INFO, f"a detector receives heartbeats at {self.connection.endpoint.address}")
            self._has_warned = False
            self._warning_due = math.inf
        elif now >= self._warning_due:
            self.warn()
        elif not self._has_warned:
            self._warning_due = min(self._warning_due, now + _WARNING_DELAY)


def deliver(
    frames: Iterable[bytes], announcement: Announcement, endpoints: Sequence[Endpoint], log: Log, *, patience: float = 0,
    wait: Callable[[Sequence[Source], float], object] = wait_in_program,
) -> None:
    """Sends the frames once to each detector, on the caller's thread. Until one has them, all are tried again for `patience` seconds.

    The frames are read anew for each detector, just before they are sent.
    """
    start = time.monotonic()
    end = start + max(STARTING_TIME, patience)
    detectors = [Detector(endpoint, announcement, 1, log, start) for endpoint in endpoints]
    waiting = list(detectors)
    try:
        while waiting:
            now = time.monotonic()
            for detector in list(waiting):
                detector.advance(now)
                if detector.has_subscribed:
                    for frame in frames:
                        detector.connection.send(frame)
                    detector.connection.close(LINGER)  # with keys, the frames leave only while the connection is attended
                    waiting.remove(detector)
            if any(detector.prefixes for detector in detectors):
                patience = 0
                end = min(end, now + _TIME_OF_OTHERS)
            for detector in list(waiting):
                if now >= end or not detector.is_starting and now >= start + patience:
                    detector.warn()
                    waiting.remove(detector)
            if waiting:
                sources = [source for detector in waiting for source in detector.connection.sources]
                wait(sources, min(end, *(detector.wake_up for detector in waiting)) - now)
    finally:
        for detector in detectors:
            detector.connection.close(LINGER)
