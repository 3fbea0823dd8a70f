"""The pauses that this process has requested for single nodes.

A detector does not suspect a paused node, even if it reports a failure. A program that pauses its own node before a checkpoint, and
then fails in that checkpoint, must therefore end the pause.
"""
import contextlib
import time
from collections.abc import Callable

from ._errors import Error

#: By "group/name": when the pause ends on the monotonic clock, and what ends it earlier.
_pauses: dict[str, tuple[float, Callable[[], object]]] = {}


def note_pause(node: str, seconds: float, resume: Callable[[], object]) -> None:
    now = time.monotonic()
    for name, (end, _) in list(_pauses.items()):
        if end <= now:
            note_resumption(name)
    _pauses[node] = (now + seconds, resume)


def note_resumption(node: str) -> None:
    _pauses.pop(node, None)


def is_paused(node: str) -> bool:
    pause = _pauses.get(node)
    return pause is not None and time.monotonic() < pause[0]


def end_pause(node: str) -> None:
    """Does nothing unless this process has paused the node. It raises nothing, since its caller is handling an error."""
    if (pause := _pauses.pop(node, None)) and time.monotonic() < pause[0]:
        with contextlib.suppress(Error):
            pause[1]()
