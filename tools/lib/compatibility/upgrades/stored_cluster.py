"""An upgrade of a cluster with ordered pings, pings that wait for etcd, shared secrets, and an open alert."""
import json
import time

from harness import until

from ..peers import FAILURE, LONG, Node, teach
from ..receivers import Receivers
from ..scenes import invitations
from ..scenes.of_many import Etcd
from ..scenes.of_sharing import alerting_member
from ..stage import Stage
from ..web import ping
from .stored_jobs import lasting_facts

NIGHTLY = "/beat/jobs/nightly?schedule=0+3+*+*+*&tz=UTC&grace=1h"
# The key below `jobs/` is written after the first ping, and not again for so few runs. Only the keys below `runs/` have their results.
RUNS = 3
LAST_IN_ETCD = f"run {RUNS}"
WAITING = "run without etcd"


def run_cluster(stage: Stage) -> None:
    """Writes the `values` in etcd, the `requests` of the receiver, a `backup`, `reader.token`, and `state`."""
    server = Etcd(stage)
    receivers = Receivers(stage)
    detector = alerting_member(stage, server, receivers)
    invitations.add_secrets(stage)
    until("two secrets in etcd", lambda: sum(key.startswith("/phi/shop/secrets/") for key in server.values()) == 2)
    for number in range(1, RUNS + 1):
        ping(detector, "/beat/jobs/nightly/start")
        ping(detector, NIGHTLY, f"run {number}")
    node = Node("lab/failed", detector)
    teach(detector, 10, node)
    node.send(LONG | FAILURE)
    until("an alert", lambda: "lab/failed" in receivers.open_at_pagerduty())
    time.sleep(6)  # the acknowledgement of the alert reaches etcd and the state folder in the background
    stage.run(f"backup backup --include-key state/keys/detector.key {detector.asking}")
    (stage.folder / "values").write_text(json.dumps(server.values(lasting=True), indent=0))
    server.program.kill()
    ping(detector, "/beat/jobs/nightly/start")
    ping(detector, NIGHTLY, WAITING)
    detector.program.stop()
    (stage.folder / "requests").write_text(json.dumps(receivers.requests, indent=0))


def find_cluster(stage: Stage, values: dict[str, str], last_output: str) -> dict[str, object]:
    """A detector starts on an etcd with these values. It finds the runs and the secrets, and ends the alert under its former key."""
    server = Etcd(stage)
    server.fill(values)
    receivers = Receivers(stage, json.loads((stage.folder / "requests").read_text()))
    detector = alerting_member(stage, server, receivers)
    if last_output == WAITING:
        until("the waiting ping in etcd", lambda: any("/runs/" in key and WAITING in value for key, value in server.values().items()))
    until("the last run", lambda: last_output in json.dumps(detector.request("explain", node="jobs/nightly")))
    job = detector.ask("explain", node="jobs/nightly")["job"]
    found = {f"{thing} of the job": value for thing, value in lasting_facts(job).items()}
    # The times of a run in the state folder and in etcd differ by milliseconds, and the detector may show either.
    found["ended runs of the job"] = [[run["status"], run["output"]] for run in job["runs"]]
    found["id"] = json.loads(server.values()["/phi/shop/cluster"])["id"]
    found |= invitations.rights_of_secrets(detector)
    node = Node("lab/failed", detector)

    def is_ended() -> bool:
        node.send()
        return "lab/failed" not in receivers.open_at_pagerduty()
    until("the end of the alert", is_ended)
    return found
