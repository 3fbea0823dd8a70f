"""What tells a detector that a scheduled run has ended."""
import functools
import sys
from collections.abc import Callable, Mapping, Sequence
from types import TracebackType
from typing import TYPE_CHECKING

from . import _sigterm
from ._blocks import Function, decorated, without_blocking_the_loop
from ._core.frames import Announcement, Heartbeat, Report, checked_interval
from ._detectors import deliver
from ._endpoints import Endpoint, ServerKeys, addresses, secured
from ._host import endings
from ._keys import KeyPath
from ._own_pauses import end_pause
from ._runner import log_about

if TYPE_CHECKING:
    if sys.version_info >= (3, 11):
        from typing import Self
    else:
        from typing_extensions import Self

_PATIENCE = 5.0  # s in which a detector that restarts is back


class Job:
    """A scheduled job, from `job`. Each `with` or `async with` block, and each call of a decorated function, is one run."""

    def __init__(self, name: str, announcement: Announcement, interval: float, endpoints: list[Endpoint]) -> None:
        self._name = name
        self._announcement = announcement
        self._interval = interval
        self._endpoints = endpoints
        self._termination = _Termination(functools.partial(self._report, "SIGTERM", patience=0))

    def __repr__(self) -> str:
        return f"<Job {self._name}>"

    def __call__(self, function: Function) -> Function:
        return decorated(function, self)

    def __enter__(self) -> "Self":
        _sigterm.add(self._termination)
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
        frames, report = [], Report.ALIVE
        if failure is not None:
            end_pause(self._name)
            frames, report = [self._announcement.reason_frame(failure)], Report.FAILED
        frames.append(self._announcement.ping_frame(Heartbeat(self._interval, 0, 0, 0, report)))
        deliver(frames, self._announcement, self._endpoints, functools.partial(log_about, self._name), patience=patience)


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


def job(
    group: str, node: str, *, every: float | None = None, to: str | Sequence[str] | None = None, labels: Mapping[str, str] | None = None,
    key: KeyPath | None = None, server_key: ServerKeys | None = None, insecure: bool | None = None,
) -> Job:
    """Reports a scheduled run when its block ends: one ping if it succeeds, and otherwise a failure with the exception's type.

        with phi.job("nightly", "backup", every=86_400):
            back_up()

    The detector suspects the job after a failure, and if a run is missing. If no detector answers within five seconds, that is logged.

    Args:
        every: Seconds between two runs. Without it, the detector learns them from the first few runs.
        group, node, to, labels, key, server_key, insecure: As for `heartbeat`.

    Raises:
        ValueError: If a name, a label, the interval, an endpoint, or a key is invalid.
    """
    endpoints = secured(addresses(to, "PHI_HEARTBEATS"), key, server_key, insecure)
    interval = 0.0 if every is None else checked_interval("every", every)
    return Job(f"{group}/{node}", Announcement(group, node, dict(labels or {})), interval, list(dict.fromkeys(endpoints)))
