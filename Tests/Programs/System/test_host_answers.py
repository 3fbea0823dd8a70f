"""A suspicion says whether the machine still answers, and the asking changes nothing else."""
import hashlib
import json
import signal
import struct
import subprocess
import sys
import time

import pytest
import zmq
from etcd import Etcd
from harness import Detector, Program, Workspace, free_port, until
from marks import real_time
from network import Host, Network
from programs import ROOT, need, set_timeout

SETTINGS = """
levels: {suspect: timeout=1h}
hold: {max_duration: 1s}
incidents: {after: 1h}
notify: [{exec: 'printf "%s\\0" "$PHI_INCIDENT_TEXT" >> alerts'}]
"""
PYTHON_NODE = """
import sys, time, phi_detector
with phi_detector.heartbeat(sys.argv[1], "node", every=0.5):
    time.sleep(600)
"""
HANGS = "still answers, so the process probably hangs, unless that address is a proxy."
IS_GONE = "has stopped answering too, so that machine is probably down or cut off."


def detector(run: Workspace, *options: object, **keywords) -> Detector:
    (run.folder / "phi.yaml").write_text(SETTINGS)
    return Detector(run, "--config=phi.yaml", *options, **keywords)


def end_wait(*watchers: Detector) -> None:
    """Lets the alerts come. Until then, the machines have any time to answer."""
    (watchers[0].run.folder / "phi.yaml").write_text(SETTINGS.replace("after: 1h", "after: 1s"))
    for watcher in watchers:
        watcher.program.send_signal(signal.SIGHUP)


def count_nodes(watcher: Detector, state: str) -> int:
    nodes = json.loads(watcher.phi("status", "--all", "--json"))["nodes"]
    return sum(node["levels"]["suspect"]["state"] == state for node in nodes)


def await_nodes(watcher: Detector, state: str, count: int) -> None:
    until(f"{count} nodes to be {state}", lambda: count_nodes(watcher, state) == count, watcher.program)


def follow(run: Workspace, watcher: Detector) -> Program:
    feed = run.start(run.phi, "watch", "--json", "--from", watcher.endpoints["events"], "--control", watcher.endpoints["control"])
    feed.line("up to date")
    return feed


def notices(feed: Program) -> list[tuple[str, str]]:
    """The group or carrier of each notice about a machine, and its code."""
    events = [json.loads(line) for _, line in feed.lines if line.startswith("{")]
    return sorted((event.get("carrier") or event["group"], event["code"]) for event in events if event.get("code", "").startswith("host-"))


def alerts(run: Workspace) -> str:
    path = run.folder / "alerts"
    return path.read_text() if path.exists() else ""


def await_alert(run: Workspace, summary: str, line: str) -> None:
    """A message about several incidents has both in one line."""
    until(f"the alert '{summary}'", lambda: summary in alerts(run))
    following = alerts(run).split(summary)[1].split("\n")
    assert following[0].endswith(line) or following[1] == line, alerts(run)


def network_of(run: Workspace, hosts: int) -> Network:
    for program in ("nft", "ip", "nsenter", "ss"):
        need(program)
    return Network(run, hosts)


def fail_in_three_ways(run: Workspace, has_keys: bool, language: str, loss: float = 0) -> None:
    """Freezes a node, cuts another one off, and freezes a relay with three nodes."""
    network = network_of(run, 4)
    center, frozen, gone, relaying = network.hosts
    direct = {"PHI_HEARTBEATS": f"tcp://{center.address}:7000"}
    behind = {"PHI_HEARTBEATS": "tcp://127.0.0.1:7100"}
    security = ["--insecure"]
    if has_keys:
        run.output("keygen", "--init", "keys")
        (run.folder / "keys/roles/operators").write_text(run.output("keygen", "operator").strip() + " * operator\n")
        security = ["--key=keys/detector.key", "--roles=keys/roles"]
        direct |= {"PHI_KEY": "keys/publisher.key", "PHI_SERVER_KEY": "keys/detector.pub"}
        behind |= {"PHI_KEY": "keys/publisher.key", "PHI_SERVER_KEY": "keys/publisher.pub"}
    else:
        direct["PHI_INSECURE"] = "true"
    watcher = detector(run, *security, launcher=["nsenter", f"--net={center.path}", run.phi], endpoints={"heartbeats": direct["PHI_HEARTBEATS"]})
    if has_keys:
        run.environment = {**run.environment, "PHI_KEY": "operator.key", "PHI_SERVER_KEY": "keys/detector.pub"}
    feed = follow(run, watcher)

    def start(host: Host, variables: dict[str, str], *command: object) -> Program:
        environment = {**run.environment, "PYTHONPATH": str(ROOT / "Sources/Clients/Python"), **variables}
        return run.start("nsenter", f"--net={host.path}", *command, env=environment)

    def start_node(host: Host, group: str, variables: dict[str, str]) -> Program:
        if language == "python":
            return start(host, variables, sys.executable, "-c", PYTHON_NODE, group)
        return start(host, variables, run.phi, "beat", "--group", group, "--node=node", "--every=500ms")

    process = start_node(frozen, "frozen", direct)
    start_node(gone, "gone", direct)
    roles = ["--roles=keys/roles"] if has_keys else []
    relay = start(relaying, direct, run.phi, "relay", "--from", behind["PHI_HEARTBEATS"], "--to", direct["PHI_HEARTBEATS"], *roles)
    for group in ("a", "b", "c"):
        start_node(relaying, group, behind)
    await_nodes(watcher, "trusted", 5)
    network.lose(loss)
    set_timeout(watcher, "3s")
    process.send_signal(signal.SIGSTOP)
    relay.send_signal(signal.SIGSTOP)
    network.cut([gone])
    until("three notices", lambda: len(notices(feed)) >= 3, watcher.program)
    end_wait(watcher)

    lines = {"frozen": f"{frozen.address} {HANGS}", "gone": f"{gone.address} {IS_GONE}"}
    for group, line in lines.items():
        await_alert(run, f"{group}/node is down: its heartbeats stopped", line)
        assert line in " ".join(watcher.phi("explain", f"{group}/node").split())
    of_relay = json.loads(watcher.phi("explain", "a/node", "--json"))["host"]
    assert of_relay["answers"] and of_relay["explanation"].startswith(f"{relaying.address} still answered")
    await_alert(run, f"{relaying.address} is silent", of_relay["explanation"])
    *of_nodes, (carrier, code) = notices(feed)
    assert of_nodes == [("frozen", "host-answers"), ("gone", "host-silent")]
    assert carrier.endswith(f"at {relaying.address}") and code == "host-answers"

    process.kill()
    until("the line to go with the process", lambda: "host" not in json.loads(watcher.phi("explain", "frozen/node", "--json")))


