"""A hook that promotes a replica runs once after a death, and never after an outage that has ended."""
import glob
import json
import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import pytest
from etcd import Etcd
from harness import Detector, Service, free_port, until
from marks import real_time
from programs import FailingNode


class Database:
    """A PostgreSQL server on a free port. It is a replica if it has a primary."""

    def __init__(self, run, primary=None):
        self.programs = Path(max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), default=None) or pytest.skip("needs postgresql")).parent
        self.user = {"user": "nobody"} if os.geteuid() == 0 else {}
        self.run, self.port, self.folder = run, free_port(), Path(tempfile.mkdtemp())
        run.callback(shutil.rmtree, self.folder)
        if self.user:
            shutil.chown(self.folder, "nobody")
        if primary:
            self.call("pg_basebackup", *primary.address, "--write-recovery-conf", "--checkpoint=fast", "--pgdata", self.folder)
        else:
            self.call("initdb", "--username=postgres", "--auth=trust", "--no-sync", self.folder)
        self.start()

    @property
    def address(self):
        return ["--host=127.0.0.1", f"--port={self.port}", "--username=postgres"]

    def call(self, program, *arguments, check=True):
        return subprocess.run([self.programs / program, *arguments], cwd="/", capture_output=True, text=True, check=check, **self.user).stdout

    def start(self):
        self.server = self.run.start(self.programs / "postgres", "-D", self.folder, "-p", self.port, "-k", "", "-h", "127.0.0.1", **self.user)
        until("the database", self.role, self.server)

    def role(self):
        answer = self.call("psql", *self.address, "-Atc", "select pg_is_in_recovery()", check=False).strip()
        return {"t": "replica", "f": "primary"}.get(answer)


def verdict(detector, node, level):
    nodes = json.loads(detector.phi("status", "--all", "--json"))["nodes"]
    return next((each["levels"][level].get("verdict") for each in nodes if each["node"] == node), None)


def evict_after(detector, timeout):
    detector.phi("tune", f"evict=timeout={timeout}", statuses=(0,))


def test_a_replica_is_promoted_once_after_a_kill_and_never_after_an_outage_that_has_ended(run):
    primary = Database(run)
    replica = Database(run, primary)
    ready = [str(primary.programs / "pg_isready"), *primary.address, "--timeout=0"]
    # The timeout of the eviction is short only while the primary is down.
    (run.folder / "phi.yaml").write_text(json.dumps({
        "levels": {"suspect": "timeout=5s", "evict": "timeout=1h"},
        "probe": [{"node": "db/main", "livenessProbe": {"exec": {"command": ready}, "periodSeconds": 1, "timeoutSeconds": 600}}]}))
    detector = Detector(run, "--config=phi.yaml")
    until("trust", lambda: verdict(detector, "main", "evict") == "trusted", detector.program)
    promote = f"echo >>promotions; {primary.programs}/psql {' '.join(replica.address)} -c 'select pg_promote()'"
    watcher = Service(
        run, run.phi, "watch", "db/main", "--from", detector.at["events"], "--control", detector.at["control"], "--level=evict",
        "--to=suspected", "--cursor=cursor", "--retry=5", "--exec", promote)
    watcher.program.line("up to date")
    watcher.program.stop()

    primary.server.send_signal(signal.SIGINT)
    primary.server.wait(120)
    evict_after(detector, "6s")
    until("the eviction", lambda: verdict(detector, "main", "evict") == "suspected", detector.program)
    primary.start()
    evict_after(detector, "1h")
    until("the recovery", lambda: verdict(detector, "main", "evict") == "trusted", detector.program)
    watcher.start()
    watcher.program.line("no command for event", "the suspicion is over")
    assert replica.role() == "replica"

    primary.server.kill()
    evict_after(detector, "6s")
    until("the promotion", lambda: replica.role() == "primary", watcher.program)
    watcher.program.stop()
    watcher.start()
    watcher.program.line("up to date")
    watcher.program.stop()
    assert (run.folder / "promotions").read_text() == "\n"


@pytest.mark.parametrize("source", ["detector", "cluster", "etcd"])
def test_a_hook_waits_while_the_dead_node_is_paused(run, source):
    cluster = [] if source == "detector" else ["--cluster=shop", Etcd(run, 1).option]
    detector = Detector(run, "--level=suspect=timeout=1h", *cluster)
    FailingNode(run, "db/main", detector).fail()
    until("the suspicion", lambda: verdict(detector, "main", "suspect") == "suspected", detector.program)
    detector.phi("pause", "db/main", "--for=1h", statuses=(0,))
    sockets = ["--from", detector.at["events"], "--control", detector.at["control"]]
    options = {"detector": sockets, "cluster": [*cluster[:1], *sockets], "etcd": cluster}[source]
    watcher = run.start(run.phi, "watch", *options, "--group=db", "--to=suspected", "--exec=touch promoted")
    watcher.line("waits while its node is paused")
    assert not (run.folder / "promoted").exists()
    detector.phi("resume", "db/main", statuses=(0,))
    until("the command", (run.folder / "promoted").exists, watcher)


@real_time
def test_a_hook_waits_until_a_restarted_detector_could_have_heard_the_node(run):
    detector = Detector(run, "--level=suspect=timeout=1h")
    beat = [run.phi, "beat", "--node=db/main", "--to", detector.at["heartbeats"]]
    FailingNode(run, "db/main", detector).fail()
    until("the suspicion", lambda: verdict(detector, "main", "suspect") == "suspected", detector.program)
    watcher = run.start(
        run.phi, "watch", "--from", detector.at["events"], "--control", detector.at["control"], "--group=db", "--to=suspected",
        "--retry=100", "--exec=echo tried; test -e ready && touch promoted")
    watcher.line("tried")
    detector.program.stop()
    watcher.line("no events received")
    (run.folder / "ready").touch()
    run.start(*beat)
    detector.start()
    watcher.line("the suspicion is over")
    assert not (run.folder / "promoted").exists()


def test_the_late_level_waits_for_a_target_that_was_never_up_also_over_a_restart(run):
    (run.folder / "phi.yaml").write_text(json.dumps({
        "levels": {"suspect": "timeout=3s", "evict": "timeout=1h"},
        "probe": [{"node": "db/main", "url": f"tcp://127.0.0.1:{free_port()}", "every": "500ms"}]}))
    detector = Detector(run, "--config=phi.yaml")
    for end in (detector.kill, lambda: detector.program.stop()):
        until("the suspicion", lambda: verdict(detector, "main", "suspect") == "suspected", detector.program)
        end()
        detector.start()
    assert verdict(detector, "main", "evict") == "new"
    detector.phi("tune", "evict=timeout=4s", statuses=(0,))
    until("the eviction", lambda: verdict(detector, "main", "evict") == "suspected", detector.program)
