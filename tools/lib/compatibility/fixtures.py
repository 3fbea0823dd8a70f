"""Makes the files that a release stores, for Tests/Fixtures. Its README lists them.

Only `tools/compat --add` runs this. The files need a history, so these scripts take real time.
"""
import gzip
import json
import random
import re
import shutil
import signal
import time
from collections.abc import Callable
from pathlib import Path

from harness import Failure, free_port, until

from . import layouts
from .build import ROOT, Build
from .peers import FAILURE, INTERVAL, LONG, Node, StagedDetector, teach
from .receivers import Receivers
from .scenes import invitations
from .scenes.of_fleets import configured
from .scenes.of_many import Etcd, busy_cluster, joined
from .scenes.of_senders import behind_relay
from .scenes.of_sharing import share
from .stage import Process, Stage
from .upgrades import (
    stored_absences,
    stored_access,
    stored_addresses,
    stored_alerts,
    stored_causes,
    stored_claims,
    stored_cluster,
    stored_groups,
    stored_jobs,
    stored_names,
    stored_nodes,
    stored_reminders,
    stored_senders,
    stored_waits,
)
from .web import ping

FIXTURES = ROOT / "Tests/Fixtures"
LEVELS = "--level suspect=mistakes=1/1m,within=1500ms --level evict=mistakes=1/1h,within=4s"
AGENT = "gossip --cluster shop --group lab --every 100ms"
# Of each pause, in seconds.
YEAR = 365 * 86_400


def pack(source: Path, target: Path) -> None:
    """A file, or each file of a folder. `target` lacks the suffix `.gz`."""
    for file in sorted(source.rglob("*")) if source.is_dir() else [source]:
        if file.is_file() and not file.name.endswith("-shm"):
            packed = Path(f"{target / file.relative_to(source)}.gz")
            packed.parent.mkdir(parents=True, exist_ok=True)
            packed.write_bytes(gzip.compress(file.read_bytes(), mtime=0))


def unpacked(source: Path) -> bytes:
    return gzip.decompress(Path(f"{source}.gz").read_bytes())


def unpack(source: Path, target: Path) -> None:
    """A folder, for its owner alone: some have keys."""
    for packed in source.rglob("*.gz"):
        file = target / packed.relative_to(source).with_suffix("")
        file.parent.mkdir(0o700, parents=True, exist_ok=True)
        file.touch(0o600)
        file.write_bytes(gzip.decompress(packed.read_bytes()))


def unpack_state(source: Path, stage: Stage) -> None:
    """As after an upgrade in place. With the file `origin`, a detector would notice the copy, and begin a new event log."""
    unpack(source, stage.folder / "state")
    (stage.folder / "state/origin").unlink(missing_ok=True)


def preset_scope(stage: Stage) -> None:
    """Keeps the name of the host out of a fixture: a detector that finds no scope of alerts makes one from that name."""
    (stage.folder / "state").mkdir(0o700)
    (stage.folder / "state/scope").write_text("mon-1-3fa94c07d2\n")


def service(stage: Stage, options: str) -> StagedDetector:
    (stage.folder / "phi.yaml").write_text("hold: {share: 0.5, min_excess: 3, max_duration: 4s}\ndamping: {flaps: 2, within: 10m, quiet_period: 3s}\n")
    return StagedDetector(stage, f"detect --config phi.yaml {LEVELS} {options}")


def beat(detector: StagedDetector, node: str) -> Process:
    return detector.stage.start(f"beat --to {detector.heartbeats} --group lab --node {node} --label zone=a --every 200ms")


def swarm(detector: StagedDetector, group: str, options: str) -> Process:
    return detector.stage.start(f"swarm --to {detector.heartbeats} --group {group} --every 200ms {options}")


