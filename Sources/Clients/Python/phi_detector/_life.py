"""One life of a node, from its first heartbeat to its last word, and the lives that this process has."""
import dataclasses
import functools
import logging
import math
import os
import time
import weakref
from collections.abc import Callable, Mapping

from . import _sigterm, _workers
from ._core.frames import Announcement, Heartbeat, Report
from ._detectors import deliver
from ._endpoints import refusal
from ._host import endings
from ._log import log_about
from ._own_pauses import end_pause, is_paused
from ._runner import Runner
from ._sender import PROGRESS, Ending, Plan

_TIME_TO_LEAVE = 0.05  # s; libzmq writes on its own thread, and does not say when it has
_END_TIMEOUT = 10.0  # s; a sender needs at most 2 s for its connections, and 0.5 s for each that is stuck
#: For how many seconds after a goodbye a failure of the process is still the node's. The exception that ends a program often
#: cancels the task of the node first, and a server may fail after its shutdown hooks.
_REVOCATION_TIME = 60.0


@dataclasses.dataclass
class _Record:
    """What is kept of a life for at least a minute after its end. It holds no file descriptor. Times are those of the monotonic clock."""

    plan: Plan
    start: float
    end: float
    is_revocable: bool

    def revoke_goodbye(self, reason: str) -> None:
        """Sends a failure report after the goodbye."""
        self.is_revocable = False
        plan = self.plan
        end_pause(plan.name)
        announcement = Announcement(plan.group, plan.node, plan.labels)
        now = time.monotonic()
        # The report needs a higher sequence number than the goodbye. The sender has used at most one number in each interval.
        sequence = int((now - self.start) / plan.interval) + 3
        failure = Heartbeat(0 if plan.follows_work else plan.interval, plan.incarnation, sequence, int(now * 1e9), Report.FAILED)
        frames = [announcement.reason_frame(reason), announcement.frame(failure)]
        deliver(frames, announcement, plan.endpoints, functools.partial(log_about, plan.name))


#: The lives of this process whose senders may still run.
_lives: dict["Life", None] = {}
#: The last life that has begun, by the name of its node and each address to which it sends.
_last_lives = weakref.WeakValueDictionary[tuple[str, str], "Life"]()
#: The lives that have ended lately, by the names of their nodes.
_records: dict[str, _Record] = {}
#: When the old records are dropped next. Doing that at each start would take quadratic time.
_next_expiry = -math.inf


class Life:
    is_running: bool
    _runner: Runner

    def __init__(self, plan: Plan, *, has_child: bool) -> None:
        """It replaces a life with the same name in this process, whose heartbeats would otherwise undo this one's last word."""
        destinations = [(plan.name, endpoint.address) for endpoint in plan.endpoints]
        for other in map(_last_lives.get, destinations):
            if other is None or other not in _lives:
                continue
            if other.is_running:
                log_about(plan.name, logging.WARNING, "this process has started the node again, so its earlier heartbeats stop")
                other.end(Ending.SILENCE)
            other.wait()
        self._process = os.getpid()
        self._start = time.monotonic()
        self._is_revocable = False
        self._is_recorded = False
        self.is_running = True
        self._runner = Runner(dataclasses.replace(plan, incarnation=_next_incarnation(plan)), has_child=has_child)
        _lives[self] = None
        _last_lives.update(dict.fromkeys(destinations, self))
        _workers.accept_progress(plan.name, functools.partial(self.command, PROGRESS))
        endings.call_at_failure(_report_failure)

    @property
    def is_inherited(self) -> bool:
        """Whether this is a forked child of the process to which the life belongs."""
        return self._process != os.getpid()

    @property
    def is_subscribed(self) -> bool:
        return self._runner.is_subscribed

    @property
    def incarnation(self) -> int:
        return self._runner.plan.incarnation

    def wait_until_known(self, seconds: float) -> bool:
        plan = self._runner.plan
        if all(refusal(plan.name, [endpoint]) for endpoint in plan.endpoints):
            time.sleep(min(seconds, _TIME_TO_LEAVE))  # the caller may try again in a loop
            return False
        end = time.monotonic() + seconds
        while True:
            now = time.monotonic()
            is_known = now >= self._runner.known_since + _TIME_TO_LEAVE
            is_first_second = time.time() < self.incarnation + 1
            if now >= end or not self.is_running or is_known and not is_first_second:
                return is_known
            time.sleep(0.01)

    def command(self, line: bytes) -> None:
        self._runner.command(line)

    def set_labels(self, labels: Mapping[str, str]) -> None:
        if self.is_running:
            self._runner.set_labels(labels)

    def end(self, ending: Ending, reason: str = "", *, is_final: bool = False, is_stop: bool | None = None) -> None:
        """The first call decides. It does not wait for the last frames to leave. No failure of the process revokes a final goodbye.

        By default, a goodbye is a stop if the process has got SIGTERM.
        """
        if self.is_inherited or not self.is_running:
            return
        self.is_running = False
        name = self._runner.plan.name
        _workers.refuse_progress(name)
        if is_stop is None:
            is_stop = ending is Ending.SIGTERM or _sigterm.has_arrived()
        is_interrupted = ending in (Ending.INTERRUPTION, Ending.SIGTERM)
        self._is_revocable = not is_final and (is_interrupted or ending is Ending.GOODBYE)
        if ending is Ending.FAILURE:
            end_pause(name)
        # The work of a paused node may take as long as it likes.
        self._runner.end(Ending.GOODBYE if is_interrupted and is_paused(name) else ending, reason, is_stop)

    def terminate(self) -> None:
        self.end(Ending.SIGTERM)

    def wait(self, seconds: float = _END_TIMEOUT, sleep: Callable[[float], None] | None = None) -> None:
        """Waits for the last frames of an ended life to leave. By default, other green threads run meanwhile."""
        if self.is_inherited:
            return
        self._runner.join(seconds, sleep)
        if not self._is_recorded:
            self._is_recorded = True
            _records[self._runner.plan.name] = _Record(self._runner.plan, self._start, time.monotonic(), self._is_revocable)
            _lives.pop(self, None)


def is_own_node(name: str) -> bool:
    """Whether this process runs the node "group/name"."""
    return any(life.is_running and life._runner.plan.name == name for life in list(_lives))


def _is_same_node(one: Plan, other: Plan) -> bool:
    addresses = {endpoint.address for endpoint in one.endpoints}
    return one.name == other.name and any(endpoint.address in addresses for endpoint in other.endpoints)


def _next_incarnation(plan: Plan) -> int:
    """Detectors tell two lives apart by the second of their start, so a life that follows in the same second takes the next one."""
    _drop_old_records()
    now, earlier = int(time.time()), _records.pop(plan.name, None)
    return now + 1 if earlier and _is_same_node(earlier.plan, plan) and earlier.plan.incarnation >= now else now


def _drop_old_records() -> None:
    global _next_expiry
    now = time.monotonic()
    if now < _next_expiry:
        return
    _next_expiry = now + _REVOCATION_TIME
    for name, record in list(_records.items()):
        if now - record.end > _REVOCATION_TIME:
            _records.pop(name, None)


def _report_failure(reason: str) -> None:
    lives = list(_lives)
    for life in lives:
        life.end(Ending.FAILURE, reason)
    for life in lives:
        life.wait()
    for record in list(_records.values()):
        if record.is_revocable and time.monotonic() - record.end < _REVOCATION_TIME:
            record.revoke_goodbye(reason)


os.register_at_fork(after_in_child=_lives.clear)
os.register_at_fork(after_in_child=_records.clear)
