"""Says goodbye at SIGTERM in a program that has no handler for it. The process then ends by the signal, as it would have.

Python runs a handler only when the main thread is back in the interpreter, which never happens if that thread is stuck in C. So the
arrival of the signal is also written to a socket, by the C handler of `faulthandler`. A thread waits for that notice. If the handler in
Python does not begin soon, the thread ends the process without a goodbye. It needs the interpreter's lock for that, so the child of
`process=True` waits for the notice too.

If the program has a handler of its own, the notice goes to another socket. It then only shows that a goodbye is a stop.
"""
import _socket
import contextlib
import faulthandler
import functools
import os
import signal
import struct
import sys
import time
from collections.abc import Callable
from types import FrameType
from typing import Any, Protocol

import zmq

from ._host.threads import real_ident, real_sleep, start_real_thread
from ._host.waiting import wait_for_input

#: Seconds after which a main thread that has not begun to handle the signal counts as stuck.
_STUCK_TIME = 0.5
#: Seconds between two checks of the thread.
_CHECK_INTERVAL = 0.2
#: The most seconds by which goodbyes delay the end.
_GOODBYE_TIME = 1.2
#: Seconds after the signal at which the process must be gone, unless its interpreter is locked.
LATEST_END = 2.5
#: On Linux, the index of the word with the flags in a struct sigaction, and the flag that lets a waiting system call go on.
_FLAGS_INDEX = 1 + 1024 // (8 * struct.calcsize("P"))
_SA_RESTART = 0x10000000


class Stoppable(Protocol):
    def terminate(self) -> None:
        """Begins to send the last word."""

    def wait(self, seconds: float, sleep: Callable[[float], None]) -> None: ...


#: They say goodbye when this module handles the signal.
_nodes: dict[Stoppable, None] = {}
#: They only need to know whether the signal has arrived.
_observers: set[object] = set()
#: The threads that block the signal while they fork.
_forking: set[int] = set()
_is_handling = False
#: Whether this module has registered the C handler that writes the notice.
_is_noticing = False
#: The address of the C handler that all handlers in Python share; None until this module has set one.
_python_handler: int | None = None
#: Stands for the thread that waits for the notice. The thread ends when this changes.
_watcher: object | None = None


def add(node: Stoppable) -> None:
    global _python_handler
    _nodes[node] = None
    # A C library, or the program's own use of faulthandler, sets a handler that Python does not know.
    if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL and not _c_handler():
        with contextlib.suppress(ValueError):  # only the main thread can set a handler
            signal.signal(signal.SIGTERM, _handle)
            _python_handler = _c_handler()
            _start_noticing(is_own=True)
    _begin_watching()


def observe(node: object) -> None:
    """Lets `has_arrived` work until the node is removed."""
    with contextlib.suppress(OSError):
        while not _observers and has_arrived():
            _sockets(is_own=False)[0].recv(65_536)
    _observers.add(node)
    _begin_watching()


def has_arrived() -> bool:
    """Whether a handler of the program has got SIGTERM since the first of the present nodes began."""
    try:
        return False in _socket_pairs and bool(_sockets(is_own=False)[0].recv(1, _socket.MSG_PEEK | _socket.MSG_DONTWAIT))
    except OSError:
        return False


def remove(node: Stoppable) -> None:
    _nodes.pop(node, None)
    _observers.discard(node)
    if not _nodes:
        _restore()


def notice_descriptor() -> int:
    """It becomes readable when SIGTERM arrives while this module handles it. Do not read from it."""
    return _sockets(is_own=True)[0].fileno()


_socket_pairs: dict[bool, tuple[_socket.socket, _socket.socket]] = {}


def _sockets(*, is_own: bool) -> tuple[_socket.socket, _socket.socket]:
    """The reader and the writer of the notices, for the handler of this module or for that of the program."""
    if is_own not in _socket_pairs:
        reader, writer = _socket.socketpair()
        reader.setblocking(True)
        writer.setblocking(False)
        _socket_pairs.setdefault(is_own, (reader, writer))
    return _socket_pairs[is_own]


