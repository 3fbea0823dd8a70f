"""Heartbeats by URL, and by 'phi beat --once'."""
import contextlib
import http.client
import json
import os
import signal
import subprocess
import sys
import time
import urllib.request
from datetime import UTC, datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from etcd import Etcd
from harness import free_port, until
from live import Run, call, get
from served import HTTPDetector

UUID, KEY, TOKEN = "728b3763-ea80-4113-9fc0-f49b3adf226a", "fqOOd6-F4MMNuCEnzTU01w", "Kx7pQ2mN9vB4cR8tY1wZ5aD3fG6hJ0sL"


class Site(HTTPDetector):
    def __init__(self, run, *options, secrets=None, **more):
        super().__init__(run, *options, tokens={"jobs": "jobs/*", "reader": "read"}, **more)
        self.url = f"http://{self.address}"
        if secrets:
            (run.folder / "roles/pings").write_text("".join(run.output("keygen", "--ping", name, "--secret", secret) for name, secret in secrets.items()))
            self.program.line("Roles changed")

    def send(self, path, method="GET", body=None, **headers):
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            self.last_headers = response.headers
            return response.status, response.read().decode()

    def changes(self, node):
        status, text = self.fetch("/api/v1/log", **self.headers("reader"))
        assert status == 200, text
        return [event for event in json.loads(text)["events"] if event.get("node") == node and event.get("level") == "suspect"]

    def wait(self, node, **wanted):
        """For the last change of verdict to have these fields."""
        return until(f"{node} with {wanted}", lambda: (changes := self.changes(node)) and wanted.items() <= changes[-1].items() and changes[-1], self.program)


def shell(run):
    """curl and wget: trusted, failed, and missed"""
    (run.folder / "phi.yaml").write_text("incidents: {after: 0s}")
    site = Site(run, "--config=phi.yaml")
    for node, command, posting in [("curl", ["curl", "-fsS"], "--data-raw"), ("wget", ["wget", "-qO-"], "--post-data")]:
        url = f"{site.url}/beat/jobs/{node}"
        assert call(*command, f"{url}/0?every=1d&label=team=storage") == "OK\n"
        assert site.wait(node, to="trusted")["labels"] == {"team": "storage"}
        call(*command, posting, "disk\nfull", f"{url}/3")
        site.wait(node, cause="failure-reported", failure="exit status 3: disk full", labels={"team": "storage"})
        call(*command, f"{url}/start")
        assert site.changes(node)[-1]["to"] == "suspected"
        call(*command, f"{url}?every=500ms")
        missed = site.wait(node, cause="timeout")
        assert missed["threshold"]["seconds"] == 0.75 and missed["disconnected_seconds"] is None and "failure" not in missed, missed
        call(*command, f"{url}/leave")
        site.wait(node, to="left")
    call("curl", "-fsS", "--data-raw", "disk full", f"{site.url}/beat/jobs/paged/3")
    until("an incident with the reason", lambda: "jobs/paged is down: exit status 3: disk full" in str(site.get("incidents")["open"]))
    call("curl", "-fsSI", f"{site.url}/beat/jobs/new")
    for command in ["explain", "jobs/new"], ["status", "--node=jobs/new"]:
        assert "its interval is not known yet" in run.output(*command, "--control", site.at["control"], "--timeout=60s")


