"""Keeps one ZeroMQ socket connected to one endpoint, and knows why it is not."""
import contextlib
import itertools
import math
import os
import struct
import time
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import zmq

from . import _liveness
from ._core.attempts import Attempts
from ._endpoints import Endpoint
from ._gate import NOT_ACCEPTED, Gate
from ._host.contexts import Context, new_context, shared_contexts
from ._host.descriptors import Uninherited, is_connection
from ._host.retransmission import pace
from ._host.waiting import Socket, Source, has_input, wait_for_input
from ._lookup import Lookup

Options = Sequence[tuple[int, int | bytes]]

_EVENTS = zmq.EVENT_CONNECTED | zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_DISCONNECTED | zmq.EVENT_CONNECT_RETRIED
_OPTIONS: Options = [
    (zmq.LINGER, 0),
    (zmq.CONNECT_TIMEOUT, _liveness.CONNECT_TIMEOUT),
    (zmq.HANDSHAKE_IVL, _liveness.HANDSHAKE_IVL),
    (zmq.RECONNECT_IVL, 1 << 29),  # ms: never. With -1, libzmq would not report an attempt that fails.
]
#: The gate has the usual limit. That of libzmq also counts the time in which the gate waits for the interpreter's lock.
_HANDSHAKE_IVL_WITH_GATE = 12 * _liveness.HANDSHAKE_IVL
_LOOKUP_INTERVAL = 1.0  # s
_MIN_LOOKUP_POLL = 0.02  # s
_MAX_LOOKUP_POLL = 0.25  # s; many nodes that wait for a slow resolver must leave time for the others
_MAX_BATCH = 1000  # messages, so that a flood delays nothing else

_monitor_numbers = itertools.count()


class _Event(NamedTuple):
    kind: int
    descriptor: int
    address: bytes


def _read_event(monitor: Socket) -> _Event:
    header, address = monitor.recv_multipart()
    kind, descriptor = struct.unpack_from("=Hi", header)
    return _Event(kind, descriptor, address)


