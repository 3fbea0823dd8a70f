"""What a program finds in the files that a release stored. The release found the same."""
import hashlib
import json
import shutil
import time
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

from harness import free_port, until

from .facts import Facts
from .fixtures import AGENT, LEVELS, YEAR, unpack, unpack_state, unpacked
from .peers import Node, StagedDetector, introduce, teach
from .receivers import Receivers
from .scenes import invitations
from .scenes.of_fleets import configured
from .scenes.of_many import Etcd, joined, member
from .scenes.of_senders import behind_relay
from .scenes.of_sharing import alerting_member
from .stage import Stage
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
from .upgrades.stored_waits import PAUSE, STALL

NODE_FIELDS = ("key", "labels", "incarnation", "sequence", "samples", "expected_seconds", "lost", "life", "restarts")
EVENT_FIELDS = ("kind", "group", "node", "level", "from", "to", "at")
NOTICE_FIELDS = ("kind", "group", "node", "labels", "reason", "at")


def digest(rows: Iterable[object]) -> str:
    lines = [json.dumps(row, sort_keys=True) for row in rows]
    return f"{len(lines)} with the digest {hashlib.sha256(''.join(lines).encode()).hexdigest()[:12]}"


def published(folder: Path) -> list[Any]:
    """The events of the service that wrote a fixture. They are in its folder, or beside it."""
    file = folder / "events" if (folder / "events.gz").exists() else folder.with_suffix(".events")
    return [json.loads(line) for line in unpacked(file).splitlines()]


def written_at(folder: Path) -> float:
    return datetime.fromisoformat(published(folder)[0]["at"][:19] + "+00:00").timestamp()


def has_pauses(fixture: Path) -> bool:
    return time.time() < written_at(fixture) + YEAR - 86_400


def has_stalls(fixture: Path) -> bool:
    return 0 <= time.time() - written_at(fixture) < 29 * 86_400


def still_due(promised: Facts, fixtures: Path) -> Facts:
    """A pause lasts a year at most, and a stall counts for 30 days. After that, only tests with a set clock can show them."""
    def is_due(section: str, thing: str) -> bool:
        if thing.startswith(PAUSE):
            return has_pauses(fixtures / section)
        return not thing.startswith(STALL) or has_stalls(fixtures / section)
    return {key: value for key, value in promised.items() if is_due(*key)}


def with_labels_of_events(promised: Facts, fixtures: Path) -> Facts:
    """A node must have the labels of its last event. Releases up to 0.5.0 lost them when a new event log began."""
    corrected = dict(promised)
    for section in ("killed", "backup"):
        if (section, "nodes") not in promised:
            continue
        labels = {f"{event['group']}/{event['node']}": event.get("labels", {}) for event in published(fixtures / section) if event["kind"] == "transition"}
        for name in json.loads(promised[section, "nodes"]):
            corrected[section, f"labels of {name}"] = json.dumps(labels[name], sort_keys=True)
    return corrected


def without_adaptive_deadlines(promised: Facts) -> Facts:
    """A replay applies the present model, which each release may improve. The deadlines of the baselines must stay."""
    return {(section, thing): value for (section, thing), value in promised.items() if section != "recording" or not thing.startswith("deadlines")}


def install(stage: Stage, fixture: Path) -> None:
    """Makes the stage's state folder from a stored state folder, or from a backup."""
    if fixture.is_dir():
        unpack_state(fixture, stage)
    else:
        (stage.folder / "backup").write_bytes(unpacked(fixture))
        stage.run("restore backup --state state")


def prepare_state(stage: Stage, folder: Path) -> str:
    """Returns the command that opens the state, with limits that keep the files from growing too old."""
    install(stage, folder)
    if folder.name == "killed":
        # A new log then begins, as after a reboot. So the results are the same on the machine that wrote the files.
        (stage.folder / "state/complete").unlink()
    (stage.folder / "phi.yaml").write_text("retention: 100000d\nlimits: {history: 100000d}\n")
    return f"detect --config phi.yaml {LEVELS} --state state"


def reopened(stage: Stage, folder: Path) -> StagedDetector:
    return StagedDetector(stage, prepare_state(stage, folder))


def state(stage: Stage, folder: Path) -> dict[str, object]:
    return find_state(reopened(stage, folder), folder)


