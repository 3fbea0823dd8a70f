"""Agents of 'phi gossip' beside agents of Serf under the same faults, and large clusters in virtual time.

The full form needs root, for a network namespace per cluster in which the kernel counts its bytes.
"""
import json
import re
import signal
import sys
import time
from datetime import datetime
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import until
from live import Run, quantile, require

# Beside the default level, one that waits almost as long as Serf does.
LEVELS = {"suspect": "mistakes=1/1d", "patient": "mistakes=1/1d,after=7s,within=15x"}


def until_status(run, agent, what, text, *options):
    """Waits for a text in the agent's status."""
    until(what, lambda: text in run.output("status", "--control", agent.ready()["control"], "--timeout=60s", *options), agent)


class Cluster:
    def __init__(self, run):
        self.agents, self.prefix = [], []
        if not run.short:
            self.network = run.start("unshare", "--net", "sh", "-c", "ip link set lo up && echo isolated && exec sleep 3600")
            self.network.line("isolated")
            self.prefix = ["nsenter", "--net", f"--target={self.network.pid}"]

    def usage(self):
        """Processor time and bytes of IP packets so far."""
        received = Path(f"/proc/{self.network.pid}/net/dev").read_text().split("lo:")[1].split()
        return sum(agent.cpu_seconds for agent in self.agents), int(received[0])


class Phi(Cluster):
    def __init__(self, run, size):
        super().__init__(run)
        options = ["--every=200ms", "--confirm=2"] if run.short else [f"--level={name}={rule}" for name, rule in LEVELS.items()]
        join = []
        for number in range(size):
            self.agents.append(run.start(
                *self.prefix, run.phi, "gossip", "--cluster=comparison", "--group=agents", f"--node={number}", "--http=off",
                "--bind=tcp://127.0.0.1:*", *run.endpoints(number), *join, *options))
            join = [f"--join={self.agents[-1].ready()['address']}"]
        self.events = run.transitions(*(agent.ready()["events"] for agent in self.agents))
        for agent in self.agents:
            until_status(run, agent, "all agents to be trusted", f"{size - 1} trusted")

    def suspicions(self, level):
        """When, by which agent, and of which."""
        return [(e["received"], e["detector"], int(e["node"])) for e in self.events if e["to"] == "suspected" and e["level"] == level]


class Serf(Cluster):
    def __init__(self, run, size):
        super().__init__(run)
        for number in range(size):
            self.agents.append(run.start(
                *self.prefix, require("/usr/bin/serf", "serf"), "agent", f"-node={number}", f"-bind=127.0.0.1:{10000 + number}",
                f"-rpc-addr=127.0.0.1:{11000 + number}", *(["-join=127.0.0.1:10000"] if number else [])))
            self.agents[-1].line("EventMemberJoin")

    def suspicions(self):
        """Serf publishes no event while it only suspects a member, so its verdict is `member-failed`."""
        return [(at, number, int(match[1])) for number, agent in enumerate(self.agents) for at, line in agent.lines
                if (match := re.search(r"EventMemberFailed: (\d+)", line))]


def serf_suspicions(run: Run) -> None:
    """how soon the first of 20 agents of Serf suspects another: the counterpart of Phi's first level"""
    if run.short:
        return
    agents = Serf(run, 20).agents
    victims = run.random.sample(range(1, len(agents)), 15)
    time.sleep(15)

    def delay(victim: int, start: float) -> float | None:
        """Only the log of the agent whose probe failed shows a suspicion."""
        times = [at for agent in agents for at, line in agent.lines if at >= start and f"Suspect {victim} has failed" in line]
        return min(times) - start if times else None

    for seconds, count in [(2, 18), (5, 9)]:
        suspected = 0
        for victim in (victims[:6] * 3)[:count]:
            start = time.time()
            agents[victim].send_signal(signal.SIGSTOP)
            time.sleep(seconds)
            agents[victim].send_signal(signal.SIGCONT)
            time.sleep(3)
            suspected += delay(victim, start) is not None
        print(f"  SIGSTOP for {seconds} s: {suspected} of {count} suspected")
    for fault, chosen in [(signal.SIGKILL, victims[6:12]), (signal.SIGSTOP, victims[12:])]:
        delays = []
        for victim in chosen:
            start = time.time()
            agents[victim].send_signal(fault)
            delays.append(until("a suspicion", partial(delay, victim, start)))
            time.sleep(10)
        print(f"  {fault.name}: suspected after {', '.join(f'{seconds:.1f} s' for seconds in delays)}")


def joins(run):
    """all agents start at once, with one seed"""
    size, options = 6 if run.short else 60, ["gossip", "--cluster=joins", "--group=agents", "--http=off", "--bind=tcp://127.0.0.1:*"]
    seed = run.start(run.phi, *options, "--node=0", *run.endpoints(0))
    start, join = time.time(), f"--join={seed.ready()['address']}"
    agents = [seed] + [run.start(run.phi, *options, f"--node={number}", *run.endpoints(number), join) for number in range(1, size)]
    started = max(next(at for at, line in agent.lines if "message=ready" in line) for agent in agents if agent.ready())
    for agent in agents:
        until_status(run, agent, "all agents to be trusted", f"{size - 1} trusted")
    if run.short:
        return
    last = max(datetime.fromisoformat(node["since"][:26] + "+00:00").timestamp() for agent in agents
               for node in json.loads(run.output("status", "--json", "--timeout=60s", "--control", agent.ready()["control"]))["nodes"])
    print(f"  {size} agents ran after {started - start:.1f} s; each trusted all others {last - started:.1f} s later")


