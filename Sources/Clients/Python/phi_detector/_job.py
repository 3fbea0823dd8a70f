"""What tells a detector that a scheduled run has begun, and how it has ended."""
import contextlib
import functools
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from types import TracebackType
from typing import TYPE_CHECKING

from . import _sigterm
from ._blocks import Function, decorated, without_blocking_the_loop
from ._connection import wait_for_input
from ._core.frames import MAX_SCHEDULE, Announcement, Heartbeat, Report, checked_interval
from ._detectors import deliver
from ._endpoints import Endpoint, ServerKeys, addresses, secured
from ._host import endings, zones
from ._host.threads import real_sleep, start_real_thread
from ._keys import KeyPath
from ._own_pauses import end_pause
from ._runner import log_about

if TYPE_CHECKING:
    if sys.version_info >= (3, 11):
        from typing import Self
    else:
        from typing_extensions import Self

_PATIENCE = 5.0  # s in which a detector that restarts is back
_START_TIME = 0.5  # s in which a start that is being sent has left


class Job:
    """A scheduled job, from `job`. Each `with` or `async with` block, and each call of a decorated function, is one run."""

    def __init__(self, name: str, announcement: Announcement, interval: float, options: Mapping[str, str], endpoints: list[Endpoint]) -> None:
        self._name = name
        self._announcement = announcement
        self._interval = interval
        self._options = [announcement.options_frame(options)] if options else []
        self._endpoints = endpoints
        self._starts: list[_Start] = []
        self._termination = _Termination(functools.partial(self._report, "SIGTERM", patience=0))

    def __repr__(self) -> str:
        return f"<Job {self._name}>"

    def __call__(self, function: Function) -> Function:
        return decorated(function, self)

    def __enter__(self) -> "Self":
        _sigterm.add(self._termination)
        frames = [*self._options, self._announcement.start_frame(self._interval)]
        self._starts.append(_Start(frames, self._announcement, self._endpoints))
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        _sigterm.remove(self._termination)
        self._report(_failure(error))

    async def __aenter__(self) -> "Self":
        return self.__enter__()

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        _sigterm.remove(self._termination)
        if isinstance(error, GeneratorExit):  # a coroutine that is being closed must not await
            self._report(_failure(error))
        else:
            await without_blocking_the_loop(functools.partial(self._report, _failure(error)))

    def _report(self, failure: str | None, patience: float = _PATIENCE) -> None:
        starts, self._starts = self._starts, []
        for start in starts:
            start.cancel()
        frames, report = list(self._options), Report.ALIVE
        if failure is not None:
            end_pause(self._name)
            frames.append(self._announcement.reason_frame(failure))
            report = Report.FAILED
        frames.append(self._announcement.ping_frame(Heartbeat(self._interval, 0, 0, 0, report)))
        deliver(frames, self._announcement, self._endpoints, functools.partial(log_about, self._name), patience=patience)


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
    """A run that was interrupted has not done its work either, so it is a failure."""
    return None if error is None or endings.is_clean(error) else endings.reason(error)


def _options(schedule: str | None, tz: str | None, grace: float | None, max_duration: float | None) -> dict[str, str]:
    """By the keys of the frame. Only the detector parses a schedule, so this finds just the plain mistakes."""
    options = {}
    if schedule is not None:
        if not isinstance(schedule, str) or not isinstance(tz, str | None):
            raise TypeError(f"schedule and tz must be str, found {schedule!r} and {tz!r}")
        if len(schedule.split()) != (1 if schedule.lstrip().startswith("@") else 5) or len(schedule.encode()) > MAX_SCHEDULE:
            raise ValueError(f"invalid schedule {schedule!r}: write minute, hour, day, month, and weekday, such as '0 3 * * 0'")
        if tz is not None and zones.is_unknown_region(tz):
            raise ValueError(f"unknown time zone {tz!r}: write, for example, Europe/Berlin or UTC")
        options = {"schedule": schedule, "tz": zones.machine_zone() if tz in (None, "local") else str(tz)}
    elif tz is not None:
        raise ValueError("tz needs a schedule")
    for name, seconds in ("grace", grace), ("max_duration", max_duration):
        if seconds is not None:
            options[name] = f"{checked_interval(name, seconds):.3f}s"
    return options


def job(
    group: str, node: str, *, schedule: str | None = None, tz: str | None = None, every: float | None = None, grace: float | None = None,
    max_duration: float | None = None, to: str | Sequence[str] | None = None, labels: Mapping[str, str] | None = None,
    key: KeyPath | None = None, server_key: ServerKeys | None = None, insecure: bool | None = None,
) -> Job:
    """Reports a scheduled run: its start, and then its success, or its failure with the exception's type.

        with phi.job("nightly", "backup", schedule="0 3 * * *"):
            back_up()

    The detector suspects the job after a failure, if a run is missing, and if a run does not end.
    If no detector answers within five seconds, that is logged.

    Args:
        schedule: The job's cron expression. The detector publishes a notice if it cannot parse it.
        tz: The time zone of the schedule, such as "Europe/Berlin". By default, that of this machine.
        every: Seconds between two runs, for a job without a schedule. Without both, the detector learns them from the first few runs.
        grace: Seconds after its due time by which a run must have ended. By default, they are learned.
        max_duration: Seconds that a run may take. By default, they are learned.
        group, node, to, labels, key, server_key, insecure: As for `heartbeat`.

    Raises:
        ValueError: If a name, a label, a time, an endpoint, or a key is invalid, or if the schedule has not five fields.
    """
    endpoints = secured(addresses(to, "PHI_HEARTBEATS"), key, server_key, insecure)
    interval = 0.0 if every is None else checked_interval("every", every)
    options = _options(schedule, tz, grace, max_duration)
    return Job(f"{group}/{node}", Announcement(group, node, dict(labels or {})), interval, options, list(dict.fromkeys(endpoints)))
