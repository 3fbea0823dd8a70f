"""The days after the first: the life of examples/site, copies of a state folder, and a state store that is lost for a while."""
import contextlib
import http.server
import json
import os
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from harness import until
from live import ROOT, Run, call, get
from sites import Receiver, Site

RACKS = {f"{group}/{group}-{number}": f"r{number % 3 + 1}" for group, count in [("web", 6), ("db", 3)] for number in range(1, count + 1)}


class Server(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


def stop(site):
    site.program.terminate()
    assert site.program.wait() == 0


def states(site):
    return {f"{node['group']}/{node['node']}": node["state"] for node in site.get("nodes")["nodes"]}


def attempt(run, *arguments):
    """Status and all output of a command that may fail."""
    done = subprocess.run([run.phi, *arguments], cwd=run.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.returncode, done.stdout


def watch(run, site, *names):
    """Runs a watcher with a cursor until its command has run for the suspicions of these nodes."""
    seen = run.folder / "seen"
    seen.write_text("")
    watcher = run.start(
        run.phi, "watch", "--from", site.at["events"], "--control", site.at["control"], "--cursor=cursor", "--start=snapshot", "--timeout=60s",
        "--level=soon", "--to=suspected", '--exec=echo "$PHI_EVENT_NODE" >> seen')
    watcher.line("up to date")
    until(f"the commands for {names}", lambda: set(names) <= set(seen.read_text().split()), watcher)
    watcher.terminate()
    watcher.wait()
    return "\n".join(line for _, line in watcher.lines)


def example(run):
    """examples/site starts, gets a probe, loses a node, is backed up under load, loses its folder, and is restored"""
    receiver, server = Receiver(run), http.server.ThreadingHTTPServer(("127.0.0.1", 0), Server)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    shutil.copytree(ROOT / "examples/site", run.folder, dirs_exist_ok=True)
    shutil.copy(ROOT / "tools/prometheus/detector.yml", run.folder)
    if shutil.which("promtool"):
        call("promtool", "check", "config", "prometheus.yml", cwd=run.folder)
    text = (run.folder / "phi.yaml").read_text().replace('alertmanager: "http://localhost:9093"', f'webhook: "{receiver.url}"')
    text = re.sub(r":(8080|5432)\b", f":{server.server_port}", text)
    text = text.replace("listen: 127.0.0.2", "listen: none")  # Tests/Pages/site.md joins the machines
    text += "incidents: {after: 0s}\njoin_within: 1h\n"
    site = Site(run, text)
    for name, rack in RACKS.items():
        site.up(name, labels=json.dumps({"rack": rack}).encode())
    assert get(site.address, "/beat/jobs/backup/0") == (200, "OK\n")
    assert set(states(site)) >= {*RACKS, "jobs/backup", "jobs/report"}

    site.file.write_text(text.replace("every: 1s", "nonsense: 1"))
    site.program.send_signal(signal.SIGHUP)
    site.program.line("configuration not reloaded")
    text = text.replace("servers/postgres", "servers/wiki")
    until("the first probes", lambda: states(site).get("servers/postgres") == "trusted")
    site.reload(text)
    until("the new probes", lambda: [states(site).get(f"servers/{name}") for name in ("wiki", "postgres")] == ["trusted", "left"])

    assert "the configuration expects it" in site.phi("forget", "web-5")
    site.up("web/web-5", labels=b'{"rack":"r3"}')
    site.reload(text.replace("web-{1..6}", "web-{1..5}"))
    assert site.phi("forget", "web-6") == "web/web-6 was removed\n"

    site.end("web/web-1", labels=b'{"rack":"r2"}')
    receiver.wait("opened", "web/web-1")
    until("the acknowledgement", lambda: site.metric("phi_notifications_sent_total") >= 1)
    for kind in ("transition", "incident"):
        assert "web/web-1" in site.phi("history", f"--kind={kind}", "--label=rack=r2")
        assert "web/web-1" not in site.phi("history", f"--kind={kind}", "--label=rack=r1")
    assert "→ suspected" not in site.phi("history", "--kind=incident")
    site.phi("tune", "--node=db-1", "sure=timeout=9h")
    watch(run, site, "web-1")
    load = site.swarm(300, "--group=load", "--every=100ms")
    until("the load", lambda: site.get("status")["nodes"] > 100)
    assert site.phi("backup", "site.backup").startswith("wrote site.backup")
    load.terminate()
    load.wait()
    watch(run, site)  # The cursor is now far beyond the end of the backup.

    epoch = site.get("status")["epoch"]
    assert "in use" in attempt(run, "restore", "site.backup", "--state=state")[1]
    site.kill()
    shutil.rmtree(run.folder / "state")
    site.start()  # as a service manager would, before anyone restores the folder
    stop(site)
    assert attempt(run, "restore", "site.backup", "--state=state")[0] == 0
    site.start()
    site.phi("forget", "--group=load")
    assert site.get("status")["epoch"] > epoch and "timeout=9h" in site.phi("tune", "--json")
    assert states(site)["jobs/backup"] == "trusted" and "web/web-6" not in states(site) and states(site)["servers/postgres"] == "left"
    failed = ["web-2", "web-3", "web-4", "web-5"]
    site.up(*(f"web/{name}" for name in failed))
    site.end(*(f"web/{name}" for name in failed))
    assert "has a new event log" in watch(run, site, *failed)
    site.up(*(name for name in RACKS if name != "web/web-6"))
    receiver.wait("closed", "web/web-1")
    site.open(0)

    def unended():
        return {each["data"]["id"] for each in receiver.messages} - {each["data"]["id"] for each in receiver.messages if each["type"] == "incident.closed"}
    until("the end of all alerts", lambda: not any("web" in json.dumps(each) for each in receiver.messages if each["data"]["id"] in unended()))


def later_alerts(run):
    """a restore into the old folder ends an alert that opened after the backup, and a bad file changes nothing"""
    receiver = Receiver(run)
    site = Site(run, "incidents: {after: 0s}", receiver.notify)
    site.up("db/a")
    site.phi("backup", "whole")
    site.end("db/a")
    opened = receiver.wait("opened", "db/a")
    until("the acknowledgement", lambda: site.metric("phi_notifications_sent_total") == 1)
    stop(site)
    whole = (run.folder / "whole").read_bytes()
    before = {file.name: file.read_bytes() for file in (run.folder / "state").iterdir() if file.name != "lock"}
    bad = {"empty": b"", "text": b"state: state\n" * 50, "half": whole[:len(whole) // 2], "database": before["phi.sqlite"]}
    for name, contents in bad.items():
        (run.folder / name).write_bytes(contents)
        status, output = attempt(run, "restore", name, "--state=state")
        assert status == 2 and f"cannot restore {name}: it is " in output, output
    assert {file.name: file.read_bytes() for file in (run.folder / "state").iterdir() if file.name != "lock"} == before
    assert "still knew which alerts are open" in attempt(run, "restore", "whole", "--state=state")[1]
    site.start()
    site.up("db/a")
    assert receiver.wait("closed", "db/a")["id"] == opened["id"]


def copies(run):
    """a folder that was copied back by hand begins a new epoch, and one that stayed or was renamed does not"""
    site, state = Site(run), run.folder / "state"

    def begins_anew(change):
        epoch = site.get("status")["epoch"]
        stop(site)
        change()
        site.start()
        return site.get("status")["epoch"] != epoch

    def replace():
        shutil.rmtree(state)
        shutil.copytree(run.folder / "copy", state)
    site.up("db/a")
    assert not begins_anew(lambda: shutil.copytree(state, run.folder / "copy"))
    assert not begins_anew(lambda: state.rename(run.folder / "moved").rename(state))
    assert begins_anew(lambda: shutil.copytree(run.folder / "copy", state, dirs_exist_ok=True))
    assert begins_anew(replace)
    site.program.line("restored or copied")


def labels_in_new_log(run):
    """jobs and dead nodes announce nothing, and keep their labels when a new event log begins"""
    site = Site(run)
    site.up("db/a", labels=b'{"team":"db"}')
    site.end("db/a", labels=b'{"team":"db"}')
    assert get(site.address, "/beat/jobs/backup?every=1d&label=team=db")[0] == 200
    until("both nodes", lambda: set(states(site)) == {"db/a", "jobs/backup"} and states(site)["db/a"] == "suspected")
    stop(site)  # This saves the new nodes.
    site.start()
    site.phi("backup", "whole")
    stop(site)
    assert attempt(run, "restore", "whole", "--state=state")[0] == 0
    site.start()
    assert [node.get("labels") for node in site.get("nodes")["nodes"]] == [{"team": "db"}] * 2
    assert [event["labels"] for event in site.get("log")["events"] if event.get("node") == "backup"] == [{"team": "db"}] * 2


def quick_pings(run):
    """each ping that has got its answer survives a kill, however many a job sends in a second"""
    site = Site(run)
    for step in ("/start", ""):
        for number in range(6):
            assert get(site.address, f"/beat/jobs/backup{step}?every=1d&rid={number}")[0] == 200
    site.kill()
    site.start()
    runs = json.loads(site.phi("explain", "jobs/backup", "--json"))["job"]["runs"]
    assert [each["status"] for each in runs] == ["succeeded"] * 6


def outage(run, begin, end):
    receiver = Receiver(run)
    site = Site(run, "incidents: {after: 0s}", receiver.notify, name="disk/state")
    site.up("db/a", "db/b", "db/gone")
    epoch = site.get("status")["epoch"]
    begin()
    until("the loss", lambda: site.phi("tune", "--node=db/a", "sure=timeout=8h") and "lost" in site.get("status")["state_store"])
    blind = receiver.wait("opened", "ersistence")
    assert get(site.address, "/beat/jobs/during?every=1d") == (202, "OK (not persisted)\n")
    assert "cannot make a backup" in attempt(run, "backup", "file", "--control", site.at["control"], "--timeout=60s")[1]
    site.phi("tune", "--node=db/a", "sure=timeout=9h")
    site.phi("forget", "db/gone")
    site.end("db/b")
    site.await_suspicion("db/b")
    end()
    assert receiver.wait("closed", "")["id"] == blind["id"]
    assert get(site.address, "/beat/jobs/after?every=1d") == (200, "OK\n")
    events = site.get("log")["events"]
    site.kill()
    site.start()
    assert site.get("status")["epoch"] == epoch and site.get("log")["events"][:len(events)] == events
    assert states(site) == {"db/a": "trusted", "db/b": "suspected", "jobs/during": "trusted", "jobs/after": "trusted"}
    assert "timeout=9h" in site.phi("tune", "--json") and "Its last run succeeded" in site.phi("explain", "during")


def locked(run):
    """another program locks the database for a while; a kill after that loses nothing"""
    connections = []
    (run.folder / "disk").mkdir()

    def lock():
        connections.append(sqlite3.connect(run.folder / "disk/state/phi.sqlite", timeout=60))
        connections[0].execute("BEGIN IMMEDIATE")
    outage(run, lock, lambda: connections[0].close())


def locked_at_start(run):
    """a detector that starts from a copy of a locked database has its nodes, and saves its changes when the lock ends"""
    site = Site(run)
    assert get(site.address, "/beat/jobs/backup?every=1d")[0] == 200
    stop(site)
    with contextlib.closing(sqlite3.connect(run.folder / "state/phi.sqlite")) as connection:
        connection.execute("BEGIN IMMEDIATE")
        site.start()
        assert states(site) == {"jobs/backup": "trusted"}
        site.phi("pause", "jobs/backup", "--for=1h")
    site.program.line("persistence works again")
    site.kill()
    site.start()
    assert states(site) == {"jobs/backup": "paused"}


def full_disk(run):
    """the disk fills and is freed; a kill after that loses nothing"""
    disk = run.folder / "disk"
    disk.mkdir()
    call("mount", "-t", "tmpfs", "-o", "size=8m", "none", disk)
    run.callback(call, "umount", "--lazy", disk)
    outage(run, lambda: subprocess.run(["cp", "/dev/zero", disk / "ballast"], capture_output=True, check=False), lambda: os.remove(disk / "ballast"))


Run(__doc__).main(example, later_alerts, copies, labels_in_new_log, quick_pings, locked, locked_at_start, full_disk)
