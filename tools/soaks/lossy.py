"""Real nodes on paths that drop packets: how soon a dead connection is replaced, and what loss costs beside Serf. It needs root."""
import ctypes
import json
import os
import re
import signal
import socket
import statistics
import sys
import time
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import Detector, Program, until
from live import Run, require
from network import Host, Network

PIDFD_GETFD = 438  # the same on all architectures
TCP_THIN_LINEAR_TIMEOUTS, TCP_RTO_MAX_MS = 16, 44
PYTHON_NODE = """import sys, time, phi_detector
with phi_detector.heartbeat(sys.argv[1], sys.argv[2], to=sys.argv[3], every=1.0, insecure=True): time.sleep(1e6)"""
PYTHON_WATCHER = """import sys, phi_detector
for event in phi_detector.events(endpoint=sys.argv[1], control=sys.argv[2], insecure=True): print(f'"kind":"{event.kind}"', flush=True)"""
Event = dict[str, Any]


class HostedDetector(Detector):
    """It has the defaults, and runs on the first host. This script reaches it through sockets in files."""

    def __init__(self, run: Run, network: Network, *options: str, command: str = "detect", has_keys: bool = False) -> None:
        host = network.hosts[0]
        name = f"{host.holder.pid}-{command}"
        prefix = run.folder / name

        def keys(name: str) -> list[str]:
            return [f"--key={prefix}/{name}.key", f"--server-key={prefix}/detector.pub"] if has_keys else ["--insecure"]

        if has_keys:
            run.output("keygen", "--init", prefix)
        own_keys = [f"--key={prefix}/detector.key", f"--roles={prefix}/roles"] if has_keys else ["--insecure"]
        endpoints = {"heartbeats": f"tcp://{host.address}:7710"} if command == "detect" else {}
        super().__init__(run, *own_keys, *options, command=command, name=name, launcher=["nsenter", f"--net={host.path}", run.phi], endpoints=endpoints)
        self.heartbeats = self.endpoints["heartbeats"]
        self.node_options = [f"--to={self.heartbeats}", *keys("publisher")]
        self.operator_options = [f"--control={self.endpoints['control']}", "--timeout=60s", *keys("operator")]
        self._watcher = run.start(run.phi, "watch", "--json", f"--from={self.endpoints['events']}", *self.operator_options)
        self._watcher.line("up to date")

    def nodes(self) -> list[Event]:
        nodes: list[Event] = json.loads(self.run.output("status", "--json", *self.operator_options))["nodes"]
        return nodes

    def changes(self, to: str, since: float, level: str = "suspect") -> list[Event]:
        events = (json.loads(line) | {"received": at} for at, line in self._watcher.lines[:] if at >= since and line.startswith("{"))
        return [event for event in events if (event.get("to"), event.get("level")) == (to, level)]


def beat(run: Run, host: Host, group: str, name: str, *options: str) -> Program:
    return host.start(Path(run.phi).with_name("phi-beat"), f"--group={group}", f"--node={name}", *options)


class EveryKind:
    """One of each kind of program that has a connection to a detector, each on its own host."""

    def __init__(self, run: Run) -> None:
        self.network = Network(run, 9)
        home, *hosts = self.network.hosts
        self.hosts = dict(zip(["connects", "binds", "relayed", "probed", "python", "watcher", "Python watcher", "gossip"], hosts, strict=True))
        bound, events, control = f"tcp://{hosts[1].address}:7710", f"tcp://{home.address}:7711", f"tcp://{home.address}:7712"
        self.detector = HostedDetector(run, self.network, "--hold=off", f"--connect={bound}", f"--events={events}", f"--control={control}")
        to = f"--to={self.detector.heartbeats}"
        beat(run, hosts[2], "relayed", "1", "--to=tcp://127.0.0.1:7720")
        self.senders = {
            "connects": beat(run, hosts[0], "connects", "1", "--insecure", to),
            "binds": beat(run, hosts[1], "binds", "1", "--insecure", f"--bind={bound}"),
            "relayed": hosts[2].start(run.phi, "relay", "--insecure", "--from=tcp://127.0.0.1:7720", to),
            "probed": hosts[3].start(run.phi, "probe", "--insecure", "--group=probed", "--every=1s", "tcp://127.0.0.1:9", to),
            "python": hosts[4].start(sys.executable, "-c", PYTHON_NODE, "python", "1", self.detector.heartbeats),
        }
        hosts[3].start(sys.executable, "-m", "http.server", "--bind=127.0.0.1", "9")
        self.watchers = {
            "Swift": hosts[5].start(run.phi, "watch", "--insecure", "--json", f"--from={events}", f"--control={control}"),
            "Python": hosts[6].start(sys.executable, "-c", PYTHON_WATCHER, events, control),
        }
        for watcher in self.watchers.values():
            watcher.line('"kind":"transition"')
        gossip = ["--cluster=c", "--group=gossip"]
        self.agent = HostedDetector(run, self.network, *gossip, "--node=0", "--hold=off", f"--bind=tcp://{home.address}:7713", command="gossip")
        self.senders["gossip"] = hosts[7].start(
            run.phi, "gossip", "--insecure", "--state=none", *gossip, "--node=1", f"--bind=tcp://{hosts[7].address}:7713",
            f"--join=tcp://{home.address}:7713")
        self.observers = [self.detector, self.agent]
        self.await_trust()

    def nodes(self) -> list[Event]:
        return [node for observer in self.observers for node in observer.nodes()]

    def await_trust(self) -> None:
        until("trust in all nodes", lambda: {node["group"] for node in self.nodes() if node["state"] == "trusted"} == set(self.senders))


