"""What tells a detector that this process is up."""
import os
import signal
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from types import TracebackType
from typing import TYPE_CHECKING

from . import _sigterm
from ._core.frames import MAX_INTERVAL, Announcement, Report
from ._endpoints import Endpoint, ServerKeys, addresses, secured
from ._keys import KeyPath
from ._runner import Runner
from ._sender import PROGRESS, Plan, end_command

if TYPE_CHECKING:
    if sys.version_info >= (3, 11):
        from typing import Self
    else:
        from typing_extensions import Self

_MIN_INTERVAL = 0.001  # s; the resolution of the sender's timer
_STOP_STATUSES = (None, 0, 128 + signal.SIGINT, 128 + signal.SIGTERM)


class Publisher:
    """A running node, from `heartbeat` or `Node`. It runs until you end it; if the process ends first, the node is suspected.

    A `with` or `async with` block ends it. It says goodbye if the block returns, or is stopped: by KeyboardInterrupt, cancellation,
    `sys.exit(0)`, or SIGTERM. After any other exception it reports a failure, with the exception's type as the reason.

    The first of `leave`, `fail`, and `stop` decides. In a forked child they do nothing: the node belongs to the parent.
    """

    def __init__(self, plan: Plan, process: bool, sigterm: bool) -> None:
        self._process = os.getpid()
        self._handles_sigterm = sigterm
        self._runner = Runner(plan, has_child=process)

    @property
    def is_subscribed(self) -> bool:
        """Whether a detector receives the heartbeats at present."""
        return self._runner.is_subscribed

    def leave(self) -> None:
        """Says goodbye, so that the silence is no failure, and returns when that is sent.

        A node that has just started first waits up to two seconds for its connections, and for the end of the second of its start.
        """
        self._end(Report.LEAVING)()

    def fail(self, reason: str = "") -> None:
        """Reports a failure, so that detectors suspect the node at once and quote `reason`. It waits like `leave`."""
        self._end(Report.FAILED, reason)()

    def stop(self) -> None:
        """Falls silent, like a crash."""
        self._end(None)()

    def __enter__(self) -> "Self":
        if self._handles_sigterm:
            _sigterm.add(self._begin_leaving)
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        try:
            self._end_after(error)()
        finally:
            _sigterm.remove(self._begin_leaving)

    async def __aenter__(self) -> "Self":
        return self.__enter__()

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        import asyncio  # here, since it takes as long to load as the rest of this package

        try:
            # A coroutine that is being closed must not wait.
            if not isinstance(error, GeneratorExit):
                await asyncio.to_thread(self._end_after(error))
        finally:
            self.__exit__(kind, error, traceback)  # also after a second cancellation, the last frame leaves before the process ends

    def _begin_leaving(self) -> Callable[[], None]:
        return self._end(Report.LEAVING)

    def _end_after(self, error: BaseException | None) -> Callable[[], None]:
        if error is None or _is_stop(error):
            return self._begin_leaving()
        return self._end(Report.FAILED, type(error).__name__)

    def _end(self, report: Report | None, reason: str = "") -> Callable[[], None]:
        """Returns what waits for the end."""
        if self._process != os.getpid():
            return lambda: None
        self._runner.command(end_command(report, reason))
        return self._runner.join


class Node(Publisher):
    """Sends a heartbeat at the start and after each step of your work, so a hang shows. The detector learns the rhythm.

        with phi.Node("train", "rank-0") as node:
            for batch in data:
                step(batch)
                node.beat()

    Heartbeats are at least `min_interval` seconds apart. The other arguments are those of `heartbeat`.
    """

    def __init__(
        self, group: str, node: str, *, min_interval: float = 0.25, to: str | Sequence[str] | None = None,
        labels: Mapping[str, str] | None = None, process: bool = False, sigterm: bool = True,
        key: KeyPath | None = None, server_key: ServerKeys | None = None, insecure: bool | None = None,
    ) -> None:
        self._min_interval = _checked_interval("min_interval", min_interval)
        self._next_beat = time.monotonic() + min_interval
        endpoints = secured(addresses(to, "PHI_HEARTBEATS"), key, server_key, insecure)
        super().__init__(_plan(group, node, labels, endpoints, self._min_interval, follows_work=True), process, sigterm)

    def beat(self) -> None:
        """Says that the work advances. It never blocks or raises. Any thread, and any process forked from this one, may call it."""
        now = time.monotonic()
        if now >= self._next_beat:
            self._next_beat = now + self._min_interval
            self._runner.command(PROGRESS)


def heartbeat(
    group: str, node: str, *, every: float = 1.0, to: str | Sequence[str] | None = None,
    labels: Mapping[str, str] | None = None, process: bool = False, sigterm: bool = True,
    key: KeyPath | None = None, server_key: ServerKeys | None = None, insecure: bool | None = None,
) -> Publisher:
    """Starts to send heartbeats in the background. No detector needs to run yet.

        with phi.heartbeat("web", "web-1"):
            serve()

    Args:
        group, node: 1 to 64 bytes each, without "/" and control characters. No other process may use the same pair.
        every: Seconds between heartbeats.
        to: One or several detectors or relays. By default PHI_HEARTBEATS, or tcp://127.0.0.1:7710.
        labels: Describe the node, such as its rack.
        process: Send from a child process, which needs no share of the interpreter's lock. It ends with this process, even after SIGKILL.
        sigterm: Within `with` on the main thread, say goodbye at SIGTERM if the program has no handler for it. Like any handler in
            Python, this one waits for a running call into C to return.
        key: File with this program's secret key. By default PHI_KEY.
        server_key: The detector's public key or its file: one for all endpoints, or one for each. By default PHI_SERVER_KEY.
        insecure: Connect to other machines without keys. By default PHI_INSECURE.

    Raises:
        ValueError: If a name, a label, the interval, an endpoint, or a key is invalid.
    """
    endpoints = secured(addresses(to, "PHI_HEARTBEATS"), key, server_key, insecure)
    return Publisher(_plan(group, node, labels, endpoints, _checked_interval("every", every), follows_work=False), process, sigterm)


def _plan(group: str, node: str, labels: Mapping[str, str] | None, endpoints: list[Endpoint], interval: float, *, follows_work: bool) -> Plan:
    labels = dict(labels or {})
    Announcement(group, node, labels)  # raises here, and not in a child process
    return Plan(group, node, labels, list(dict.fromkeys(endpoints)), int(time.time()), interval, follows_work)


def _checked_interval(name: str, seconds: float) -> float:
    if not isinstance(seconds, (int, float)):
        raise TypeError(f"{name} must be a number of seconds, found {seconds!r}")
    if not _MIN_INTERVAL <= seconds <= MAX_INTERVAL:
        raise ValueError(f"{name} must be between {_MIN_INTERVAL} seconds and 366 days, found {seconds!r}")
    return float(seconds)


def _is_stop(error: BaseException) -> bool:
    """Whether the work was ended on purpose."""
    if isinstance(error, SystemExit):
        return error.code in _STOP_STATUSES
    # Task groups wrap what ended them. Python 3.10 has the class only from a library.
    if type(error).__name__ == "BaseExceptionGroup":
        return all(map(_is_stop, getattr(error, "exceptions", ())))
    asyncio = sys.modules.get("asyncio")
    return isinstance(error, (KeyboardInterrupt, GeneratorExit)) or asyncio is not None and isinstance(error, asyncio.CancelledError)