def borgmatic(run):
    """both of its hooks, with the secrets that they had: trusted, failed, and missed"""
    (run.folder / "phi.yaml").write_text("groups: {fast: {interval: 1s}, slow: {interval: 1d}}")
    site = Site(run, "--config=phi.yaml", secrets={"slow": KEY, "slow/kuma": TOKEN, "fast/check": UUID, "fast/push": TOKEN.lower()})
    borg = run.folder / "borg"
    borg.write_text('#!/bin/sh\ncase "$*" in --version*) echo borg 1.2.4;; *--dry-run*) ;; *) seq 100000 >&2; exit $STATUS;; esac\n')
    borg.chmod(0o755)

    def back_up(ping, push, status):
        (run.folder / "borgmatic.yaml").write_text(json.dumps({
            "source_directories": [str(borg)], "repositories": [{"path": "repository"}], "local_path": str(borg),
            "healthchecks": {"ping_url": f"{site.url}/ping/{ping}", "send_logs": True, "create_slug": "/" in ping},
            "uptime_kuma": {"push_url": f"{site.url}/api/push/{push}"}}))
        done = subprocess.run(
            [Path(sys.executable).parent / "borgmatic", "create", "--config=borgmatic.yaml"], cwd=run.folder, capture_output=True, text=True, check=False,
            env={"STATUS": str(status), "HOME": str(run.folder), "TMPDIR": str(run.folder), "PATH": "/usr/bin:/bin"})
        assert bool(done.returncode) == bool(status) and "error:" not in done.stderr.replace("borgmatic: error", ""), done.stderr[-2000:]

    back_up(f"{KEY}/home", TOKEN, 0)
    for node in ("home", "kuma"):
        assert site.wait(node, to="trusted")["threshold"]["seconds"] == 1.5 * 86400
    back_up(f"{KEY}/home", TOKEN, 2)
    assert len(site.wait("home", cause="failure-reported")["failure"]) > 100
    site.wait("kuma", cause="failure-reported", failure="fail")
    back_up(UUID, TOKEN.lower(), 0)
    for node in ("check", "push"):
        site.wait(node, cause="timeout")


def watchdog(run):
    """Alertmanager's Watchdog: trusted, ended, and missed"""
    site, address = Site(run), f"127.0.0.1:{free_port()}"
    (run.folder / "alertmanager.yaml").write_text(json.dumps({
        "route": {"receiver": "phi", "group_wait": "0s", "group_interval": "1s", "repeat_interval": "1ms"},
        "receivers": [{"name": "phi", "webhook_configs": [{"url": f"{site.url}/beat/monitoring/prometheus?every=2s"}]}]}))
    program = run.start("/usr/bin/prometheus-alertmanager", "--config.file=alertmanager.yaml", "--storage.path=data", "--cluster.listen-address=", f"--web.listen-address={address}")
    until("Alertmanager", lambda: get(address, "/-/ready")[0] == 200, program)

    def alert(**fields):
        body = json.dumps([{"labels": {"alertname": "Watchdog"}, **fields}]).encode()
        urllib.request.urlopen(urllib.request.Request(f"http://{address}/api/v2/alerts", body, {"Content-Type": "application/json"}), timeout=60).close()

    alert()
    site.wait("prometheus", to="trusted")
    alert(endsAt=datetime.now(UTC).isoformat())
    # On a slow machine, its timeout comes first.
    until("the end of the alert", lambda: "has ended" in site.get("node", node="monitoring/prometheus").get("failure", ""), program)
    site.wait("prometheus", to="suspected")
    alert()
    site.wait("prometheus", to="trusted")
    program.kill()
    site.wait("prometheus", cause="timeout")


