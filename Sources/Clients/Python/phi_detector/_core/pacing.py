"""When a node sends which frame: docs/reference/protocol.md#rules-for-senders."""
import collections
import math
from dataclasses import replace

from .frames import Announcement, Heartbeat, Report

ANNOUNCEMENT_INTERVAL = 10.0  # s


class Repetitions:
    """Spaces out the copies that subscriptions ask for: the first is due at once, and those of a flood every 0.8 s."""

    _MIN_PAUSE = 0.025  # s
    _MAX_PAUSE = 0.8  # s
    _QUIET_TIME = 2.0  # s without a copy, after which the pause is the shortest again

    def __init__(self) -> None:
        self.is_requested = False
        self._last = -math.inf
        self._pause = self._MIN_PAUSE

    @property
    def due(self) -> float:
        return self._last + self._pause if self.is_requested else math.inf

    def serve(self, now: float) -> None:
        self._pause = min(2 * self._pause, self._MAX_PAUSE) if now - self._last < self._QUIET_TIME else self._MIN_PAUSE
        self._last = now
        self.is_requested = False


class Watchdog:
    """Whether something has shown life within `timeout` seconds."""

    def __init__(self, timeout: float, last: float) -> None:
        self.timeout = timeout
        self._last = last

    def feed(self, now: float) -> None:
        self._last = now

    def is_expired(self, now: float) -> bool:
        return now - self._last > self.timeout


class Schedule:
    """Heartbeats at a constant interval. Their numbers count the slots, so a pause of the process shows as heartbeats never sent."""

    def __init__(self, interval: float, start: float) -> None:
        self.announced_interval = interval
        self._start = start
        self._slot = 0

    @property
    def due(self) -> float:
        return self._start + self._slot * self.announced_interval

    def note_progress(self) -> None:
        """A schedule does not depend on the work."""

    def is_overdue(self, now: float) -> bool:
        return False

    def next_sequence(self, now: float) -> int:
        sequence = max(self._slot, int((now - self._start) / self.announced_interval))
        self._slot = sequence + 1
        return sequence

    def earliest_copy(self, now: float) -> float:
        return now


class WorkSteps:
    """A heartbeat at the start, and one after each step of the work, at least `min_interval` apart. It announces no interval."""

    announced_interval = 0.0

    _FIRST_STEP_TIME = 300.0  # s that a detector allows before it knows the rhythm

    def __init__(self, min_interval: float, *, has_progress: bool = True) -> None:
        self._min_interval = min_interval
        self._has_progress = has_progress
        self._recent_gaps: collections.deque[float] = collections.deque(maxlen=16)
        self._count = 0
        self._last = -math.inf
        self._gap = math.inf  # between the last two heartbeats

    @property
    def due(self) -> float:
        return self._last + self._min_interval if self._has_progress else math.inf

    def note_progress(self) -> None:
        self._has_progress = True

    def is_overdue(self, now: float) -> bool:
        """Whether the present step has taken so long that a detector may suspect the node."""
        gaps = self._recent_gaps
        usual = max(3 * sum(gaps) / len(gaps), *gaps) if gaps else self._FIRST_STEP_TIME
        return not self._has_progress and now - self._last > usual

    def next_sequence(self, now: float) -> int:
        self._has_progress = False
        self._gap = now - self._last
        if self._count:
            self._recent_gaps.append(self._gap)
        self._last = now
        self._count += 1
        return self._count - 1

    def earliest_copy(self, now: float) -> float:
        """When the last heartbeat may be repeated for a new subscriber.

        A copy shortly before the next heartbeat would teach the detector too short an interval. So it waits until that heartbeat is
        overdue. Without any copy, a detector would never know of a node that hangs.
        """
        return now if now - self._last < self._gap / 4 else max(now, self._last + 2 * self._gap)


class Pacing:
    """The frames of one life of a node. Call `frame` at `wake_up`, and after each subscription or progress."""

    def __init__(self, announcement: Announcement, incarnation: int, timing: Schedule | WorkSteps) -> None:
        self._announcement = announcement
        self._timing = timing
        self._beat = Heartbeat(timing.announced_interval, incarnation, sequence=-1, sent=0)
        self._repetitions = Repetitions()
        self._relabellings = Repetitions()
        self._long_until = math.inf
        self._next_announcement = -math.inf

    def note_subscription(self, now: float) -> None:
        self._long_until = now + ANNOUNCEMENT_INTERVAL
        self._repetitions.is_requested = True

    def relabel(self, announcement: Announcement) -> None:
        """New labels leave at once, in a copy of the last heartbeat. The next heartbeat has them too, in case that copy is lost."""
        self._announcement = announcement
        self._next_announcement = -math.inf
        self._relabellings.is_requested = True

    def note_unsent(self) -> None:
        """The last frame was held back. It may have had new labels."""
        self._next_announcement = -math.inf

    def note_progress(self) -> None:
        self._timing.note_progress()

    def is_overdue(self, now: float) -> bool:
        return self._timing.is_overdue(now)

    def wake_up(self, now: float) -> float:
        return min(self._timing.due, self._copy_due(now))

    def frame(self, now: float) -> bytes | None:
        """What is due now, if anything."""
        if now >= self._timing.due:
            self._beat = replace(self._beat, sequence=self._timing.next_sequence(now), sent=int(now * 1e9))
            is_long = self._repetitions.is_requested or now < self._long_until or now >= self._next_announcement
            if is_long:
                self._next_announcement = now + ANNOUNCEMENT_INTERVAL
            self._repetitions.is_requested = False
            self._relabellings.is_requested = False
            return self._announcement.frame(self._beat, is_long=is_long)
        if now >= self._copy_due(now):
            # With the same number and send time: a detector that has it learns nothing from it.
            self._repetitions.serve(now)
            self._relabellings.serve(now)
            return self._announcement.frame(self._beat)
        return None

    def last_frames(self, report: Report, reason: str, now: float, *, is_stop: bool = False) -> list[bytes]:
        """A detector ignores the goodbye of a node that it does not know, so a copy that is still owed comes first."""
        frames = [self._announcement.frame(self._beat)] if self._repetitions.is_requested and self._beat.sequence >= 0 else []
        if reason:
            frames.append(self._announcement.reason_frame(reason))
        if is_stop and report is Report.LEAVING:
            frames.append(self._announcement.stop_frame())
        last = replace(self._beat, sequence=self._beat.sequence + 1, sent=int(now * 1e9), report=report)
        return [*frames, self._announcement.frame(last)]

    def _copy_due(self, now: float) -> float:
        if self._beat.sequence < 0:
            return math.inf
        for_subscriber = max(self._repetitions.due, self._timing.earliest_copy(now))
        return min(for_subscriber, self._relabellings.due)
