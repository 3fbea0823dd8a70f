"""What tells a detector that this process is up."""
import dataclasses
import logging
import math
import sys
import time
from collections.abc import Mapping, Sequence
from types import MappingProxyType, TracebackType
from typing import TYPE_CHECKING, NoReturn

from . import _sigterm
from ._blocks import Function, decorated, without_blocking_the_loop
from ._core.frames import Announcement, checked_interval
from ._endpoints import Endpoint, ServerKeys, addresses, refusal, secured
from ._errors import Error
from ._host import endings
from ._keys import KeyPath
from ._life import Life
from ._log import log_about
from ._sender import LOOP_TURN, PROGRESS, Ending, Plan
from ._workers import StandIn, stand_in_for

if TYPE_CHECKING:
    if sys.version_info >= (3, 11):
        from typing import Self
    else:
        from typing_extensions import Self


class Publisher:
    """A running node, from `heartbeat` or `Node`. It runs until you end it; if the process ends first, the node is suspected.

    A `with` or `async with` block ends it. It says goodbye if the block returns or calls `sys.exit(0)`. It also says goodbye at
    KeyboardInterrupt, cancellation, or SIGTERM, unless its work hung. After any other exception it reports a failure, with the
    exception's type as the reason. A further block, or a further call of a decorated function, begins a new life.

    If the process ends by an uncaught exception or a failing `sys.exit`, the node reports a failure, also without a block, and also
    if it has said goodbye in the minute before.

    The first of `leave`, `fail`, and `stop` decides. In a forked child, or a worker of multiprocessing, they only log a warning: the node
    belongs to the parent.
    """

    def __init__(self, plan: Plan, process: bool, sigterm: bool) -> None:
        self._plan = plan
        self._has_child = process
        self._handles_sigterm = sigterm
        #: One entry for each open block. A list, because other threads may enter or leave at the same time.
        self._blocks: list[None] = []
        self._warnings: set[str] = set()
        self._begin_life(stand_in_for(self, plan.name, self._begin_life))

    @property
    def is_subscribed(self) -> bool:
        """Whether a detector receives the heartbeats at present."""
        return self._life.is_subscribed

    @property
    def incarnation(self) -> int:
        """The number of this start, as `Member.incarnation` has it."""
        return self._life.incarnation

    @property
    def labels(self) -> Mapping[str, str]:
        """What the node announces about itself at present."""
        return MappingProxyType(self._plan.labels)

    def set_labels(self, labels: Mapping[str, str]) -> None:
        """Replaces all labels, and sends them at once. The node stays the same member, and subscribers get `updated`.

        Raises:
            ValueError: If the labels are too long. The node then keeps its labels.
        """
        labels = dict(labels)
        Announcement(self._plan.group, self._plan.node, labels)  # raises here, and not in the sender
        self._life.set_labels(labels)
        self._plan = dataclasses.replace(self._plan, labels=labels)

    def wait_until_known(self, timeout: float = 5.0) -> bool:
        """Waits until a heartbeat has gone to a connected detector, so that a crash from now on is reported.

        It also lets the second of the start pass, so that a successor has another incarnation. It returns False if no detector has got
        a heartbeat within `timeout` seconds, or if the machine's invitation does not cover the node.
        Heartbeats go on in any case. In a coroutine, use `asyncio.to_thread`.
        """
        if not timeout >= 0:
            raise ValueError(f"timeout must be at least 0 seconds, found {timeout!r}")
        return self._life.wait_until_known(timeout)

    def pulse(self) -> None:
        """Says that the work is alive, for `pulse_timeout`. It never blocks. Any thread, forked child, or worker of multiprocessing may call it.

        Raises:
            Error: If the node has no `pulse_timeout`.
        """
        if self._plan.pulse_timeout is None:
            raise Error(f"{self._plan.name} has no watchdog: pass pulse_timeout to phi_detector.heartbeat, or call beat() of a Node")
        self._note_progress(min_pause=self._plan.pulse_timeout / 20)

    def leave(self, *, stopped: bool | None = None) -> None:
        """Says goodbye, so that the silence is no failure, and returns when that is sent.

        `stopped` says whether the node was told to end, and has not finished its work. By default, that is so after SIGTERM.
        A group alerts if stops leave it without a node.

        A node that has just started first waits up to two seconds for its connections, and for the end of the second of its start.
        """
        self._end(Ending.GOODBYE, is_stop=stopped)

    def fail(self, reason: str = "") -> None:
        """Reports a failure, so that detectors suspect the node at once and quote `reason`. It waits like `leave`."""
        self._end(Ending.FAILURE, reason)

    def stop(self) -> None:
        """Falls silent, like a crash."""
        self._end(Ending.SILENCE)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._plan.name}, {'running' if self._life.is_running else 'ended'}>"

    def __reduce__(self) -> NoReturn:
        raise TypeError(f"the node {self._plan.name} belongs to this process: start the other process with fork, or give it a node of its own")

    def __call__(self, function: Function) -> Function:
        """As a decorator, it makes each call of the function a life of the node. The node does not run between the calls."""
        if not self._blocks:
            self._end(Ending.WITHDRAWAL)
        return decorated(function, self)

    def __enter__(self) -> "Self":
        if self._plan.watches_loop and not _is_in_event_loop():
            self._end(Ending.WITHDRAWAL)
            raise Error(f"{self._plan.name} has watch_loop=True, which needs a running event loop of asyncio: use `async with`, or pulse_timeout under trio")
        self._blocks.append(None)
        try:
            if not self._life.is_running:
                self._begin_life()
        except BaseException:
            self._blocks.pop()
            raise
        if self._life.is_inherited:
            self._warn("a block in a forked child does not end the node, which belongs to the parent")
        elif self._handles_sigterm and len(self._blocks) == 1:
            _sigterm.add(self._life)
        self._watch_loop()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        if life := self._close_block(error):
            _finish(life)

    async def __aenter__(self) -> "Self":
        return self.__enter__()

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        if life := self._close_block(error):
            try:
                # A coroutine that is being closed must not await.
                if not isinstance(error, GeneratorExit):
                    await without_blocking_the_loop(life.wait)
            finally:
                _finish(life)  # also after a second cancellation, the last frame leaves before the process ends

    def _begin_life(self, stand_in: StandIn | None = None) -> None:
        self._life: Life | StandIn = stand_in or Life(self._plan, has_child=self._has_child)
        if self._handles_sigterm and not self._life.is_inherited:
            _sigterm.observe(self._life)
        self._next_progress = time.monotonic() + self._plan.interval if self._plan.follows_work else -math.inf
        self._is_loop_watched = False
        self._watch_loop()

    def _close_block(self, error: BaseException | None) -> Life | StandIn | None:
        """Of nested or concurrent blocks, the last one ends the life, and returns it."""
        self._blocks.pop()
        if self._blocks:
            return None
        if error is None or endings.is_clean(error):
            self._life.end(Ending.GOODBYE)
        elif endings.is_interruption(error):
            # multiprocessing turns Ctrl-C into a failing status.
            self._life.end(Ending.INTERRUPTION, is_final=isinstance(error, KeyboardInterrupt))
        else:
            self._life.end(Ending.FAILURE, endings.reason(error))
        return self._life

    def _end(self, ending: Ending, reason: str = "", *, is_stop: bool | None = None) -> None:
        if self._life.is_inherited and ending is not Ending.WITHDRAWAL:
            self._warn("a forked child cannot end the node, which belongs to the parent")
        self._life.end(ending, reason, is_stop=is_stop)
        _finish(self._life)

    def _note_progress(self, min_pause: float) -> None:
        now = time.monotonic()
        if now < self._next_progress:
            return
        self._next_progress = now + min_pause
        if self._life.is_running:
            self._life.command(PROGRESS)
        else:
            self._warn("the node has ended, so it sends no heartbeats: use it in another `with` block to begin a new life")

    def _watch_loop(self) -> None:
        """Tells the sender, from a timer of the event loop, that the loop runs."""
        if not self._plan.watches_loop or self._is_loop_watched or not _is_in_event_loop():
            return
        self._is_loop_watched = True
        life, loop = self._life, sys.modules["asyncio"].get_running_loop()

        def turn() -> None:
            if life.is_running and not life.is_inherited:
                life.command(LOOP_TURN)
                loop.call_later(self._plan.interval / 4, turn)

        turn()

    def _warn(self, text: str) -> None:
        """Once for each text."""
        if text not in self._warnings:
            self._warnings.add(text)
            log_about(self._plan.name, logging.WARNING, text)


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
        interval = checked_interval("min_interval", min_interval)
        endpoints = secured(addresses(to, "PHI_HEARTBEATS"), key, server_key, insecure, node=f"{group}/{node}")
        super().__init__(Plan(group, node, *_checked(group, node, labels, endpoints), interval, follows_work=True), process, sigterm)

    def beat(self) -> None:
        """Says that the work advances. It never blocks or raises. Any thread, forked child, or worker of multiprocessing may call it."""
        self._note_progress(min_pause=self._plan.interval)


