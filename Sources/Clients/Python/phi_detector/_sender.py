"""The loop that sends a node's frames, as a task on a thread or in a child process.

The owner writes lines to a socket: `PROGRESS`, `LOOP_TURN`, new labels, or a JSON object to end the node. If the socket closes, the node falls silent.
"""
import _socket
import contextlib
import enum
import json
import logging
import math
import time
from collections.abc import Mapping
from dataclasses import dataclass

from ._core.frames import MAX_REASON, Announcement, Report
from ._core.messages import parse_object
from ._core.pacing import Pacing, Schedule, Watchdog, WorkSteps
from ._detectors import LINGER, STARTING_TIME, Detector
from ._endpoints import Endpoint
from ._host.tasks import Steps, Wait
from ._owner import Owner

#: The work has made a step, or has shown life.
PROGRESS = b"\n"
#: The event loop runs.
LOOP_TURN = b"loop\n"
_LABELS = b"labels "
_CLEANUP_TIME = 5.0  # s
#: Seconds before the first connection. A node that is made only to decorate a function is withdrawn in this time.
_START_DELAY = 0.05
#: A heartbeat that passes through a gate takes several times as many system calls.
_LOAD_WITH_KEYS = 4
#: Seconds between the first heartbeat and the report of it. On a busy machine, libzmq's thread then has its turn before the report.
_REPORT_DELAY = 0.05
#: A sender that wakes this many seconds late has probably waited for the interpreter's lock, and would do so again after its next poll.
_LATE = 0.05


class Ending(enum.Enum):
    """How a life ends."""

    SILENCE = "silence"
    GOODBYE = "goodbye"
    FAILURE = "failure"
    #: The node says goodbye, unless its work hung: then the suspicion must stay.
    SIGTERM = "sigterm"
    #: The same after an exception such as KeyboardInterrupt. The program may have needed some seconds to clean up.
    INTERRUPTION = "interruption"
    #: The node was not meant to start yet. It says goodbye if a detector has heard it.
    WITHDRAWAL = "withdrawal"


def end_command(ending: Ending, reason: str, is_stop: bool) -> bytes:
    return json.dumps({"ending": ending.value, "reason": reason[:MAX_REASON], "stopped": is_stop}).encode() + b"\n"


def labels_command(labels: Mapping[str, str]) -> bytes:
    return _LABELS + json.dumps(dict(labels)).encode() + b"\n"


@dataclass(frozen=True)
class Plan:
    group: str
    node: str
    labels: Mapping[str, str]
    endpoints: list[Endpoint]
    #: Seconds between heartbeats, or their minimum if they follow the work.
    interval: float
    follows_work: bool
    #: Seconds without `PROGRESS` after which scheduled heartbeats stop.
    pulse_timeout: float | None = None
    #: Whether heartbeats stop after an interval without `LOOP_TURN`.
    watches_loop: bool = False
    incarnation: int = 0
    #: Whether the sender replaces one that was killed. Its start is then no sign of life of the work.
    is_resumed: bool = False

    @property
    def name(self) -> str:
        return f"{self.group}/{self.node}"

    @property
    def load(self) -> int:
        """Heartbeats per second, and at least one for each connection, which may have to reconnect that often."""
        connections = sum(_LOAD_WITH_KEYS if endpoint.secret_key else 1 for endpoint in self.endpoints)
        return max(1, connections) * math.ceil(1 / self.interval)


