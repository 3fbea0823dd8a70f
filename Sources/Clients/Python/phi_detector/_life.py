"""One life of a node, from its first heartbeat to its last word, and the lives that this process has."""
import dataclasses
import math
import os
import time
from collections.abc import Callable

from . import _exit
from ._core.frames import Announcement, Heartbeat, Report
from ._detectors import deliver
from ._own_pauses import end_pause
from ._runner import Runner, logger
from ._sender import Ending, Plan

_END_TIMEOUT = 10.0  # s; a sender needs at most 2 s for its connections, and 0.5 s for each that is stuck
#: For how many seconds after a goodbye a failure of the process is still the node's. The exception that ends a program often
#: cancels the task of the node first, and a server may fail after its shutdown hooks.
_REVOCATION_TIME = 60.0

#: Those that run, and those whose goodbye may still be revoked.
_lives: list["Life"] = []


class Life:
    is_running: bool
    #: Until when a failure of the process replaces its goodbye, on the monotonic clock.
    _revocable_until: float
    _runner: Runner

    def __init__(self, plan: Plan, *, has_child: bool) -> None:
        """It replaces a life with the same name in this process, whose heartbeats would otherwise undo this one's last word."""
        incarnation = int(time.time())
        for other in [other for other in _lives if other._has_name_of(plan)]:
            if other.is_running:
                logger.warning("%s: this process has started the node again, so its earlier heartbeats stop", plan.name)
                other.end(Ending.SILENCE)
            other.wait()
            other._revocable_until = -math.inf
            incarnation = max(int(time.time()), other._runner.plan.incarnation + 1)
        for other in [other for other in _lives if not other._is_needed]:
            other._forget()
        self._plan = plan
        self._process = os.getpid()
        self._start = time.monotonic()
        self._revocable_until = -math.inf
        self.is_running = True
        self._runner = Runner(dataclasses.replace(plan, incarnation=incarnation), has_child=has_child)
        _lives.append(self)
        _exit.call_at_failure(_report_failure)

    @property
    def is_inherited(self) -> bool:
        """Whether this is a forked child of the process to which the life belongs."""
        return self._process != os.getpid()

    @property
    def is_subscribed(self) -> bool:
        return self._runner.is_subscribed

    def command(self, line: bytes) -> None:
        self._runner.command(line)

    def end(self, ending: Ending, reason: str = "") -> None:
        """The first call decides. It does not wait for the last frames to leave."""
        if self.is_inherited or not self.is_running:
            return
        self.is_running = False
        if ending is Ending.FAILURE:
            end_pause(self._plan.name)
        elif ending in (Ending.GOODBYE, Ending.INTERRUPTION):
            self._revocable_until = time.monotonic() + _REVOCATION_TIME
        self._runner.end(ending, reason)

    def interrupt(self) -> None:
        self.end(Ending.INTERRUPTION)

    def wait(self, seconds: float = _END_TIMEOUT, sleep: Callable[[float], None] | None = None) -> None:
        """Waits for the last frames to leave. By default, other green threads run meanwhile."""
        if not self.is_inherited:
            self._runner.join(seconds, sleep)

    def report_failure_of_process(self, reason: str) -> None:
        if self.is_running:
            self.end(Ending.FAILURE, reason)
        elif time.monotonic() < self._revocable_until:
            self._revocable_until = -math.inf
            self.wait()
            self._revoke_goodbye(reason)

    def _revoke_goodbye(self, reason: str) -> None:
        plan = self._runner.plan
        end_pause(plan.name)
        announcement = Announcement(plan.group, plan.node, plan.labels)
        now = time.monotonic()
        after_goodbye = int((now - self._start) / plan.interval) + 3  # no interval has had more than one number
        failure = Heartbeat(0 if plan.follows_work else plan.interval, plan.incarnation, after_goodbye, int(now * 1e9), Report.FAILED)
        deliver([announcement.reason_frame(reason), announcement.frame(failure)], announcement, plan.endpoints, self._runner.log)

    def _has_name_of(self, plan: Plan) -> bool:
        addresses = {endpoint.address for endpoint in plan.endpoints}
        return self._plan.name == plan.name and any(endpoint.address in addresses for endpoint in self._plan.endpoints)

    @property
    def _is_needed(self) -> bool:
        """A successor within the same second needs its incarnation."""
        return self.is_running or time.monotonic() < self._revocable_until or time.time() < self._runner.plan.incarnation + 1

    def _forget(self) -> None:
        if self in _lives:
            _lives.remove(self)


def _report_failure(reason: str) -> None:
    lives = list(_lives)
    for life in lives:
        life.report_failure_of_process(reason)
    for life in lives:
        life.wait()


os.register_at_fork(after_in_child=_lives.clear)
