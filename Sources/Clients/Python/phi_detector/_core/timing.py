"""When a subscriber sends the two requests that fetch no events. It follows NewsWait.swift and FeedLag.swift, which give the reasons."""
import math
from collections import deque

_WAIT_TIMEOUT = 3.0  # s; a detector answers within a second
_QUESTION_INTERVAL = 1.0  # s
_REPORTED_FROM = 2.0  # s
_REPORT_INTERVAL = 10.0  # s
_MAX_ENDS = 1000


class NewsWait:
    """A subscriber of some states needs the topics of all events until a request `wait` succeeds, and again after one fails."""

    def __init__(self) -> None:
        self.needs_topics = True
        self._asked_at: float | None = None  # None if the last request has succeeded

    def is_due(self, now: float) -> bool:
        if self._asked_at is not None:
            if now - self._asked_at < _WAIT_TIMEOUT:
                return False
            self.needs_topics = True
        self._asked_at = now
        return True

    def note_answer(self, is_success: bool) -> None:
        self.needs_topics = not is_success
        if is_success:
            self._asked_at = None


class LagMeter:
    """A subscriber asks where the log ends. An event before that end has waited at least since the answer came."""

    def __init__(self) -> None:
        #: How long the last event has waited, at least.
        self.seconds = 0.0
        self._ends: deque[tuple[int, float]] = deque()  # sequences with their times, oldest first
        self._next_question: float | None = None
        self._last_report = -math.inf

    def is_question_due(self, now: float) -> bool:
        due = self._next_question
        if due is not None and now < due:
            return False
        self._next_question = now + _QUESTION_INTERVAL
        return due is not None

    def note_end(self, sequence: int, now: float) -> None:
        if len(self._ends) == _MAX_ENDS:
            self._ends = deque(list(self._ends)[::2])
        if not self._ends or sequence > self._ends[-1][0]:
            self._ends.append((sequence, now))

    def forget_ends(self) -> None:
        self._ends.clear()

    def report_before(self, sequence: int, now: float) -> str | None:
        """What to log before this event is delivered, if anything."""
        while self._ends and self._ends[0][0] < sequence:
            self._ends.popleft()
        self.seconds = now - self._ends[0][1] if self._ends else 0.0
        if self.seconds < _REPORTED_FROM or now - self._last_report < _REPORT_INTERVAL:
            return None
        self._last_report = now
        return f"This subscriber is at least {int(self.seconds)} s behind. Later events at the detector: {self._ends[-1][0] - sequence}."

    def report_when_idle(self, sequence: int) -> str | None:
        if self._ends and sequence < self._ends[-1][0]:
            return None  # events may still be on their way over a slow link
        self._ends.clear()
        self.seconds = 0.0
        was_reported = self._last_report > -math.inf
        self._last_report = -math.inf
        return "This subscriber has caught up." if was_reported else None