def state(stage: Stage, target: Path) -> None:
    """Nodes join, are tuned, paused, suspected, trusted again, restarted, leave, and are forgotten."""
    preset_scope(stage)
    detector = service(stage, "--state state")
    swarm(detector, "edge", "--nodes 2 --jitter 20ms --seed 3 --for 5m")
    beats = {node: beat(detector, node) for node in ("dead", "resting", "gone", "back", "unwanted", "again")}
    time.sleep(5)
    for node in ("gone", "again"):
        beats[node].stop()
    for node in ("dead", "unwanted"):  # one after the other, so that none is held
        beats[node].kill()
        time.sleep(2.5)
    beat(detector, "again")
    beats["back"].send_signal(signal.SIGSTOP)
    time.sleep(3)
    beats["back"].send_signal(signal.SIGCONT)
    time.sleep(11)  # a pass over all learned states
    watch = stage.start(f"watch --json --start beginning {detector.watching}")
    watch.json_line(node="dead", to="suspected")
    nodes = [node for node in detector.ask("nodes")["nodes"] if node["node"] != "unwanted"]
    (stage.folder / "status").write_text(json.dumps({"nodes": nodes}))
    # The changes come last, so that a killed service has them only in its journal.
    detector.ask("tune", level="evict", policy="phi=9")
    detector.ask("tune", level="suspect", policy="phi=5", group="edge")
    detector.ask("tune", level="suspect", policy="price=2000", node="lab/dead")
    detector.ask("pause", node="lab/resting", seconds=YEAR, reason="new disk")
    detector.ask("pause", group="edge", seconds=YEAR, reason="new rack", until_heard=True)
    detector.ask("forget", node="lab/unwanted")
    detector.logged(node="unwanted", to="forgotten", level="evict")
    if target.name == "backup":
        stage.run(f"backup backup {detector.asking}")
    if target.name == "killed":
        detector.kill()
        if not (stage.folder / "state/phi.sqlite-events").stat().st_size:
            raise Failure("the killed service left an empty journal: try again")
    else:
        detector.program.stop()
    time.sleep(0.5)
    watch.stop()
    pack(stage.folder / ("backup" if target.name == "backup" else "state"), target)
    pack(watch.output, target.with_suffix(".events"))
    pack(stage.folder / "status", target.with_suffix(".status"))


def recording(stage: Stage, target: Path) -> None:
    """As `state`, and many nodes fall silent at once."""
    detector = service(stage, "--record recording")
    swarm(detector, "edge", "--nodes 3 --jitter 20ms --crash 1 --seed 4 --loss 0.02 --for 16s")
    rack, lone = swarm(detector, "rack", "--nodes 6 --seed 5 --for 5m"), beat(detector, "lone")
    time.sleep(8)
    detector.ask("tune", level="suspect", policy="phi=3", group="edge")
    detector.ask("pause", node="lab/lone", seconds=4, reason="new kernel")
    lone.send_signal(signal.SIGSTOP)
    time.sleep(3)
    detector.ask("record", on=False)
    detector.ask("record", on=True)  # the second file begins with a checkpoint of nodes
    rack.send_signal(signal.SIGSTOP)
    time.sleep(3)
    rack.send_signal(signal.SIGCONT)
    lone.send_signal(signal.SIGCONT)
    time.sleep(5)
    detector.ask("forget", node="lab/lone")
    detector.program.send_signal(signal.SIGHUP)  # records the rules
    time.sleep(2)
    detector.program.stop()
    pack(stage.folder / "recording", target)
    (stage.folder / "report").write_text(stage.run("replay recording --json --events events --deadlines deadlines"))
    stage.run("record --csv trace recording")
    for name in ("report", "events", "deadlines", "trace"):
        pack(stage.folder / name, target.with_suffix(f".{name}"))


