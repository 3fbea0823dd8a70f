"""Keeps one ZeroMQ socket connected to one endpoint, and knows why it is not."""
import contextlib
import itertools
import math
import os
import selectors
import struct
import time
from collections.abc import Iterator, Sequence

import zmq

from . import _liveness
from ._core.attempts import Attempts
from ._endpoints import Endpoint
from ._host.descriptors import Uninherited, check_free, is_connection
from ._host.retransmission import pace
from ._host.threads import is_green, real_sleep
from ._lookup import Lookup

Socket = zmq.Socket[bytes]
Options = Sequence[tuple[int, int | bytes]]

_EVENTS = zmq.EVENT_CONNECTED | zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_DISCONNECTED | zmq.EVENT_CONNECT_RETRIED
_OPTIONS: Options = [
    (zmq.LINGER, 0),
    (zmq.CONNECT_TIMEOUT, _liveness.CONNECT_TIMEOUT),
    (zmq.HANDSHAKE_IVL, _liveness.HANDSHAKE_IVL),
    (zmq.RECONNECT_IVL, 1 << 29),  # ms: never. With -1, libzmq would not report an attempt that fails.
]
_LOOKUP_INTERVAL = 1.0  # s
_LOOKUP_POLL = 0.02  # s
_MAX_BATCH = 1000  # messages, so that a flood delays nothing else
_DESCRIPTORS = 12  # a little more than a context with a socket, its monitor, and its connection needs
_MAX_WAIT = 3600.0  # s; libzmq counts milliseconds in an int


def has_input(socket: Socket) -> bool:
    """Unlike a poll, this keeps the interpreter's lock, which a busy process is slow to give back."""
    return socket.get(zmq.EVENTS) in (zmq.POLLIN, zmq.POLLIN | zmq.POLLOUT)


def wait_for_input(sources: Sequence[Socket | int], seconds: float) -> list[Socket | int]:
    """The sockets and file descriptors that can be read. It stops the whole thread."""
    poller = zmq.Poller()
    for source in sources:
        poller.register(source, zmq.POLLIN)
    timeout = math.ceil(1000 * min(max(0, seconds), _MAX_WAIT))
    if not sources:
        real_sleep(timeout / 1000)  # a poller without sources returns at once
    return [source for source, _ in poller.poll(timeout)]


def wait_in_program(sources: Sequence[Socket], seconds: float) -> None:
    """Waits for input on a thread of the program, and lets its other green threads run."""
    if not is_green():
        wait_for_input(sources, seconds)
    elif not sources or seconds <= 0 or any(map(has_input, sources)):
        time.sleep(0 if sources else min(max(0, seconds), _MAX_WAIT))
    else:
        # The descriptor of a ZeroMQ socket signals only what happens after the socket was last asked.
        with selectors.DefaultSelector() as selector:
            for source in sources:
                selector.register(source.fileno(), selectors.EVENT_READ)
            selector.select(min(seconds, _MAX_WAIT))