def find_state(detector: StagedDetector, folder: Path) -> dict[str, object]:
    events, nodes = published(folder), detector.ask("nodes")["nodes"]
    found: dict[str, object] = {"nodes": sorted(f"{node['group']}/{node['node']}" for node in nodes)}
    for node in nodes:
        name = f"{node['group']}/{node['node']}"
        found |= {f"{field} of {name}": node[field] for field in NODE_FIELDS if field in node}
        if pause := detector.ask("explain", node=name).get("pause"):
            days = round((time.time() + pause["seconds_left"] - written_at(folder)) / 86_400)
            found[PAUSE + name] = f"{days} days: {pause['reason']}"
    for override in detector.ask("tune")["overrides"]:
        found[f"policy of {override['level']} from {override['origin']}"] = override["policy"]
    past = list(history(detector))
    found["history"] = digest(old for old in events if any(contains(new, old) for new in past))
    teach(detector, 0, Node("edge/newcomer", detector))
    if pause := detector.ask("explain", node="edge/newcomer").get("pause"):
        found[PAUSE + "a new node"] = pause["reason"]
    if folder.name == "stopped":
        log = detector.ask("events", limit=len(events))
        # Later versions may add keys to old events.
        kept = [old for old, new in zip(events, log["events"], strict=False) if contains(new, old)]
        found |= {"epoch": log["epoch"], "events": digest(kept)}
    if folder.name == "backup":
        found["begins a new epoch"] = detector.ask("status")["epoch"] != events[0]["epoch"]
    # Damage is reported, and the detector goes on without what it lost.
    found["damage"] = [
        line["message"] for line in map(json.loads, detector.program.log().splitlines())
        if any(word in line["message"] for word in ("damaged", "dropped", "cannot read", "cannot be read"))]
    return found


def history(detector: StagedDetector) -> Iterator[Any]:
    page: Any = {}
    while page is not None:
        answer = detector.ask("history", **page)
        yield from (entry["event"] for entry in answer["entries"] if "event" in entry)
        page = answer.get("next")


def contains(new: Any, old: Any) -> bool:
    if isinstance(new, dict) and isinstance(old, dict):
        return all(key in new and contains(new[key], value) for key, value in old.items())
    return bool(new == old)


def replayed(stage: Stage, path: str) -> dict[str, object]:
    done = stage.attempt(f"replay {path} --events events --deadlines deadlines")
    if done.returncode:
        return {"replay": f"status {done.returncode}: {done.stderr.strip()}"}
    rows = [row.split(",") for row in (stage.folder / "deadlines").read_text().splitlines()]
    events = [
        [event.get(field) for field in EVENT_FIELDS]
        for event in map(json.loads, (stage.folder / "events").read_text().splitlines()) if event["kind"] == "transition"]
    return {
        "replay": "whole", "arrivals": digest(row[:3] for row in rows), "deadlines": digest(rows), "verdicts": digest(events),
        "first heartbeats and goodbyes": digest(event[:4] + event[5:] for event in events if event[5] in ("learning", "left"))}


def recording(stage: Stage, folder: Path) -> dict[str, object]:
    """Alone, the last file begins with its checkpoint, which a replay of all files does not need."""
    unpack(folder, stage.folder / "recording")
    found = replayed(stage, "recording")
    found |= {f"{thing} from the checkpoint": value for thing, value in replayed(stage, str(max((stage.folder / "recording").iterdir()))).items()}
    rows = [row.split(",") for row in stage.run("record --csv - recording").splitlines()]
    return found | {"exported trace": digest(row[:2] + row[3:] for row in rows)}


def baselines(stage: Stage, folder: Path) -> dict[str, object]:
    unpack(folder, stage.folder / "baselines")
    return {
        file.stem: (found := replayed(stage, str(file))).get("deadlines", found["replay"])
        for file in (stage.folder / "baselines").iterdir()}


def profile(stage: Stage, file: Path) -> dict[str, object]:
    (stage.folder / "profile.json").write_bytes(unpacked(file))
    done = stage.attempt("detect --check-config --profile profile.json")
    return {"errors": done.stderr if done.returncode else ""}


def keys(stage: Stage, folder: Path) -> dict[str, object]:
    """Each role, with its key from a variable."""
    unpack(folder, stage.folder / "keys")
    detector = StagedDetector(stage, "detect --key keys/detector.key --roles keys/roles", serves=True)
    client = {"PHI_KEY": "keys/operator.key", "PHI_SERVER_KEY": "keys/detector.pub"}
    stage.start(f"beat --group lab --node up --to {detector.heartbeats}", **client | {"PHI_KEY": "keys/publisher.key"})
    event = stage.start(f"watch --json {detector.watching}", **client).json_line(node="up")
    status = json.loads(stage.run(f"status --json {detector.asking}", **client))["service"]
    with detector.http("/metrics", Authorization=f"Bearer {unpacked(folder / 'reader.token').decode().strip()}") as response:
        return {
            "published node": event["node"], "key of the detector": status["security"]["key"], "status with the token": response.status,
            "fingerprint": stage.run("key fingerprint keys/operator.pub").strip()}