def baselines(stage: Stage, target: Path) -> None:
    """For each baseline detector, a recording that begins with a checkpoint of its learned state."""
    known = stage.attempt("detect --check-config --detector none").stderr.partition("adaptive, ")[2].splitlines()[0]
    for name in re.findall(r"[\w-]+", known):
        detector = StagedDetector(stage, f"detect --detector {name} --record {name}", name)
        node = Node("lab/up", detector)
        for _ in range(2):
            detector.ask("record", on=False)
            detector.ask("record", on=True)
            for _ in range(15):
                time.sleep(INTERVAL)
                node.send()
        detector.program.stop()
        pack(max((stage.folder / name).iterdir()), target / f"{name}.phirec")


def keys(stage: Stage, target: Path) -> None:
    stage.run("keygen --init keys")
    with (stage.folder / "keys/roles/tokens").open("a") as tokens:
        tokens.write(stage.run("keygen --token reader"))
    shutil.move(stage.folder / "reader.token", stage.folder / "keys")
    (stage.folder / "keys/phi.yaml").unlink()  # it has the paths of this machine
    pack(stage.folder / "keys", target)


def cursor(stage: Stage, target: Path) -> None:
    """Of a watcher of the log in `stopped`. It was killed while one hook ran, and after later ones had ended."""
    unpack_state(target.with_name("stopped"), stage)
    detector = StagedDetector(stage, f"detect {LEVELS} --state state --retention 100000d")
    hook = 'case $PHI_EVENT_NODE in dead) while [ -e cursor ]; do sleep 1; done;; esac'
    watch = stage.start(f"watch --start beginning --to learning --level suspect --cursor cursor --exec '{hook}' {detector.watching}")
    file = stage.folder / "cursor"
    until("a running hook", lambda: file.exists() and len(json.loads(file.read_text())["started"]) == 1)
    time.sleep(3)
    watch.kill()
    watch.wait()
    pack(file, target)


def etcd(stage: Stage, target: Path) -> None:
    """What a cluster leaves in etcd when its detectors are gone."""
    server = Etcd(stage)
    detector = busy_cluster(stage, server)
    cause_notices(detector, server)
    detector.kill()
    (stage.folder / "values").write_text(json.dumps(server.values(lasting=True), indent=0))
    pack(stage.folder / "values", target)


def cause_notices(detector: StagedDetector, server: Etcd) -> None:
    """A node restarts, a node gets new labels, and a job fails twice. Then a mass silence begins, and is still held at the end."""
    def wait_for(key: str, text: str) -> None:
        until(f"{text} in the key {key}", lambda: any(
            name.startswith(f"/phi/shop/{key}") and f'"{text}"' in value for name, value in server.values().items()))

    again = Node("lab/again", detector)
    moved = Node("lab/moved", detector)
    teach(detector, 5, again, moved)
    wait_for("nodes/lab/again", "trusted")
    again.incarnation += 1
    teach(detector, 15, again)
    wait_for("verdicts/-/restarted/", "restarted")
    moved.send(LONG | FAILURE)
    wait_for("nodes/lab/moved", "suspected")
    moved.send(LONG | FAILURE, labels=b'{"zone":"b"}')
    wait_for("verdicts/-/node/", "relabelled")
    ping(detector, "/beat/jobs/nightly?every=1d")
    wait_for("nodes/jobs/nightly", "trusted")
    ping(detector, "/beat/jobs/nightly/3", "disk full")
    wait_for("nodes/jobs/nightly", "suspected")
    ping(detector, "/beat/jobs/nightly/4", "no route to host")
    wait_for("verdicts/-/node/", "run-failed")
    wait_for("verdicts/-/node/", "forgotten")
    teach(detector, 50, *(Node(f"hasty/n{number}", detector) for number in range(6)))
    wait_for("hold/", "begins")


