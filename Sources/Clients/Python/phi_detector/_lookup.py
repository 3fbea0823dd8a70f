"""Looks a name up on another thread. libzmq would do it on the thread of its connections, and use only the first address."""
import socket
import time

from ._host.threads import original, start_real_thread


class Lookup:
    def __init__(self, name: str) -> None:
        #: IPv4 first. None while the resolver works, and empty if it failed.
        self.hosts: list[str] | None = None
        self.failure = ""
        self.start = time.monotonic()
        self._name = name
        self._resolve = original("socket", "getaddrinfo")
        try:
            start_real_thread(self._run)
        except RuntimeError:  # Python 3.12 starts no thread while the program ends
            self._run()

    def _run(self) -> None:
        try:
            found = self._resolve(self._name, None, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            self.failure = str(error)
            found = []
        self.hosts = sorted(dict.fromkeys(str(entry[4][0]) for entry in found), key=lambda host: ":" in host)
