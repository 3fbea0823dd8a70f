"""Which address of an endpoint to try next, and when."""
from collections.abc import Sequence

_MIN_PAUSE = 0.1  # s
_MAX_PAUSE = 0.7  # s; with the jitter, a detector is found within a second of its start


class Attempts:
    """Goes through the addresses in rounds, with a growing pause between them. The address that worked last comes first."""

    def __init__(self, addresses: Sequence[str]) -> None:
        self.addresses = addresses
        self.has_failed = False  # whether a whole round ever failed, or a connection ended
        self._tried: list[str] = []
        self._preferred: str | None = None
        self._pause = _MIN_PAUSE

    def next_address(self) -> str | None:
        untried = self._untried()
        if not untried:
            return None
        self._tried.append(self._preferred if self._preferred in untried else untried[0])
        return self._tried[-1]

    def succeed(self) -> None:
        self._preferred = self._tried[-1]
        self._tried = list(self.addresses)
        self._pause = _MIN_PAUSE

    def fail(self, jitter: float) -> float:
        """Seconds until the next attempt. `jitter`, in 0 to 1, keeps the nodes of a detector from all returning at once."""
        if self._untried():
            return 0
        pause = self._pause
        self._tried = []
        self._pause = min(2 * pause, _MAX_PAUSE)
        self.has_failed = True
        return pause + jitter * _MIN_PAUSE

    def _untried(self) -> list[str]:
        return [address for address in self.addresses if address not in self._tried]