def heartbeat(
    group: str, node: str, *, every: float = 1.0, to: str | Sequence[str] | None = None,
    labels: Mapping[str, str] | None = None, process: bool = False, sigterm: bool = True,
    key: KeyPath | None = None, server_key: ServerKeys | None = None, insecure: bool | None = None,
    pulse_timeout: float | None = None, watch_loop: bool = False,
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
        sigterm: Notice SIGTERM, so that a later goodbye is a stop. Within `with` on the main thread, also say goodbye at SIGTERM if
            the program has no handler for it. If the main thread is stuck in C, the process ends without a goodbye.
        key: File with this program's secret key. By default PHI_KEY.
        server_key: The detector's public key or its file: one for all endpoints, or one for each. By default PHI_SERVER_KEY.
        insecure: Connect to other machines without keys. By default PHI_INSECURE.
        pulse_timeout: A watchdog: heartbeats stop while `pulse` has not been called for this many seconds.
        watch_loop: With `async with`, heartbeats stop while the event loop is blocked.

    Raises:
        ValueError: If a name, a label, the interval, an endpoint, or a key is invalid.
    """
    endpoints = secured(addresses(to, "PHI_HEARTBEATS"), key, server_key, insecure, node=f"{group}/{node}")
    plan = Plan(
        group, node, *_checked(group, node, labels, endpoints), checked_interval("every", every), follows_work=False,
        pulse_timeout=None if pulse_timeout is None else checked_interval("pulse_timeout", pulse_timeout), watches_loop=watch_loop)
    return Publisher(plan, process, sigterm)


def _checked(group: str, node: str, labels: Mapping[str, str] | None, endpoints: list[Endpoint]) -> tuple[dict[str, str], list[Endpoint]]:
    """A copy of the labels, and each endpoint once."""
    labels = dict(labels or {})
    Announcement(group, node, labels)  # raises here, and not in a child process
    if reason := refusal(f"{group}/{node}", endpoints):
        logging.getLogger("phi_detector").error("%s/%s: %s", group, node, reason)
    return labels, list(dict.fromkeys(endpoints))


def _finish(life: Life | StandIn) -> None:
    try:
        life.wait()
    finally:
        _sigterm.remove(life)


def _is_in_event_loop() -> bool:
    asyncio = sys.modules.get("asyncio")
    try:
        return asyncio is not None and asyncio.get_running_loop() is not None
    except RuntimeError:
        return False