@pytest.mark.usefixtures("own_network")
@pytest.mark.parametrize(("has_keys", "language"), [(False, "swift"), (True, "python")])
def test_a_frozen_process_a_cut_link_and_a_frozen_relay_each_get_their_line(run, has_keys, language):
    fail_in_three_ways(run, has_keys, language)


@real_time
@pytest.mark.usefixtures("own_network")
def test_the_connection_to_a_silent_machine_closes_no_sooner_than_after_a_minute(run):
    network = network_of(run, 2)
    center, gone = network.hosts
    endpoint = f"tcp://{center.address}:7000"
    watcher = detector(run, "--insecure", launcher=["nsenter", f"--net={center.path}", run.phi], endpoints={"heartbeats": endpoint})
    feed = follow(run, watcher)
    gone.start(run.phi, "beat", "--group=gone", "--node=node", "--every=500ms", "--insecure", "--to", endpoint)
    await_nodes(watcher, "trusted", 1)
    set_timeout(watcher, "3s")
    network.cut([gone])
    feed.line("host-silent")
    if "timer:(on" in center.call("ss", "--tcp", "--options"):
        pytest.skip("the cut has stranded the answer to a ping, so the kernel sends no probes")
    feed.line("connection-closed")
    answer = json.loads(watcher.phi("explain", "gone/node", "--json"))
    assert answer["node"]["silence_seconds"] - answer["disconnected_seconds"] > 59
    assert answer["host"] == {"answers": False, "explanation": f"{gone.address} {IS_GONE}"}


@pytest.mark.usefixtures("own_network")
def test_a_node_that_only_repeats_its_data_is_not_said_to_hang(run):
    network = network_of(run, 2)
    center, deaf = network.hosts
    endpoint = f"tcp://{center.address}:7000"
    watcher = detector(run, "--insecure", launcher=["nsenter", f"--net={center.path}", run.phi], endpoints={"heartbeats": endpoint})
    feed = follow(run, watcher)
    intervals = ["200ms", "500ms", "1s"]
    for interval in intervals:
        deaf.start(run.phi, "beat", "--group", interval, "--node=node", "--every", interval, "--insecure", "--to", endpoint)
    await_nodes(watcher, "trusted", len(intervals))
    network.cut_towards(deaf)
    set_timeout(watcher, "3s")
    # A connection on which the detector repeats data of its own may get too few tries for any notice.
    until("a notice", lambda: notices(feed), watcher.program)
    await_nodes(watcher, "suspected", len(intervals))
    end_wait(watcher)
    until("the alert", lambda: alerts(run), watcher.program)
    assert {code for _, code in notices(feed)} == {"host-silent"}


