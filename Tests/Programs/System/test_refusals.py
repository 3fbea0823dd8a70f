"""An input that cannot have its effect is refused, and one that can is not."""
import json
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import pytest
from etcd import Etcd
from harness import Detector, free_port, until

LEVELS = ("--level=soon=timeout=1h", "--level=sure=timeout=2h")


def attempt(run, line, **variables):
    words = [run.phi, *line.split()]
    return subprocess.run(words, cwd=run.folder, env=run.environment | variables, capture_output=True, text=True, timeout=120, check=False)


def source(*detectors):
    return " ".join(f"--from={detector.endpoints['events']} --control={detector.endpoints['control']}" for detector in detectors)


def watch(run, line):
    return run.start(run.phi, "watch", "--timeout=2m", *line.split())


def fail(run, detector, node):
    """Makes the detector suspect a node at once."""
    assert attempt(run, f"beat --to={detector.at['heartbeats']} --once --node={node} -- false").returncode == 1


@pytest.mark.parametrize(("line", "advice"), [
    ("watch --exec-timeout=1s", "add --exec"),
    ("watch --members --cluster=shop", "leave it out"),
    ("watch --json --output=text", "use one of them"),
    ("watch --level=suspect --kind=incident --exec=true", "leave out that kind"),
    ("watch --notify=webhook=http://127.0.0.1:1 --group=db", "select nodes at the receiver"),
    ("history --level=suspect --kind=notice", "leave out that kind"),
    ("status --json -n 1", "--state or --group"),
    ("tune web-1 --timeout=5s", "write timeout=5s"),
    ("forget web/* --timeout=1d", "--retention"),
    ("pause a/b --for=1h --for 2h", "give it once"),
    ("replay a.csv --tz=UTC --timezone=local", "give it once"),
    ("beat --node=a/b --label=zone=1 --label=zone=2", "remove --label zone=1"),
    ("beat --node=a/b --every=2y", "leave it out"),
    ("gossip --cluster=c --group=a --node=b --label=zone=1 --label=zone=2", "remove --label zone=1"),
    ("detect --check-config --replicas=3", "add --cluster"),
    ("simulate-gossip joins --detectors=2", "leave it out"),
])
def test_an_option_without_effect_is_refused_with_advice(run, line, advice):
    done = attempt(run, line, **{f"PHI_{kind}": f"ipc://{run.folder}/{kind}" for kind in ("HEARTBEATS", "EVENTS", "CONTROL")})
    assert (done.returncode, advice in done.stderr) == (64, True), done.stderr


@pytest.mark.parametrize("options", ["--cluster=none", "--retention=1d --retention 1d", "--config=shared.yaml"])
def test_an_option_with_its_effect_and_a_setting_that_is_not_needed_are_accepted(run, options):
    (run.folder / "shared.yaml").write_text("cluster: {replicas: 3}")
    done = attempt(run, f"detect --check-config {options}", PHI_PORT="tcp://127.0.0.1:7700", PHI_EVENT_AT="1")
    assert done.returncode == 0, done.stderr


def test_a_misspelt_variable_is_refused_only_by_commands_that_read_the_right_one(run):
    detector = Detector(run)
    status = f"status --control={detector.at['control']} --timeout=60s"
    for name, meant in ("PHI_CONTRL", "PHI_CONTROL"), ("PHI_SERVERKEY", "PHI_SERVER_KEY"), ("PHI_INVITATON", "PHI_INVITATION"):
        done = attempt(run, status, **{name: "x"})
        assert (done.returncode, f"write {meant}" in done.stderr) == (64, True), done.stderr
    assert attempt(run, status, PHI_NOTIFI="x", PHI_HEARTBEAT="x", PHI_PORT="x", PHI_CONTRL="").returncode == 0
    done = attempt(run, "detect --check-config", PHI_NOTIFI="x")
    assert (done.returncode, "write PHI_NOTIFY" in done.stderr) == (2, True), done.stderr


