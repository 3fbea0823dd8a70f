"""The process that the heartbeats speak for, as its sender sees it."""
import math
from collections.abc import Callable

from ._core.messages import JSONObject


class Owner:
    """A sender on a thread shares the fate of its owner, so it has nothing to check."""

    #: Seconds after which the sender asks `exists` again at the latest.
    check_interval = math.inf

    def __init__(self, report: Callable[[JSONObject], None]) -> None:
        """`report` must never wait."""
        self._report = report

    def exists(self) -> bool:
        return True

    def is_stopped(self) -> bool:
        return False

    def note_subscribed(self, is_subscribed: bool) -> None:
        self._report({"subscribed": is_subscribed})

    def note_known(self) -> None:
        """A heartbeat has gone to a detector that has subscribed."""
        self._report({"known": True})

    def log(self, level: int, text: str) -> None:
        self._report({"level": level, "text": text})
