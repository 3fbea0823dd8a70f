"""The loop that sends a node's frames, on a thread or in a child process.

The owner writes lines to a socket: an empty one for progress, and a JSON object to end the node. If the socket closes, the node falls silent.
"""
import contextlib
import json
import logging
import math
import socket
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

import zmq

from . import _liveness
from ._connection import Connection, Options, wait_for_input
from ._core.frames import MAX_REASON, Announcement, Report
from ._core.messages import parse_object
from ._core.pacing import Pacing, Rhythm, Schedule
from ._endpoints import Endpoint

PROGRESS = b"\n"

# docs/reference/protocol.md#socket-options-for-nodes has the reasons.
_OPTIONS: Options = [
    (zmq.XPUB_VERBOSE, 1), (zmq.IMMEDIATE, 1), (zmq.SNDHWM, 16), (zmq.MAXMSGSIZE, 1024), (zmq.TCP_MAXRT, _liveness.TCP_MAXRT),
    (zmq.HEARTBEAT_IVL, _liveness.HEARTBEAT_IVL), (zmq.HEARTBEAT_TIMEOUT, _liveness.HEARTBEAT_TIMEOUT),
]
_LINGER = 500  # ms for the last frames to leave
_STARTING_TIME = 2.0  # s in which a node's first connections may still be under way
_WARNING_DELAY = 3.0  # s without a subscriber; a quick restart of the detector is not logged


def end_command(report: Report | None, reason: str = "") -> bytes:
    """Without a report, the node falls silent."""
    return json.dumps({"report": report, "reason": reason[:MAX_REASON]}).encode() + b"\n"


@dataclass(frozen=True)
class Plan:
    group: str
    node: str
    labels: Mapping[str, str]
    endpoints: list[Endpoint]
    incarnation: int
    #: Seconds between heartbeats, or their minimum if they follow the work.
    interval: float
    follows_work: bool


class Owner(Protocol):
    """The process that the heartbeats speak for."""

    #: Seconds after which the sender asks `exists` again at the latest.
    check_interval: float

    def exists(self) -> bool: ...
    def is_stopped(self) -> bool: ...
    def note_subscribed(self, is_subscribed: bool) -> None: ...
    def log(self, level: int, text: str) -> None: ...


class _Detector:
    """The connection to a detector or a relay, and what it has subscribed to."""

    def __init__(self, endpoint: Endpoint, announcement: Announcement, interval: float, log: Callable[[int, str], None], now: float) -> None:
        self.connection = Connection(endpoint, zmq.XPUB, _OPTIONS, interval)
        self.has_subscribed = False  # to any nodes, through the present connection
        self.prefixes: set[bytes] = set()  # those that cover this node: at most eleven
        self._announcement = announcement
        self._log = log
        self._warning_due = now + _WARNING_DELAY
        self._has_warned = False

    @property
    def wake_up(self) -> float:
        return min(self.connection.wake_up, self._warning_due)

    @property
    def is_starting(self) -> bool:
        return not self.has_subscribed and (self.connection.is_connected or not self.connection.has_failed)

    def advance(self, now: float) -> bool:
        """Returns whether there is a new subscriber of this node."""
        self.connection.advance(now)
        is_new = False
        for message, *_ in self.connection.receive():
            self.has_subscribed = True
            if message.startswith(b"\x01") and self._announcement.is_selected_by(message[1:]):
                self.prefixes.add(message[1:])
                is_new = True
            elif message.startswith(b"\x00"):
                self.prefixes.discard(message[1:])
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


class Sender:
    def __init__(self, plan: Plan, commands: socket.socket, owner: Owner) -> None:
        announcement = Announcement(plan.group, plan.node, plan.labels)
        self._start = time.monotonic()
        self._incarnation = plan.incarnation
        self._commands = commands
        self._owner = owner
        self._pacing = Pacing(announcement, plan.incarnation, Rhythm(plan.interval) if plan.follows_work else Schedule(plan.interval, self._start))
        self._detectors = [_Detector(endpoint, announcement, plan.interval, owner.log, self._start) for endpoint in plan.endpoints]
        self._is_subscribed = False
        self._unread = b""
        self._is_ending = False
        self._report: Report | None = None
        self._reason = ""

    def run(self) -> None:
        """Until the owner ends the node, or is gone."""
        try:
            while not self._is_ending and self._owner.exists():
                wake_up = self._advance()
                if self._commands.fileno() in self._wait(wake_up, self._commands.fileno()):
                    self._read_commands()
            if self._report is not None:
                self._send_last(self._report)
        finally:
            for detector in self._detectors:
                detector.connection.close(0 if self._report is None else _LINGER)
            self._owner.note_subscribed(False)
        # A successor that started within the same second would have the same incarnation, and detectors would discard its frames.
        if self._report is not None and self._is_subscribed and 0 < (rest := self._incarnation + 1 - time.time()) <= 1:
            time.sleep(rest)

    def _advance(self) -> float:
        """Does what is due, and returns when to call it again."""
        now = time.monotonic()
        for detector in self._detectors:
            if detector.advance(now):
                self._pacing.note_subscription(now)
        now = time.monotonic()
        if (frame := self._pacing.frame(now)) and not self._owner.is_stopped():
            self._send(frame)
        if self._is_subscribed != any(detector.prefixes for detector in self._detectors):
            self._is_subscribed = not self._is_subscribed
            self._owner.note_subscribed(self._is_subscribed)
        return min(now + self._owner.check_interval, self._pacing.wake_up(now), *(detector.wake_up for detector in self._detectors))

    def _wait(self, until: float, *descriptors: int) -> Sequence[object]:
        sources = [source for detector in self._detectors for source in detector.connection.sources]
        return wait_for_input([*sources, *descriptors], until - time.monotonic())

    def _send(self, frame: bytes) -> None:
        for detector in self._detectors:
            detector.connection.send(frame)

    def _read_commands(self) -> None:
        data = b""
        with contextlib.suppress(ConnectionError):
            data = self._commands.recv(65_536)
        *lines, self._unread = (self._unread + data).split(b"\n")
        if b"" in lines:
            self._pacing.note_progress()
        # The first command to end decides.
        if command := next((parse_object(line) for line in lines if line), None):
            self._report = None if command["report"] is None else Report(command["report"])
            self._reason = command["reason"]
        self._is_ending = bool(command) or not data

    def _send_last(self, report: Report) -> None:
        # A short life would be over before its connections are there. Heartbeats continue meanwhile.
        end = self._start + _STARTING_TIME
        wake_up = self._advance()
        while time.monotonic() < end and any(detector.is_starting for detector in self._detectors):
            self._wait(min(wake_up, end))
            wake_up = self._advance()
        for frame in self._pacing.last_frames(report, self._reason, time.monotonic()):
            self._send(frame)
        for detector in self._detectors:
            if not detector.has_subscribed:
                detector.warn()