def rights(run):
    """tokens, secrets, browsers, and the replies of each service"""
    site = Site(run, secrets={"hc": KEY, "hc/one": UUID}, host="0.0.0.0")
    for token, status in [(None, 401), ("wrong", 401), ("reader", 403), (KEY, 401), ("jobs", 200)]:
        assert site.send("/beat/jobs/a", **site.headers(token))[0] == status, token
    assert site.send("/beat/other/a", **site.headers("jobs"))[0] == site.send("/api/v1/status", **site.headers("jobs"))[0] == 403
    assert [site.send(f"/ping/{KEY}/b?create=1", "POST") for _ in range(2)] == [(201, "Created"), (200, "OK")]
    assert site.last_headers["Ping-Body-Limit"] == "10000" and site.last_headers["Access-Control-Allow-Origin"] == "*"
    for path, reply in [
        (f"/ping/{UUID}/", (200, "OK")), (f"/ping/{KEY}x/b", (404, "not found")), (f"/ping/{KEY}/B", (400, "invalid url format")),
        (f"/ping/{site.tokens['jobs']}/a", (404, "not found")), (f"/api/push/{UUID}?status=up&msg=OK&ping=", (200, '{"ok":true}')),
    ]:
        assert site.send(path, Origin="http://other.example") == reply, path
    status, text = site.send(f"/api/push/{TOKEN}", "PUT", "body")
    assert status == 404 and json.loads(text)["ok"] is False
    assert site.send("/beat/jobs/a", "DELETE")[0] == 405
    site.program.line("Refused")
    said = str(site.program.lines) + site.fetch("/api/v1/log", **site.headers("reader"))[1] + site.send("/metrics", **site.headers("reader"))[1]
    assert not any(secret in said + (run.folder / "roles/pings").read_text() for secret in (KEY, UUID, TOKEN))

    (run.folder / "phi.yaml").write_text("limits: {nodes: 1}")
    local = HTTPDetector(run, "--config=phi.yaml")
    for headers in [
        {"Sec-Fetch-Site": "cross-site"}, {"Sec-Fetch-Site": "none"}, {"Origin": "http://other.example"}, {"Host": "other.example"},
        {"Referer": "http://other.example/"}, {"Accept-Language": "en"},
    ]:
        assert get(local.address, "/beat/jobs/a", **headers)[0] == 403, headers
    assert local.get("status")["nodes"] == 0
    assert get(local.address, "/beat/jobs/a?every=1d")[0] == 200
    status, text = get(local.address, "/beat/jobs/a?every=often")
    assert status == 400 and "often" in text
    shard = HTTPDetector(run, "--shard=1/2")
    assert {get(shard.address, f"/beat/jobs/{number}")[0] for number in range(20)} == {200, 421}


def bodies(run):
    """a body of any size is read and cut, also when the ping is refused"""
    site = Site(run)
    assert site.send("/beat/jobs/a/1", "POST", b"x" * 20_000_000 + b"<b>\xff\x1b") == (200, "OK\n")
    reason = site.wait("a", to="suspected")["failure"]
    assert reason.startswith("exit status 1: …xxx") and reason.endswith("xxx<b>\ufffd\\u{1b}"), reason
    assert site.send("/beat/jobs/a", "POST", (b"y" * 1000 for _ in range(300)), Expect="100-continue")[0] == 200
    assert site.send("/beat/jobs/-", "POST", b"z" * 1_000_000)[0] == 400


def kill(run):
    """the last arrival survives SIGKILL right after the answer, and a recording has the pings"""
    site = Site(run, "--state=state", "--record=recording")
    site.send("/beat/jobs/a?every=1d")
    time.sleep(1.5)
    before = time.time()
    assert site.send("/beat/jobs/a")[0] == site.send("/beat/jobs/b?every=1h")[0] == 200
    after = time.time()
    site.kill()
    site.start()
    for name, timeout in [("a", 1.5 * 86400), ("b", 1.5 * 3600)]:
        answer = site.get("node", node=f"jobs/{name}")
        node, at = answer["node"], datetime.fromisoformat(answer["at"]).timestamp()
        assert node["state"] == "trusted" and not node.get("silence_is_minimum") and before - 0.1 < at - node["silence_seconds"] < after + 0.1, answer
        assert node["levels"]["suspect"]["threshold_seconds"] == timeout
    for report in ("/7", "", "?every=200ms"):
        site.send(f"/beat/jobs/c{report}")
    site.wait("c", cause="timeout")
    live = [change["to"] for change in site.changes("c")]
    site.program.terminate()
    site.program.wait()
    run.output("replay", "recording", "--events=replayed")
    replayed = [json.loads(line) for line in (run.folder / "replayed").read_text().splitlines()]
    assert [event["to"] for event in replayed if event.get("node") == "c" and event.get("level") == "suspect"] == live, (live, replayed)