class Connection:
    """Each attempt has a new socket, for three reasons. libzmq gives up for good after some failed handshakes. It tries only one
    address of a name. And nothing that was queued for a detector reaches its successor.

    One thread at a time may use it. Wait for `sources` until `wake_up`, and call `advance` after each wait. After a fork, the child
    makes its own connection.

    With keys, the bytes pass through a `Gate`, which `advance` drives.
    """

    def __init__(
        self, endpoint: Endpoint, kind: int, options: Options, heartbeat_interval: float | None = None, *,
        shares_context: bool = False, is_unattended: bool = False,
    ) -> None:
        """Only a connection that carries heartbeats has an interval. Only the thread of a sender may share a context.

        The owner of an unattended connection may do other work for long between its calls, and waits only for `sockets`.
        """
        self.endpoint = endpoint
        self.is_connected = False
        self._problem = "the connection is not established yet"
        self._has_begun_handshake = False
        #: Infinite while an attempt lasts.
        self._next_attempt = -math.inf
        self._is_unattended = is_unattended
        self._gate: Gate | None = None
        #: After `finish`: until when the gate may pass on what is left.
        self._end_of_linger = math.inf
        self._kind = kind
        self._options = options
        self._heartbeat_interval = heartbeat_interval
        self._shares_context = shares_context
        self._is_finishing = False
        #: Whether libzmq will still report that it has freed the socket.
        self._awaits_release = False
        self._attempts = Attempts(endpoint.known_addresses)
        self._lookup: Lookup | None = None
        self._next_lookup = -math.inf
        self._process = os.getpid()
        self._context: Context | None = None
        self._descriptor: Uninherited | None = None
        self._socket: Socket | None = None
        self._monitor: Socket | None = None

    @property
    def sockets(self) -> list[Socket]:
        return [socket for socket in (self._socket, self._monitor) if socket is not None]

    @property
    def sources(self) -> list[Source]:
        gate = self._driven_gate
        return [*self.sockets, *(gate.sources if gate else [])]

    @property
    def wake_up(self) -> float:
        gate = self._driven_gate
        return min(self._next_attempt, gate.wake_up, self._end_of_linger) if gate else self._next_attempt

    @property
    def problem(self) -> str:
        """Why it is not connected, and what to check."""
        if not self._has_begun_handshake or self._gate and not self._gate.has_reached_server:
            return self._problem
        return "the handshake does not succeed: check that this is the right port, and " + (
            "that the detector has this server key and lists this client's key in a role file" if self.endpoint.secret_key
            else "whether the detector requires keys (PHI_KEY and PHI_SERVER_KEY), or on its own machine its Unix group")

    @property
    def has_failed(self) -> bool:
        return self._attempts.has_failed

    @property
    def has_message(self) -> bool:
        return self._socket is not None and has_input(self._socket)

    @property
    def is_flushing(self) -> bool:
        """After `finish`: whether `close` would have to wait."""
        return self._awaits_release or self._driven_gate is not None

    @property
    def _driven_gate(self) -> Gate | None:
        """The gate, if it is open and has no thread of its own."""
        return self._gate if self._gate and self._gate.is_open and not self._is_unattended else None

    def describe_silence(self, seconds: float) -> str:
        problem = self.problem or "it is connected, and may be stopped or overloaded"
        return f"no answer from {self.endpoint.address} within {seconds:g} s: {problem}"

    def advance(self, now: float) -> None:
        """Never waits."""
        if self._process != os.getpid():
            self.close()
            self._process, self._lookup = os.getpid(), None
            self._is_finishing = False
            self._end_of_linger = math.inf
            self._next_attempt = now
        while self._monitor is not None and has_input(self._monitor):
            event = _read_event(self._monitor)
            if event.kind == zmq.EVENT_CONNECTED:
                self._note_connection(event.descriptor, event.address)
            elif event.kind == zmq.EVENT_MONITOR_STOPPED:
                self._awaits_release = False
            self._apply(event.kind, now)
        # After the events, so that the calls for a new connection take nothing from the time that the server allows for the handshake.
        if gate := self._driven_gate:
            gate.advance(now)
            if now >= self._end_of_linger:
                gate.close()
        # What a detector sent before it ended is read first.
        if now >= self._next_attempt and not self.has_message:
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

    def hurry(self) -> None:
        """After `send`, in a program that is slow to give the interpreter's lock back: the frame passes the gate without another poll."""
        if gate := self._driven_gate:
            gate.hurry()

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

    def finish(self, linger: int) -> None:
        """Begins to close, and gives what was sent `linger` milliseconds to leave. Go on calling `advance` while `is_flushing`."""
        if self._socket is None or not self.is_connected or not linger or self._process != os.getpid():
            self._close_socket()
        else:
            # The end of a context waits for the last write. A shared context goes on, so there the monitor must tell.
            self._awaits_release = self._shares_context
            if not self._shares_context:
                self._socket.monitor(None, 0)
            self._socket.close(linger)
            self._end_of_linger = time.monotonic() + linger / 1000
            self._socket = None
        self._is_finishing = True
        self.is_connected = False
        self._next_attempt = math.inf

    def close(self, linger: int = 0) -> None:
        """Waits up to `linger` milliseconds for what was sent to leave."""
        if not self._is_finishing:
            self.finish(linger)
        while self.is_flushing:
            wait_for_input(self.sources, self.wake_up - time.monotonic())
            self.advance(time.monotonic())
        self._close_socket()
        if self._context is not None and self._shares_context:
            shared_contexts.release(self._context)
        elif self._context is not None:
            self._context.term()
        self._context = None

    def _note_connection(self, descriptor: int, address: bytes) -> None:
        # A connection that has closed at once may have left its number to a file of the program.
        if is_connection(descriptor, address):
            self._descriptor = Uninherited(descriptor)
            if self._heartbeat_interval is not None and address.startswith(b"tcp://"):
                pace(descriptor, self._heartbeat_interval)

    def _apply(self, event: int, now: float) -> None:
        if self._next_attempt != math.inf or self._is_finishing:
            return  # this attempt is over
        if event == zmq.EVENT_CONNECTED:
            self._has_begun_handshake = True
        elif event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
            self.is_connected = True
            self._has_begun_handshake = False
            self._problem = ""
            self._attempts.succeed()
        elif self._gate and self._gate.problem:
            self._fail(now, self._gate.problem)
        elif event == zmq.EVENT_DISCONNECTED:
            self._fail(now, self.problem or "it closed the connection")
        else:
            self._fail(now, NOT_ACCEPTED)

    def _fail(self, now: float, problem: str) -> None:
        self.is_connected = False
        self._has_begun_handshake = False
        self._problem = problem
        # Not from the module random: a program that seeds it must get the same numbers with and without Phi.
        self._next_attempt = now + self._attempts.fail(jitter=os.urandom(1)[0] / 256)

    def _attempt(self, now: float) -> None:
        self._look_up(now)
        if address := self._attempts.next_address():
            try:
                self._open(address)
                self._next_attempt = math.inf
            except (zmq.ZMQError, OSError, RuntimeError) as error:
                self._close_socket()
                self._fail(now, f"cannot open a socket: {error}")
        elif self._lookup:
            self._next_attempt = now + min(max(_MIN_LOOKUP_POLL, (now - self._lookup.start) / 4), _MAX_LOOKUP_POLL)
        else:
            self._fail(now, self.problem)

    def _look_up(self, now: float) -> None:
        """The addresses that are known stay in use while the resolver works, and if it fails."""
        if self._lookup and self._lookup.hosts is not None:
            if self._lookup.hosts:
                self._attempts.addresses = [self.endpoint.at(host) for host in self._lookup.hosts]
            else:
                self._problem = f"cannot look up its name: {self._lookup.failure}"
            self._lookup = None
            self._next_lookup = now + _LOOKUP_INTERVAL
        if not self._lookup and now >= self._next_lookup and self.endpoint.host and not self.endpoint.known_addresses:
            self._lookup = Lookup(self.endpoint.host)

    def _open(self, address: str) -> None:
        if self._context is None:
            self._context = shared_contexts.acquire() if self._shares_context else new_context()
        self._socket = socket = self._context.socket(self._kind)
        for option, value in (*_OPTIONS, *self._options, (zmq.IPV6, int("[" in address))):
            socket.set(option, value)
        if self.endpoint.secret_key:
            socket.set(zmq.CURVE_SECRETKEY, self.endpoint.secret_key.encode())
            socket.set(zmq.CURVE_PUBLICKEY, zmq.curve_public(self.endpoint.secret_key.encode()))
            socket.set(zmq.CURVE_SERVERKEY, self.endpoint.server_key.encode())
            socket.set(zmq.HEARTBEAT_TIMEOUT, 0)  # the gate judges the answers to pings
            socket.set(zmq.HANDSHAKE_IVL, _HANDSHAKE_IVL_WITH_GATE)
            self._gate = Gate(address, self._heartbeat_interval)
            address = self._gate.address
            if self._is_unattended:
                self._gate.run_in_background()
        # A closed socket keeps its monitor's address for a moment.
        monitored = f"inproc://monitor-{next(_monitor_numbers)}"
        self._monitor = self._context.socket(zmq.PAIR)
        socket.monitor(monitored, _EVENTS | zmq.EVENT_MONITOR_STOPPED if self._shares_context else _EVENTS)
        self._monitor.connect(monitored)
        socket.connect(address)

    def _close_socket(self) -> None:
        # libzmq's thread would wait for ever to report an event to a monitor that is closed. In a forked child, pyzmq closes nothing.
        if self._socket is not None and self._process == os.getpid():
            self._socket.monitor(None, 0)
        if self._socket is not None:
            self._socket.close(0)
        if self._monitor is not None:
            self._monitor.close(0)
        if self._gate is not None:
            self._gate.close()
        self._socket = self._monitor = self._descriptor = self._gate = None
        self.is_connected = False
