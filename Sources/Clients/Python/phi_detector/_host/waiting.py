"""Waits for ZeroMQ sockets and file descriptors."""
import math
import selectors
import time
from collections.abc import Sequence

import zmq

from .threads import is_green, real_sleep

Socket = zmq.Socket[bytes]
#: An int is a file descriptor. A source is ready when it can be read, unless it is `Writable`.
Source = Socket | int

_MAX_WAIT = 3600.0  # s; libzmq counts milliseconds in an int
_READABLE = (int(zmq.POLLIN), int(zmq.POLLIN | zmq.POLLOUT))


class Writable(int):
    """A file descriptor that is ready when it can be written."""


def has_input(source: Source) -> bool:
    """Whether it is a socket with a message. Unlike a poll, this keeps the interpreter's lock, which a busy process is slow to give back.

    The descriptor of a ZeroMQ socket signals only what happens after the socket was last asked. So ask before you wait for it.
    """
    return not isinstance(source, int) and source.get(zmq.EVENTS) in _READABLE


def descriptors_of(sources: Sequence[Source], read: int = int(zmq.POLLIN), write: int = int(zmq.POLLOUT)) -> dict[int, int]:
    """Each file descriptor once, with the flags for which to wait."""
    flags: dict[int, int] = {}
    for source in sources:
        descriptor = int(source) if isinstance(source, int) else source.fileno()
        flags[descriptor] = flags.get(descriptor, 0) | (write if isinstance(source, Writable) else read)
    return flags


def milliseconds(seconds: float) -> int:
    """As the timeout of a poll."""
    return math.ceil(1000 * min(max(0, seconds), _MAX_WAIT))


def wait_for_input(sources: Sequence[Source], seconds: float) -> list[Source]:
    """The sources that are ready. It stops the whole thread."""
    poller = zmq.Poller()
    for source in sources:
        if not isinstance(source, int):
            poller.register(source, zmq.POLLIN)
    for descriptor, flags in descriptors_of([source for source in sources if isinstance(source, int)]).items():
        poller.register(descriptor, flags)
    if not sources:
        real_sleep(milliseconds(seconds) / 1000)  # a poller without sources returns at once
    return [source for source, _ in poller.poll(milliseconds(seconds))]


def wait_in_program(sources: Sequence[Source], seconds: float) -> None:
    """Waits for input on a thread of the program, and lets its other green threads run."""
    if not is_green():
        wait_for_input(sources, seconds)
    elif not sources or seconds <= 0 or any(map(has_input, sources)):
        time.sleep(0 if sources else min(max(0, seconds), _MAX_WAIT))
    else:
        with selectors.DefaultSelector() as selector:
            for descriptor, flags in descriptors_of(sources, selectors.EVENT_READ, selectors.EVENT_WRITE).items():
                selector.register(descriptor, flags)
            selector.select(min(seconds, _MAX_WAIT))