def once(run):
    """phi beat --once reports how its program ended, and its closed connection is no evidence"""
    site = Site(run)

    def beat(*arguments, to=site.at["heartbeats"]):
        return run.start(run.phi, "beat", "--once", "--group=jobs", "--node=a", "--to", to, *arguments)

    lost = beat(to=f"ipc://{run.folder}/nobody")
    assert beat("--every=1d", "--label=team=storage").wait() == 0
    site.wait("a", to="trusted")
    assert beat("--", "sh", "-c", "exit 3").wait() == 3
    failed = site.wait("a", cause="failure-reported", failure="exit status 3")
    assert failed.get("labels") == {"team": "storage"}, failed
    assert beat("--", "true").wait() == 0
    site.wait("a", to="trusted")
    assert lost.wait() == 2 and lost.line("no detector")
    assert site.changes("a")[-1]["to"] == "trusted" and "disconnected_seconds" not in site.get("node", node="jobs/a")
    stopped = beat("--while", "echo running; exec sleep 100")
    stopped.line("running")
    stopped.send_signal(signal.SIGTERM)
    assert stopped.wait() == 143
    site.wait("a", failure="stopped before its end")


def runs(run):
    """a run that hangs is found, its late reason reaches the incident, and both survive SIGKILL"""
    (run.folder / "phi.yaml").write_text("incidents: {after: 0s}")
    site = Site(run, "--config=phi.yaml", "--state=state")
    site.send("/beat/jobs/a/start?max_duration=200ms")
    site.wait("a", cause="run-timeout")
    until("an incident", lambda: "has not ended" in str(site.get("incidents")["open"]))
    site.send("/beat/jobs/a/3", "POST", "copying\nno space left")
    until("the reason", lambda: "exit status 3: copying no space left" in str(site.get("incidents")["open"]))
    site.send("/beat/jobs/b/start?every=1d")
    site.send("/beat/jobs/b")
    site.kill()
    site.start()
    answer = site.get("node", node="jobs/a")
    [failed] = answer["job"]["runs"]
    assert failed["status"] == "failed" and failed["output"] == "copying\nno space left" and failed["duration_seconds"] >= 0.2, answer
    assert answer["failure"] == failed["reason"] and "phi" not in answer["node"], answer
    assert "started" not in site.get("node", node="jobs/b")["job"]
    until("the failure in the incident", lambda: "no space left" in str(site.get("incidents")["open"]))


def schedules(run):
    """a URL, phi beat --once, and Python state the same schedule, also through a relay"""
    site = Site(run)
    relay = f"ipc://{run.folder}/relay"
    run.start(run.phi, "relay", "--from", relay, "--to", site.at["heartbeats"])
    site.send("/beat/jobs/url?schedule=0+3+1+jan+*&tz=Asia/Tokyo&grace=1h")
    beat = [run.phi, "beat", "--once", "--group=jobs", "--node=beat", "--to", relay, "--schedule=0 3 1 jan *", "--grace=1h", "--", "sleep", "1"]
    until("the relay", lambda: subprocess.run(beat, env=os.environ | {"TZ": "Asia/Tokyo"}, check=False).returncode == 0)
    for name, schedule in ("python", "0 3 1 jan *"), ("wrong", "0 33 * * *"):
        code = f"import time, phi_detector as phi\nwith phi.job('jobs', {name!r}, schedule={schedule!r}, tz='Asia/Tokyo', grace=3600, to={relay!r}): time.sleep(1)"
        call(sys.executable, "-c", code)
    for name in "url", "beat", "python":
        site.wait(name, to="trusted")
        job = site.get("node", node=f"jobs/{name}")["job"]
        assert "-12-31T18:00:00" in job["due"] and job["margin_seconds"] == 3600 and job["timezone"] == "Asia/Tokyo", job
    site.wait("wrong", to="learning")
    site.program.line("invalid-job-options")
    control = ["--control", site.at["control"]]
    assert "a due time and a grace time" in run.output("tune", *control)
    for options in [], ["--what-if=timeout=2x", "--timeout=60s"]:
        assert 'it runs at "0 3 1 jan *" (Asia/Tokyo)' in run.output("tune", "--node=jobs/url", *options, *control)