@pytest.mark.parametrize("program", ["phi", "phi-beat"])
def test_no_refusal_costs_the_run_of_a_job(run, program):
    detector = Detector(run)
    beat = [run.phi, "beat"] if program == "phi" else [Path(run.phi).with_name(program)]
    cases = [
        ("--every=1h --every=2h -- touch ran", {}, 64), ("--label=a=1 --label=a=2 -- touch ran", {}, 64), ("--every=2y -- touch ran", {}, 64),
        ("-- touch ran", {"PHI_HEARTBEAT": "x"}, 64), ("--for=1h", {}, 64), ("--every=1h --schedule=@daily -- touch ran", {}, 0),
        ("--for=5x -- touch ran", {}, 64), ("--stop-timeout=0s -- touch ran", {}, 64), ("--pattern=( -- touch ran", {}, 64),
        ("--send-output", {}, 64), ("--stop-timeout=3s", {}, 64), ("--grace=1h --grace=2h -- false", {}, 1)]
    for number, (options, variables, status) in enumerate(cases):
        (run.folder / "ran").unlink(missing_ok=True)
        job = run.start(*beat, "--once", f"--to={detector.at['heartbeats']}", f"--node=jobs/{number}", *options.split(), env=run.environment | variables)
        assert job.wait() == status, options
        assert "phi: " in job.whole_log()
        assert (run.folder / "ran").exists() == ("touch" in options)
        states = ["--state=suspected"] if status == 1 else ["--state=learning", "--state=trusted"]
        until("the report", lambda node=f"jobs/{number}", states=states: json.loads(detector.phi("status", node, *states, "--json"))["nodes"])


def test_every_door_refuses_a_level_that_the_detector_lacks(run):
    address = f"127.0.0.1:{free_port()}"
    detector = Detector(run, *LEVELS, "--state=state", endpoints={"http": address})
    other = Detector(run, *LEVELS, name="other")
    control = f"--control={detector.at['control']}"
    (run.folder / "alerts.yaml").write_text("notify: {exec: 'true'}\nincidents: {level: evict}")
    for line in (
            f"watch {source(detector)} --notify=alerts.yaml --state=alerts",
            f"watch {source(detector)} --level=evict", f"watch {source(detector)} --level=soon --level=evict --start=now",
            f"watch {source(detector, other)} --level=evict", f"watch {source(detector)} --members --level=evict",
            f"history {control} --level=evict", f"history {control} --level=evict --availability",
            f"tune {control} evict=timeout=3h", f"tune {control} --unset evict", f"tune {control} --what-if evict=timeout=3h"):
        done = attempt(run, f"{line} --timeout=2m")
        assert (done.returncode, done.stdout) == (2, ""), line
        assert 'unknown level "evict": expected one of soon, sure' in done.stderr, line
    for path in "events?", "events?view=members&", "availability?", "history?from=2020-01-01T00:00:00Z&to=2200-01-01T00:00:00Z&":
        with pytest.raises(urllib.error.HTTPError) as refusal:
            urllib.request.urlopen(f"http://{address}/api/v1/{path}level=evict", timeout=120)
        assert (refusal.value.code, "soon, sure" in refusal.value.read().decode()) == (400, True), path


def test_a_watcher_of_a_cluster_is_refused_only_with_a_level_that_it_lacks(run):
    etcd = Etcd(run, 1)
    detector = Detector(run, *LEVELS, "--cluster=shop", etcd.option)
    for way in etcd.option, source(detector):
        watch(run, f"--cluster=shop {way} --level=sure").line("up to date")
        done = attempt(run, f"watch --cluster=shop {way} --level=evict --timeout=2m")
        assert (done.returncode, "expected one of soon, sure" in done.stderr) == (2, True), done.stderr


def test_a_refused_watcher_leaves_its_events_to_the_next_one(run):
    detector = Detector(run, *LEVELS)
    line = f"{source(detector)} --to=suspected --cursor=cursor --exec=env>>pages"
    first = watch(run, f"{line} --level=soon")
    first.line("up to date")
    assert first.stop() == 0
    fail(run, detector, "db/main")
    assert watch(run, f"{line} --level=sono").wait() == 2
    watch(run, f"{line} --level=soon")
    until("the command", lambda: (run.folder / "pages").exists() and "PHI_EVENT_NODE=main" in (run.folder / "pages").read_text())