def shared_records(stage: Stage, target: Path) -> None:
    """What a cluster with an open alert shares in etcd. The state folder of its detector becomes the fixture `cluster-member`."""
    preset_scope(stage)
    server = Etcd(stage)
    receivers = Receivers(stage)
    detector = share(stage, server, receivers, pause_seconds=YEAR)
    time.sleep(6)  # the acknowledgement of the alert reaches etcd in the background
    events = detector.ask("events", prefix="cluster/e1/suspect/")["events"]
    detector.program.stop()
    (stage.folder / "values").write_text(json.dumps(server.values(lasting=True), indent=0))
    (stage.folder / "events").write_text("".join(f"{json.dumps(event)}\n" for event in events))
    (stage.folder / "requests").write_text(json.dumps(receivers.requests, indent=0))
    pack(stage.folder / "values", target)
    for name in ("events", "requests"):
        pack(stage.folder / name, target.with_suffix(f".{name}"))
    pack(stage.folder / "state", target.with_name("cluster-member"))


def invited(stage: Stage, target: Path) -> None:
    """The keys of a detector with `listen`, and the files of the users who have joined it."""
    StagedDetector(stage, f"detect --state state --listen {invitations.free_address()}")
    invitations.join_all(stage)
    for name in ("state/keys", "homes"):
        pack(stage.folder / name, target / name)


def alerts(stage: Stage, target: Path) -> None:
    """The state folder or backup of a sender that has open alerts at each kind of receiver, and the requests that opened them."""
    preset_scope(stage)
    backup = "backup" if target.name == "alerts-backup" else None
    requests = stored_alerts.open_alerts(stage, by_watcher=target.name == "watcher-alerts", backup=backup)
    (stage.folder / "requests").write_text(json.dumps(requests, indent=0))
    pack(stage.folder / (backup or "state"), target)
    pack(stage.folder / "requests", target.with_suffix(".requests"))


