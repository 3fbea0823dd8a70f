"""Stands between libzmq and a server with keys, so that a server which skips its proof never reaches libzmq.

`_core/handshake.py` describes the fault. libzmq has no option against it, and reports the same events for a true and a false server. The
program `phi` fills the uninitialised memory with random bytes, which takes code in C. So this package makes the connection itself, lets
libzmq connect to a Unix socket, and copies the bytes between the two. They stay encrypted, and libzmq does all cryptography.

A program may hold the interpreter's lock for long. So from the connection to the server on, the gate makes no call that gives the lock up.
"""
import _socket
import contextlib
import errno
import math
import os
import time

from . import _liveness
from ._core.handshake import Fault, Opening
from ._host import prompt
from ._host.descriptors import Uninherited
from ._host.rendezvous import Rendezvous
from ._host.retransmission import pace_socket
from ._host.threads import start_real_thread
from ._host.waiting import Source, Writable, wait_for_input

NOT_ACCEPTED = "nothing accepts the connection: check that 'phi detect' runs there"
_NO_PROOF = "the server skips the part of the handshake that proves its key, so it is not the detector: check who answers at this address"
_CHUNK = 65_536  # bytes
_STEP = 1.0  # s; a thread looks this often whether its gate is still needed, and the waits for the handshake and for a ping count in such steps
_HURRY_TIME = 0.01  # s; libzmq usually needs far less


class Gate:
    """For one attempt to connect. Let libzmq connect to `address`. It learns of every end from its own connection, which the gate closes.

    Either wait for `sources` until `wake_up` and call `advance` after each wait, or call `run_in_background` once.
    """

    def __init__(self, server: str, heartbeat_interval: float | None) -> None:
        """`server` is a ZeroMQ endpoint without a host name. With an interval, libzmq must ping, and leave the timeout to the gate.

        The gate also limits the time of the handshake, until the server's last command begins.
        """
        #: Why the gate has closed, if it knows more than libzmq.
        self.problem = ""
        self.has_reached_server = False
        self.is_open = True
        self.wake_up = math.inf
        family, self._destination = _destination(server)
        self._heartbeat_interval = heartbeat_interval
        self._opening = Opening()
        self._unanswered_steps = 0
        self._is_in_background = False
        self._is_abandoned = False
        self._server = _End(_socket.socket(family, _socket.SOCK_STREAM))
        self._client: _End | None = None
        try:
            rendezvous = Rendezvous()
        except OSError:
            self._server.socket.close()
            raise
        self.address = rendezvous.address
        self._rendezvous: Rendezvous | None = rendezvous

    @property
    def sources(self) -> list[Source]:
        if not self.is_open:
            return []
        if self._client is None:
            return [self._rendezvous.fileno()] if self._rendezvous else []
        if not self.has_reached_server:
            return [Writable(self._server.socket.fileno())]
        return [self._client.source_for(self._server), self._server.source_for(self._client)]

    def advance(self, now: float) -> None:
        """Never waits."""
        try:
            if self.is_open and self._client is None:
                self._accept(now)
            if self.is_open and self._client and not self.has_reached_server:
                self._check_connection(now)
            if self.is_open and self._client and self.has_reached_server:
                self._copy(self._client, now)
        except OSError as error:
            self._end(f"cannot open a socket: {error}")

    def hurry(self) -> None:
        """Passes on what libzmq is about to write. It waits a moment for that, and keeps the interpreter's lock meanwhile."""
        client = self._client if self.is_open and self.has_reached_server else None
        if client and not client.unsent and prompt.is_ready(client.socket.fileno(), _HURRY_TIME) and client.read():
            client.write_to(self._server)

    def run_in_background(self) -> None:
        """For a connection whose owner may do other work for long. Raises RuntimeError if the process can have no further thread."""
        start_real_thread(self._run)
        self._is_in_background = True

    def close(self) -> None:
        """Close the socket of libzmq first."""
        self._is_abandoned = True
        if not self._is_in_background:
            self._release()

    def _run(self) -> None:
        while not self._is_abandoned and (self.is_open or self._rendezvous):
            wait_for_input(self.sources, min(_STEP, self.wake_up - time.monotonic()))
            self.advance(time.monotonic())
        self._release()

    def _accept(self, now: float) -> None:
        if not self._rendezvous or not (client := self._rendezvous.accept()):
            return
        self._client = _End(client)
        self._rendezvous.close()
        self._rendezvous = None
        self._server.socket.setblocking(False)
        self.wake_up = now + _liveness.CONNECT_TIMEOUT / 1000
        if self._server.socket.connect_ex(self._destination) not in (0, errno.EINPROGRESS):
            self._end(NOT_ACCEPTED)

    def _check_connection(self, now: float) -> None:
        server = self._server.socket
        is_decided = prompt.is_ready(Writable(server.fileno()))
        if not is_decided and now < self.wake_up:
            return
        if not is_decided or server.getsockopt(_socket.SOL_SOCKET, _socket.SO_ERROR):
            self._end(NOT_ACCEPTED)
            return
        self.has_reached_server = True
        self.wake_up = now + _STEP
        if server.family == _socket.AF_UNIX:
            return
        # These are the options that the connection would have from libzmq.
        server.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
        if self._heartbeat_interval is not None:
            pace_socket(server, self._heartbeat_interval)
            with contextlib.suppress(AttributeError, OSError):  # not every system has it
                server.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_USER_TIMEOUT, _liveness.TCP_MAXRT)

    def _copy(self, client: "_End", now: float) -> None:
        server = self._server
        if client.read() or client.unsent:
            client.write_to(server)
        if has_news := server.read():
            if fault := self._opening.check(server.unsent):
                self._end(_NO_PROOF if fault is Fault.NO_WELCOME else "")
                return
            if self._opening.is_over:
                self._note_answer(now)
        if server.unsent:
            server.write_to(client)
        # The server limits the time of the handshake too, however seldom the program lets this thread run.
        if has_news and not self._opening.is_over and (self._unanswered_steps > 0 or now >= self.wake_up):
            self.hurry()
        if client.has_ended or server.has_ended:
            self._end("")
        elif now >= self.wake_up:
            self._note_silence(now)

    def _note_answer(self, now: float) -> None:
        self._unanswered_steps = 0
        self.wake_up = math.inf if self._heartbeat_interval is None else now + _liveness.HEARTBEAT_IVL / 1000

    def _note_silence(self, now: float) -> None:
        """The handshake or a ping is under way. While the program keeps the interpreter's lock, nothing passes, and that counts as one step."""
        if not self._opening.is_over and (self._unanswered_steps + 1) * _STEP >= _liveness.HANDSHAKE_IVL / 1000:
            self._end("")
        elif self._opening.is_over and self._unanswered_steps * _STEP >= _liveness.HEARTBEAT_TIMEOUT / 1000:
            self._end("it does not answer, and may be stopped or cut off")
        else:
            self._unanswered_steps += 1
            self.wake_up = now + _STEP

    def _end(self, problem: str) -> None:
        if not self.is_open:
            return
        self.problem = problem
        self.is_open = False
        self.wake_up = math.inf
        self._server.socket.close()
        if self._client:
            self._client.socket.close()

    def _release(self) -> None:
        self._end("")
        if self._rendezvous:
            self._rendezvous.close()
        self._rendezvous = None