def beat_once(site, run, name, *arguments, **variables):
    command = [run.phi, "beat", "--once", "--group=jobs", f"--node={name}", "--to", site.at["heartbeats"], *arguments]
    return subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=False)


def python_job(site, name, options, code, **variables):
    program = f"import phi_detector as phi\njob = phi.job('jobs', {name!r}, to={site.at['heartbeats']!r}, {options})\n{code}"
    return subprocess.run([sys.executable, "-c", program], env=os.environ | variables, capture_output=True, text=True, check=False)


def zones(run):
    """a schedule has the zone of the job's C library, whatever its name means to the detector"""
    site = Site(run)
    for name in "UTC", "Etc/UTC", "Old/Name":
        (run.folder / name).parent.mkdir(exist_ok=True)
        (run.folder / name).write_bytes(Path("/usr/share/zoneinfo/Europe/Berlin").read_bytes())
    for number, zone in enumerate(["Etc/UTC", "Old/Name", f":{run.folder}/UTC", "CET-1CEST,M3.5.0,M10.5.0/3"]):
        for month, hour in (1, 2), (7, 1):
            names = f"beat-{number}-{month}", f"python-{number}-{month}"
            beat_once(site, run, names[0], f"--cron=0 3 1 {month} *", TZ=zone, TZDIR=str(run.folder))
            python_job(site, names[1], f"cron='0 3 1 {month} *'", "with job: pass", TZ=zone, TZDIR=str(run.folder))
            for name in names:
                assert f"-0{month}-01T0{hour}:00:00" in site.wait(name, to="trusted")["run"]["due"], (name, zone)


def mistakes(run):
    """a wrong option costs neither the run nor its failure, and the job's own command names it"""
    site = Site(run)
    for name, option in ("zone", "--tz=Berlin1"), ("grace", "--grace=soon"), ("every", "--every=often"), ("label", "--label=storage"):
        done = beat_once(site, run, name, "--cron=@daily", option, "--", "sh", "-c", "exit 3")
        assert done.returncode == 3 and option.partition("=")[2] in done.stderr, done
        assert site.wait(name, failure="exit status 3")["run"]["due"]
    done = beat_once(site, run, "dialect", "--cron=daily", "--", "echo", "ran")
    assert (done.returncode, done.stdout) == (64, "ran\n") and "write minute, hour" in done.stderr, done
    done = python_job(site, "python", "schedule='0 22-2 * * *', tz='Berlin', grace='soon'", "with job: raise OSError")
    assert all(word in done.stderr for word in ("22-2", "Berlin", "soon")), done
    site.wait("python", cause="failure-reported")
    status, text = site.send("/beat/jobs/url/3?cron=@daily&tz=Berlin")
    assert status == 400 and "Berlin" in text and site.wait("url", failure="exit status 3")["run"]["due"]


