"""Three detectors watch the same nodes, and 'phi watch' counts their votes, while detectors and nodes fail."""
import itertools
import json
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from live import Run, quantile
from served import HTTPDetector
from watched import Nodes, Reader

MORTAL_NODES = 20


class Fleet(Nodes):
    """A busy machine may stop the nodes. So unless real time is judged, only some nodes can die, and the others are steady: the first
    two detectors give them a timeout of an hour."""

    def __init__(self, run, size, interval, *options):
        self.mortal = range(size if run.judges_real_time else MORTAL_NODES)
        steady = {f"g/{node}": {"levels": {"suspect": "timeout=1h"}} for node in range(size) if node not in self.mortal}
        detectors = [HTTPDetector(run, f"--state=state-{number}", *options, PHI_NODES=json.dumps(nodes)) for number, nodes in enumerate([steady, steady, {}])]
        super().__init__(run, detectors, size, interval)

    def kill(self, count):
        victims = [(node, self.starts[node][0]) for node in self.run.random.sample(self.mortal, count)]
        self.deaths.update(dict.fromkeys(victims, time.time()))
        return victims

    def options(self, numbers=(0, 1, 2)):
        return [f"--{option}={self.detectors[number].at[kind]}" for number in numbers for option, kind in [("from", "events"), ("control", "control")]]

    def reader(self, numbers, *options):
        return Reader(self, *self.options(numbers), *options)


def crash(fleet, readers, count):
    """Kills nodes, and restarts them when they are suspected. Others restart at once."""
    victims = fleet.kill(count)
    for reader in readers:
        reader.until("the deaths", lambda: reader.suspects(victims))
    fleet.restart({node for node, _ in victims} | set(fleet.run.random.sample(list(fleet.starts), count // 2)))
    readers[0].until("the restarts", lambda: fleet.restarts <= set(readers[0].restarts()))


def faults(run):
    """one detector is cut off from half of the nodes, stopped, and killed; then a second one is stopped"""
    size = 60 if run.short else 300
    fleet = Fleet(run, size, 0.5 if run.short else 1, *["--level=suspect=mistakes=1/1d,after=1500ms,within=2s"] * run.short)
    merged, (single, other, faulty) = fleet.reader((0, 1, 2), "--undecided-after=1s"), (fleet.reader([number]) for number in range(3))
    third = fleet.detectors[2]
    merged.until("all nodes", lambda: len({event["node"] for event in merged.events(to="trusted")}) == size)

    def crashes(seconds):
        end = time.time() + seconds
        crash(fleet, [merged, single], 8)
        while not run.short and time.time() < end:
            time.sleep(3)
            crash(fleet, [merged, single], 8)

    fleet.cable.is_whole.clear()
    crashes(45)
    fleet.cable.is_whole.set()
    if not run.short:
        crashes(10)
        third.program.send_signal(signal.SIGSTOP)
        crashes(30)
        third.program.send_signal(signal.SIGCONT)
        crashes(10)
        for keeps_state in (True, False):
            third.kill()
            crashes(10)
            if not keeps_state:
                shutil.rmtree(run.folder / "state-2")
            third.start()
            crashes(15)
    for name, reader in [("2 of 3", merged), ("a healthy detector", single), ("the faulty one", faulty)]:
        print(f"  {name}: {reader.summary()}")
    third.kill()
    fleet.detectors[1].program.send_signal(signal.SIGSTOP)
    merged.until("two lost votes", lambda: [event["numbers"]["voting"] for event in merged.events(kind="notice") if "voting" in event["numbers"]][-1:] == [1])
    (last,) = fleet.kill(1)
    merged.until("too few votes", lambda: merged.events(code="undecided", node=str(last[0])) or merged.suspects([last]))
    run.expect(dict(merged.suspicions()).get(last, 0) < fleet.deaths[last], "one detector decides nothing")
    fleet.detectors[1].program.send_signal(signal.SIGCONT)
    merged.until("the last death", lambda: merged.suspects([last]))
    status = ["status", *fleet.options((0, 1)), "--timeout=1m"]
    merged.until("both votes in the status", lambda: [f"g/{last[0]}", "2", "of", "2"] in [line.split()[:4] for line in run.output(*status).splitlines()])
    run.expect(all(node in fleet.mortal for (node, _), _ in merged.suspicions()), "no steady node is suspected")
    for node, incarnation in fleet.deaths:
        verdicts = [event["to"] for event in merged.events(level="suspect", node=str(node), incarnation=incarnation)]
        run.expect(("suspected", "suspected") not in itertools.pairwise(verdicts), f"no suspicion of {node} is repeated")
    if run.judges_real_time:
        # This script may be so late that all detectors are right to suspect its nodes.
        is_disturbed = run.short and any(at <= fleet.deaths.get(start, at) for start, at in single.suspicions() + other.suspicions())
        run.expect(is_disturbed or sorted(start for start, _ in merged.suspicions()) == sorted(fleet.deaths), "each death once, and no living node")
    run.expect(sorted(merged.restarts()) == sorted(fleet.restarts), "each restart once")
    print(f"  {len(merged.restarts())} of {len(fleet.restarts)} restarts")


def refusals(run):
    """what cannot be a quorum"""
    first, second = (f"--from=tcp://127.0.0.1:{port}" for port in (1, 3))
    for options, status, words in [
        ([first, first.replace("127.0.0.1", "localhost")], 64, "twice"), ([first, second, "--quorum=3"], 64, "from 1 to"), (["--quorum=0"], 64, "from 1 to"),
        ([first, "--from=ipc://a"], 64, "control endpoint"), ([first, second, "--control=ipc://a"], 64, "one for each"),
        ([first, second, "--exec=true", "--cursor=c"], 64, "no event log"), ([first, second, "--timeout=100ms"], 2, "use 3 detectors"),
    ]:
        done = subprocess.run([run.phi, "watch", *options], cwd=run.folder, capture_output=True, text=True)
        run.expect(done.returncode == status and words in done.stderr, done)


def loss(run):
    """the way to one detector begins to lose 30 % of the heartbeats"""
    fleet = Fleet(run, 300, 1)
    readers = {f"{required} of {len(numbers)}": fleet.reader(numbers, f"--quorum={required}", "--undecided-after=1ms")
               for required, numbers in [(2, (0, 1, 2)), (1, (0, 1, 2)), (2, (1, 2))]}
    time.sleep(30)
    fleet.is_lost, start = lambda node, detector: detector == 2 and run.random.random() < 0.3, time.time()
    while time.time() < start + 180:
        time.sleep(8)
        crash(fleet, list(readers.values()), 10)
    for name, reader in readers.items():
        times = [event["numbers"]["seconds"] for event in reader.events(code="decided") if event["received"] > start and event["votes"]["level"] == "suspect"]
        print(f"  {name}: {reader.summary()}; undecided {len(times)} times, for {quantile(times, 0.5):.2f} s (p50), {quantile(times, 0.99):.2f} s (p99)")


run = Run(__doc__)
run.main(refusals, faults, *[] if run.short else [loss])
