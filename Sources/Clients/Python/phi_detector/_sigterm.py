"""Says goodbye at SIGTERM in a program that has no handler for it. The process then ends by the signal, as it would have.

Python runs a handler only when the main thread is back in the interpreter, which never happens if that thread is stuck in C. So the
arrival of the signal is also written to a socket, by the C handler of `faulthandler`. A thread waits for that notice. If the handler in
Python does not begin soon, the thread ends the process without a goodbye. It needs the interpreter's lock for that, so the child of
`process=True` waits for the notice too.
"""
import _socket
import contextlib
import faulthandler
import functools
import os
import signal
import time
from collections.abc import Callable
from types import FrameType
from typing import Protocol

from ._threads import real_ident, real_sleep, start_real_thread

#: Seconds after which a main thread that has not begun to handle the signal counts as stuck.
_STUCK_TIME = 0.5
#: The most seconds by which goodbyes delay the end.
_GOODBYE_TIME = 1.2
#: Seconds after the signal at which the process must be gone, unless its interpreter is locked.
LATEST_END = 2.5


class Stoppable(Protocol):
    def interrupt(self) -> None:
        """Begins a goodbye, and does not wait."""

    def wait(self, seconds: float, sleep: Callable[[float], None]) -> None: ...


_nodes: list[Stoppable] = []
#: The threads that block the signal while they fork.
_forking: set[int] = set()
_is_handling = False
_is_noticed = False


def add(node: Stoppable) -> None:
    global _is_noticed
    _nodes.append(node)
    if signal.getsignal(signal.SIGTERM) != signal.SIG_DFL:
        return
    try:
        signal.signal(signal.SIGTERM, _handle)
    except ValueError:
        return  # only the main thread can set a handler
    _start_watching()
    # If the program has replaced the last handler, faulthandler still counts itself as installed.
    _stop_noticing()
    faulthandler.register(signal.SIGTERM, file=_sockets()[1].fileno(), all_threads=False, chain=True)
    _is_noticed = True
    signal.siginterrupt(signal.SIGTERM, True)  # faulthandler would let a waiting system call go on


def remove(node: Stoppable) -> None:
    if node in _nodes:
        _nodes.remove(node)
    if not _nodes:
        _restore()


def notice_descriptor() -> int:
    """It becomes readable when SIGTERM arrives while this module handles it. Do not read from it."""
    return _sockets()[0].fileno()


@functools.cache
def _sockets() -> tuple[_socket.socket, _socket.socket]:
    reader, writer = _socket.socketpair()
    reader.setblocking(True)
    writer.setblocking(False)
    return reader, writer


@functools.cache
def _start_watching() -> None:
    reader = _sockets()[0]
    restore_default = _default_restorer()

    def watch() -> None:
        with contextlib.suppress(OSError):  # a program that becomes a daemon may close all descriptors
            if reader.recv(1, _socket.MSG_PEEK):
                real_sleep(_STUCK_TIME)
                if not _is_handling:
                    _end_by_signal(restore_default)

    start_real_thread(watch)


def _default_restorer() -> Callable[[], object] | None:
    """What removes the handler on any thread; `signal.signal` works only on the main thread. None if Python lacks ctypes."""
    try:
        import ctypes
    except ImportError:
        return None
    return functools.partial(ctypes.CDLL(None).signal, int(signal.SIGTERM), None)


def _end_by_signal(restore_default: Callable[[], object] | None) -> None:
    if restore_default:
        restore_default()
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})
        signal.raise_signal(signal.SIGTERM)
    os._exit(128 + signal.SIGTERM)  # process 1 of a container ignores a signal without a handler


def _stop_noticing() -> None:
    global _is_noticed
    if _is_noticed:
        _is_noticed = False
        faulthandler.unregister(signal.SIGTERM)  # puts back the C handler that all handlers in Python share


def _restore() -> None:
    """A handler that the program has set since stays."""
    if signal.getsignal(signal.SIGTERM) is _handle:
        _stop_noticing()
        with contextlib.suppress(ValueError):  # not on the main thread
            signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _handle(_number: int, _frame: FrameType | None) -> None:
    global _is_handling
    # A later handler that calls the one before it has taken over the shutdown.
    if signal.getsignal(signal.SIGTERM) is not _handle:
        return
    _is_handling = True
    _restore()
    try:
        nodes, end = list(_nodes), time.monotonic() + _GOODBYE_TIME
        for node in nodes:
            node.interrupt()
        for node in nodes:
            node.wait(end - time.monotonic(), real_sleep)  # no other green thread would have run either
    finally:
        _end_by_signal(_restore)


def _hold_signal() -> None:
    """Python discards a signal that a new child catches before it runs, so `terminate` right after `start` would not end it."""
    if signal.getsignal(signal.SIGTERM) is _handle and signal.SIGTERM not in signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM}):
        _forking.add(real_ident())


def _release_signal() -> None:
    if real_ident() in _forking:
        _forking.remove(real_ident())
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})


def _forget() -> None:
    """A forked child has none of the parent's nodes, and its signals are no notice for the parent."""
    _nodes.clear()
    _restore()
    if _sockets.cache_info().currsize:
        for end in _sockets():
            end.detach()  # it stays open: gevent forks in this way to start the child of process=True, which needs it
    _sockets.cache_clear()
    _start_watching.cache_clear()
    _release_signal()


os.register_at_fork(before=_hold_signal, after_in_parent=_release_signal, after_in_child=_forget)
