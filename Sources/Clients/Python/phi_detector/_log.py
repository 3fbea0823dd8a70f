"""Logs for senders on an ordinary thread of the program, so that a handler that waits, as for a full pipe, delays no heartbeat."""
import _socket
import collections
import contextlib
import logging
import os
import socket
import threading
import weakref

from ._host.threads import leave_signals_to_the_program, real_ident

_FLAGS = socket.MSG_DONTWAIT | getattr(socket, "MSG_NOSIGNAL", 0)
_MAX_WAITING = 256  # messages of one node

logger = logging.getLogger("phi_detector")


def log_about(name: str, level: int, text: str) -> None:
    """Logs a text about the node or job with this name."""
    logger.log(level, "%s: %s", name, text)


class Log:
    """The messages of one node that wait for the thread. It takes no lock."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._messages: collections.deque[tuple[int, str]] = collections.deque()
        self._thread: _LogThread | None = _threads.get(os.getpid()) or _threads.setdefault(os.getpid(), _LogThread())

    @property
    def is_empty(self) -> bool:
        return not self._messages

    def add(self, level: int, text: str) -> None:
        """Never waits. It drops the message if a handler has been stuck for hundreds of them."""
        if self._thread and len(self._messages) < _MAX_WAITING:
            self._messages.append((level, text))
            self._thread.request(self)

    def close(self) -> None:
        """The messages that wait are still logged."""
        self._thread = None

    def write(self) -> None:
        while self._messages:
            with contextlib.suppress(Exception):  # a handler may raise
                log_about(self._name, *self._messages[0])
            self._messages.popleft()


class _LogThread:
    """All nodes of a process share it. It ends when no open log refers to this object."""

    def __init__(self) -> None:
        self._logs: set[Log] = set()
        reader, self._writer = _socket.socketpair()
        self._writer.setblocking(False)
        weakref.finalize(self, _end_thread, self._writer, os.getpid()).atexit = False
        threading.Thread(target=_write_logs, args=(self._logs, reader, os.getpid(), real_ident()), name="phi-log", daemon=True).start()

    def request(self, log: Log) -> None:
        self._logs.add(log)
        with contextlib.suppress(OSError):  # a full socket wakes the thread too
            self._writer.send(b"\n", _FLAGS)


def _end_thread(writer: _socket.socket, process: int) -> None:
    with contextlib.suppress(OSError), contextlib.closing(writer):
        # Forked children have the descriptor too, so closing it is not enough.
        if process == os.getpid():
            writer.shutdown(socket.SHUT_WR)


def _write_logs(logs: set[Log], reader: _socket.socket, process: int, starter: int) -> None:
    """`starter` is the real thread that started this one, which may be a green one."""
    if real_ident() != starter:
        leave_signals_to_the_program()
    # The socket is made here, because a green one belongs to the thread that has made it.
    with contextlib.suppress(OSError), socket.socket(fileno=reader.detach()) as requests:
        requests.settimeout(None)
        # A green thread survives a fork, and must not take the parent's requests.
        while requests.recv(1, socket.MSG_PEEK) and process == os.getpid():
            requests.recv(65_536)
            while logs and process == os.getpid():
                logs.pop().write()


#: By the number of the process, since a forked child needs a thread of its own.
_threads = weakref.WeakValueDictionary[int, _LogThread]()
