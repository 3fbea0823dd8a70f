"""ZeroMQ contexts, each of which has two threads and five file descriptors."""
import os

import zmq

from .descriptors import check_free
from .threads import original

Context = zmq.Context[zmq.Socket[bytes]]

_DESCRIPTORS = 12  # a little more than a context with a socket, its monitor, and its connection needs
#: libzmq searches all endpoints of a context when it closes a socket, and all timers when it cancels one. A bound keeps that cheap.
MAX_CONNECTIONS = 256
#: A connection has three sockets, and libzmq frees those of its last attempt a moment after they were closed.
_MAX_SOCKETS = 8 * MAX_CONNECTIONS


def new_context() -> Context:
    """Raises OSError if the process has too few descriptors left."""
    check_free(_DESCRIPTORS)
    return zmq.Context()


class SharedContexts:
    """The contexts that the nodes of a process share. It takes a lock, so only the threads of senders may call it."""

    def __init__(self) -> None:
        self.forget()

    def acquire(self) -> Context:
        """For one connection."""
        with self._lock:
            context = next((context for context, count in self._connections.items() if count < MAX_CONNECTIONS), None)
            if context is None:
                context = new_context()
                context.set(zmq.MAX_SOCKETS, _MAX_SOCKETS)
            self._connections[context] = self._connections.get(context, 0) + 1
            return context

    def release(self, context: Context) -> None:
        """The connection has closed its sockets. The last one ends the context."""
        with self._lock:
            self._connections[context] -= 1
            if self._connections[context]:
                return
            del self._connections[context]
        context.term()

    def forget(self) -> None:
        """A forked child has none of the threads of its parent's contexts, nor the thread that may have held the lock."""
        self._lock = original("_thread", "allocate_lock")()
        self._connections: dict[Context, int] = {}


shared_contexts = SharedContexts()
os.register_at_fork(after_in_child=shared_contexts.forget)
