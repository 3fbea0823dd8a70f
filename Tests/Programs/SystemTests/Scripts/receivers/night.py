"""What a person on call gets from a real detector: for pods, servers, and jobs."""
import json
import signal
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from harness import until
from join import Machine, listening
from live import Run, get
from served import HTTPDetector


class Site:
    def __init__(self, run, **settings):
        self.file = run.folder / "phi.yaml"
        self.alerts = run.folder / "alerts"
        self.alerts.touch()
        self.configure(**settings)
        self.detector, _ = listening(run, "--config=phi.yaml", kind=HTTPDetector)
        self.machine = Machine(run, "machine")
        self.machine.environment |= {"PHI_HEARTBEATS": self.detector.at["heartbeats"], "PHI_CONTROL": self.detector.at["control"]}

    def configure(self, **settings):
        self.file.write_text(json.dumps({"incidents": {"after": "0s"}, "notify": [{"exec": "printenv PHI_INCIDENT_TEXT >> alerts"}], **settings}))

    def await_alert(self, text):
        until(text, lambda: text in self.alerts.read_text(), self.detector.program)

    def nodes(self):
        return {node["node"]: node for node in self.detector.get("nodes")["nodes"]}

    def start(self, group, name):
        node = self.machine.start(f"phi beat --node {group}/{name} --every 200ms")
        until(name, lambda: self.nodes().get(name, {}).get("state") == "trusted")
        return node

    def ping(self, path):
        assert get(self.detector.address, f"/beat/{path}")[0] == 200


def members(run):
    """a replaced pod is forgotten, and a server is missed after its goodbye"""
    site = Site(run, levels={"suspect": "timeout=1h"}, groups={"api": {"members": "replaceable"}, "db": {"members": "permanent", "join_within": "1s"}})
    site.start("api", "old").kill()
    site.detector.phi("tune", "api/old", "timeout=1s")
    site.start("db", "server").stop()
    site.await_alert("api/old is down")
    site.await_alert("db/server is down: it said goodbye")
    site.start("api", "new")
    site.await_alert("api/old was replaced")
    until("the end of the old pod", lambda: sorted(site.nodes()) == ["new", "server"])


def output(run):
    """an alert has the lines of a failed run, and the zone of the crontab counts"""
    site = Site(run)
    site.machine.call("CRON_TZ=Asia/Tokyo phi beat --once --node jobs/a --schedule @daily --send-output -- sh -c 'echo the error; seq 200; false'", 1)
    site.await_alert("Output of jobs/a:\n| the error\n| 1\n| 2\n")
    assert "(Asia/Tokyo)" in site.nodes()["a"]["job"]


def grace(run):
    """a corrected grace ends its alert, at a reload and at a restart, but not that of a failure"""
    jobs = {f"jobs/{name}": {"every": "1s", "grace": "1s"} for name in "abc"}
    site = Site(run, nodes=jobs)
    site.ping("jobs/a")
    site.ping("jobs/c/1")

    def await_down(names):
        until(names, lambda: sorted(node[-1] for each in site.detector.get("incidents")["open"] for node in each["nodes"]) == list(names))

    await_down("abc")
    jobs["jobs/b"]["grace"] = jobs["jobs/c"]["grace"] = "1h"
    site.configure(nodes=jobs)
    site.detector.program.send_signal(signal.SIGHUP)
    await_down("ac")
    jobs["jobs/a"]["grace"] = "1h"
    site.configure(nodes=jobs)
    site.detector.program.stop()
    site.detector.start()
    await_down("c")


def unknown(run):
    """a run that ends while the detector is down is no success"""
    site = Site(run)
    site.ping("jobs/a/start?every=1d&max_duration=1m")
    site.detector.program.stop()
    time.sleep(61)  # Only a downtime of more than a minute excuses a run whose usual duration is unknown.
    site.detector.start()
    site.await_alert("is unknown, because the detector was down or out of reach: jobs/a")
    assert "is unknown" in site.machine.call("phi explain jobs/a --timeout 60s", None)
    site.ping("jobs/a")
    site.await_alert("with an unknown result any more")


Run(__doc__).main(members, output, grace, unknown)
