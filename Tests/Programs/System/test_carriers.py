"""When what carries heartbeats fails, Phi names it and loses nothing. Nothing becomes unwatched in silence."""
import contextlib
import hashlib
import json
import signal
import socket
import struct
import threading

import pytest
import zmq
from etcd import Etcd
from harness import JUDGES_REAL_TIME, Detector, Service, free_port, until
from programs import is_about_speed, set_timeout

SETTINGS = """
levels: {suspect: timeout=1h}
hold: {max_duration: 2s}
incidents: {after: 1s}
groups: {servers: {members: permanent, join_within: 8s}}
notify: [{exec: 'cat >> alerts'}]
"""


class Link:
    """A TCP proxy. While it is cut, it swallows all bytes and closes nothing."""

    def __init__(self, port):
        self.is_cut = False
        self.connections = []
        self.server = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"tcp://127.0.0.1:{self.server.getsockname()[1]}"
        threading.Thread(target=self.accept, args=(port,), daemon=True).start()

    def accept(self, port):
        while True:
            ends = [self.server.accept()[0], socket.create_connection(("127.0.0.1", port))]
            self.connections += ends
            for source, sink in (ends, ends[::-1]):
                threading.Thread(target=self.pump, args=(source, sink), daemon=True).start()

    def pump(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if not self.is_cut:
                    sink.sendall(data)

    def mend(self):
        """The connections have lost bytes, so they end."""
        former, self.connections = self.connections, []
        for connection in former:
            connection.shutdown(socket.SHUT_RDWR)
        self.is_cut = False


class Sender:
    """One socket that sends for a node of each of three groups, until it is muted."""

    def __init__(self, run, endpoint, declaration):
        self.is_muted, self.has_ended = False, threading.Event()
        context = run.enter_context(zmq.Context())
        self.link = context.socket(zmq.PUB)
        self.link.linger = 0
        if declaration not in (None, "target"):
            self.link.setsockopt(95, f"{declaration}:relay".encode())
        self.link.connect(endpoint)
        self.sends_targets = declaration == "target"
        thread = threading.Thread(target=self.send)
        thread.start()
        run.callback(thread.join)
        run.callback(self.has_ended.set)

    def send(self):
        with self.link:
            for sequence in range(1_000_000):
                if self.has_ended.wait(0.5):
                    return
                for group in [] if self.is_muted else [b"api", b"cron", b"queue"]:
                    self.link.send(self.frame(group, 2, sequence, b"{}"))
                    if self.sends_targets:
                        self.link.send(self.frame(group, 10, sequence, b'{"reason":"timed out","target":"tcp://app:80"}'))

    @staticmethod
    def frame(group, flags, sequence, labels):
        head = struct.pack("<2s8sBBfIIq", b"PH", hashlib.sha256(group + b"/app").digest()[:8], 1, flags, 0.5, 1, sequence, 0)
        return head + bytes([len(group)]) + group + b"\x03app" + struct.pack("<H", len(labels)) + labels


def detector(run, *options, **keywords):
    (run.folder / "phi.yaml").write_text(SETTINGS)
    return Detector(run, "--config=phi.yaml", *options, **keywords)


def relay_to(run, target):
    endpoint = f"tcp://127.0.0.1:{free_port()}"
    relay = Service(run, run.phi, "relay", "--from", endpoint, "--to", target)
    relay.program.ready()
    return relay, endpoint


def beat(run, node, *options):
    group, name = node.split("/")
    return [run.phi, "beat", "--group", group, "--node", name, *options]


def status(watcher):
    return json.loads(watcher.phi("status", "--all", "--json"))


def silent_carriers(watcher):
    return status(watcher)["service"].get("silent_carriers")


def await_nodes(watcher, state, count):
    def has_them():
        return sum(node["levels"]["suspect"]["state"] == state for node in status(watcher)["nodes"]) == count

    until(f"{count} nodes to be {state}", has_them, watcher.program)


def messages(run, step, file="alerts"):
    path = run.folder / file
    lines = path.read_text().splitlines(keepends=True) if path.exists() else []
    found = [json.loads(line) for line in lines if line.endswith("\n")]
    return [message for message in found if message["type"] == f"incident.{step}" and not is_about_speed(message["data"])]


def await_message(run, step, text, file="alerts"):
    return until(f"{text} to be {step} in {file}", lambda: next((each for each in messages(run, step, file) if text in each["data"]["summary"]), None))


def await_own_alert(run, node, file="alerts"):
    """After the return of its relay, a dead node gets an alert. So do living nodes that need more than 5 s to connect again."""
    def is_told():
        incidents = [message["data"] for message in messages(run, "opened", file)]
        return any(node in incident["nodes"] and "relay or prober" not in incident["summary"] for incident in incidents)

    until(f"the alert of {node} in {file}", is_told)
    await_message(run, "closed", "relay or prober", file)
    if JUDGES_REAL_TIME:
        _, second = messages(run, "opened", file)
        assert f"{node} is down" in second["data"]["summary"]


@pytest.mark.parametrize("ending", [signal.SIGKILL, signal.SIGSTOP])
def test_a_relay_that_fails_is_one_alert_with_its_address(run, ending):
    watcher = detector(run, endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
    relay, endpoint = relay_to(run, watcher.endpoints["heartbeats"])
    names = ["db/db-1", "gateway/gateway-1", "web/web-1", "web/web-2"]
    nodes = [run.start(*beat(run, name, "--every=500ms", "--to", endpoint)) for name in names]
    await_nodes(watcher, "trusted", 4)
    set_timeout(watcher, "4s")
    relay.program.send_signal(ending)
    incident = await_message(run, "opened", "The relay or prober at 127.0.0.1 is silent")["data"]
    assert (incident["kind"], sorted(incident["nodes"])) == ("domain", names)

    nodes[0].kill()
    relay.kill()
    relay.start()
    await_own_alert(run, "db/db-1")


@pytest.mark.parametrize("declaration", [None, "X-Phi-Carrier", "X-pHI-carRier", "target"])
def test_only_a_sender_that_declares_itself_is_a_carrier(run, declaration):
    watcher = detector(run, "--state=state", endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
    sender = Sender(run, watcher.endpoints["heartbeats"], declaration)
    await_nodes(watcher, "trusted", 3)
    set_timeout(watcher, "4s")
    sender.is_muted = True
    await_nodes(watcher, "suspected", 3)
    carriers = [{"kind": "relay-or-prober", "name": "at 127.0.0.1"}] if declaration else []
    assert silent_carriers(watcher) == carriers
    set_timeout(watcher, "1h")
    sender.is_muted = False
    await_nodes(watcher, "trusted", 3)
    until("the carrier to be heard", lambda: silent_carriers(watcher) == [], watcher.program)
    events = [json.loads(line).get("event") or {} for line in watcher.phi("history", "--json").splitlines()]
    notices = [(event["code"], event["carrier_id"]) for event in events if "carrier_id" in event]
    assert notices == [(code, carrier) for carrier in carriers for code in ("carrier-silent", "carrier-heard")]


def test_a_relay_stays_silent_across_a_restart_of_its_detector_until_a_job_is_heard_through_it(run):
    watcher = detector(run, "--state=state", endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
    relay, endpoint = relay_to(run, watcher.endpoints["heartbeats"])
    nodes = [run.start(*beat(run, f"{group}/node", "--every=500ms", "--to", endpoint)) for group in ("db", "gateway", "web")]
    await_nodes(watcher, "trusted", 3)
    _, second_relay = relay_to(run, watcher.endpoints["heartbeats"])
    run.start(*beat(run, "other/node", "--every=500ms", "--to", second_relay))
    await_nodes(watcher, "trusted", 4)
    set_timeout(watcher, "4s", "--group=db,gateway,web")
    relay.kill()
    for node in nodes:
        node.kill()
    name = "at 127.0.0.1 (for db/node and others)"
    await_message(run, "opened", f"The relay or prober {name} is silent")
    watcher.program.stop()
    watcher.start()
    assert until("a turn", lambda: silent_carriers(watcher), watcher.program)[0]["name"] == name
    until("the second relay", lambda: "other/node" in watcher.phi("status", "--state=trusted"), watcher.program)
    relay.start()
    assert run.start(*beat(run, "jobs/backup", "--once", "--every=1h", "--to", endpoint)).wait() == 0
    await_message(run, "opened", "3 of 5 nodes are down")
    await_message(run, "closed", "relay or prober")
    assert len(messages(run, "opened")) == 2


def test_a_cluster_and_each_kind_of_late_subscriber_blame_a_relay_until_it_is_heard(run):
    etcd = Etcd(run, 1)
    (run.folder / "phi.yaml").write_text(SETTINGS)
    watchers = [
        Detector(run, "--config=phi.yaml", "--cluster=shop", etcd.option, f"--name={name}", f"--state={name}", name=name,
                 endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
        for name in ("d1", "d2", "d3")]
    endpoint = f"tcp://127.0.0.1:{free_port()}"
    relay = Service(run, run.phi, "relay", "--from", endpoint, *[f"--to={each.endpoints['heartbeats']}" for each in watchers])
    nodes = [run.start(*beat(run, f"{group}/node", "--every=500ms", "--to", endpoint)) for group in ("db", "gateway", "web")]
    for watcher in watchers:
        await_nodes(watcher, "trusted", 3)
    until("the cluster's trust", lambda: etcd.count("/phi/shop/present/") == 3)
    for watcher in watchers:
        set_timeout(watcher, "4s")
    relay.kill()
    until("the cluster's suspicions", lambda: etcd.count("/phi/shop/present/") == 0)
    feeds = [f"--from={each.at['events']}" for each in watchers]
    controls = [f"--control={each.at['control']}" for each in watchers]
    options = {"etcd": ["--cluster=shop", etcd.option], "journal": ["--cluster=shop", feeds[0], controls[0]],
               "detector": [feeds[0], controls[0]], "quorum": ["--quorum=2", *feeds, *controls]}
    for source, words in options.items():
        (run.folder / f"{source}.yaml").write_text(f"incidents: {{after: 6s}}\nnotify: [{{exec: 'cat >> {source}'}}]")
        run.start(run.phi, "watch", f"--notify={source}.yaml", f"--state={source}-state", *words)
    files = ["alerts", *options]
    for file in files:
        await_message(run, "opened", "The relay or prober at 127.0.0.1 is silent: 3 nodes", file)

    nodes[0].kill()
    relay.start()
    for file in files:
        await_own_alert(run, "db/node", file)


def test_new_nodes_behind_a_blamed_relay_get_their_own_page(run):
    watcher = detector(run, endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
    _, endpoint = relay_to(run, watcher.endpoints["heartbeats"])

    def start_and_freeze(group):
        """The incident that opens when the three nodes of a new group have fallen silent."""
        nodes = [run.start(*beat(run, f"{group}/node-{number}", "--every=500ms", "--to", endpoint)) for number in range(3)]
        await_nodes(watcher, "trusted", 3)
        set_timeout(watcher, "4s", f"--group={group}")
        for node in nodes:
            node.send_signal(signal.SIGSTOP)
        return until(f"a page for {group}", lambda: next(
            (each["data"] for each in messages(run, "opened") if f"{group}/node-0" in each["data"]["nodes"]), None))

    first = start_and_freeze("old")
    second = start_and_freeze("new")
    assert first["id"] != second["id"]
    assert "old/node-0" not in second["nodes"]


def test_a_failure_arrives_although_the_link_of_its_relay_was_cut(run):
    port = free_port()
    detector(run, endpoints={"heartbeats": f"tcp://127.0.0.1:{port}"})
    link = Link(port)
    relay, endpoint = relay_to(run, link.endpoint)
    relay.program.line("detector connected")
    link.is_cut = True
    job = run.start(*beat(run, "jobs/backup", "--once", "--every=1h", "--to", endpoint, "--", "sh", "-c", "exit 3"))
    job.wait()
    link.mend()
    await_message(run, "opened", "jobs/backup is down: exit status 3")


def test_a_job_learns_that_its_relay_has_no_detector(run):
    relay, endpoint = relay_to(run, f"tcp://127.0.0.1:{free_port()}")
    job = run.start(*beat(run, "jobs/backup", "--once", "--to", endpoint))
    assert job.wait() != 0
    assert "no detector receives" in job.whole_log()
    relay.program.line("no detector is connected")


def test_a_refused_sender_after_a_goodbye_is_a_warning(run):
    run.output("keygen", "--init", "keys")
    keys = {name: run.output("keygen", name).strip() for name in ("old", "new")}
    (run.folder / "keys/roles/publishers").write_text(f"{keys['old']} web/* old\n")
    endpoints = {kind: f"tcp://127.0.0.1:{free_port()}" for kind in ("heartbeats", "events", "control")}
    client = {"PHI_KEY": "keys/operator.key", "PHI_SERVER_KEY": "keys/detector.pub"}
    watcher = detector(run, "--key=keys/detector.key", "--roles=keys/roles", endpoints=endpoints)
    run.environment = {**run.environment, **client}

    def start(key):
        return run.start(*beat(run, "web/web-1", "--every=500ms", "--to", endpoints["heartbeats"], "--key", key))

    node = start("old.key")
    await_nodes(watcher, "trusted", 1)
    node.stop()
    start("new.key")
    text = "web/web-1 has said goodbye, and a sender at the same address, 127.0.0.1, is refused"
    until("the warning", lambda: text in watcher.phi("status", statuses=(0,)), watcher.program)
    (run.folder / "keys/roles/publishers").write_text(f"{keys['new']} web/* new\n")
    until("the end of the warning", lambda: not status(watcher)["warnings"], watcher.program)


def test_a_dead_node_that_moves_to_another_shard_keeps_its_alert_until_it_is_back(run):
    watcher = detector(run, "--state=state", "--shard=1/1")
    to = ["--to", watcher.at["heartbeats"]]
    node = Service(run, *beat(run, "db/db-1", "--every=500ms", *to))
    assert run.start(*beat(run, "jobs/backup", "--once", "--every=1h", *to)).wait() == 0
    await_nodes(watcher, "trusted", 2)
    set_timeout(watcher, "4s", "--group=db")
    node.kill()
    await_message(run, "opened", "db/db-1 is down")

    watcher.program.stop()
    watcher.line[-1] = "--shard=1/256"
    watcher.start()
    warning = await_message(run, "opened", "1 job moved to another shard")
    assert warning["data"]["summary"].endswith("jobs/backup")
    await_nodes(watcher, "suspected", 1)
    assert messages(run, "closed") == []

    node.start()
    assert await_message(run, "closed", "db/db-1 is back")["data"]["end_reason"] == "recovered"
    until("the old shard to forget the node", lambda: not status(watcher)["nodes"], watcher.program)


@pytest.mark.parametrize("absence", ["pause", "goodbye"])
def test_a_node_that_is_away_when_it_moves_to_another_shard_is_missed_if_it_stays_away(run, absence):
    watcher = detector(run, "--state=state", "--shard=1/1")
    node = Service(run, *beat(run, "servers/db-1", "--every=500ms", "--to", watcher.at["heartbeats"]))
    await_nodes(watcher, "trusted", 1)
    set_timeout(watcher, "4s")
    if absence == "pause":
        watcher.phi("pause", "servers/db-1", "--for=8s")
        node.kill()
    else:
        node.program.stop()
        await_nodes(watcher, "left", 1)

    watcher.program.stop()
    watcher.line[-1] = "--shard=1/256"
    watcher.start()
    await_message(run, "opened", "servers/db-1")


def test_an_agent_that_hears_no_one_sends_one_alert_about_itself(run):
    addresses = [f"tcp://127.0.0.1:{free_port()}" for _ in range(3)]
    options = [["--cluster=shop", "--group=web", f"--node=web-{number}", f"--bind={address}", "--every=500ms", f"--join={addresses[0]}"]
               for number, address in enumerate(addresses)]
    watcher = detector(run, *options[0], command="gossip")
    others = [Detector(run, *options[number], command="gossip", name=f"agent-{number}") for number in (1, 2)]
    await_nodes(watcher, "trusted", 2)
    set_timeout(watcher, "4s")
    for other in others:
        other.program.send_signal(signal.SIGSTOP)
    message = await_message(run, "opened", "The gossip agent web/web-0 hears no other agent")
    assert (message["agent"], message["scope"]) == ("web/web-0", "gossip-shop")
    set_timeout(watcher, "1h")
    for other in others:
        other.program.send_signal(signal.SIGCONT)
    await_message(run, "closed", "gossip agent web/web-0")
    # An agent that goes on later than the other one is down meanwhile.
    if JUDGES_REAL_TIME:
        assert len(messages(run, "opened")) == 1