def outputs(run):
    """an alert quotes a program only on request, and names the settings for servers that reach its job"""
    (run.folder / "phi.yaml").write_text("incidents: {after: 0s}\ntrust_again_after: 3\ngroups: {jobs: {min_trusted: 1}}")
    site = Site(run, "--config=phi.yaml")
    script = r"seq 50000; printf '\033[31mdisk full\033[0m' >&2; exit 3"
    plain = beat_once(site, run, "plain", "--while", script)
    quoted = beat_once(site, run, "quoted", "--send-output", "--while", script)
    assert (quoted.returncode, quoted.stdout, quoted.stderr) == (plain.returncode, plain.stdout, plain.stderr)
    site.wait("plain", failure="exit status 3")
    words = "50000 disk full", "trust_again_after needs 3", "min_trusted also counts"
    until("the incidents", lambda: all(word in str(site.get("incidents")["open"]) for word in words))
    with open("/dev/full", "wb") as full:
        assert subprocess.call([*quoted.args[:-1], "echo data"], stdout=full, stderr=subprocess.DEVNULL) == 2
    until("the lost output", lambda: "No space left" in site.get("node", node="jobs/quoted")["failure"])
    explanation = run.output("explain", "jobs/plain", "--control", site.at["control"], "--timeout=60s")
    assert "trust_again_after" in explanation and "min_trusted" in explanation


def configured(run):
    """a job in the configuration is missed although it never ran, and a reload changes its schedule"""
    text = "nodes: {jobs/soon: {every: 1s, grace: 1s}, jobs/late: {schedule: '0 0 1 %d *', timezone: UTC}}\njoin_within: 1s"
    (run.folder / "phi.yaml").write_text(text % 1)
    site = Site(run, "--config=phi.yaml")
    site.wait("soon", to="suspected")
    answer = site.get("node", node="jobs/late")
    assert answer["node"]["state"] == "new" and "-01-01T00:00:00" in answer["job"]["due"], answer
    (run.folder / "phi.yaml").write_text(text % 7)
    site.program.send_signal(signal.SIGHUP)
    until("the new schedule", lambda: "-07-01T00:00:00" in site.get("node", node="jobs/late")["job"]["due"])


def niceness(run):
    """a job of phi beat --once has the priority that nice gave"""
    site = Site(run)
    beat = [run.phi, "beat", "--once", "--group=jobs", "--node=a", "--to", site.at["heartbeats"], "--"]
    for change in ("3", "-3") if os.geteuid() == 0 else ("3",):
        assert call("nice", "-n", change, *beat, "nice") == call("nice", "-n", change, "nice")


def cluster(run):
    """each ping reaches all owners of its node, and is kept without etcd"""
    etcd = Etcd(run, 1)
    detectors = [HTTPDetector(run, "--cluster=shop", f"--name=d{number}", etcd.option) for number in range(3)]
    until("the owners", lambda: all(each.get("status")["cluster"]["detectors"] == 3 for each in detectors))

    def ping(path):
        until(path, lambda: get(detectors[0].address, path)[0] == 200, detectors[0].program)

    def agree(verdict):
        until(f"all {verdict}", lambda: [event["to"] for event in etcd.values("/phi/shop/verdicts/suspect/jobs/").values()] == [verdict] * 12)

    for number in range(12):
        ping(f"/beat/jobs/{number}?every=1d")
    agree("trusted")
    until("two opinions on each", lambda: etcd.count("/phi/shop/opinions/") >= 24)
    for number in range(12):
        ping(f"/beat/jobs/{number}/9")
    agree("suspected")
    assert {event.get("failure") for event in etcd.values("/phi/shop/verdicts/suspect/jobs/").values()} == {"exit status 9"}
    for number in range(12):
        ping(f"/beat/jobs/{number}")
    agree("trusted")
    for each in detectors:  # their successors have no state directory
        each.kill()
        each.start()
    until("the new owners", lambda: all(each.get("status")["cluster"].get("detectors") == 3 for each in detectors))
    for number in range(12):
        ping(f"/beat/jobs/{number}/9")
    agree("suspected")
    etcd.kill(0)
    assert get(detectors[0].address, "/beat/jobs/0")[0] == 200
    etcd.start(0)
    until("the kept ping", lambda: etcd.values("/phi/shop/verdicts/suspect/jobs/")["0"]["to"] == "trusted")


Run(__doc__).main(shell, borgmatic, watchdog, rights, bodies, kill, once, runs, schedules, zones, mistakes, outputs, configured, niceness, cluster)
