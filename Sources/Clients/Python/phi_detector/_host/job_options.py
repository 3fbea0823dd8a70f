"""The schedule and the limits of a job. A wrong one is left out, because it must not cost the run."""
import re

from .._core.frames import MAX_SCHEDULE, checked_interval
from . import zones

_SHORTHANDS = ("@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly")
_NUMBERS = (range(60), range(24), range(1, 32), range(1, 13), range(8))
_NAMES = ("", "", "", "jan feb mar apr may jun jul aug sep oct nov dec", "sun mon tue wed thu fri sat")


def _is_schedule(text: str) -> bool:
    """Finds the plain mistakes. Only the detector parses a schedule."""
    fields = text.lower().split()
    if len(fields) != len(_NUMBERS):
        return " ".join(fields) in _SHORTHANDS
    for field, numbers, names in zip(fields, _NUMBERS, _NAMES, strict=True):
        values = {str(number): number for number in numbers} | dict(zip(names.split(), numbers, strict=False))
        for item in re.sub("/0*[1-9][0-9]*", "", field).split(","):
            ends = [values.get(re.sub("^0+(?=.)", "", word), -1) for word in item.split("-", 1)]
            if item not in ("*", "?") and not 0 <= ends[0] <= ends[-1]:
                return False
    return True


class JobOptions:
    def __init__(self) -> None:
        self.texts: dict[str, str] = {}  # by the keys of the frame
        self.problems: list[str] = []

    def add_schedule(self, schedule: object, zone: object) -> None:
        if schedule is None:
            if zone is not None:
                self.problems.append("tz needs a schedule")
            return
        if not isinstance(schedule, str) or not schedule.isascii() or len(schedule) > MAX_SCHEDULE:
            self.problems.append(f"schedule must be a str of at most {MAX_SCHEDULE} ASCII characters, found {schedule!r}")
            return
        if not _is_schedule(schedule):
            # The detector still gets it, and names the equivalent of another dialect.
            self.problems.append(f"invalid schedule {schedule!r}: write minute, hour, day, month, and weekday, such as '0 3 * * 0'")
        name = "local" if zone is None else str(zone)
        if zones.is_unknown(name):
            self.problems.append(f"unknown time zone {name!r}: write, for example, Europe/Berlin or UTC")
            name = "local"
        self.texts |= {"schedule": schedule} | zones.options(name)

    def seconds(self, name: str, value: float | None) -> float:
        """Zero if the value is missing or wrong."""
        try:
            return 0.0 if value is None else checked_interval(name, value)
        except (TypeError, ValueError) as error:
            self.problems.append(str(error))
            return 0.0

    def add_time(self, name: str, value: float | None) -> None:
        if seconds := self.seconds(name, value):
            self.texts[name] = f"{seconds:.3f}s"
