"""Lets the workers of multiprocessing share a program's node, also if they are not forked from it.

With `spawn` and `forkserver`, a worker imports the program's modules again, and so makes each node at their top a second time.
Such a copy is a `StandIn`, which sends no heartbeats. It passes its progress on to the program, as a forked child does.

A socket for that, and the names of the program's nodes, travel to the worker with the settings that multiprocessing gives to each new
process. They arrive after the main module is imported. So until then each node is a stand-in, and one with a name of its own starts then.
"""
import _socket
import contextlib
import os
import socket
import sys
import traceback
import weakref
from collections.abc import Callable, Mapping
from typing import Any

from ._host.threads import start_real_thread
from ._sender import PROGRESS, Ending

_MAX_NAME = 256  # bytes


class _Legacy:
    """Each time it is pickled for a worker, the worker learns of the nodes of this process and its ancestors."""

    def __reduce__(self) -> tuple[Callable[..., "_Legacy"], tuple[list[Any], set[str], set[str]]]:
        from multiprocessing.reduction import DupFd

        global _own
        if _own is None:
            reader, _own = _socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
            start_real_thread(lambda: _pass_on(reader))
        return _inherit, ([DupFd(writer.fileno()) for writer in [*_inherited, _own]], _shared | set(_receivers), set(_made.values()))


def _inherit(descriptors: list[Any], running: set[str], made: set[str]) -> _Legacy:
    for descriptor in descriptors:
        _inherited.append(_socket.socket(fileno=descriptor.detach()))
        os.set_inheritable(_inherited[-1].fileno(), False)
    _shared.update(running)
    while _undecided:
        stand_in, begin_life = _undecided.pop()
        if stand_in.is_running and stand_in.name not in running and stand_in.name not in made:
            begin_life()
    return _Legacy()


#: These sockets carry the names of the nodes whose work has advanced: to this process, and to its ancestors.
_own: _socket.socket | None = None
_inherited: list[_socket.socket] = []
#: By "group/name", what notes the progress of each running node.
_receivers: dict[str, Callable[[], object]] = {}
#: The names of this process's nodes, running or not.
_made = weakref.WeakKeyDictionary[object, str]()
#: The names of the nodes that its ancestors were running when it started.
_shared: set[str] = set()
#: The stand-ins that wait for those names, each with what would begin a life in its place.
_undecided: list[tuple["StandIn", Callable[[], None]]] = []


def _pass_on(reader: _socket.socket) -> None:
    reader.setblocking(True)
    with contextlib.suppress(OSError):
        while True:
            if receive := _receivers.get(reader.recv(_MAX_NAME).decode()):
                receive()


def stand_in_for(node: object, name: str, begin_life: Callable[[], None]) -> "StandIn | None":
    """Call it for each new node. None if the node is this process's own."""
    import multiprocessing  # here, since a subscriber does not need it

    _made[node] = name
    vars(multiprocessing.current_process())["_config"].setdefault("phi_detector", _Legacy())
    if name in _shared:
        return StandIn(name)
    if not _is_preparing_worker():
        return None
    _undecided.append((StandIn(name), begin_life))
    return _undecided[-1][0]


def accept_progress(name: str, receive: Callable[[], object]) -> None:
    """From now on, the progress of the node's stand-ins reaches this process."""
    _receivers[name] = receive


def refuse_progress(name: str) -> None:
    _receivers.pop(name, None)


def _is_preparing_worker() -> bool:
    """Whether multiprocessing is importing the program for a worker that has not begun to run."""
    for frame, _ in traceback.walk_stack(sys._getframe()):
        module, function = frame.f_globals.get("__name__"), frame.f_code.co_name
        if (module, function) == ("multiprocessing.process", "_bootstrap"):
            return False
        if (module, function) in (("multiprocessing.spawn", "_main"), ("multiprocessing.forkserver", "main")):
            return True
    return False


class StandIn:
    """Takes the place of a `Life` that belongs to the program."""

    is_inherited = True
    is_subscribed = False
    incarnation = 0

    def __init__(self, name: str) -> None:
        self.name = name
        self.is_running = True

    def command(self, line: bytes) -> None:
        if line != PROGRESS:
            return
        for writer in _inherited:
            with contextlib.suppress(OSError):
                writer.send(self.name.encode(), socket.MSG_DONTWAIT)

    def end(self, ending: Ending, reason: str = "", *, is_final: bool = False, is_stop: bool | None = None) -> None:
        """Only a decorator ends it, as it has ended the program's node. Each call then is a life of the worker's own."""
        if ending is Ending.WITHDRAWAL:
            self.is_running = False

    def terminate(self) -> None:
        """The program says the last word."""

    def wait(self, seconds: float = 0, sleep: Callable[[float], None] | None = None) -> None:
        """It has nothing to send."""

    def wait_until_known(self, seconds: float) -> bool:
        """Only the program can tell."""
        return False

    def set_labels(self, labels: Mapping[str, str]) -> None:
        """The labels are those of the program."""


def _forget() -> None:
    """A forked child has none of the parent's nodes."""
    global _own
    _receivers.clear()
    if _own:
        _inherited.append(_own)
    _own = None


os.register_at_fork(after_in_child=_forget)