def cursor(stage: Stage, file: Path) -> dict[str, object]:
    """The watcher repeats the hook that was interrupted, and no other."""
    detector = reopened(stage, file.with_name("stopped"))
    (stage.folder / "cursor").write_bytes(unpacked(file))
    teach(detector, 0, Node("lab/last", detector))
    hook = 'echo "{\\"node\\":\\"$PHI_EVENT_NODE\\",\\"id\\":\\"$PHI_EVENT_ID\\",\\"attempt\\":$PHI_EVENT_ATTEMPT}"'
    watch = stage.start(f"watch --to learning --level suspect --jobs 1 --cursor cursor --exec '{hook}' {detector.watching}")
    for node in ("dead", "last"):
        watch.json_line(in_log=True, node=node)
    watch.stop()
    runs = [json.loads(line) for line in watch.whole_log().splitlines() if line.startswith("{")]
    written = json.loads((stage.folder / "cursor").read_text())
    return {"hooks": [run for run in runs if run["node"] != "last"]} | {f"written key {key}": True for key in written}


def etcd(stage: Stage, file: Path) -> dict[str, object]:
    """A reader finds the verdicts, and a detector joins the cluster and continues its lives."""
    server, values = Etcd(stage), json.loads(unpacked(file))
    server.fill(values)
    event = stage.start(f"watch --json {server.options}").json_line(node="down", level="evict")
    found = notices(stage, server, values)
    detector = member(stage, server)
    until("the end of the stored hold", lambda: not any(key.startswith("/phi/shop/hold/") for key in server.values()))
    introduce(detector, Node("lab/last", detector))
    node = json.loads(until("a new node", lambda: server.values().get("/phi/shop/nodes/lab/last")))
    record = json.loads(server.values()["/phi/shop/cluster"])
    return found | {
        "verdict": [event[field] for field in EVENT_FIELDS], "life of a new node": node["life"], "id": record["id"], "epoch": record["epoch"]}


def notices(stage: Stage, server: Etcd, values: dict[str, str]) -> dict[str, object]:
    """What a reader of the cluster's whole feed makes of the stored notices."""
    codes = {json.loads(value)["code"] for key, value in values.items() if key.startswith("/phi/shop/verdicts/-/")}
    watch = stage.start(f"watch --json --start beginning {server.options}")
    found: dict[str, object] = {}
    for code in codes:
        notice = watch.json_line(code=code)
        found[f"notice {code}"] = [notice.get(field) for field in NOTICE_FIELDS]
    return found


def rejoined(stage: Stage, records: Path) -> tuple[StagedDetector, dict[str, object]]:
    """A detector finds what its cluster has shared, and ends the cluster's open alert when the node is back."""
    server = Etcd(stage)
    server.fill(json.loads(unpacked(records)))
    receivers = Receivers(stage, json.loads(unpacked(records.with_suffix(".requests"))))
    detector = alerting_member(stage, server, receivers)
    found: dict[str, object] = {"invitations": until("the invitation", lambda: invitations.listed(stage))}

    def tunings() -> list[Any]:
        return [override for override in detector.ask("tune")["overrides"] if override["origin"].startswith("tune")]
    until("two tunings", lambda: len(tunings()) == 2)
    for override in tunings():
        found[f"policy of {override['level']} from {override['origin']}"] = override["policy"]
    job = until("the job", lambda: detector.request("explain", node="jobs/nightly").get("ok", {}).get("job"))
    found |= {f"{thing} of the job": value for thing, value in stored_jobs.lasting_facts(job).items()}
    found["open incidents"] = until("the incident", lambda: [
        incident["id"] for incident in detector.ask("incidents")["open"] if incident["subject"] == "lab/failed"])
    node = Node("lab/failed", detector)

    def is_ended() -> bool:
        node.send()
        return "lab/failed" not in receivers.open_at_pagerduty()
    until("the end of the alert", is_ended)
    return detector, found


def shared_records(stage: Stage, file: Path) -> dict[str, object]:
    """A new detector has only what is in etcd."""
    detector, found = rejoined(stage, file)
    teach(detector, 0, Node("db/resting", detector))
    if has_pauses(file):
        pause = until("the pause", lambda: detector.ask("explain", node="db/resting").get("pause"))
        found[PAUSE + "db/resting"] = pause["reason"]
    return found


