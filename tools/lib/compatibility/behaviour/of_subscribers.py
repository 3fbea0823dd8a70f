"""Which events a subscriber gets when a sender says goodbye, freezes, or is killed, and when. The detector has its default settings.

A busy machine makes heartbeats irregular, so the detector learns longer timeouts there. Therefore the time to a suspicion has two parts:
`timeouts` finds the timeout in virtual time, and the other scenes find how long after its timeout a node is suspected.
Those times, and the exact series of verdicts, need a quiet machine. On any machine, the scenes wait for the verdict that each fault must cause.
"""
import contextlib
import json
import math
import random
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import Program, prioritise, until

from ..facts import IN_REAL_TIME
from ..peers import StagedDetector
from ..stage import Stage

INTERVAL = 1  # s, of every node in these scenes
LEVEL = "suspect"
# A node takes part in a hold only after ten heartbeats.
LEARNED_GAPS = 12
# A detector that has just woken late ignores a closed connection, so a busy machine may need several kills to show that cause.
MAX_KILLS = 5


@dataclass(frozen=True)
class Sender:
    program: Program
    # As GROUP/NODE.
    nodes: list[str]


def name_of(node: Any) -> str:
    """Of an event, or of a node in an answer."""
    return f"{node.get('group')}/{node.get('node')}"


class Fleet:
    """A detector, a subscriber, and two healthy nodes in each group. The stage notes what the subscriber gets."""

    def __init__(self, stage: Stage, groups: Iterable[str]) -> None:
        self.stage = stage
        self.detector = StagedDetector(stage, "detect", serves=True, heartbeats="tcp://127.0.0.1:*")
        if stage.is_timed:
            prioritise(self.detector.program.pid)
        self.subscriber = stage.start(f"watch --json --start beginning {self.detector.watching}")
        self.healthy = [self.beat(group, f"healthy-{number}") for group in groups for number in (1, 2)]

    def beat(self, group: str, node: str) -> Sender:
        program = self.stage.start(f"beat --to {self.detector.heartbeats} --group {group} --node {node} --every {INTERVAL}s")
        return Sender(program, [f"{group}/{node}"])

    def own_program(self, *nodes: str) -> Sender:
        script = Path(__file__).with_name("own_sender.py")
        return Sender(self.stage.launch([sys.executable, "-I", script, self.detector.heartbeats, *nodes]), list(nodes))

    def beat_lines(self, group: str, *nodes: str) -> Sender:
        options = ["--lines", "--to", self.detector.heartbeats, "--group", group, "--every", f"{INTERVAL}s"]
        program = self.stage.workspace.start(self.stage.build.phi, "beat", *options, stdin=subprocess.PIPE)
        end = threading.Event()
        self.stage.callback(end.set)

        def write_lines() -> None:
            assert program.stdin
            with contextlib.suppress(BrokenPipeError), program.stdin as lines:
                while not end.wait(INTERVAL):
                    print(*nodes, sep="\n", file=lines, flush=True)
        threading.Thread(target=write_lines, daemon=True).start()
        return Sender(program, [f"{group}/{node}" for node in nodes])

    def transitions(self, node: str, after: int = 0) -> list[Any]:
        """Those that the subscriber has got, with a sequence number above `after`."""
        whole_lines = self.subscriber.output.read_text().split("\n")[:-1]
        return [
            event for event in map(json.loads, whole_lines)
            if event["kind"] == "transition" and event["level"] == LEVEL and name_of(event) == node and event["sequence"] > after]

    def wait_until_learned(self, *senders: Sender) -> None:
        names = [name for sender in (*self.healthy, *senders) for name in sender.nodes]

        def are_learned() -> bool:
            time.sleep(INTERVAL)  # each request costs a debug build some CPU time
            samples = {name_of(node): node["samples"] for node in self.detector.ask("nodes")["nodes"]}
            return all(samples.get(name, 0) >= LEARNED_GAPS for name in names)
        until(f"{LEARNED_GAPS} gaps of each node", are_learned)

    def paused_seconds(self) -> float:
        """For how long the detector did not run, by its own account. It extends all timeouts by that time."""
        with self.detector.http("/metrics") as response:
            return float(re.findall(r"^phi_detector_paused_seconds_total (\S+)$", response.read().decode(), re.MULTILINE)[0])

    def verdicts(self, sender: Sender) -> str:
        """The last verdict on its nodes that the subscriber has got. If the nodes differ in it, the text has each variant."""
        histories = [self.transitions(node) for node in sender.nodes]
        return " or ".join(sorted({history[-1]["to"] if history else "new" for history in histories}))

    def wait_for(self, sender: Sender, verdict: str) -> None:
        until(f"the verdict {verdict} on {sender.nodes}", lambda: self.verdicts(sender) == verdict, self.subscriber)

    def interrupt(self, sender: Sender, number: signal.Signals, verdict: str) -> "Fault":
        """Sends the signal when the nodes of the sender are trusted, and waits for the verdict that must follow."""
        self.wait_for(sender, "trusted")
        paused_before = self.paused_seconds()
        sequence = self.detector.ask("status")["sequence"]
        sender.program.send_signal(number)
        self.wait_for(sender, verdict)
        first_events = [event for node in sender.nodes for event in self.transitions(node, sequence)[:1]]
        return Fault(sender, sequence, first_events, self.paused_seconds() - paused_before)

    def see_events(self, section: str, fault: "Fault") -> None:
        """Notes the verdicts since the fault. If the nodes of the sender differ in them, it notes each variant."""
        variants = {", ".join(event["to"] for event in self.transitions(node, fault.sequence)) for node in fault.sender.nodes}
        self.stage.facts[section + IN_REAL_TIME, "events"] = " or ".join(sorted(variants))

    def see_time(self, section: str, thing: str, fault: "Fault", seconds_in: Callable[[Any], float]) -> None:
        """Notes the longest time among the nodes, in whole intervals."""
        seconds = max(map(seconds_in, fault.first_events)) - fault.paused_seconds
        intervals = math.ceil(round(seconds / INTERVAL, 1))
        self.stage.facts[section + IN_REAL_TIME, thing] = f"{max(0, intervals)} intervals"


