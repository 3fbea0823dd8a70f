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
import sys
import time
from collections.abc import Callable
from types import FrameType
from typing import Any, Protocol

import zmq

from ._connection import wait_for_input
from ._host.threads import real_ident, real_sleep, start_real_thread

#: Seconds after which a main thread that has not begun to handle the signal counts as stuck.
_STUCK_TIME = 0.5
#: Seconds between two checks of the thread.
_CHECK_INTERVAL = 0.2
#: The most seconds by which goodbyes delay the end.
_GOODBYE_TIME = 1.2
#: Seconds after the signal at which the process must be gone, unless its interpreter is locked.
LATEST_END = 2.5


class Stoppable(Protocol):
    def terminate(self) -> None:
        """Begins to send the last word."""

    def wait(self, seconds: float, sleep: Callable[[float], None]) -> None: ...


_nodes: list[Stoppable] = []
#: The threads that block the signal while they fork.
_forking: set[int] = set()
_is_handling = False
#: The address of the C handler that writes the notice; None while it is not registered.
_noticing_handler: int | None = None
#: Stands for the thread that waits for the notice. The thread ends when this changes.
_watcher: object | None = None


def add(node: Stoppable) -> None:
    global _watcher
    _nodes.append(node)
    # A C library, or the program's own use of faulthandler, sets a handler that Python does not know.
    if signal.getsignal(signal.SIGTERM) != signal.SIG_DFL or _c_handler():
        return
    try:
        signal.signal(signal.SIGTERM, _handle)
    except ValueError:
        return  # only the main thread can set a handler
    _start_noticing()
    _watcher = object()
    start_real_thread(functools.partial(_watch, _watcher, _sockets()[0]))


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
def _c_library() -> Any:
    """None if this Python lacks ctypes."""
    try:
        import ctypes
    except ImportError:
        return None
    return ctypes.PyDLL(None)


def _c_handler() -> int:
    """The address of the function that the kernel calls for SIGTERM; 0 if there is none, or if that is unknown."""
    if _c_library() is None:
        return 0
    action = (sys.modules["ctypes"].c_size_t * 64)()  # room for a struct sigaction, which begins with the handler
    _c_library().sigaction(int(signal.SIGTERM), None, action)
    return int(action[0])


def _start_noticing() -> None:
    global _noticing_handler
    _stop_noticing()  # if the program has replaced the C handler, faulthandler still counts itself as registered
    faulthandler.register(signal.SIGTERM, file=_sockets()[1].fileno(), all_threads=False, chain=True)
    signal.siginterrupt(signal.SIGTERM, True)  # faulthandler would let a waiting system call go on
    _noticing_handler = _c_handler()


def _stop_noticing() -> None:
    global _noticing_handler
    if _noticing_handler is not None:
        _noticing_handler = None
        faulthandler.unregister(signal.SIGTERM)  # puts back the C handler that all handlers in Python share


def _watch(identity: object, notices: _socket.socket) -> None:
    with contextlib.suppress(OSError, zmq.ZMQError):  # a program that becomes a daemon may close all descriptors
        while _watcher is identity:
            if wait_for_input([notices.fileno()], _CHECK_INTERVAL):
                real_sleep(_STUCK_TIME)
                if notices.recv(1, _socket.MSG_PEEK) and not _is_handling and signal.getsignal(signal.SIGTERM) is _handle:
                    _end_by_signal()
                return
            # Libraries set a handler for a while, and then put the one before it back. That brings back only its part in Python.
            if _c_handler() != _noticing_handler and _watcher is identity and signal.getsignal(signal.SIGTERM) is _handle:
                _start_noticing()


def _end_by_signal() -> None:
    """On any thread."""
    if _c_library() is not None:
        _c_library().signal(int(signal.SIGTERM), None)
    if _c_library() is not None or signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})
        signal.raise_signal(signal.SIGTERM)
    os._exit(128 + signal.SIGTERM)  # process 1 of a container ignores a signal without a handler


def _restore() -> None:
    """A handler that the program has set since stays."""
    global _watcher
    if signal.getsignal(signal.SIGTERM) is not _handle:
        _watcher = None
        return
    with contextlib.suppress(ValueError):  # on another thread than the main one, the handler must stay, and so must its watcher
        signal.signal(signal.SIGTERM, _handle)  # only to find that out
        _watcher = None
        _stop_noticing()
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
            node.terminate()
        for node in nodes:
            node.wait(end - time.monotonic(), real_sleep)  # no other green thread would have run either
    finally:
        _end_by_signal()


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
    _release_signal()


os.register_at_fork(before=_hold_signal, after_in_parent=_release_signal, after_in_child=_forget)