def cluster_member(stage: Stage, folder: Path) -> dict[str, object]:
    """An upgraded detector also has the cluster's history in its state folder."""
    install(stage, folder)
    records = folder.with_name("shared-records")
    detector, found = rejoined(stage, records)
    past = list(history(detector))
    found["history"] = digest(old for old in published(records) if any(contains(new, old) for new in past))
    return found


def invited(stage: Stage, folder: Path) -> dict[str, object]:
    """The users who joined keep their rights."""
    unpack(folder, stage.folder)
    address = invitations.move_homes(stage)
    detector = StagedDetector(stage, f"detect --state state --listen {address}")
    return invitations.rights(detector) | {"invitations": invitations.listed(stage)}


def alerts(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder)
    requests = json.loads(unpacked(folder.with_suffix(".requests")))
    return stored_alerts.end_alerts(stage, requests, by_watcher=folder.name == "watcher-alerts")


def jobs(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder)
    return stored_jobs.find_jobs(stage)


def groups(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder / "state")
    unpack(folder / "recording", stage.folder / "recording")
    return stored_groups.find_groups(stage)


def access(stage: Stage, folder: Path) -> dict[str, object]:
    unpack(folder, stage.folder)
    (stage.folder / "state/origin").unlink()
    return stored_access.find_access(stage)


def access_backup(stage: Stage, file: Path) -> dict[str, object]:
    """The backup alone moves the installation. Its users keep their files."""
    unpack(file.with_name("access"), stage.folder)
    shutil.rmtree(stage.folder / "state")
    install(stage, file)
    return stored_access.find_access(stage)


def shared_pings(stage: Stage, folder: Path, last_output: str = stored_cluster.LAST_IN_ETCD) -> dict[str, object]:
    """A new detector has only what is in etcd."""
    unpack(folder, stage.folder)
    return stored_cluster.find_cluster(stage, json.loads(unpacked(folder / "values")), last_output)


def waiting_pings(stage: Stage, folder: Path) -> dict[str, object]:
    """An upgraded detector also has pings that it could not write to etcd."""
    install(stage, folder)
    return shared_pings(stage, folder.with_name("shared-pings"), stored_cluster.WAITING)


def cluster_backup(stage: Stage, file: Path) -> dict[str, object]:
    """A restored detector finds an empty etcd."""
    install(stage, file)
    unpack(file.with_name("shared-pings"), stage.folder)
    return stored_cluster.find_cluster(stage, {}, stored_cluster.LAST_IN_ETCD)


def nodes_without_events(stage: Stage, folder: Path) -> dict[str, object]:
    """The folder keeps the file `origin`, so the detector notices the copy, and begins a new event log."""
    unpack(folder, stage.folder)
    return stored_nodes.find_nodes(stage) | {"replay": replayed(stage, "recording")["replay"]}


def reminders(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder / "state")
    return stored_reminders.continue_reminders(stage, json.loads(unpacked(folder / "requests")))


def working_relay(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder)
    return stored_senders.find_working_relay(stage)


def silent_relay(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder / "state")
    unpack(folder / "recording", stage.folder / "recording")
    return stored_senders.find_silent_relay(stage, json.loads(unpacked(folder / "requests")))


def targets(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder)
    return stored_senders.find_targets(stage)


def claims(stage: Stage, folder: Path) -> dict[str, object]:
    return stored_claims.find_claim(stage, json.loads(unpacked(folder / "values")), stored_claims.OPTIONS[folder.name])


def filled_etcd(stage: Stage, folder: Path) -> Etcd:
    server = Etcd(stage)
    server.fill(json.loads(unpacked(folder / "values")))
    return server


def continuing(stage: Stage, fixture: Path, settings: dict[str, object]) -> StagedDetector:
    """A detector with the stored state, or a new detector of a cluster that has only the keys of a fixture `shared-*`."""
    if fixture.name.startswith("shared-"):
        return joined(configured(stage, settings, filled_etcd(stage, fixture).as_member))
    install(stage, fixture / "state" if (fixture / "state").exists() else fixture)
    return configured(stage, settings, "--state state")


def url_names(stage: Stage, fixture: Path) -> dict[str, object]:
    return stored_names.find_names(continuing(stage, fixture, stored_names.second_list(stage)))


def waits(stage: Stage, fixture: Path) -> dict[str, object]:
    detector = continuing(stage, fixture, stored_waits.SETTINGS)
    found: dict[str, object] = {}
    if has_pauses(fixture):
        found |= stored_waits.find_pauses(detector)
    if has_stalls(fixture):
        found |= stored_waits.find_stall(detector)
    return found