@dataclass(frozen=True)
class Fault:
    sender: Sender
    # Of the last event before the fault.
    sequence: int
    # One for each node of the sender.
    first_events: list[Any]
    # Of the detector, between the fault and those events.
    paused_seconds: float


def silence(event: Any) -> float:
    return float(event["silence_seconds"])


def silence_after_timeout(event: Any) -> float:
    return silence(event) - float(event["threshold"]["seconds"])


def see_faults(fleet: Fleet, start: Callable[[str], Sender]) -> Fault:
    """Of three senders, one says goodbye, one freezes and continues, and one is killed. Returns the kill."""
    stage = fleet.stage
    leaving, freezing, dying = (start(name) for name in ("leaving", "freezing", "dying"))
    if stage.is_timed:
        fleet.wait_until_learned(leaving, freezing, dying)
    goodbye = fleet.interrupt(leaving, signal.SIGTERM, "left")
    freeze = fleet.interrupt(freezing, signal.SIGSTOP, "suspected")
    freezing.program.send_signal(signal.SIGCONT)
    fleet.wait_for(freezing, "trusted")
    kill = fleet.interrupt(dying, signal.SIGKILL, "suspected")
    # By now, a suspicion after the goodbye would have come too.
    stage.facts["goodbye", "last verdict"] = fleet.verdicts(leaving)
    if stage.is_timed:
        for section, fault in (("goodbye", goodbye), ("freeze", freeze), ("kill", kill)):
            fleet.see_events(section, fault)
        fleet.see_time("goodbye", "from the last heartbeat to the first event", goodbye, silence)
        fleet.see_time("freeze", "from the timeout to the first event", freeze, silence_after_timeout)
        fleet.see_time("kill", "from the timeout to the first event", kill, silence_after_timeout)
    return kill


def one_node(stage: Stage) -> None:
    """Each node has its own `phi beat`. The closed connection of a killed node is evidence against that node."""
    fleet = Fleet(stage, ["api"])
    kill = see_faults(fleet, lambda name: fleet.beat("api", name))
    if not stage.is_timed:
        return
    for number in range(1, MAX_KILLS):
        if kill.first_events[0]["cause"] != "connection-closed":
            kill = fleet.interrupt(fleet.beat("api", f"dying-{number}"), signal.SIGKILL, "suspected")
    stage.facts[f"kill{IN_REAL_TIME}", "cause"] = kill.first_events[0]["cause"]
    if kill.first_events[0]["disconnected_seconds"] is not None:
        fleet.see_time("kill", "from the closed connection to the first event", kill, lambda event: event["disconnected_seconds"])


def own_program(stage: Stage) -> None:
    """A user's own program is a node in each of three groups. It is no relay, so no hold may delay its suspicions."""
    groups = ("api", "queue", "cron")
    fleet = Fleet(stage, groups)
    see_faults(fleet, lambda name: fleet.own_program(*(f"{group}/{name}" for group in groups)))


def beat_lines(stage: Stage) -> None:
    """Each `phi beat --lines` sends for three nodes. They are too few of their group for a hold."""
    fleet = Fleet(stage, ["api"])
    see_faults(fleet, lambda name: fleet.beat_lines("api", *(f"{name}-{number}" for number in (1, 2, 3))))


def timeouts(stage: Stage) -> None:
    """A replay, in which a node falls silent after so many heartbeats. Each heartbeat is up to 20 ms late, and another node keeps sending."""
    heartbeats = {"young": 30, "old": 1000, "healthy": 1200}
    chance = random.Random(1)
    rows = ["node,seq,sent_ns,arrival_ns\n"]
    for number in range(heartbeats["healthy"]):
        sent = number * INTERVAL * 10**9
        arrivals = sorted((sent + int(chance.random() * 20e6), node) for node, count in heartbeats.items() if number < count)
        rows += [f"lab/{node},{number},{sent},{arrival}\n" for arrival, node in arrivals]
    (stage.folder / "trace.csv").write_text("".join(rows))
    stage.run("replay trace.csv --events events")
    events = [json.loads(line) for line in (stage.folder / "events").read_text().splitlines()]
    for node in ("young", "old"):
        for event in events:
            if event["kind"] == "transition" and event["to"] == "suspected" and event["node"].endswith(node):
                section = f"silence after {heartbeats[node]} heartbeats"
                stage.facts[section, f"timeout of the level {event['level']}"] = f"{silence(event) / INTERVAL:.1f} intervals"
