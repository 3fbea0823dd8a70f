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
# With the first release that can run them. The slowest come first.
SCENES: dict[Script, str] = {
    of_operators.access: "0.6.0",
    of_operators.suggestions: "0.5.0", of_operators.invitations: "0.5.0", of_operators.filters: "0.5.0", of_sharing.sharing: "0.5.0",
    of_files.comparisons: "0.1.0", of_detector.holds: "0.1.0", of_detector.requests: "0.1.0", of_many.cluster: "0.2.0",
    of_detector.web: "0.2.0", of_detector.events: "0.1.0", of_files.analyses: "0.1.0", of_many.quorum: "0.2.0",
    of_many.gossip: "0.2.0", of_files.variables: "0.1.0", of_files.synthetic: "0.1.0",
    of_incidents.incidents: "0.3.0", of_incidents.messages: "0.3.0", of_jobs.jobs: "0.4.0", of_operators.statuses: "0.5.0",
    of_jobs.runs: "0.6.0", of_fleets.groups: "0.6.0", of_fleets.members: "0.6.0", of_fleets.selections: "0.6.0",
    of_incidents.reminders: "0.7.0", of_senders.senders: "0.8.0",
}
# The parts that need an optimised program, or take minutes. They run only if they are named.
SLOW = (of_files.synthetic.__name__, "killed-starts")
# What ends a script if a program answers in another way than it expects.
SURPRISES = (Failure, LookupError, TypeError, ValueError, OSError, zmq.ZMQError, http.client.HTTPException)


@dataclass(frozen=True)
class Outcome:
    facts: Facts
    # Why the script did not reach its end.
    failure: str = ""


def play(build: Build, script: Script) -> Outcome:
    with Stage(build) as stage:
        try:
            script(stage)
        except SURPRISES as error:
            return Outcome(stage.facts, str(error) if isinstance(error, Failure) else f"unexpected answer: {error!r}")
        return Outcome(stage.facts)


def side_by_side(jobs: Iterable[Callable[[], Result]]) -> list[Result]:
    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(lambda job: job(), jobs))
