"""Finds the jobs that will not end. A limit on wall time would also end a sound job on a busy machine, so the limits count two other things:
the processor time that a job has used, and the time in which it has neither printed anything nor wanted the processor."""
import contextlib
import os
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")


@dataclass(frozen=True)
class Limits:
    processor_seconds: float
    idle_seconds: float


def status_fields(folder: Path) -> list[bytes]:
    """The fields of a process's or a thread's file `stat`, from the state on. The name before it may contain anything."""
    return (folder / "stat").read_bytes().rpartition(b")")[2].split()


class Processes:
    """The processes of the machine at one moment."""

    def __init__(self) -> None:
        self.children: defaultdict[int, list[int]] = defaultdict(list)
        self.ticks: dict[int, int] = {}  # of each process, and of the children that it has waited for
        for folder in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError, IndexError):  # it has just ended
                fields = status_fields(folder)
                self.children[int(fields[1])].append(int(folder.name))
                self.ticks[int(folder.name)] = sum(map(int, fields[11:15]))

    def family(self, process: int) -> Iterator[int]:
        """The process and its descendants."""
        yield process
        for child in self.children[process]:
            yield from self.family(child)

    def processor_seconds(self, process: int) -> float:
        return sum(self.ticks.get(member, 0) for member in self.family(process)) / TICKS_PER_SECOND

    def wants_processor(self, process: int) -> bool:
        """Whether a thread of the family runs now, or waits for its turn."""
        for member in self.family(process):
            with contextlib.suppress(OSError, IndexError):
                if any(status_fields(thread)[0] == b"R" for thread in Path(f"/proc/{member}/task").iterdir()):
                    return True
        return False


class Activity:
    """What regular looks at one job have shown."""

    def __init__(self) -> None:
        self.looks = 0
        self.busy_looks = 0  # at which the job wanted the processor
        self.processor_seconds = 0.0
        self.idle_seconds = 0.0  # since the job's output last grew
        self.output_bytes = 0

    def add_look(self, interval: float, wants_processor: bool, processor_seconds: float, output_bytes: int) -> None:
        self.looks += 1
        self.busy_looks += wants_processor
        self.processor_seconds = max(self.processor_seconds, processor_seconds)
        if output_bytes > self.output_bytes:
            self.output_bytes = output_bytes
            self.idle_seconds = 0
        elif not wants_processor:
            self.idle_seconds += interval

    @property
    def busy_share(self) -> float:
        """How much of its time the job computes. Its processor time would show too little while other jobs keep it waiting."""
        return self.busy_looks / self.looks if self.looks else 0

    def exceeded(self, limits: Limits) -> str | None:
        if self.processor_seconds > limits.processor_seconds:
            return f"after {limits.processor_seconds:g} s of processor time"
        if self.idle_seconds > limits.idle_seconds:
            return f"after {limits.idle_seconds:g} s without progress"
        return None
