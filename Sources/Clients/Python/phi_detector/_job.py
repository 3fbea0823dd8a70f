"""What tells a detector that a scheduled run has begun, and how it has ended."""
import contextlib
import contextvars
import functools
import logging
import os
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from types import TracebackType
from typing import TYPE_CHECKING

from . import _sigterm
from ._blocks import Function, decorated, without_blocking_the_loop
from ._core.frames import Announcement, Heartbeat, Report
from ._detectors import deliver
from ._endpoints import Endpoint, ServerKeys, addresses, refusal, secured
from ._host import endings
from ._host.invitation import InvalidInvitation
from ._host.job_options import JobOptions
from ._host.threads import real_sleep, start_real_thread
from ._host.waiting import wait_for_input
from ._keys import KeyPath
from ._log import log_about
from ._own_pauses import end_pause

if TYPE_CHECKING:
    if sys.version_info >= (3, 11):
        from typing import Self
    else:
        from typing_extensions import Self

_PATIENCE = 5.0  # s in which a detector that restarts is back
_START_TIME = 0.5  # s in which a start that is being sent has left
# The identifiers of the runs that the present thread or task has begun.
_own_runs = contextvars.ContextVar[tuple[str, ...]]("runs", default=())


class Job:
    """A scheduled job, from `job`. Each `with` or `async with` block, and each call of a decorated function, is one run."""

    def __init__(self, name: str, announcement: Announcement, interval: float, options: Mapping[str, str], endpoints: list[Endpoint]) -> None:
        self._name = name
        self._announcement = announcement
        self._interval = interval
        self._options = dict(options)
        self._endpoints = endpoints
        self._starts: dict[str, _Start] = {}  # by the identifier of the run
        self._termination = _Termination(self._report_termination)

    def __repr__(self) -> str:
        return f"<Job {self._name}>"

    def __call__(self, function: Function) -> Function:
        return decorated(function, self)

    def __enter__(self) -> "Self":
        _sigterm.add(self._termination)
        _sigterm.observe(self._termination)
        run = os.urandom(8).hex()
        _own_runs.set((*_own_runs.get(), run))
        frames = [self._options_frame(run), self._announcement.start_frame(self._interval)]
        self._starts[run] = _Start(frames, self._announcement, self._endpoints)
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        failure = _failure(error)
        self._report(self._leave(), failure)

    async def __aenter__(self) -> "Self":
        return self.__enter__()

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        failure = _failure(error)
        report = functools.partial(self._report, self._leave(), failure)
        if isinstance(error, GeneratorExit):  # a coroutine that is being closed must not await
            report()
        else:
            await without_blocking_the_loop(report)

    def _leave(self) -> str | None:
        """The run that ends now: the last one of this thread or task. A block that was entered elsewhere ends the newest run."""
        _sigterm.remove(self._termination)
        runs = [run for run in _own_runs.get() if run in self._starts] or list(self._starts)
        ending = runs[-1] if runs else None
        _own_runs.set(tuple(run for run in _own_runs.get() if run != ending))
        return ending

    def _options_frame(self, run: str | None) -> bytes:
        return self._announcement.options_frame(self._options | {"rid": run} if run else self._options)

    def _report_termination(self) -> None:
        for run in list(self._starts):
            self._report(run, "SIGTERM", patience=0)

    def _report(self, run: str | None, failure: str | None, patience: float = _PATIENCE) -> None:
        if run and (start := self._starts.pop(run, None)):
            start.cancel()
        if not self._endpoints:
            return
        frames, report = [self._options_frame(run)], Report.ALIVE
        if failure is not None:
            end_pause(self._name)
            frames.append(self._announcement.reason_frame(failure))
            report = Report.FAILED
        frames.append(self._announcement.ping_frame(Heartbeat(self._interval, 0, 0, 0, report)))
        deliver(frames, self._announcement, self._endpoints, functools.partial(log_about, self._name), patience=patience)
        if reason := refusal(self._name, self._endpoints):
            log_about(self._name, logging.ERROR, reason)


