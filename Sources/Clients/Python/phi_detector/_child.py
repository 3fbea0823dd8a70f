"""The child process that sends its parent's heartbeats. Its standard input is the socket to the parent.

It reads the plan from it, and then commands. It answers with lines of JSON.
"""
import contextlib
import json
import os
import socket
import sys

from ._endpoints import Endpoint
from ._sender import Plan, Sender


class _Parent:
    # The socket closes when the parent ends, unless a process that it forked still has it.
    check_interval = 0.25

    def __init__(self, process: int, channel: socket.socket) -> None:
        self._process = process
        self._channel = channel

    def exists(self) -> bool:
        return os.getppid() == self._process

    def is_stopped(self) -> bool:
        """By a signal or a debugger. A thread would then be silent too. Only Linux tells."""
        try:
            with open(f"/proc/{self._process}/stat", "rb") as file:
                return file.read().rpartition(b") ")[2][:1] in (b"T", b"t")
        except OSError:
            return False

    def note_subscribed(self, is_subscribed: bool) -> None:
        self._write(subscribed=is_subscribed)

    def log(self, level: int, text: str) -> None:
        self._write(level=level, text=text)

    def _write(self, **fields: object) -> None:
        """A parent that does not read must not delay its heartbeats."""
        with contextlib.suppress(OSError):
            self._channel.send(json.dumps(fields).encode() + b"\n", socket.MSG_DONTWAIT)


def main() -> None:
    with socket.socket(fileno=sys.stdin.fileno()) as channel:
        channel.setblocking(True)
        # The parent sends no command before it has the first answer, so the reader takes none of them.
        with channel.makefile("rb") as reader:
            fields = json.loads(reader.readline())
        parent = _Parent(fields.pop("parent"), channel)
        sender = Sender(Plan(**fields | {"endpoints": [Endpoint(**endpoint) for endpoint in fields["endpoints"]]}), channel, parent)
        parent.note_subscribed(False)
        sender.run()