def heard_again(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder / "state")
    unpack(folder / "recording", stage.folder / "recording")
    return stored_waits.find_heard_again(stage)


def proxy(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder / "state")
    return stored_causes.find_proxy(stage, json.loads(unpacked(folder / "requests")))


def shared_relay(stage: Stage, folder: Path) -> dict[str, object]:
    server = filled_etcd(stage, folder)
    return stored_causes.find_silenced_relay(joined(behind_relay(stage, {}, server.as_member)), server)


def ended_claims(stage: Stage, folder: Path) -> dict[str, object]:
    return stored_claims.find_ended_claim(stage, json.loads(unpacked(folder / "values")))


def stops(stage: Stage, fixture: Path) -> dict[str, object]:
    return stored_absences.find_stops(continuing(stage, fixture, stored_absences.STOPS))


def stops_backup(stage: Stage, file: Path) -> dict[str, object]:
    return stored_absences.find_restored_stops(continuing(stage, file, stored_absences.STOPS))


def loops(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder / "state")
    return stored_absences.find_incidents(stored_absences.looping(stage), json.loads(unpacked(folder / "incidents")))


def restarts(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder)
    return stored_absences.find_restarts(stage)


def displaced(stage: Stage, folder: Path) -> dict[str, object]:
    install(stage, folder / "state")
    unpack(folder / "recording", stage.folder / "recording")
    return stored_absences.find_displaced(stage)


def away(stage: Stage, fixture: Path) -> dict[str, object]:
    detector = continuing(stage, fixture, stored_absences.paused_settings("workers"))
    return stored_absences.find_absences(detector) if has_pauses(fixture) else {}


def same_addresses(stage: Stage, folder: Path) -> dict[str, object]:
    unpack(folder, stage.folder)
    for file in stage.folder.glob("state-home/phi/*/origin"):
        file.unlink()
    return stored_addresses.end_alerts(stage, (stage.folder / "address").read_text())


def key_backup(stage: Stage, folder: Path) -> dict[str, object]:
    """The restore brings back the key and the role files."""
    install(stage, folder / "backup")
    return {
        "fingerprint": stage.run("key fingerprint state/restored.key").strip(),
        "role files": digest(file.read_text() for file in sorted((stage.folder / "state/restored-roles").iterdir()))}


def members(stage: Stage, folder: Path) -> dict[str, object]:
    """The agent reads the file, and misses the other agent of which it has saved the address."""
    unpack(folder, stage.folder / "state")
    (stage.folder / "phi.yaml").write_text("retention: 100000d\njoin_within: 1s\n")
    agent = StagedDetector(stage, f"{AGENT} --node one --bind tcp://127.0.0.1:{free_port()} --state state --config phi.yaml")
    agent.logged(node="two", to="suspected")
    return {"is ignored": "ignoring the saved addresses" in agent.program.log()}


OPENERS: dict[str, Callable[[Stage, Path], dict[str, object]]] = {
    "stopped": state, "killed": state, "recording": recording, "baselines": baselines, "profile": profile, "security": keys,
    "cursor": cursor, "etcd": etcd, "alerts": alerts, "watcher-alerts": alerts, "members": members,
    "backup": state, "alerts-backup": alerts, "jobs": jobs,
    "invitations": invited, "shared-records": shared_records, "cluster-member": cluster_member,
    "groups": groups, "access": access, "access-backup": access_backup,
    "shared-pings": shared_pings, "waiting-pings": waiting_pings, "cluster-backup": cluster_backup,
    "nodes": nodes_without_events, "reminders": reminders,
    "working-relay": working_relay, "silent-relay": silent_relay, "targets": targets, "claims": claims,
    "named-claims": claims, "heard-again": heard_again, "proxy": proxy, "shared-relay": shared_relay,
    "url-names": url_names, "url-names-backup": url_names, "shared-names": url_names, "waits": waits, "shared-waits": waits,
    "ended-claims": ended_claims, "stops": stops, "stops-backup": stops_backup, "shared-stops": stops,
    "loops": loops, "restarts": restarts, "displaced": displaced, "away": away, "shared-away": away,
    "same-addresses": same_addresses, "key-backup": key_backup,
}


def present_in(fixtures: Path) -> list[Path]:
    return [fixtures / name for name in OPENERS if (fixtures / name).exists() or (fixtures / f"{name}.gz").exists()]


def observe(stage: Stage, fixture: Path) -> None:
    for thing, value in OPENERS[fixture.name](stage, fixture).items():
        stage.facts[fixture.name, thing] = json.dumps(value, sort_keys=True)