def tcp_options(program: Program, port: int) -> list[dict[str, int | None]]:
    """Those of each connection of the program that has this port at one end. None stands for an option that the kernel lacks."""
    def read(connection: socket.socket, level: int, option: int) -> int | None:
        try:
            return connection.getsockopt(level, option)
        except OSError:
            return None

    names = {"thin": TCP_THIN_LINEAR_TIMEOUTS, "max_wait": TCP_RTO_MAX_MS, "unacknowledged": socket.TCP_USER_TIMEOUT,
             "idle": socket.TCP_KEEPIDLE, "interval": socket.TCP_KEEPINTVL, "count": socket.TCP_KEEPCNT}
    found, process = [], os.pidfd_open(program.pid)
    for number in os.listdir(f"/proc/{program.pid}/fd"):
        copy = ctypes.CDLL(None).syscall(PIDFD_GETFD, process, int(number), 0)
        try:
            connection = socket.socket(fileno=copy)
        except (OSError, ValueError):
            if copy >= 0:
                os.close(copy)
            continue
        with connection:
            is_open = connection.family != socket.AF_UNIX and read(connection, socket.IPPROTO_TCP, socket.TCP_INFO) is not None \
                and connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == b"\x01"  # established
            if is_open and port in (connection.getsockname()[1], connection.getpeername()[1]):
                values = {name: read(connection, socket.IPPROTO_TCP, option) for name, option in names.items()}
                found.append(values | {"probes": read(connection, socket.SOL_SOCKET, socket.SO_KEEPALIVE)})
    os.close(process)
    return found


def options(run: Run) -> None:
    """each connection has the options of its kind"""
    programs = EveryKind(run)
    detector = programs.detector.program

    def is_paced(name: str) -> bool:
        found = tcp_options(programs.senders[name], 7713 if name == "gossip" else 7710)
        return any(each["thin"] and each["unacknowledged"] == 10_000 and (each["max_wait"] or 0) < 10_000 for each in found)

    def probes(port: int) -> set[tuple[int | None, ...]]:
        return {(each["idle"], each["interval"], each["count"]) if each["probes"] else () for each in tcp_options(detector, port)}

    # A program sets the options one by one, after the connection has opened.
    for name in programs.senders:
        until(f"a paced connection of '{name}' that limits its wait, and gives up in time", partial(is_paced, name))
    until("the detector to probe its nodes", lambda: probes(7710) == {(2, 1, 8), (30, 10, 3)})
    until("the detector to give up in time on a node to which it has connected",
          lambda: any(each["idle"] == 2 and each["unacknowledged"] == 10_000 for each in tcp_options(detector, 7710)))
    until("the detector to probe both connections of a subscriber", lambda: probes(7711) == probes(7712) == {(30, 10, 3)})