def jobs(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_jobs.run_jobs(stage)
    pack(stage.folder / "state", target)


def groups(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_groups.run_groups(stage)
    for name in ("state", "recording"):
        pack(stage.folder / name, target / name)


def access(stage: Stage, target: Path) -> None:
    """The backup of the same detector becomes the fixture `access-backup`."""
    preset_scope(stage)
    stored_access.admit_and_revoke(stage)
    for name in ("state", "homes", "reader.token", "former-publishers"):
        pack(stage.folder / name, target / name)
    pack(stage.folder / "backup", target.with_name("access-backup"))


def shared_pings(stage: Stage, target: Path) -> None:
    """The detector's state folder becomes the fixture `waiting-pings`, and its backup becomes `cluster-backup`."""
    preset_scope(stage)
    stored_cluster.run_cluster(stage)
    for name in ("values", "requests", "reader.token"):
        pack(stage.folder / name, target / name)
    pack(stage.folder / "state", target.with_name("waiting-pings"))
    pack(stage.folder / "backup", target.with_name("cluster-backup"))


def nodes(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_nodes.run_nodes(stage)
    for name in ("state", "recording"):
        pack(stage.folder / name, target / name)


def reminders(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_reminders.remind(stage)
    for name in ("state", "requests"):
        pack(stage.folder / name, target / name)


def working_relay(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_senders.run_working_relay(stage)
    pack(stage.folder / "state", target)


def silent_relay(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_senders.run_silent_relay(stage)
    for name in ("state", "recording", "requests"):
        pack(stage.folder / name, target / name)


def targets(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_senders.run_targets(stage)
    pack(stage.folder / "state", target)


def claims(stage: Stage, target: Path) -> None:
    stored_claims.run_claim(stage, stored_claims.OPTIONS[target.name])
    pack(stage.folder / "values", target / "values")


def pack_values(stage: Stage, server: Etcd, target: Path) -> None:
    """The keys in etcd that outlast their detectors."""
    (stage.folder / "values").write_text(json.dumps(server.values(lasting=True), indent=0))
    pack(stage.folder / "values", target / "values")


def pack_first_event(detector: StagedDetector, target: Path) -> None:
    """Its time tells the age of a fixture."""
    file = detector.stage.folder / "events"
    file.write_text(json.dumps(detector.ask("events", limit=1)["events"][0]) + "\n")
    pack(file, target / "events")


def url_names(stage: Stage, target: Path) -> None:
    """The backup of the same detector becomes the fixture `url-names-backup`."""
    preset_scope(stage)
    detector = configured(stage, stored_names.first_list(stage), "--state state")
    stored_names.wait_for_names(detector)
    stage.run(f"backup backup {detector.asking}")
    detector.program.stop()
    pack(stage.folder / "state", target)
    pack(stage.folder / "backup", target.with_name("url-names-backup"))


def shared_names(stage: Stage, target: Path) -> None:
    server = Etcd(stage)
    detector = joined(configured(stage, stored_names.first_list(stage), server.as_member))
    stored_names.wait_for_names(detector)
    until("the names in etcd", lambda: "/phi/shop/target-names" in server.values())
    detector.kill()
    pack_values(stage, server, target)


def waits(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    detector = configured(stage, stored_waits.SETTINGS, "--state state")
    stored_waits.cause_waits(detector, pause_seconds=YEAR)
    pack_first_event(detector, target)
    detector.program.stop()
    pack(stage.folder / "state", target / "state")


def shared_waits(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    server = Etcd(stage)
    detector = joined(configured(stage, stored_waits.SETTINGS, f"--state state {server.as_member}"))
    stored_waits.cause_waits(detector, pause_seconds=YEAR)
    pack_first_event(detector, target)
    detector.program.stop()
    pack_values(stage, server, target)


def heard_again(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_waits.run_heard_again(stage)
    for name in ("state", "recording"):
        pack(stage.folder / name, target / name)


def proxy(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_causes.run_proxy(stage)
    for name in ("state", "requests"):
        pack(stage.folder / name, target / name)


def shared_relay(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    server = Etcd(stage)
    detector = joined(behind_relay(stage, {}, f"--state state {server.as_member}"))
    stored_causes.silence_relay(detector, server)
    time.sleep(6)  # the incident reaches etcd in the background
    detector.kill()
    pack_values(stage, server, target)


def ended_claims(stage: Stage, target: Path) -> None:
    stored_claims.end_claim(stage)
    pack(stage.folder / "values", target / "values")


def stops(stage: Stage, target: Path) -> None:
    """The backup of the same detector becomes the fixture `stops-backup`."""
    preset_scope(stage)
    detector = configured(stage, stored_absences.STOPS, "--state state")
    stored_absences.cause_stops(detector)
    stage.run(f"backup backup {detector.asking}")
    detector.program.stop()
    pack(stage.folder / "state", target)
    pack(stage.folder / "backup", target.with_name("stops-backup"))


def shared_stops(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    server = Etcd(stage)
    detector = joined(configured(stage, stored_absences.STOPS, f"--state state {server.as_member}"))
    stored_absences.cause_stops(detector)
    detector.kill()
    pack_values(stage, server, target)


def loops(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_absences.run_loops(stage)
    for name in ("state", "incidents"):
        pack(stage.folder / name, target / name)


def restarts(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_absences.run_restarts(stage)
    pack(stage.folder / "state", target)


def displaced(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    stored_absences.run_displaced(stage)
    for name in ("state", "recording"):
        pack(stage.folder / name, target / name)


def away(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    detector = configured(stage, stored_absences.paused_settings("db"), "--state state")
    stored_absences.cause_absences(detector, pause_seconds=YEAR)
    pack_first_event(detector, target)
    detector.program.stop()
    pack(stage.folder / "state", target / "state")


def shared_away(stage: Stage, target: Path) -> None:
    preset_scope(stage)
    server = Etcd(stage)
    detector = joined(configured(stage, stored_absences.paused_settings("db"), f"--state state {server.as_member}"))
    stored_absences.cause_absences(detector, pause_seconds=YEAR)
    pack_first_event(detector, target)
    detector.kill()
    pack_values(stage, server, target)


def same_addresses(stage: Stage, target: Path) -> None:
    address = invitations.free_address()
    stored_addresses.open_alerts(stage, address)
    for file in stage.folder.glob("state-home/phi/*/scope"):
        file.unlink()  # it has the name of this machine, and the settings state another scope
    (stage.folder / "address").write_text(address)
    for name in ("state-home", "address"):
        pack(stage.folder / name, target / name)


def key_backup(stage: Stage, target: Path) -> None:
    """Of a detector that has a key, and no `listen`."""
    preset_scope(stage)
    stage.run("keygen --init keys")
    detector = StagedDetector(stage, "detect --key keys/detector.key --roles keys/roles --state state")
    stage.run(f"backup backup {detector.asking}", PHI_KEY="keys/operator.key", PHI_SERVER_KEY="keys/detector.pub")
    pack(stage.folder / "backup", target / "backup")


def members(stage: Stage, target: Path) -> None:
    """The addresses that a gossip agent has saved of another one."""
    # A later run calls the saved address. No other test listens on that host.
    first, second = (f"tcp://{host}:{free_port()}" for host in ("127.0.0.1", "127.0.0.77"))
    one = StagedDetector(stage, f"{AGENT} --node one --bind {first} --state state", "one")
    StagedDetector(stage, f"{AGENT} --node two --bind {second} --join {first}", "two")
    one.logged(node="two", to="trusted")
    until("the saved members", lambda: any(second.encode() in file.read_bytes() for file in (stage.folder / "state").glob("members.*")))
    one.program.stop()
    for file in (stage.folder / "state").glob("members.*"):
        pack(file, target / file.name)


def profile(stage: Stage, target: Path) -> None:
    write_trace(stage, "trace.csv", 1500)
    stage.run("fit trace.csv --name mine --output profile")
    pack(stage.folder / "profile", target)


def golden(stage: Stage, target: Path) -> None:
    """The golden files of the release's unit tests."""
    for layout in layouts.GOLDEN_FILES:
        for file in layouts.golden_files(stage.build.source, layout):
            pack(file, target / file.name)


def write_trace(stage: Stage, name: str, heartbeats: int) -> None:
    """One heartbeat a second, with random delays and losses. Equal names give equal traces."""
    chance = random.Random(name)
    rows = [
        f"n,{number},{number * 10**9},{number * 10**9 + int(chance.random() ** 4 * 10**8)}\n"
        for number in range(heartbeats) if chance.random() > 0.01]
    (stage.folder / name).write_text("node,seq,sent_ns,arrival_ns\n" + "".join(rows))


MAKERS: dict[str, Callable[[Stage, Path], None]] = {
    "stopped": state, "killed": state, "recording": recording, "baselines": baselines,
    "profile": profile, "security": keys, "cursor": cursor, "etcd": etcd,
    "golden": golden, "alerts": alerts, "watcher-alerts": alerts, "members": members,
    "backup": state, "alerts-backup": alerts, "jobs": jobs,
    "invitations": invited, "shared-records": shared_records,
    "groups": groups, "access": access, "shared-pings": shared_pings,
    "nodes": nodes, "reminders": reminders,
    "working-relay": working_relay, "silent-relay": silent_relay, "targets": targets, "claims": claims,
    "named-claims": claims, "heard-again": heard_again, "proxy": proxy,
    "url-names": url_names, "shared-names": shared_names,
    "waits": waits, "shared-waits": shared_waits, "shared-relay": shared_relay,
    "ended-claims": ended_claims, "stops": stops, "shared-stops": shared_stops, "loops": loops, "restarts": restarts,
    "displaced": displaced, "away": away, "shared-away": shared_away, "same-addresses": same_addresses, "key-backup": key_backup,
}


def make(build: Build, folder: Path) -> None:
    """Files that exist stay as they are: tests pin them."""
    for name, maker in MAKERS.items():
        if not (folder / name).exists() and not (folder / f"{name}.gz").exists():
            with Stage(build) as stage:
                try:
                    maker(stage, folder / name)
                except BaseException:
                    shutil.rmtree(folder / name, ignore_errors=True)
                    raise
