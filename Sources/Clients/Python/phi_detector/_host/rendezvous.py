"""A Unix socket at which libzmq connects to the process in which it runs."""
import _socket
import contextlib
import os
import struct
import sys
import tempfile

_CREDENTIALS = struct.Struct("3i")  # struct ucred: process, user, and group
_IS_LINUX = sys.platform == "linux"


class Rendezvous:
    """On Linux it needs no file, and the kernel says who connects. Elsewhere it is in a directory that only this user can enter.

    Keep it open until libzmq has connected or its socket is closed. Otherwise another process could take the address.
    """

    def __init__(self) -> None:
        self._process = os.getpid()
        self._listener = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
        self._folder: str | None = None
        try:
            if _IS_LINUX:
                name = f"phi-{os.urandom(12).hex()}"
                self.address = f"ipc://@{name}"
                self._listener.bind(f"\0{name}")
            else:
                self._folder = tempfile.mkdtemp(prefix="phi-")
                self.address = f"ipc://{self._folder}/socket"
                self._listener.bind(f"{self._folder}/socket")
            self._listener.listen()
            self._listener.setblocking(False)
        except OSError:
            self.close()
            raise

    def fileno(self) -> int:
        return self._listener.fileno()

    def accept(self) -> _socket.socket | None:
        """None if libzmq has not connected yet. It closes a connection from another process."""
        try:
            descriptor, _ = self._listener._accept()  # type: ignore[attr-defined]
        except BlockingIOError:
            return None
        connection = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM, 0, descriptor)
        if _IS_LINUX:
            process, _, _ = _CREDENTIALS.unpack(connection.getsockopt(_socket.SOL_SOCKET, _socket.SO_PEERCRED, _CREDENTIALS.size))
            if process != self._process:
                connection.close()
                return None
        connection.setblocking(False)
        return connection

    def close(self) -> None:
        self._listener.close()
        if self._folder and self._process == os.getpid():
            with contextlib.suppress(OSError):
                os.unlink(f"{self._folder}/socket")
            with contextlib.suppress(OSError):
                os.rmdir(self._folder)