@functools.cache
def _c_library() -> Any:
    """None if this Python lacks ctypes."""
    try:
        import ctypes
    except ImportError:
        return None
    return ctypes.PyDLL(None)


def _action(number: int = signal.SIGTERM) -> Any:
    """The signal's struct sigaction as words, of which the first is the handler. All are 0 if they are unknown."""
    if _c_library() is None:
        return [0] * 64
    action = (sys.modules["ctypes"].c_size_t * 64)()
    _c_library().sigaction(int(number), None, action)
    return action


def _c_handler() -> int:
    """The address of the function that the kernel calls for SIGTERM; 0 if there is none, or if that is unknown."""
    return int(_action()[0])


@functools.cache
def _noticing_handler() -> int:
    """The address of the C handler of faulthandler. Python ignores the signal with which this finds it."""
    faulthandler.register(signal.SIGXFSZ, file=_sockets(is_own=False)[1].fileno(), all_threads=False)
    address = int(_action(signal.SIGXFSZ)[0])
    faulthandler.unregister(signal.SIGXFSZ)
    return address


def _follow_handler() -> None:
    """Each new handler replaces the one that writes the notice, also if a library only puts back the handler before its own."""
    found = _c_handler()
    # If faulthandler has the signal, either the notice works, or the program uses faulthandler itself.
    if found not in (signal.SIG_DFL, signal.SIG_IGN) and found != _noticing_handler():
        _start_noticing(is_own=found == _python_handler and signal.getsignal(signal.SIGTERM) is _handle)


def _start_noticing(*, is_own: bool) -> None:
    global _is_noticing
    _stop_noticing()
    restarts = not is_own and sys.platform == "linux" and bool(_action()[_FLAGS_INDEX] & _SA_RESTART)
    faulthandler.register(signal.SIGTERM, file=_sockets(is_own=is_own)[1].fileno(), all_threads=False, chain=True)
    signal.siginterrupt(signal.SIGTERM, not restarts)  # faulthandler would let each waiting system call go on
    _is_noticing = True


def _stop_noticing() -> None:
    global _is_noticing
    if not _is_noticing:
        return
    _is_noticing = False
    action = _action()
    faulthandler.unregister(signal.SIGTERM)  # puts back the C handler that it has found, even if the program has set another since
    if action[0] != _noticing_handler():
        _c_library().sigaction(int(signal.SIGTERM), action, None)


def _begin_watching() -> None:
    global _watcher
    _follow_handler()
    if _watcher is None:
        _watcher = object()
        start_real_thread(functools.partial(_watch, _watcher, _sockets(is_own=True)[0]))


def _watch(identity: object, notices: _socket.socket) -> None:
    with contextlib.suppress(OSError, zmq.ZMQError):  # a program that becomes a daemon may close all descriptors
        while _watcher is identity:
            if wait_for_input([notices.fileno()], _CHECK_INTERVAL):
                real_sleep(_STUCK_TIME)
                if notices.recv(1, _socket.MSG_PEEK) and not _is_handling and signal.getsignal(signal.SIGTERM) is _handle:
                    _end_by_signal()
                return
            if _watcher is identity:
                _follow_handler()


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
    if signal.getsignal(signal.SIGTERM) is _handle:
        try:
            signal.signal(signal.SIGTERM, _handle)  # only to find out whether this is the main thread
        except ValueError:
            return  # the handler must stay, and so must its watcher
        _stop_noticing()
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
    if not _observers:
        _watcher = None
        _stop_noticing()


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
    global _watcher
    _nodes.clear()
    _observers.clear()
    _restore()
    _watcher = None
    for pair in _socket_pairs.values():
        for end in pair:
            end.detach()  # it stays open: gevent forks in this way to start the child of process=True, which needs it
    _socket_pairs.clear()
    _release_signal()


os.register_at_fork(before=_hold_signal, after_in_parent=_release_signal, after_in_child=_forget)
