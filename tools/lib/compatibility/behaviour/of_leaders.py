"""Which jobs of `phi lead --node` run. The timeouts of the nodes are an hour, so only a script changes a verdict."""
import contextlib
import json
import shlex
import time
from collections.abc import Callable
from pathlib import Path

from harness import Failure, until

from ..peers import GOODBYE, LONG, Node, teach
from ..receivers import Receivers
from ..scenes.of_many import Etcd, member
from ..stage import Stage

GROUP = "billing"
RUNS = "runs"
STOPPED = "does not run"
REPORTED = "does not run, and a receiver is told"
# Seconds after which a job or a warning counts as missing. A job starts within about 10 s, and a warning comes after 30 s.
MAX_DELAY = 75
# Seconds for which a job must stay stopped to count as stopped. A slow machine can only hide a job that should not run.
OBSERVATION = 10
# Seconds. The lead moves on when the leader has had no `phi lead` for 15 s.
ABSENCE = 25


class Job:
    """A `phi lead` with its job. The job writes its process id and its token to a file, and runs until its stage is gone."""

    def __init__(self, cluster: "Cluster", node: str, command: str, options: str) -> None:
        """Jobs with the same `command` have the same text after --exec."""
        self.file = cluster.stage.folder / f"job-{len(cluster.jobs)}"
        script = f": {command}; echo $$ $PHI_LEADER_TOKEN >$FILE.new; mv $FILE.new $FILE; while [ -e $FILE ]; do sleep 1; done"
        arguments = f"--group {GROUP} --node {node} --exec {shlex.quote(script)} {options} {cluster.etcd.options}"
        self.lead = cluster.stage.start(f"lead {arguments}", FILE=self.file.name)

    @property
    def token(self) -> int:
        return int(self.file.read_text().split()[1])

    def is_running(self) -> bool:
        try:
            process = self.file.read_text().split()[0]
            return "(zombie)" not in Path(f"/proc/{process}/status").read_text()
        except (FileNotFoundError, ProcessLookupError):
            return False

    @property
    def outcome(self) -> str:
        return RUNS if self.is_running() else STOPPED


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
        teach(detector, 5, self.first)
        until("a leader", lambda: f"/phi/shop/leader/{GROUP}" in self.etcd.values())
        teach(detector, 5, Node(f"{GROUP}/second", detector))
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


def wait_for(condition: Callable[[], bool], seconds: float = MAX_DELAY) -> None:
    """The scene goes on in either case, and notes what it finds."""
    with contextlib.suppress(Failure):
        until("an outcome", condition, seconds=seconds)


def failover(stage: Stage) -> None:
    """Both nodes have a `phi lead`. Then the leader says goodbye."""
    cluster = Cluster(stage)
    first = cluster.start_first_job("scheduler")
    second = cluster.start("second", "scheduler")
    wait_for(second.is_running, OBSERVATION)
    stage.facts["while the first node leads", "job of the first node"] = first.outcome
    stage.facts["while the first node leads", "job of the second node"] = second.outcome
    cluster.first.send(LONG | GOODBYE)
    wait_for(lambda: second.is_running() and not first.is_running())
    section = "after the goodbye of the first node"
    stage.facts[section, "job of the first node"] = first.outcome
    stage.facts[section, "job of the second node"] = second.outcome
    if second.is_running():
        stage.facts[section, "token"] = "is higher" if second.token > first.token else "is not higher"


def absence(stage: Stage) -> None:
    """The group's only `phi lead` is away, as during a deployment. The second node is present, and has no `phi lead`."""
    cluster = Cluster(stage)
    cluster.start_first_job("scheduler").lead.stop()
    time.sleep(ABSENCE)
    job = cluster.start("first", "scheduler")
    wait_for(job.is_running)
    stage.facts[f"after an absence of {ABSENCE} s", "job"] = job.outcome


def two_commands(stage: Stage) -> None:
    """The leader has two different jobs, each under its own `phi lead`."""
    cluster = Cluster(stage)
    first = cluster.start_first_job("scheduler")
    second = cluster.start("first", "mailer")
    wait_for(lambda: second.is_running() or cluster.has_warned())
    is_reported = cluster.has_warned() and not second.is_running()
    stage.facts["on the leader", "first job"] = first.outcome
    stage.facts["on the leader", "second job"] = REPORTED if is_reported else second.outcome


def named_jobs(stage: Stage) -> None:
    """The leader has two different jobs, and each has its own name."""
    cluster = Cluster(stage)
    first = cluster.start_first_job("scheduler", "--job scheduler")
    second = cluster.start("first", "mailer", "--job mailer")
    wait_for(second.is_running)
    stage.facts["on the leader", "first job"] = first.outcome
    stage.facts["on the leader", "second job"] = second.outcome


def twins(stage: Stage) -> None:
    """Two processes under one name have the same job, as on two machines from one image. Then the first process ends."""
    cluster = Cluster(stage)
    first = cluster.start_first_job("scheduler")
    second = cluster.start("first", "scheduler")
    wait_for(second.is_running, OBSERVATION)
    stage.facts["beside the first process", "job of the second process"] = second.outcome
    first.lead.stop()
    wait_for(second.is_running)
    section = "after the end of the first process"
    stage.facts[section, "job of the second process"] = second.outcome
    if second.is_running():
        stage.facts[section, "token"] = "is higher" if second.token > first.token else "is not higher"