class _End:
    """One of the gate's two sockets. It reads more only when the other has taken everything, so a slow reader costs no memory."""

    def __init__(self, socket: _socket.socket) -> None:
        self.socket = socket
        #: What it has read, and the other end has not taken.
        self.unsent = b""
        self.has_ended = False
        self._uninherited = Uninherited(socket.fileno())

    def source_for(self, other: "_End") -> Source:
        """What must be ready before more bytes can go to the other end."""
        return Writable(other.socket.fileno()) if self.unsent else self.socket.fileno()

    def read(self) -> bool:
        """Whether `unsent` has new bytes."""
        if self.unsent:
            return False
        try:
            self.unsent = prompt.receive(self.socket, _CHUNK)
        except BlockingIOError:
            return False
        except OSError:
            self.unsent = b""
        self.has_ended = not self.unsent
        return not self.has_ended

    def write_to(self, other: "_End") -> None:
        try:
            self.unsent = self.unsent[prompt.send(other.socket, self.unsent):]
        except BlockingIOError:
            pass
        except OSError:
            self.unsent = b""  # the other end has closed, but what it sent before is still read


def _destination(endpoint: str) -> tuple[int, str | tuple[object, ...]]:
    """The family and the address for a socket."""
    transport, _, place = endpoint.partition("://")
    if transport == "ipc":
        return _socket.AF_UNIX, f"\0{place[1:]}" if place.startswith("@") else place
    host, _, port = place.rpartition(":")
    family, _, _, _, address = _socket.getaddrinfo(os.fsencode(host.strip("[]")), int(port), 0, _socket.SOCK_STREAM, 0, _socket.AI_NUMERICHOST)[0]
    return family, address