def test_a_watcher_waits_for_its_detector_and_outlives_the_loss_of_a_level(run):
    detector = Detector(run, *LEVELS, starts=False)
    watcher = watch(run, f"{source(detector)} --level=soon --level=sure")
    mistaken = watch(run, f"{source(detector)} --level=evict")
    watcher.line("no events received")
    detector.start()
    assert mistaken.wait() == 2
    watcher.line("up to date")
    pager = run.start(run.phi, "watch", *source(detector).split(), "--level=sure", "--timeout=20s", "--exec=true")
    pager.line("up to date")
    detector.kill()
    reduced = Detector(run, LEVELS[0])
    watcher.line("the level sure is gone")
    fail(run, reduced, "db/main")
    watcher.line('"node":"main"')
    pager.line("cannot judge")
    reduced.kill()
    detector.start()
    watcher.line("the level sure is back")
    pager.line("watches its nodes again")


def test_the_history_shows_a_level_that_the_detector_had_before(run):
    detector = Detector(run, *LEVELS, "--state=state")
    fail(run, detector, "db/main")
    until("the suspicion", lambda: "suspected" in detector.phi("history", "--level=soon"))
    detector.program.stop()
    entries = [json.loads(line) for line in Detector(run, "--state=state").phi("history", "--level=soon", "--json").splitlines()]
    assert {entry["event"]["level"] for entry in entries} == {"soon"}


def test_a_node_is_selected_by_its_whole_name(run):
    # The headline of 'phi top' names the open incidents of all nodes.
    detector = Detector(run, variables={"PHI_INCIDENTS": "{after: 1h}"})
    for node in "web/web-10", "web/web-1":
        fail(run, detector, node)
    until("both suspicions", lambda: detector.phi("history", "--level=suspect", "--json").count('"to":"suspected"') == 2)
    for selection in "--node=web-1", "web-1", "web/web-1":
        watcher = watch(run, f"{source(detector)} {selection}")
        watcher.line("up to date")
        outputs = [detector.phi(command, selection) for command in ("history", "top", "explain")]
        assert all("web-1" in output and "web/web-10" not in output for output in outputs), outputs
        assert [node["node"] for node in json.loads(detector.phi("status", selection, "--json"))["nodes"]] == ["web-1"]
        assert '"web-1"' in watcher.log() and "web-10" not in watcher.log()
        watcher.kill()


@pytest.mark.parametrize("is_quorum", [False, True])
def test_status_with_watch_prints_one_object_per_line(run, is_quorum):
    detector = Detector(run)
    fail(run, detector, "db/main")
    assert attempt(run, f"beat --to={detector.at['heartbeats']} --once --node=db/well").returncode == 0
    place = source(detector) if is_quorum else f"--control={detector.at['control']}"
    status = run.start(run.phi, "status", *place.split(), "--watch", "--json", "--state=suspected", "--timeout=60s")
    until("two answers", lambda: status.log().count('"node":"main"') and len(status.lines) >= 2, status)
    answer = [json.loads(line) for _, line in status.lines][-1]
    nodes = answer["detectors"][0]["nodes"] if is_quorum else answer["nodes"]
    assert [node["node"] for node in nodes] == ["main"]


@pytest.mark.parametrize(("target", "status"), [
    ("'http://127.0.0.1:1/${TOKEN}'", 2), ("{url: 'http://127.0.0.1:1/', headers: {Authorization: 'Bearer ${TOKEN}'}}", 2),
    ("'http://127.0.0.1:1/$metadata'", 0), ("{node: a, livenessProbe: {exec: {command: [sh, -c, 'test -d ${HOME}']}}}", 0)])
def test_a_variable_in_a_probe_is_refused_unless_a_shell_replaces_it(run, target, status):
    (run.folder / "phi.yaml").write_text(f"probe: [{target}]")
    done = attempt(run, "detect --check-config --config=phi.yaml")
    assert (done.returncode, "does not replace variables" in done.stderr) == (status, bool(status)), done.stderr