class _Start:
    """Sends the start of a run on a thread, so that the run does not wait for a detector. Only the end logs if there is none."""

    def __init__(self, frames: list[bytes], announcement: Announcement, endpoints: list[Endpoint]) -> None:
        self._frames = frames
        self._is_cancelled = False
        self._is_sending = False

        def send() -> None:
            with contextlib.suppress(Exception):
                deliver(self, announcement, endpoints, lambda _level, _text: None, wait=wait_for_input)
            self._is_sending = False

        with contextlib.suppress(RuntimeError):  # the process can have no further thread
            start_real_thread(send)

    def __iter__(self) -> Iterator[bytes]:
        self._is_sending = True
        return iter([] if self._is_cancelled else self._frames)

    def cancel(self) -> None:
        """A start that arrived after the end would begin a run that never ends. So it has left when this returns, or never leaves."""
        self._is_cancelled = True
        for _ in range(100):
            if not self._is_sending:
                return
            real_sleep(_START_TIME / 100)


class _Termination:
    """What SIGTERM does to a run."""

    def __init__(self, report: Callable[[], None]) -> None:
        self._report = report

    def terminate(self) -> None:
        self._report()

    def wait(self, seconds: float, sleep: Callable[[float], None]) -> None:
        """The report has left already."""


def _failure(error: BaseException | None) -> str | None:
    """A run that was interrupted has not done its work either, so it is a failure. Call it before the run stops observing SIGTERM."""
    if isinstance(error, SystemExit) and _sigterm.has_arrived():
        return "SIGTERM"
    return None if error is None or endings.is_clean(error) else endings.reason(error)


def job(
    group: str, node: str, *, schedule: str | None = None, tz: str | None = None, every: float | None = None, grace: float | None = None,
    max_duration: float | None = None, to: str | Sequence[str] | None = None, labels: Mapping[str, str] | None = None,
    key: KeyPath | None = None, server_key: ServerKeys | None = None, insecure: bool | None = None, cron: str | None = None,
    timezone: str | None = None,
) -> Job:
    """Reports a scheduled run: its start, and then its success, or its failure with the exception's type.

        with phi.job("nightly", "backup", schedule="0 3 * * *"):
            back_up()

    The detector suspects the job after a failure, if a run is missing, and if a run does not end.
    If no detector answers within five seconds, that is logged. An invalid schedule, zone, or time is logged too, and the run counts without it.

    Args:
        schedule: The job's cron expression. The detector publishes a notice if it cannot parse it.
        tz: The time zone of the schedule, such as "Europe/Berlin". By default, that of this machine.
        every: Seconds between two runs, for a job without a schedule. Without both, the detector learns them from the first few runs.
        grace: Seconds after its due time by which a run must have ended. By default, they are learned.
        max_duration: Seconds that a run may take. By default, they are learned.
        cron, timezone: Other names for `schedule` and `tz`.
        group, node, to, labels, key, server_key, insecure: As for `heartbeat`.

    Raises:
        ValueError: If a name, a label, an endpoint, or a key is invalid.
    """
    try:
        endpoints = secured(addresses(to, "PHI_HEARTBEATS"), key, server_key, insecure, node=f"{group}/{node}")
    except InvalidInvitation as error:
        log_about(f"{group}/{node}", logging.ERROR, f"{error} (the job runs without being reported)")
        endpoints = []
    options = JobOptions()
    options.add_schedule(cron if schedule is None else schedule, timezone if tz is None else tz)
    options.add_time("grace", grace)
    options.add_time("max_duration", max_duration)
    interval = options.seconds("every", every)
    for problem in options.problems:
        log_about(f"{group}/{node}", logging.ERROR, f"{problem} (the run counts without this option)")
    return Job(f"{group}/{node}", Announcement(group, node, dict(labels or {})), interval, options.texts, list(dict.fromkeys(endpoints)))
