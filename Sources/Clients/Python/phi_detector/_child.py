"""The child process that sends its parent's heartbeats. Its standard input is a socket: it reads the plan from it, and writes reports to it."""
import _socket
import contextlib
import json
import math
import os
import signal
import socket
import sys
import time

from ._core.messages import JSONObject
from ._endpoints import Endpoint
from ._host import tasks
from ._host.waiting import wait_for_input
from ._owner import Owner
from ._sender import Plan, Sender
from ._sigterm import LATEST_END


class _Parent(Owner):
    # The socket for commands closes when the parent ends, unless a process that it forked still has it.
    check_interval = 0.25

    def __init__(self, process: int, reports: _socket.socket, sigterm: int) -> None:
        """The descriptor `sigterm` becomes readable when the parent gets a SIGTERM that should end it."""
        super().__init__(self._write)
        self._reports = reports
        reports.setblocking(False)
        self._process = process
        self._sigterm = _socket.socket(fileno=sigterm)
        self._latest_end = math.inf

    def exists(self) -> bool:
        """It ends a parent that cannot handle SIGTERM because a call into C keeps the interpreter's lock."""
        if self._latest_end == math.inf and self._has_sigterm():
            self._latest_end = time.monotonic() + LATEST_END
        if os.getppid() == self._process and time.monotonic() >= self._latest_end:
            os.kill(self._process, signal.SIGKILL)
            return False
        return os.getppid() == self._process

    def is_stopped(self) -> bool:
        """By a signal or a debugger. A thread would then be silent too. Only Linux tells."""
        try:
            with open(f"/proc/{self._process}/stat", "rb") as file:
                return file.read().rpartition(b") ")[2][:1] in (b"T", b"t")
        except OSError:
            return False

    def _write(self, fields: JSONObject) -> None:
        """A parent that does not read must not delay its heartbeats."""
        with contextlib.suppress(OSError):
            self._reports.send(json.dumps(fields).encode() + b"\n", getattr(_socket, "MSG_NOSIGNAL", 0))

    def _has_sigterm(self) -> bool:
        # The socket is also readable, but empty, after the parent has replaced its program by exec.
        return bool(wait_for_input([self._sigterm.fileno()], 0) and self._sigterm.recv(1, socket.MSG_PEEK))


def main() -> None:
    with socket.socket(fileno=sys.stdin.fileno()) as reports:
        reports.setblocking(True)
        with reports.makefile("rb") as reader:
            fields = json.loads(reader.readline())
        parent = _Parent(fields.pop("parent"), reports, fields.pop("sigterm"))
        commands = _socket.socket(fileno=fields.pop("commands"))
        sender = Sender(Plan(**fields | {"endpoints": [Endpoint(**endpoint) for endpoint in fields["endpoints"]]}), commands, parent)
        parent.note_subscribed(False)
        try:
            tasks.run(sender.live())
        finally:
            sender.close()