def paths(run: Run) -> None:
    """each kind of connection is replaced after a firewall has forgotten it, and after a partition"""
    programs = EveryKind(run)
    network, detector = programs.network, programs.detector

    def report(what: str, since: float, limit: float) -> None:
        def delays() -> dict[str, float]:
            return {event["group"]: event["received"] - since for observer in programs.observers for event in observer.changes("trusted", since)}

        until(f"all nodes after {what}", lambda: set(delays()) == set(programs.senders))
        print(f"  trusted after {what}:", ", ".join(f"{name} {seconds:.1f} s" for name, seconds in sorted(delays().items())))
        run.expect(max(delays().values()) <= limit, f"each node is trusted within {limit} s after {what}")

    # A learned timeout would grow with each fault, until a partition no longer shows as a suspicion.
    for observer in programs.observers:
        run.output("tune", f"suspect=timeout={'1m' if run.short else '3.2s'}", *observer.operator_options)
    for watcher in programs.watchers.values():
        watcher.line('"kind":"tune"')
    # The kernel sends no keepalive probes while data is under way, such as the detector's answer to a node's ping.
    network.strand_data(network.hosts[0], programs.hosts["binds"])
    for host in programs.hosts.values():
        network.forget(host)
    began = time.time()
    forgotten = {node["group"]: node["sequence"] for node in programs.nodes()}
    run.output("tune", "evict=timeout=1h", *detector.operator_options)
    for name, watcher in programs.watchers.items():
        seen = until(f"an event in {name}", lambda watcher=watcher: next((at for at, line in watcher.lines if at > began and '"kind":"tune"' in line), 0))
        print(f"  the subscriber in {name} had the next event {seen - began:.1f} s after the firewall forgot its connections")
        run.expect(run.short or seen - began <= 12, "a subscriber replaces its connections within 12 s")
    until("new heartbeats", lambda: all(node["sequence"] > forgotten[node["group"]] + 1 for node in programs.nodes()))
    if run.short:
        return
    report("a firewall forgot its connection", began, 12)
    for seconds in 13, 32:
        time.sleep(10)
        network.cut(programs.hosts.values())
        time.sleep(seconds)
        network.heal()
        report(f"a partition of {seconds} s", time.time(), 5)


@dataclass(frozen=True)
class Link:
    name: str
    loss: float
    #: The goal for the median timeout, in seconds.
    max_timeout: float
    begins_suddenly: bool = False
    round_trip: float = 0
    congestion_control: str = "cubic"
    #: "swift", "python", or "relay".
    sender: str = "swift"
    has_keys: bool = False


LINKS = [
    Link("10 %", 0.1, 4.5), Link("20 %", 0.2, 4.5), Link("suddenly 20 %", 0.2, 4.5, begins_suddenly=True), Link("30 %", 0.3, 8),
    Link("20 %, BBR", 0.2, 8, congestion_control="bbr"), Link("20 %, round trip 100 ms", 0.2, 8, round_trip=0.1),
    Link("20 %, through a relay", 0.2, 8, sender="relay"), Link("20 %, Python", 0.2, 4.5, sender="python"),
    Link("20 %, with keys", 0.2, 4.5, has_keys=True),
]
NODES, AGENTS, WARM_UP, MEASURED = 24, 8, 60, 600  # four node-hours


class Fleet:
    """A detector with its nodes, and agents of Serf on the same hosts. Serf's verdicts are those of the agent beside the detector."""

    def __init__(self, run: Run, link: Link) -> None:
        self.link = link
        self.network = Network(run, AGENTS, round_trip=link.round_trip, congestion_control=link.congestion_control)
        hosts = self.network.hosts
        self.detector = HostedDetector(run, self.network, has_keys=link.has_keys)
        self.agents = [host.start(require("/usr/bin/serf", "serf"), "agent", f"-node={number}", f"-bind={host.address}", "-retry-interval=1s",
                                  *([f"-retry-join={hosts[0].address}"] if number else [])) for number, host in enumerate(hosts)]
        if link.sender == "relay":
            hosts[1].start(run.phi, "relay", "--insecure", "--from=tcp://127.0.0.1:7720", f"--to={self.detector.heartbeats}")
        self.nodes = [self._start_node(run, str(number), hosts[1 + number % (AGENTS - 1)]) for number in range(NODES)]
        until("the agents", lambda: sum("EventMemberJoin" in line for _, line in self.agents[0].lines) >= AGENTS, self.agents[0])
        until("the nodes", lambda: len(self.detector.changes("trusted", 0)) >= NODES)
        #: When each node, and each agent, was killed or frozen.
        self.ends: dict[str, dict[str, float]] = {"killed": {}, "frozen": {}, "serf": {}}

    def _start_node(self, run: Run, name: str, host: Host) -> Program:
        time.sleep(1 / NODES)
        if self.link.sender == "python":
            return host.start(sys.executable, "-c", PYTHON_NODE, "g", name, self.detector.heartbeats)
        if self.link.sender == "relay":
            return beat(run, self.network.hosts[1], "g", name, "--to=tcp://127.0.0.1:7720")
        return beat(run, host, "g", name, *self.detector.node_options)

    def failures_in_serf(self, since: float) -> list[tuple[str, float]]:
        return [(found[1], at) for at, line in self.agents[0].lines if at >= since and (found := re.search(r"EventMemberFailed: (\S+)", line))]

    def end_one(self, number: int) -> None:
        how = "frozen" if number % 2 else "killed"
        self.ends[how][str(number)] = time.time()
        self.nodes[number].send_signal(signal.SIGSTOP if number % 2 else signal.SIGKILL)
        if number % 3 == 1:
            self.ends["serf"][str(number)] = time.time()
            self.agents[number].send_signal(signal.SIGSTOP)

    def median_delay(self, how: str) -> float:
        """Until the last suspicion of each node that has ended this way."""
        last = dict(self.failures_in_serf(0)) if how == "serf" else {event["node"]: event["received"] for event in self.detector.changes("suspected", 0)}
        return statistics.median(max(0, last.get(name, float("inf")) - at) for name, at in self.ends[how].items())