def costs(run, clusters, seconds):
    before = [cluster.usage() for cluster in clusters]
    time.sleep(seconds)
    for cluster, start in zip(clusters, before):
        cpu, sent = ((now - then) / seconds / len(cluster.agents) for now, then in zip(cluster.usage(), start))
        memory = [quantile([agent.megabytes(kind) for agent in cluster.agents], 0.5) for kind in ("Rss", "Pss")]
        print(f"  {type(cluster).__name__}, per agent: {cpu:.3%} of a core, {sent:.0f} bytes/s, {memory[0]:.1f} MB resident, {memory[1]:.1f} MB proportional")


def live(run):
    """agents are stopped, starved, and killed"""
    size = 6 if run.short else 60
    clusters = [Phi(run, size)] + ([] if run.short else [Serf(run, size)])
    verdicts = {"Phi": lambda: clusters[0].suspicions("suspect")}

    stopped = set()

    def send(number, agents):
        for cluster in clusters:
            for agent in agents:
                cluster.agents[agent].send_signal(number)

    def stop(seconds):
        agents = run.random.sample(range(size), 3)
        stopped.update(agents)
        send(signal.SIGSTOP, agents)
        time.sleep(seconds)
        send(signal.SIGCONT, agents)

    def starve():
        loops = [run.start("timeout", 30, "sh", "-c", "while :; do :; done") for _ in range(2)]
        for loop in loops:
            loop.wait()

    if not run.short:
        verdicts.update({"Phi with after=7s": lambda: clusters[0].suspicions("patient"), "Serf": clusters[1].suspicions})
        for phase, act in [("start", lambda: time.sleep(15)), ("no fault", lambda: costs(run, clusters, 45)),
                           ("3 stopped for 2 s", lambda: stop(2)), ("3 stopped for 5 s", lambda: stop(5)), ("two busy loops", starve)]:
            start = time.time()
            act()
            time.sleep(15)
            counts = {name: sum(at >= start for at, _, _ in find()) for name, find in verdicts.items()}
            print(f"  {phase}, false suspicions: {counts}")
    killed, start = run.random.sample(range(size), max(1, size // 10)), time.time()
    send(signal.SIGKILL, killed)
    pairs = {(agent, node) for agent in range(size) if agent not in killed for node in killed}
    if run.short:
        for agent in {agent for agent, _ in pairs}:
            until_status(run, clusters[0].agents[agent], "a suspicion", f"agents/{killed[0]}", "--state=suspected")
        return
    time.sleep(30)
    for name, find in verdicts.items():
        found = {(agent, node): at - start for at, agent, node in find() if at >= start}
        times = [found[pair] for pair in pairs & found.keys()]
        print(f"  {name}: {len(times)} of {len(pairs)} deaths found after {quantile(times, 0.5):.2f} s (p50), "
              f"{quantile(times, 0.99):.2f} s (p99); {len(found) - len(times)} false suspicions")
        print(f"    without agents that were stopped before: {quantile([t for (_, node), t in found.items() if node not in stopped], 0.99):.2f} s (p99)")
        run.expect(name == "Serf" or len(times) == len(pairs), "every agent finds every death")


def plan(run):
    """what 'phi plan' says of such a cluster"""
    size = 3 if run.short else 60
    answer = json.loads(run.output("plan", "--nodes", size, "--every=1s", "--warm-up=10", "--heartbeats=10", "--json", *["--no-timing"] * run.short))
    row = next(row for row in answer["topologies"] if row["topology"] == "gossip")
    print("  per agent:", {key: round(value / size, 5) for key, value in row.items() if key.endswith("per_second")})


def hub(run):
    """the processor time that 'phi plan' gives a hub, and that of a running one"""
    if run.short:
        return
    for nodes in (200, 1000):
        answer = json.loads(run.output("plan", "--nodes", nodes, "--every=1s", "--warm-up=10", "--heartbeats=10", "--json"))
        planned = next(row for row in answer["topologies"] if row["topology"] == "hub")
        detector = run.start(run.phi, "detect", "--http=off", "--heartbeats=tcp://127.0.0.1:*", *run.endpoints(nodes)[1:])
        swarm = run.start(run.phi, "swarm", "--to", detector.ready()["heartbeats"], "--nodes", nodes, "--connections", nodes, "--for=72s")
        time.sleep(10)
        start = detector.cpu_seconds
        time.sleep(60)
        print(f"  {nodes} nodes: {(detector.cpu_seconds - start) / 60:.3%} of a core; planned:", {k: v for k, v in planned.items() if "cpu" in k})
        swarm.wait()
        detector.kill()


def simulated(run):
    """joins and crashes in large clusters"""
    for agents, detectors in [(30, 5)] if run.short else [(1000, 1000), (10_000, 50)]:
        table = run.output("simulate-gossip", "spread", "--agents", agents, "--detectors", detectors, "--seed", run.seed)
        print(table)
        run.expect("missed 0 of" in table, "every detector finds every crash")


Run(__doc__).main(live, serf_suspicions, joins, plan, hub, simulated)