class Connection:
    """Each attempt has a new socket, for three reasons. libzmq gives up for good after some failed handshakes. It tries only one
    address of a name. And nothing that was queued for a detector reaches its successor.

    One thread at a time may use it. Wait for `sources` until `wake_up`, and call `advance` after each wait. After a fork, the child
    makes its own connection.
    """

    def __init__(self, endpoint: Endpoint, kind: int, options: Options, heartbeat_interval: float | None = None) -> None:
        """Only a connection that carries heartbeats has an interval."""
        self.endpoint = endpoint
        self.is_connected = False
        #: Why it is not connected, and what to check.
        self.problem = "the connection is not established yet"
        self.wake_up = -math.inf
        self._kind = kind
        self._options = options
        self._heartbeat_interval = heartbeat_interval
        self._attempts = Attempts(endpoint.known_addresses)
        self._lookup: Lookup | None = None
        self._next_lookup = -math.inf
        self._numbers = itertools.count()
        self._process = os.getpid()
        self._context: zmq.Context[Socket] | None = None
        self._descriptor: Uninherited | None = None
        self._socket: Socket | None = None
        self._monitor: Socket | None = None

    @property
    def sources(self) -> list[Socket]:
        return [socket for socket in (self._socket, self._monitor) if socket is not None]

    @property
    def has_failed(self) -> bool:
        return self._attempts.has_failed

    def describe_silence(self, seconds: float) -> str:
        problem = self.problem or "it is connected, and may be stopped or overloaded"
        return f"no answer from {self.endpoint.address} within {seconds:g} s: {problem}"

    def advance(self, now: float) -> None:
        """Never waits."""
        if self._process != os.getpid():
            self.close()
            self._process, self._lookup = os.getpid(), None
            self.wake_up = now
        while self._monitor is not None and has_input(self._monitor):
            header, address = self._monitor.recv_multipart()
            event, descriptor = struct.unpack_from("=Hi", header)
            if event == zmq.EVENT_CONNECTED:
                self._note_connection(descriptor, address)
            self._apply(event, now)
        # What a detector sent before it ended is read first.
        if now >= self.wake_up and not (self._socket is not None and has_input(self._socket)):
            self._close_socket()
            self._attempt(now)

    def receive(self) -> Iterator[list[bytes]]:
        """The messages that have arrived."""
        for _ in range(_MAX_BATCH):
            if self._socket is None or not has_input(self._socket):
                return
            yield self._socket.recv_multipart()

    def send(self, frame: bytes) -> None:
        """Drops the frame if there is no connection, or if its queue is full."""
        if self._socket is not None and self.is_connected:
            with contextlib.suppress(zmq.Again):
                self._socket.send(frame, zmq.DONTWAIT)

    def set_subscribed(self, topic: bytes, is_subscribed: bool) -> None:
        """For the present socket, and for those of later attempts."""
        option = (zmq.SUBSCRIBE, topic)
        if (option in self._options) == is_subscribed:
            return
        self._options = [*self._options, option] if is_subscribed else [other for other in self._options if other != option]
        if self._socket is not None:
            self._socket.set(zmq.SUBSCRIBE if is_subscribed else zmq.UNSUBSCRIBE, topic)

    def replace(self, now: float) -> None:
        """For a peer that is silent: nothing else reveals a connection whose other end is gone."""
        if self.is_connected:
            self._fail(now, "it accepted the connection, and may be stopped or cut off")

    def close(self, linger: int = 0) -> None:
        """Waits up to `linger` milliseconds for what was sent to leave."""
        self._close_socket(linger if self.is_connected else 0)
        if self._context is not None:
            self._context.term()
        self._context = None

    def _note_connection(self, descriptor: int, address: bytes) -> None:
        # A connection that has closed at once may have left its number to a file of the program.
        if is_connection(descriptor, address):
            self._descriptor = Uninherited(descriptor)
            if self._heartbeat_interval is not None and address.startswith(b"tcp://"):
                pace(descriptor, self._heartbeat_interval)

    def _apply(self, event: int, now: float) -> None:
        if self.wake_up != math.inf:
            return  # this attempt is over
        if event == zmq.EVENT_CONNECTED:
            self.problem = "the handshake does not succeed: check that this is the right port, and " + (
                "that the detector has this server key and lists this client's key in a role file" if self.endpoint.secret_key
                else "whether the detector requires keys (PHI_KEY and PHI_SERVER_KEY), or on its own machine its Unix group")
        elif event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
            self.is_connected = True
            self.problem = ""
            self._attempts.succeed()
        elif event == zmq.EVENT_DISCONNECTED:
            self._fail(now, self.problem or "it closed the connection")
        else:
            self._fail(now, "nothing accepts the connection: check that 'phi detect' runs there")

    def _fail(self, now: float, problem: str) -> None:
        self.is_connected = False
        self.problem = problem
        # Not from the module random: a program that seeds it must get the same numbers with and without Phi.
        self.wake_up = now + self._attempts.fail(jitter=os.urandom(1)[0] / 256)

    def _attempt(self, now: float) -> None:
        self._look_up(now)
        if address := self._attempts.next_address():
            try:
                self._open(address)
                self.wake_up = math.inf
            except (zmq.ZMQError, OSError) as error:
                self._close_socket()
                self._fail(now, f"cannot open a socket: {error}")
        elif self._lookup:
            self.wake_up = now + _LOOKUP_POLL
        else:
            self._fail(now, self.problem)

    def _look_up(self, now: float) -> None:
        """The addresses that are known stay in use while the resolver works, and if it fails."""
        if self._lookup and self._lookup.hosts is not None:
            if self._lookup.hosts:
                self._attempts.addresses = [self.endpoint.at(host) for host in self._lookup.hosts]
            else:
                self.problem = f"cannot look up its name: {self._lookup.failure}"
            self._lookup = None
            self._next_lookup = now + _LOOKUP_INTERVAL
        if not self._lookup and now >= self._next_lookup and self.endpoint.host and not self.endpoint.known_addresses:
            self._lookup = Lookup(self.endpoint.host)

    def _open(self, address: str) -> None:
        if self._context is None:
            check_free(_DESCRIPTORS)
            self._context = zmq.Context()
        self._socket = socket = self._context.socket(self._kind)
        for option, value in (*_OPTIONS, *self._options, (zmq.IPV6, int("[" in address))):
            socket.set(option, value)
        if self.endpoint.secret_key:
            socket.set(zmq.CURVE_SECRETKEY, self.endpoint.secret_key.encode())
            socket.set(zmq.CURVE_PUBLICKEY, zmq.curve_public(self.endpoint.secret_key.encode()))
            socket.set(zmq.CURVE_SERVERKEY, self.endpoint.server_key.encode())
        # A closed socket keeps its monitor's address for a moment.
        monitored = f"inproc://monitor-{next(self._numbers)}"
        socket.monitor(monitored, _EVENTS)
        self._monitor = self._context.socket(zmq.PAIR)
        self._monitor.connect(monitored)
        socket.connect(address)

    def _close_socket(self, linger: int = 0) -> None:
        # libzmq's thread would wait for ever to report an event to a monitor that is closed. In a forked child, pyzmq closes nothing.
        if self._socket is not None and self._process == os.getpid():
            self._socket.monitor(None, 0)
        if self._socket is not None:
            self._socket.close(linger)
        if self._monitor is not None:
            self._monitor.close(0)
        self._socket = self._monitor = self._descriptor = None
        self.is_connected = False