class Sender:
    def __init__(self, plan: Plan, commands: _socket.socket, owner: Owner) -> None:
        announcement = Announcement(plan.group, plan.node, plan.labels)
        self._start = time.monotonic()
        self._plan = plan
        self._commands = commands
        self._owner = owner
        commands.setblocking(False)
        timing = WorkSteps(plan.interval, has_progress=not plan.is_resumed) if plan.follows_work else Schedule(plan.interval, self._start)
        self._pacing = Pacing(announcement, plan.incarnation, timing)
        last_sign = -math.inf if plan.is_resumed else self._start
        self._work = Watchdog(plan.pulse_timeout or math.inf, last_sign)
        self._loop = Watchdog(plan.interval if plan.watches_loop else math.inf, last_sign)
        self._was_stalled = plan.is_resumed
        self._detectors = [Detector(endpoint, announcement, plan.interval, owner.log, self._start, shares_context=True) for endpoint in plan.endpoints]
        self._is_subscribed = False
        self._is_known = False
        self._report_known_at = math.inf
        self._wake_up = math.inf
        self._unread = b""
        self._is_ending = False
        self._report: Report | None = None
        self._reason = ""
        self._is_stop = False

    def live(self) -> Steps:
        """Until the owner ends the node, or is gone. Call `close` afterwards, also after an exception."""
        commands = self._commands.fileno()
        if commands in (yield self._wait(time.monotonic() + _START_DELAY, commands)):
            self._read_commands()
        while not self._is_ending and self._owner.exists():
            if commands in (yield self._wait(self._advance(), commands)):
                self._read_commands()
        if self._report is None:
            return
        yield from self._send_last(self._report)
        yield from self._flush()
        # A successor that started within the same second would have the same incarnation, and detectors would discard its frames.
        if self._is_subscribed and 0 < (rest := self._plan.incarnation + 1 - time.time()) <= 2:
            yield Wait([], time.monotonic() + rest)

    def close(self) -> None:
        try:
            self._disconnect()
        finally:
            with contextlib.suppress(OSError):
                self._commands.shutdown(_socket.SHUT_RDWR)  # tells the owner

    def _flush(self) -> Steps:
        connections = [detector.connection for detector in self._detectors]
        for connection in connections:
            connection.finish(LINGER)
        while any(connection.is_flushing for connection in connections):
            yield self._wait(min(connection.wake_up for connection in connections))
            for connection in connections:
                connection.advance(time.monotonic())
        self._disconnect()

    def _disconnect(self) -> None:
        for detector in self._detectors:
            detector.connection.close()
        self._owner.note_subscribed(False)

    def _advance(self) -> float:
        """Does what is due, and returns when to call it again."""
        now = time.monotonic()
        for detector in self._detectors:
            if detector.advance(now):
                self._pacing.note_subscription(now)
        now = time.monotonic()
        if (frame := self._pacing.frame(now)) and not self._owner.is_stopped() and not self._is_stalled(now):
            self._send(frame)
            for detector in self._detectors:
                if detector.prefixes and now > self._wake_up + _LATE:
                    detector.connection.hurry()
            if not self._is_known and any(detector.prefixes for detector in self._detectors):
                self._is_known = True
                self._report_known_at = time.monotonic() + _REPORT_DELAY
        elif frame:
            self._pacing.note_unsent()
        if now >= self._report_known_at:
            self._report_known_at = math.inf
            self._owner.note_known()
        if self._is_subscribed != any(detector.prefixes for detector in self._detectors):
            self._is_subscribed = not self._is_subscribed
            self._owner.note_subscribed(self._is_subscribed)
        self._wake_up = min(self._pacing.wake_up(now), self._report_known_at, *(detector.wake_up for detector in self._detectors))
        return min(now + self._owner.check_interval, self._wake_up)

    def _is_stalled(self, now: float) -> bool:
        """Whether a watchdog has expired. It logs when that begins."""
        is_stalled = self._work.is_expired(now) or self._loop.is_expired(now)
        if is_stalled and not self._was_stalled:
            cause = "the event loop is blocked" if self._loop.is_expired(now) else f"pulse() was not called for {self._work.timeout:g} s"
            self._owner.log(logging.WARNING, f"heartbeats stop, because {cause}")
        self._was_stalled = is_stalled
        return is_stalled

    def _wait(self, until: float, *descriptors: int) -> Wait:
        sources = [source for detector in self._detectors for source in detector.connection.sources]
        return Wait([*sources, *descriptors], until)

    def _send(self, frame: bytes) -> None:
        for detector in self._detectors:
            detector.connection.send(frame)

    def _read_commands(self) -> None:
        try:
            data = self._commands.recv(65_536)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        now = time.monotonic()
        *lines, self._unread = (self._unread + data).split(b"\n")
        if PROGRESS.strip() in lines:
            self._pacing.note_progress()
            self._work.feed(now)
        if LOOP_TURN.strip() in lines:
            self._loop.feed(now)
        if labels := [line.removeprefix(_LABELS) for line in lines if line.startswith(_LABELS)]:
            self._pacing.relabel(Announcement(self._plan.group, self._plan.node, parse_object(labels[-1])))
        # The first command to end decides.
        if command := next((parse_object(line) for line in lines if line.startswith(b"{")), None):
            self._report = self._last_word(Ending(command["ending"]), now)
            self._reason = command["reason"]
            self._is_stop = command["stopped"]
        self._is_ending = bool(command) or not data

    def _last_word(self, ending: Ending, now: float) -> Report | None:
        if ending is Ending.FAILURE:
            return Report.FAILED
        if ending in (Ending.SIGTERM, Ending.INTERRUPTION):
            stop = now if ending is Ending.SIGTERM else now - _CLEANUP_TIME
            is_hung = self._pacing.is_overdue(stop) or self._work.is_expired(stop) or self._loop.is_expired(stop)
            return None if is_hung else Report.LEAVING
        if ending is Ending.WITHDRAWAL:
            return Report.LEAVING if any(detector.connection.is_connected for detector in self._detectors) else None
        return Report.LEAVING if ending is Ending.GOODBYE else None

    def _send_last(self, report: Report) -> Steps:
        # A short life would be over before its connections are there. Heartbeats continue meanwhile.
        end = self._start + STARTING_TIME
        wake_up = self._advance()
        while time.monotonic() < end and any(detector.is_starting for detector in self._detectors):
            yield self._wait(min(wake_up, end))
            wake_up = self._advance()
        for frame in self._pacing.last_frames(report, self._reason, time.monotonic(), is_stop=self._is_stop):
            self._send(frame)
        for detector in self._detectors:
            if not detector.has_subscribed:
                detector.warn()
