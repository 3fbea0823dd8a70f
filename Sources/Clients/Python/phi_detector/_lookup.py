"""Looks a name up on another thread. libzmq would do it on the thread of its connections, and use only the first address."""
import socket
import threading


class Lookup:
    def __init__(self, name: str) -> None:
        #: IPv4 first. None while the resolver works, and empty if it failed.
        self.hosts: list[str] | None = None
        self.failure = ""
        threading.Thread(target=self._run, args=(name,), name="phi-lookup", daemon=True).start()

    def _run(self, name: str) -> None:
        try:
            found = socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            self.failure = str(error)
            found = []
        self.hosts = sorted(dict.fromkeys(str(entry[4][0]) for entry in found), key=lambda host: ":" in host)
