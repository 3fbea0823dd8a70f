"""Scripts with several detectors: a quorum, agents that gossip, and a cluster on etcd."""
import base64
import contextlib
import json
import shutil
import urllib.request
from typing import Any

from harness import Failure, free_port, until

from ..peers import Node, StagedDetector, introduce, see_event
from ..stage import PATIENCE, Process, Stage
from ..web import see_metrics
from .of_detector import HASTY, levels, see_variables

# A leader's job that writes its fencing token to the file `token`, and runs until its stage is gone.
TOKEN_JOB = "echo $PHI_LEADER_TOKEN >token.new; mv token.new token; while [ -e token ]; do sleep 1; done"


class Etcd:
    """One member, whose cluster of detectors is `shop`."""

    def __init__(self, stage: Stage) -> None:
        program = shutil.which("etcd")
        if not program:
            raise Failure("etcd is not installed: run 'tools/setup --all-tests'")
        self.url, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        self.options = f"--cluster shop --etcd {self.url}"
        self.as_member = f"{self.options} --name one --replicas 1"
        self.program = stage.launch([
            program, "--data-dir=etcd", f"--listen-client-urls={self.url}", f"--advertise-client-urls={self.url}",
            f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}"])
        self.values()

    def call(self, path: str, **texts: str) -> Any:
        body = json.dumps({name: base64.b64encode(text.encode()).decode() for name, text in texts.items()}).encode()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def attempt() -> Any:
            with contextlib.suppress(OSError), direct.open(f"{self.url}/v3/{path}", body, PATIENCE) as response:
                return json.load(response)
        return until("etcd", attempt)

    def fill(self, values: dict[str, str]) -> None:
        """The record of a job names the revision up to which it includes the pings. The later pings must get higher revisions again."""
        for key, value in values.items():
            included = json.loads(value).get("revision", 0) if key.startswith("/phi/shop/jobs/") else 0
            revision = int(self.call("kv/put", key=key, value=value)["header"]["revision"])
            for _ in range(revision, included):
                self.call("kv/put", key="/filler", value="")

    def value(self, key: str) -> Any:
        """Waits for a key of the cluster. One with a lease is gone for a while if its writer was kept waiting."""
        return json.loads(until(f"the key {key}", lambda: self.values().get(f"/phi/shop/{key}")))

    def values(self, lasting: bool = False) -> dict[str, str]:
        """By key, in the order in which they were written. `lasting` leaves out those that end with a lease."""
        pairs = self.call("kv/range", key="/phi/", range_end="/phi0").get("kvs", [])
        return {
            base64.b64decode(pair["key"]).decode(): base64.b64decode(pair.get("value", "")).decode()
            for pair in sorted(pairs, key=lambda pair: int(pair["mod_revision"])) if not (lasting and "lease" in pair)}


def member(stage: Stage, etcd: Etcd, options: str = "") -> StagedDetector:
    detector = StagedDetector(stage, f"detect {levels()} {etcd.as_member} {options}", serves=True)
    return joined(detector)


def joined(detector: StagedDetector) -> StagedDetector:
    until("the detector to join", lambda: detector.program.poll() is not None or (
        detector.ask("status")["cluster"].get("shards") == 256 and detector.ask("status")["cluster"]["scope"] == "cluster"))
    return detector


def busy_cluster(stage: Stage, etcd: Etcd, options: str = "") -> StagedDetector:
    """A member with a leader, a suspected node, and a forgotten one."""
    detector = member(stage, etcd, options)
    nodes = [Node(name, detector) for name in ("lab/up", "hasty/down", "hasty/gone")]
    introduce(detector, *nodes)
    until("a leader", lambda: "/phi/shop/leader/lab" in etcd.values())
    until("two suspicions", lambda: all(
        '"to":"suspected"' in etcd.values().get(f"/phi/shop/verdicts/evict/{node.name}", "") for node in nodes[1:]))
    detector.ask("forget", node="hasty/gone")
    until("a forgotten node", lambda: "/phi/shop/life" in etcd.values())
    return detector


def claim_lead(stage: Stage, etcd: Etcd, options: str = "") -> Process:
    """Returns the `phi lead` of lab/up when its job runs."""
    lead = stage.start(f"lead --group lab --node up --exec '{TOKEN_JOB}' {etcd.options} {options}")
    until("the job of the leader", (stage.folder / "token").exists, lead)
    return lead


def claims(stage: Stage, etcd: Etcd) -> None:
    """Detectors and `phi lead` of different versions read these keys from each other."""
    lead = claim_lead(stage, etcd)
    claim = stage.see("etcd claims/lab", etcd.value("claims/lab"))
    stage.see("etcd candidates/lab/ID", etcd.value(f"candidates/lab/{claim['id']}"))
    lead.stop()
    stage.see("etcd claims/lab after a clean stop", json.loads(etcd.values()["/phi/shop/claims/lab"]))


def cluster(stage: Stage) -> None:
    etcd = Etcd(stage)
    # Whether three silent nodes are held depends on how many of their gaps the detector has learned.
    detector = busy_cluster(stage, etcd, "--hold off")
    see_metrics(detector)
    see_event(stage, detector.logged(code="cluster-joined"))
    stage.see("request status in a cluster", {"cluster": detector.ask("status")["cluster"]})
    for key in (
            "cluster", "life", "last-writer", "detectors/one", "present/lab/up", "leader/lab", "nodes/hasty/down",
            "opinions/hasty/down/one", "verdicts/evict/hasty/down"):
        stage.see(f"etcd {key}", etcd.value(key))
    watch, lead = (stage.start(f"{command} --json {etcd.options}") for command in ("watch", "lead --group lab"))
    stage.see("phi watch --cluster --json", watch.json_line(node="down", to="suspected"))
    stage.see("phi lead --json", lead.json_line(node="up"))
    job = stage.start(f"lead --group lab --exec 'env >variables.new; mv variables.new variables' {etcd.options}")
    until("the variables of a leader's job", (stage.folder / "variables").exists)
    job.stop()
    see_variables(stage, "phi lead --exec", (stage.folder / "variables").read_text())
    claims(stage, etcd)
    detector.program.stop()
    stage.see("etcd stopped/one", json.loads(etcd.values()["/phi/shop/stopped/one"]))


def quorum(stage: Stage) -> None:
    detectors = [StagedDetector(stage, f"detect {levels()}", name) for name in ("one", "two")]
    both = " ".join(detector.watching for detector in detectors)
    watch = stage.start(f"watch --json --timeout {PATIENCE}s {both}")
    nodes = [Node(name, *detectors) for name in ("lab/up", "hasty/down")]
    for detector in detectors:
        introduce(detector, *nodes)
    until("two suspicions", lambda: all(
        detector.ask("explain", node="hasty/down")["node"]["levels"]["evict"]["state"] == "suspected" for detector in detectors))
    stage.see("phi watch --json of a quorum", watch.json_line(node="down", to="suspected", level="evict"))
    stage.see_command("status", f"{both} --timeout {PATIENCE}s", "status of a quorum")


def gossip(stage: Stage) -> None:
    first, second = (f"tcp://127.0.0.1:{free_port()}" for _ in range(2))
    agent = f"gossip --cluster shop --group lab --every 100ms --level suspect={HASTY}"
    one = StagedDetector(stage, f"{agent} --node one --bind {first}", "one", serves=True)
    two = StagedDetector(stage, f"{agent} --node two --bind {second} --join {first}", "two")
    one.logged(node="two", to="trusted")
    see_metrics(one)
    stage.see("request status of an agent", {"gossip": one.ask("status")["gossip"]})
    two.kill()
    see_event(stage, one.logged(node="two", to="suspected"), "agent's event")
