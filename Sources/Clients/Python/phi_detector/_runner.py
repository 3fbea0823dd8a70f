"""Runs a `Sender` on a thread or in a child process, and is its owner's end of the socket between them."""
import contextlib
import dataclasses
import json
import logging
import math
import os
import queue
import signal
import socket
import subprocess
import sys
import threading
import weakref

from ._core.messages import parse_object
from ._errors import Error
from ._sender import Plan, Sender

_FLAGS = socket.MSG_DONTWAIT | getattr(socket, "MSG_NOSIGNAL", 0)
_START_TIMEOUT = 60.0  # s
_END_TIMEOUT = 10.0  # s; a sender needs at most 2 s for its connections, and 0.5 s for each that is stuck
# A service manager signals all processes of a service, and the child must outlast its parent's shutdown.
_CHILD_PROGRAM = """import sys
sys.path[:] = sys.argv[1:]
import signal
for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2:
    signal.signal(number, signal.SIG_IGN)
from phi_detector._child import main
main()"""

logger = logging.getLogger("phi_detector")


class Runner:
    """It takes no lock, so any thread, a signal handler, or a forked child may call it."""

    check_interval = math.inf

    def __init__(self, plan: Plan, *, has_child: bool) -> None:
        self.is_subscribed = False
        self._name = f"{plan.group}/{plan.node}"
        self._child: subprocess.Popen[bytes] | None = None
        self._messages: queue.SimpleQueue[tuple[int, str] | None] = queue.SimpleQueue()
        self._channel, other_end = socket.socketpair()
        # Not at the node's end: another thread may be about to write to the descriptor.
        weakref.finalize(self, self._channel.close).atexit = False
        other_end.setblocking(True)
        if has_child:
            with other_end:
                self._child = self._start_child(plan, other_end)
            self._thread = threading.Thread(target=self._follow, args=(self._child,), name="phi-beat", daemon=True)
        else:
            threading.Thread(target=self._send, args=(Sender(plan, other_end, self), other_end), name="phi-beat", daemon=True).start()
            self._thread = threading.Thread(target=self._write_messages, name="phi-log", daemon=True)
        self._channel.setblocking(True)
        self._thread.start()

    def command(self, line: bytes) -> None:
        """Never waits. A sender that has ended, or has not read thousands of lines, misses it."""
        with contextlib.suppress(OSError):
            self._channel.send(line, _FLAGS)

    def join(self) -> None:
        self._thread.join(_END_TIMEOUT)
        if self._child and self._thread.is_alive():
            self._child.kill()

    def exists(self) -> bool:
        return True

    def is_stopped(self) -> bool:
        return False

    def note_subscribed(self, is_subscribed: bool) -> None:
        self.is_subscribed = is_subscribed

    def log(self, level: int, text: str) -> None:
        """Another thread writes it: a handler that waits, as for a full pipe, must not delay the heartbeats."""
        self._messages.put((level, text))

    def _write(self, level: int, text: str) -> None:
        logger.log(level, "%s: %s", self._name, text)

    def _send(self, sender: Sender, commands: socket.socket) -> None:
        _leave_signals_to_the_program()
        try:
            with commands:
                sender.run()
        finally:
            self._messages.put(None)

    def _write_messages(self) -> None:
        """Until the sender has ended, also if a handler raises: `join` waits for this thread."""
        _leave_signals_to_the_program()
        for level, text in iter(self._messages.get, None):
            with contextlib.suppress(Exception):
                self._write(level, text)

    def _start_child(self, plan: Plan, other_end: socket.socket) -> "subprocess.Popen[bytes]":
        if not sys.executable or getattr(sys, "frozen", False):
            raise Error("process=True needs a Python interpreter in sys.executable, and this program has none")
        # A new interpreter, since a fork would keep a copy of the parent's memory. In its own session, Ctrl-C does not reach it.
        child = subprocess.Popen(
            [sys.executable, "-c", _CHILD_PROGRAM, *map(str, sys.path)], stdin=other_end.fileno(), stdout=subprocess.DEVNULL, start_new_session=True)
        other_end.close()
        try:
            self._channel.settimeout(_START_TIMEOUT)
            # Through the socket, since other users can read the arguments of a process, and the plan has the secret key.
            self._channel.sendall(json.dumps(dataclasses.asdict(plan) | {"parent": os.getpid()}).encode() + b"\n", _FLAGS & ~socket.MSG_DONTWAIT)
            if self._channel.recv(1, socket.MSG_PEEK):
                return child
            problem = "it ended"
        except OSError as error:
            problem = str(error)
        child.kill()
        child.wait()
        raise Error(f"cannot start {sys.executable} to send heartbeats: {problem}; its standard error may have the cause")

    def _follow(self, child: "subprocess.Popen[bytes]") -> None:
        _leave_signals_to_the_program()
        with contextlib.suppress(OSError), self._channel.makefile("rb") as reader:
            for fields in map(parse_object, reader):
                if "subscribed" in fields:
                    self.note_subscribed(fields["subscribed"])
                elif fields:
                    self._write(fields["level"], fields["text"])
        self.note_subscribed(False)
        if status := child.wait():
            self._write(logging.ERROR, f"heartbeats have stopped: the process that sent them ended with status {status}")


def _leave_signals_to_the_program() -> None:
    """A signal that this thread received would not interrupt a call in which the main thread waits."""
    faults = {signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGABRT}
    signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals() - faults)
