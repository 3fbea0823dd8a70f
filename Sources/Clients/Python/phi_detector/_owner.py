"""The process that the heartbeats speak for, as its sender sees it."""
import _socket
import contextlib
import json
import math


class Owner:
    """A sender on a thread shares the fate of its owner, so it has nothing to check."""

    #: Seconds after which the sender asks `exists` again at the latest.
    check_interval = math.inf

    def __init__(self, reports: _socket.socket) -> None:
        self._reports = reports
        reports.setblocking(False)

    def exists(self) -> bool:
        return True

    def is_stopped(self) -> bool:
        return False

    def note_subscribed(self, is_subscribed: bool) -> None:
        self._write(subscribed=is_subscribed)

    def note_known(self) -> None:
        """A heartbeat has gone to a detector that has subscribed."""
        self._write(known=True)

    def log(self, level: int, text: str) -> None:
        self._write(level=level, text=text)

    def _write(self, **fields: object) -> None:
        """An owner that does not read must not delay its heartbeats."""
        with contextlib.suppress(OSError):
            self._reports.send(json.dumps(fields).encode() + b"\n", getattr(_socket, "MSG_NOSIGNAL", 0))