def test_nothing_is_claimed_without_an_open_tcp_connection(run):
    endpoint = f"tcp://127.0.0.1:{free_port()}"
    watcher = detector(run, f"--heartbeats={endpoint}")
    feed = follow(run, watcher)
    targets = {"ipc": watcher.endpoints["heartbeats"], "killed": endpoint, "frozen": endpoint}
    nodes = {group: run.start(run.phi, "beat", "--group", group, "--node=node", "--every=500ms", "--to", to) for group, to in targets.items()}
    await_nodes(watcher, "trusted", 3)
    set_timeout(watcher, "3s", "--group=ipc,killed")
    nodes["ipc"].send_signal(signal.SIGSTOP)
    nodes["killed"].kill()
    await_nodes(watcher, "suspected", 2)
    set_timeout(watcher, "3s", "--group=frozen")
    nodes["frozen"].send_signal(signal.SIGSTOP)
    feed.line("host-answers")
    assert notices(feed) == [("frozen", "host-answers")]


def test_a_gateway_is_not_said_to_hang_for_a_silent_device(run):
    endpoint = f"tcp://127.0.0.1:{free_port()}"
    watcher = detector(run, f"--heartbeats={endpoint}")
    feed = follow(run, watcher)
    gateway = run.start(run.phi, "beat", "--lines", "--group=sensors", "--every=500ms", "--to", endpoint, stdin=subprocess.PIPE)

    def send_until(what, names, find):
        def send():
            gateway.stdin.write("".join(f"{name}\n" for name in names))
            gateway.stdin.flush()
            return find()
        until(what, send, gateway)

    send_until("trust in the device", ["cellar", "roof"], lambda: "cellar" in watcher.phi("status", "--state=trusted"))
    set_timeout(watcher, "3s", "--node=sensors/cellar")
    send_until("the notice", ["roof"], lambda: notices(feed))
    assert "Its program sends for several nodes" in feed.line("host-answers")
    assert HANGS not in feed.log()


def test_a_mass_failure_asks_a_hundred_connections(run):
    watcher = detector(run, endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
    feed = follow(run, watcher)
    context = run.enter_context(zmq.Context())
    links = [run.enter_context(context.socket(zmq.PUB)) for _ in range(130)]
    for link in links:
        link.linger = 0
        link.connect(watcher.endpoints["heartbeats"])
    sequences = iter(range(1_000_000))

    def send_round() -> bool:
        sequence = next(sequences)
        for number, link in enumerate(links):
            name = b"%03d" % number
            head = struct.pack("<2s8sBBfIIq", b"PH", hashlib.sha256(b"many/" + name).digest()[:8], 1, 2, 0.5, 1, sequence, 0)
            link.send(head + b"\x04many\x03" + name + b"\x02\x00{}")
        time.sleep(0.4)
        return count_nodes(watcher, "trusted") == len(links)

    until("the nodes to be trusted", send_round)
    set_timeout(watcher, "3s")
    await_nodes(watcher, "suspected", len(links))
    until("the notices", lambda: len(notices(feed)) >= 100, watcher.program)
    end_wait(watcher)
    until("the alert", lambda: "Phi asked the machines of 100 nodes, or their proxies: 100 answered, and 0 did not." in alerts(run))
    assert notices(feed) == [("many", "host-answers")] * 100


def test_the_alert_of_a_cluster_has_the_line(run):
    need("etcd")
    etcd = Etcd(run, 1)
    watchers = [
        detector(run, "--cluster=shop", etcd.option, f"--name={name}", f"--state={name}", name=name,
                 endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
        for name in ("d1", "d2", "d3")]
    targets = [f"--to={each.endpoints['heartbeats']}" for each in watchers]
    node = run.start(run.phi, "beat", "--group=frozen", "--node=node", "--every=500ms", *targets)
    until("the cluster's trust", lambda: etcd.count("/phi/shop/present/") == 1)
    for watcher in watchers:
        await_nodes(watcher, "trusted", 1)
    for watcher in watchers:
        set_timeout(watcher, "3s")
    node.send_signal(signal.SIGSTOP)
    for watcher in watchers:
        until("the answer", lambda at=watcher: "host" in json.loads(at.phi("explain", "frozen/node", "--json")), watcher.program)
    end_wait(*watchers)
    await_alert(run, "frozen/node is down: its heartbeats stopped", f"127.0.0.1 {HANGS}")


def test_of_two_relays_on_one_machine_the_silent_one_is_asked(run):
    watcher = detector(run, endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
    feed = follow(run, watcher)
    relays = []
    for groups in (("a", "b", "c"), ("d", "e", "f")):
        endpoint = f"tcp://127.0.0.1:{free_port()}"
        relays.append(run.start(run.phi, "relay", "--from", endpoint, "--to", watcher.endpoints["heartbeats"]))
        for group in groups:
            run.start(run.phi, "beat", "--group", group, "--node=node", "--every=500ms", "--to", endpoint)
    await_nodes(watcher, "trusted", 6)
    set_timeout(watcher, "3s", "--group=d,e,f")
    relays[1].send_signal(signal.SIGSTOP)
    feed.line("host-answers")
    await_nodes(watcher, "suspected", 3)
    assert notices(feed) == [("relay or prober at 127.0.0.1 (for d/node and others)", "host-answers")]
    assert [group for group in "ad" if "host" in json.loads(watcher.phi("explain", f"{group}/node", "--json"))] == ["d"]
