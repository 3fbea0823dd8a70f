"""Runs the scripts of all scenes side by side: they mostly wait."""
import http.client
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import TypeVar

import zmq
from harness import Failure

from .build import Build
from .facts import Facts
from .scenes import (
    of_detector,
    of_files,
    of_fleets,
    of_incidents,
    of_jobs,
    of_many,
    of_operators,
    of_senders,
    of_sharing,
)
from .stage import Stage

Result = TypeVar("Result")
Script = Callable[[Stage], None]
# The slowest come first.
SCENES: tuple[Script, ...] = (
    of_files.synthetic, of_operators.access, of_operators.suggestions, of_operators.invitations, of_operators.filters, of_sharing.sharing,
    of_files.comparisons, of_detector.holds, of_detector.requests, of_many.cluster, of_detector.web, of_detector.events, of_files.analyses,
    of_many.quorum, of_many.gossip, of_files.variables, of_incidents.incidents, of_incidents.messages, of_jobs.jobs, of_operators.statuses,
    of_jobs.runs, of_fleets.groups, of_fleets.members, of_fleets.selections, of_incidents.reminders, of_senders.senders,
    of_fleets.absences,
)
# The parts that take minutes. They run only if they are named.
SLOW = (of_files.synthetic.__name__, "killed-starts")
# What ends a script if a program answers in another way than it expects.
SURPRISES = (Failure, LookupError, TypeError, ValueError, OSError, zmq.ZMQError, http.client.HTTPException)


@dataclass(frozen=True)
class Outcome:
    facts: Facts
    # Why the script did not reach its end.
    failure: str = ""


def snapshot_of(scene: Script) -> str:
    """The name of its snapshot, such as `scenes/of_files/analyses`."""
    return f"scenes/{scene.__module__.rpartition('.')[2]}/{scene.__name__}"


def play(build: Build, script: Script, is_timed: bool = False) -> Outcome:
    with Stage(build, is_timed) as stage:
        try:
            script(stage)
        except SURPRISES as error:
            return Outcome(stage.facts, str(error) if isinstance(error, Failure) else f"unexpected answer: {error!r}")
        return Outcome(stage.facts)


def side_by_side(jobs: Iterable[Callable[[], Result]]) -> list[Result]:
    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(lambda job: job(), jobs))