def loss(run: Run) -> None:
    """timeouts, false suspicions, and detection times on links that lose packets, beside Serf"""
    if run.short:
        return
    fleets = [Fleet(run, link) for link in LINKS]
    for fleet in fleets:
        fleet.network.lose(0 if fleet.link.begins_suddenly else fleet.link.loss)
    time.sleep(WARM_UP)
    for fleet in fleets:
        fleet.network.lose(fleet.link.loss)
    began = time.time()
    time.sleep(MEASURED)
    counts = [(len(fleet.detector.changes("suspected", began)), len(fleet.detector.changes("suspected", began, "evict")),
               len(fleet.failures_in_serf(began))) for fleet in fleets]
    timeouts = [statistics.median(node["levels"]["suspect"]["threshold_seconds"] for node in fleet.detector.nodes()) for fleet in fleets]
    for number in range(10):
        for fleet in fleets:
            fleet.end_one(number)
        time.sleep(run.random.uniform(2, 3))
    time.sleep(35)
    print("| Loss | Timeout | False suspicions per node-hour | False evictions | Kill found | Silence found | Serf: false | Serf: silence found |")
    for fleet, timeout, (suspicions, evictions, failures) in zip(fleets, timeouts, counts, strict=True):
        rate, rate_of_serf = suspicions / NODES / MEASURED * 3600, failures / (AGENTS - 1) / MEASURED * 3600
        killed, frozen, serf = (fleet.median_delay(how) for how in ("killed", "frozen", "serf"))
        print(f"| {fleet.link.name} | {timeout:.1f} s | {rate:.2f} | {evictions} | {killed:.1f} s | {frozen:.1f} s | {rate_of_serf:.2f} | {serf:.1f} s |")
        run.expect(timeout <= fleet.link.max_timeout and not evictions, f"at {fleet.link.name}, timeouts stay short, and no living node is evicted")


def slow(run: Run) -> None:
    """on a clean path with a long round trip, nodes, an hourly node, and a busy relay are not suspected, and repeat few packets"""
    if run.short:
        return
    scenes = []
    for round_trip in 0.6, 2:
        network = Network(run, 4, round_trip=round_trip)
        detector = HostedDetector(run, network)
        hosts = dict(zip(["nodes", "the hourly node", "the relay"], network.hosts[1:], strict=True))
        for number in range(NODES):
            time.sleep(1 / NODES)
            beat(run, hosts["nodes"], "g", str(number), *detector.node_options)
        beat(run, hosts["the hourly node"], "hourly", "1", "--every=1h", *detector.node_options)
        hosts["the relay"].start(run.phi, "relay", "--from=ipc://relay-" + str(round_trip), *detector.node_options).ready()
        hosts["the relay"].start(run.phi, "swarm", "--nodes=300", "--for=1h", "--to=ipc://relay-" + str(round_trip))
        scenes.append((round_trip, detector, hosts))
    time.sleep(WARM_UP)
    connections = [{name: host.connections() for name, host in hosts.items()} for _, _, hosts in scenes]
    time.sleep(MEASURED)
    for (round_trip, detector, hosts), earlier in zip(scenes, connections, strict=True):
        suspicions, nodes = len(detector.changes("suspected", 0)), len(detector.nodes())
        shares = {name: host.repeated_share() for name, host in hosts.items()}
        print(f"  round trip {round_trip} s: {nodes} nodes, {suspicions} suspicions; repeated:", ", ".join(f"{name} {share:.1%}" for name, share in shares.items()))
        run.expect(nodes == NODES + 301 and not suspicions, f"at {round_trip} s, all nodes are heard, and none is suspected")
        run.expect(max(shares.values()) < 0.05, f"at {round_trip} s, few packets are repeated")
        run.expect(all(sorted(host.connections()) == sorted(earlier[name]) for name, host in hosts.items()), f"at {round_trip} s, the connections last")


if __name__ == "__main__":
    Run(__doc__ or "").main(options, paths, loss, slow)
