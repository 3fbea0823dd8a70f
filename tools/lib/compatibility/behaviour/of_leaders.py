"""Which jobs of `phi lead --node` run. The timeouts of the nodes are an hour, so only a script changes a verdict.

A `phi lead` that a busy machine keeps waiting loses its claim, and another process may then rightly run the job. So it is a fact in real
time that a job keeps running, or has not started yet. On any machine, no two jobs have the same token.
"""
import json
import shlex
import time
from collections.abc import Callable
from pathlib import Path

from harness import MAX_WAIT, Failure, until

from ..facts import IN_REAL_TIME
from ..peers import GOODBYE, LONG, Node, introduce
from ..receivers import Receivers
from ..scenes.of_many import Etcd, member
from ..stage import Stage

GROUP = "billing"
RUNS = "runs"
STOPPED = "does not run"
REPORTED = "does not run, and a receiver is told"
# Seconds in which a job that should not run gets the chance to start.
OBSERVATION = 10
# Seconds. The lead moves on when the leader has had no `phi lead` for 15 s.
ABSENCE = 25


class Job:
    """A `phi lead` with its job. At each start, the job appends its process id and its token to a file. It runs until its stage is gone."""

    def __init__(self, cluster: "Cluster", node: str, command: str, options: str) -> None:
        """Jobs with the same `command` have the same text after --exec."""
        self.file = cluster.stage.folder / f"job-{len(cluster.jobs)}"
        self.file.touch()
        script = f": {command}; echo $$ $PHI_LEADER_TOKEN >>$FILE; while [ -e $FILE ]; do sleep 1; done"
        arguments = f"--group {GROUP} --node {node} --exec {shlex.quote(script)} {options} {cluster.etcd.options}"
        self.lead = cluster.stage.start(f"lead {arguments}", FILE=self.file.name)

    @property
    def tokens(self) -> list[int]:
        return [int(word) for word in self.file.read_text().split()[1::2]]

    def is_running(self) -> bool:
        try:
            process = self.file.read_text().split()[-2]
            return "(zombie)" not in Path(f"/proc/{process}/status").read_text()
        except (IndexError, FileNotFoundError, ProcessLookupError):
            return False


class Cluster:
    """One detector on etcd with a receiver of alerts, and the nodes `first` and `second`. The node `first` leads."""

    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self.etcd = Etcd(stage)
        self.receivers = Receivers(stage)
        self.jobs: list[Job] = []
        settings = {"notify": [self.receivers.item("webhook")]}
        (stage.folder / "phi.yaml").write_text(json.dumps(settings))
        detector = member(stage, self.etcd, "--config phi.yaml")
        self.first = Node(f"{GROUP}/first", detector)
        introduce(detector, self.first)
        until("a leader", lambda: f"/phi/shop/leader/{GROUP}" in self.etcd.values())
        introduce(detector, Node(f"{GROUP}/second", detector))
        until("the second node", lambda: f"/phi/shop/present/{GROUP}/second" in self.etcd.values())

    def start(self, node: str, command: str, options: str = "") -> Job:
        self.jobs.append(Job(self, node, command, options))
        return self.jobs[-1]

    def start_first_job(self, command: str, options: str = "") -> Job:
        """Returns when the leader runs the job."""
        job = self.start("first", command, options)
        until("the job of the leader", job.is_running, job.lead)
        return job

    def has_warned(self) -> bool:
        """Only incidents that name the group count: a busy machine can also cause incidents about the detector."""
        incidents = [event["data"] for event in self.receivers.bodies("webhook")]
        return any(GROUP in incident["subject"] + incident["summary"] for incident in incidents)


def happens(condition: Callable[[], bool], seconds: float = MAX_WAIT) -> bool:
    """The scene goes on in either case, and notes what it finds."""
    try:
        return until("an outcome", condition, seconds=seconds)
    except Failure:
        return False


def outcome(runs: bool) -> str:
    return RUNS if runs else STOPPED


def token_after(job: Job, former: Job) -> str:
    """A job that has started beside the former one has the same token."""
    if set(job.tokens) & set(former.tokens):
        return "is the same"
    return "is higher" if job.tokens[-1] > former.tokens[-1] else "is not higher"


def failover(stage: Stage) -> None:
    """Both nodes have a `phi lead`. Then the leader says goodbye."""
    cluster = Cluster(stage)
    first = cluster.start_first_job("scheduler")
    second = cluster.start("second", "scheduler")
    happens(second.is_running, OBSERVATION)
    if stage.is_timed:
        section = f"while the first node leads{IN_REAL_TIME}"
        stage.facts[section, "job of the first node"] = outcome(first.is_running())
        stage.facts[section, "job of the second node"] = outcome(second.is_running())
    cluster.first.send(LONG | GOODBYE)
    until("the second node to lead", lambda: '"second"' in cluster.etcd.values().get(f"/phi/shop/leader/{GROUP}", ""))
    section = "after the goodbye of the first node"
    stage.facts[section, "job of the second node"] = outcome(happens(second.is_running))
    stage.facts[section, "job of the first node"] = outcome(not happens(lambda: not first.is_running()))
    if second.tokens:
        stage.facts[section, "token"] = token_after(second, first)


def absence(stage: Stage) -> None:
    """The group's only `phi lead` is away, as during a deployment. The second node is present, and has no `phi lead`."""
    cluster = Cluster(stage)
    cluster.start_first_job("scheduler").lead.stop()
    time.sleep(ABSENCE)
    job = cluster.start("first", "scheduler")
    stage.facts[f"after an absence of {ABSENCE} s", "job"] = outcome(happens(job.is_running))


def two_commands(stage: Stage) -> None:
    """The leader has two different jobs, each under its own `phi lead`."""
    cluster = Cluster(stage)
    first = cluster.start_first_job("scheduler")
    second = cluster.start("first", "mailer")
    happens(lambda: bool(second.tokens) or cluster.has_warned())
    is_reported = cluster.has_warned() and not second.tokens
    stage.facts["on the leader", "second job"] = REPORTED if is_reported else outcome(bool(second.tokens))
    if stage.is_timed:
        stage.facts[f"on the leader{IN_REAL_TIME}", "first job"] = outcome(first.is_running())


def named_jobs(stage: Stage) -> None:
    """The leader has two different jobs, and each has its own name."""
    cluster = Cluster(stage)
    first = cluster.start_first_job("scheduler", "--job scheduler")
    second = cluster.start("first", "mailer", "--job mailer")
    stage.facts["on the leader", "second job beside the first"] = outcome(happens(lambda: first.is_running() and second.is_running()))


def twins(stage: Stage) -> None:
    """Two processes under one name have the same job, as on two machines from one image. Then the first process ends."""
    cluster = Cluster(stage)
    first = cluster.start_first_job("scheduler")
    second = cluster.start("first", "scheduler")
    happens(second.is_running, OBSERVATION)
    if stage.is_timed:
        stage.facts[f"beside the first process{IN_REAL_TIME}", "job of the second process"] = outcome(second.is_running())
    first.lead.stop()
    section = "after the end of the first process"
    stage.facts[section, "job of the second process"] = outcome(happens(second.is_running))
    if second.tokens:
        stage.facts[section, "token"] = token_after(second, first)
