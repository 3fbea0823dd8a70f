"""Care for file descriptors, which the package shares with its program."""
import _socket
import contextlib
import os
import weakref
from collections.abc import Iterator

from . import prompt


def check_free(count: int) -> None:
    """Raises OSError unless this many further descriptors can be opened. libzmq aborts the process if it lacks one for its threads."""
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.callback(prompt.close, prompt.open_null())


@contextlib.contextmanager
def borrowed_socket(descriptor: int) -> Iterator[_socket.socket]:
    """A socket of libzmq, to read or set its options. Raises OSError if it has closed."""
    copy = os.dup(descriptor)
    try:
        # Saying that it does not block keeps the module from changing that for the descriptor of libzmq.
        connection = _socket.socket(_socket.AF_INET6, _socket.SOCK_STREAM | getattr(_socket, "SOCK_NONBLOCK", 0), 0, copy)
    except OSError:
        os.close(copy)
        raise
    with contextlib.closing(connection):
        yield connection


def is_connection(descriptor: int, address: bytes) -> bool:
    """Whether the descriptor is a connection to the port, or to the file, of a ZeroMQ endpoint."""
    try:
        with borrowed_socket(descriptor) as connection:
            peer = connection.getpeername()
    except OSError:
        return False
    if isinstance(peer, tuple):
        return address.endswith(b":%d" % peer[1])
    name = os.fsencode(peer).removeprefix(b"\0")  # an abstract name begins with that byte
    return address.endswith(name.rpartition(b"/")[2] or b"/")


class Uninherited:
    """While this object exists, a forked child gives the descriptor up.

    Otherwise the child would keep a connection open, or a file locked, after its parent was killed. The child keeps the number,
    with /dev/null behind it, so that whoever owns the descriptor can still close it.
    """

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._file = _identity(descriptor)
        _uninherited.add(self)

    def give_up(self) -> None:
        # libzmq may have closed the descriptor, and the program may have got its number since.
        if self._file is None or _identity(self._descriptor) != self._file:
            return
        os.close(self._descriptor)  # first, so that a descriptor is free
        null = os.open(os.devnull, os.O_RDWR)
        if null != self._descriptor:
            os.dup2(null, self._descriptor, inheritable=False)
            os.close(null)


def _identity(descriptor: int) -> tuple[int, int] | None:
    try:
        status = os.fstat(descriptor)
    except OSError:
        return None
    return status.st_dev, status.st_ino


def _give_up_all() -> None:
    for each in list(_uninherited):
        each.give_up()
    _uninherited.clear()


_uninherited: "weakref.WeakSet[Uninherited]" = weakref.WeakSet()
os.register_at_fork(after_in_child=_give_up_all)
