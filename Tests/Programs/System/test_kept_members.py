"""The shipped followers of members, against a real detector that loses its state.

The promise: a member stays until the detector reports its end, or until a detector without state has listened for the member's time
and has not heard it. The converse: it stays no longer than that, and a follower's own absence does not delay any loss.
"""
import itertools
import json
import random
import shutil
import sys

import pytest
from clock_proxy import ClockProxy
from etcd import Etcd
from harness import Detector, free_port, until
from live import get
from programs import ROOT, answer, need

MINUTE = 60
HOUR = 60 * MINUTE
DAY = 24 * HOUR
#: The interval of each kind of node, in seconds. No node is suspected for its silence during a test.
INTERVALS = {"usual": 5 * MINUTE, "slow": DAY}
#: By then, the wait for a node is over. No test stops the clock between three intervals and this time.
ENDS_OF_WAIT = {"usual": 3 * HOUR, "slow": 100 * DAY}


def tables_of(follower):
    """Each table that an example has printed, or that follows from the lines of `phi watch`."""
    tables = []
    table = set()
    for _, line in list(follower.lines):
        if line.startswith("members: ["):
            tables.append(set(line.removeprefix("members: [").removesuffix("]").replace(",", " ").split()))
        elif line.startswith("{"):
            change = json.loads(line)
            if change["kind"] == "joined":
                table = table | {change["member"]["node"]}
            if change["kind"] == "lost":
                table = table - {change["member"]["node"]}
            tables.append(table)
    return tables


def kind_of(node):
    return node.split("-")[0]


class World:
    """A detector, its followers, and the members that they must have."""

    def __init__(self, run, example, *options):
        self.run = run
        self.detector = Detector(run, "--state=state", *options, endpoints={"http": f"127.0.0.1:{free_port()}"})
        self.proxy = ClockProxy(run, self.detector)
        commands = [[*example(language, "members"), self.proxy.url, "shop"] for language in ("nodejs", "go", "java")]
        commands.append([sys.executable, ROOT / "examples/python/bare_members.py", self.proxy.control, "shop"])
        commands.append([run.phi, "watch", "--members", "--json", "--group=shop", f"--control={self.proxy.control}", "--timeout=10m"])
        self.followers = [run.start(*command) for command in commands]
        #: The nodes that the detector has a verdict on.
        self.known = set()
        self.members = set()
        self._checked_members = set()
        self._checked_tables = [0] * len(self.followers)
        self._lives = {}
        self._numbers = itertools.count(1)

    def _call(self, node, suffix=""):
        path = f"/heartbeat/shop/{node}{suffix}"
        until(path, lambda: get(self.detector.endpoints["http"], path)[0] == 200, self.detector.program)

    def _wait_for(self, node, *states):
        def state():
            found = answer(self.detector.endpoints["http"], f"/api/v1/nodes?node=shop/{node}") or {"nodes": []}
            return found["nodes"] and found["nodes"][0]["state"]
        until(f"{node} to be {states[0]}", lambda: state() in states, self.detector.program)

    def beat(self, node):
        if node not in self.members:
            self._lives[node] = next(self._numbers)
        self._call(node, f"?every={INTERVALS[kind_of(node)]}s&life={self._lives[node]}")
        self._wait_for(node, "learning", "trusted")
        self.known.add(node)
        self.members.add(node)

    def fail(self, node):
        self._call(node, "/fail")
        self._wait_for(node, "suspected")
        self.known.add(node)
        self.members.discard(node)

    def leave(self, node):
        self._call(node, "/leave")
        self._wait_for(node, "left")
        self.members.discard(node)

    def forget(self, node):
        self.detector.phi("forget", f"shop/{node}", statuses=(0,))
        self.known.discard(node)
        self.members.discard(node)

    def restart(self, *, keeps_state):
        self.detector.program.stop()
        if not keeps_state:
            shutil.rmtree(self.run.folder / "state")
            self.known = set()
            self.proxy.seconds = 0
        self.detector.start()

    def listen_for(self, seconds):
        """Call it only after `check`, so that the new time overtakes no earlier change."""
        self.proxy.seconds += seconds
        self.members = {node for node in self.members if node in self.known or self.proxy.seconds < ENDS_OF_WAIT[kind_of(node)]}
        self._checked_members &= self.members

    def check(self):
        """A new node shows when a follower has read all that happened before. No lasting member may have been missing meanwhile."""
        self.beat(f"usual-marker{next(self._numbers)}")
        lasting = self._checked_members & self.members
        for index, follower in enumerate(self.followers):
            until(f"the members {sorted(self.members)}", lambda follower=follower: tables_of(follower)[-1:] == [self.members], follower)
            tables = tables_of(follower)
            assert all(lasting <= table for table in tables[self._checked_tables[index]:]), follower.report(20)
            self._checked_tables[index] = len(tables)
        self._checked_members = set(self.members)


def test_members_outlast_a_lost_state_for_their_time_and_no_longer(run, example):
    world = World(run, example)
    for node in ("usual-living", "usual-dead", "usual-failed", "slow-living", "slow-dead"):
        world.beat(node)
    world.check()
    with world.proxy.cut():
        world.restart(keeps_state=False)
        world.fail("usual-failed")
    world.check()
    world.listen_for(3 * INTERVALS["usual"] - 1)
    world.check()
    world.beat("usual-living")
    world.check()
    world.listen_for(3 * INTERVALS["slow"] - 1 - world.proxy.seconds)
    world.check()
    assert "usual-dead" not in world.members and "slow-dead" in world.members
    world.beat("slow-living")
    world.check()
    world.listen_for(ENDS_OF_WAIT["slow"])
    world.check()
    assert {node for node in world.members if "marker" not in node} == {"usual-living", "slow-living"}


@pytest.mark.parametrize("seed", [1])
def test_the_members_follow_a_generated_history(run, example, seed):
    generator = random.Random(seed)
    world = World(run, example)
    nodes = [f"{kind}-{number}" for kind in INTERVALS for number in range(5)]
    steps = 2 * ["cut", "restart", "loss", "loss", MINUTE - 1, ENDS_OF_WAIT["usual"]] + [ENDS_OF_WAIT["slow"]]
    generator.shuffle(steps)

    def disturb_nodes():
        for node in generator.sample(nodes, 4):
            actions = [world.beat, world.beat, world.fail]
            if node in world.known:
                actions.append(world.forget)
            if node in world.known & world.members:
                actions.append(world.leave)
            generator.choice(actions)(node)

    for node in nodes:
        world.beat(node)
    world.check()
    for step in steps:
        if isinstance(step, int):
            world.listen_for(step)
            disturb_nodes()
        else:
            with world.proxy.cut():
                if step != "cut":
                    world.restart(keeps_state=step == "restart")
                disturb_nodes()
        world.check()


def test_a_young_detector_of_a_cluster_delays_no_loss(run, example):
    need("etcd")
    etcd = Etcd(run, 1)
    world = World(run, example, etcd.option, "--cluster=shop", "--name=one", "--replicas=1")
    for node in ("usual-living", "usual-failed"):
        world.beat(node)
    world.check()
    with world.proxy.cut():
        world.restart(keeps_state=False)
        world.fail("usual-failed")
    world.check()
    assert json.loads(world.followers[-1].line('"live"'))["listening_seconds"] == world.proxy.seconds
