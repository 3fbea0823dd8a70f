import json
import os
import shutil

import phi_detector as phi
import pytest
from harness import free_port, until
from marks import real_time
from phi_detector import testing
from support import BOUND, ROOT, RawNode, changes, read


@pytest.fixture
def detector(bed):
    with testing.Detector(timeout=3600, program=bed.program) as running:
        yield running


def test_each_of_hundreds_of_restarts_is_a_loss_and_a_join(bed, detector):
    sender = RawNode(bed, detector)
    with phi.members(group="workers") as view:
        read(view, kind="live")
        for start, expected in [(1, ["joined 1"]), (2, ["lost 1 restarted", "joined 2"])]:
            for number in range(500):
                sender.beat(start, f"w{number}", port=str(start))
            assert changes(view, 500 * len(expected)) == 500 * expected
        assert {member.life for member in view.present} == {2}


@pytest.mark.parametrize("labels", [{"port": "3"}, {}])
def test_a_snapshot_has_the_present_life_and_labels_also_after_a_crash(bed, detector, labels):
    sender = RawNode(bed, detector)
    with phi.members() as view:
        sender.beat(1, port="1")
        assert changes(view, 1) == ["joined 1"]
        sender.beat(2, port="2")
        assert changes(view, 2) == ["lost 1 restarted", "joined 2"]
        sender.beat(2, **labels)
        assert changes(view, 1) == [f"updated {labels.get('port')}"]
        sender.beat(3, **labels | {"zone": "a"} if labels else {})
        changes(view, 2)
    detector.client.tune("suspect", "timeout=2h", node="workers/w")  # a later notice about the node
    for _ in range(2):
        with phi.events(level="evict") as feed:
            state = read(feed, node="w")[-1]
        assert (state.data["life"], state.data["incarnation"], state.labels) == (3, 3, view.present[0].labels)
        detector.restart()


def test_a_process_that_outlasts_the_start_of_its_successor_changes_no_labels(bed, detector):
    sender = RawNode(bed, detector)
    with phi.members() as view:
        sender.beat(1, port="1")
        assert changes(view, 1) == ["joined 1"]
        sender.beat(2, port="2")
        assert changes(view, 2) == ["lost 1 restarted", "joined 2"]
        sender.beat(1, port="1")
        for other in "ab":
            sender.beat(1, other, port="2")
            assert changes(view, 1) == ["joined 2"]
        assert {member.labels["port"] for member in view.present} == {"2"}


def test_the_living_stay_members_while_the_detector_is_away_and_loses_its_state(detector):
    with phi.members() as view, phi.heartbeat("workers", "w", labels={"port": "1"}) as node:
        assert changes(view, 1) == ["joined 1"]
        detector.kill()
        assert not any(change.member for change in read(view, kind="stale"))
        detector.restart(keep_state=False)
        assert not any(change.member for change in read(view, kind="live"))
        assert view.stale is None and [member.incarnation for member in view.present] == [node.incarnation]
        node.leave()
        assert changes(view, 1) == ["lost 1 left"]


@real_time
def test_workers_that_die_at_their_first_task_are_known(bed):
    """No detector acknowledges a heartbeat, so `wait_until_known` gives libzmq a tenth of a second to write it."""
    detector = bed.detector()
    code = "assert phi.heartbeat('workers', str(os.getpid()), process={}).wait_until_known(60); os.kill(os.getpid(), 9)"
    workers = [detector.script(code.format(number == 0)) for number in range(16)]
    assert {worker.wait(2 * BOUND) for worker in workers} == {-9}
    until("all workers", lambda: len(detector.client.nodes()) == 16)


def test_a_missing_detector_stops_no_worker():
    with phi.heartbeat("workers", "w", to=f"tcp://127.0.0.1:{free_port()}") as node:
        assert not node.wait_until_known(0.2)


def test_the_command_prints_the_same(bed, detector):
    watcher = bed.stack.start(bed.program, "watch", "--members", "--label=port=1")
    watcher.line('"live"')
    sender = RawNode(bed, detector)
    member = {"group": "workers", "node": "w", "life": 1, "incarnation": 7, "labels": {"port": "1"}}
    sender.beat(7, port="1")
    assert json.loads(watcher.line("joined")) == {"kind": "joined", "member": member}
    sender.beat(7, port="2")
    assert json.loads(watcher.line("lost")) == {"kind": "lost", "member": member, "reason": "relabelled"}
    assert watcher.stop() == 0


def test_mistakes_are_named(bed, detector):
    with pytest.raises(phi.Refused, match="suspect, evict"):
        read(phi.members(level="dead"), kind="live")
    with pytest.raises(ValueError, match="texts"):
        phi.members(labels={"rack": 2})
    with pytest.raises(phi.Error, match="--nonsense"):
        testing.Detector("--nonsense", program=bed.program)
    detector.close()
    assert "PHI_CONTROL" not in os.environ and detector.process.poll() is not None


@pytest.mark.skipif(not (shutil.which("cc") and os.path.exists("/usr/include/jansson.h")), reason="needs cc and libjansson-dev")
def test_the_examples_in_c_use_invitations(bed):
    for name in ("node", "subscriber"):
        assert bed.start("cc", "-std=c11", ROOT / f"examples/c/{name}.c", "-o", name, "-lzmq", "-lsodium", "-ljansson").wait() == 0
    port = free_port()
    host = f"127.1.{port // 256}.{port % 256}"
    bed.detector("--state=state", f"--listen={host}")
    node, reader = (bed.run("invite", purpose, "--state=state").split()[-1] for purpose in ("web", "--subscriber"))
    home = {"HOME": str(bed.folder), "XDG_CONFIG_HOME": ""}
    (bed.folder / ".config/phi").mkdir(parents=True)
    (bed.folder / ".config/phi/invitation").write_text(f"# saved on Windows\r\n{node}\r\n", encoding="utf-16")
    watcher = bed.stack.start(bed.program, "watch", "--members", env={"PHI_INVITATION": reader})
    watcher.line('"live"')
    subscriber = bed.stack.start("./subscriber", f"tcp://{host}:7711", f"tcp://{host}:7712", env={"PHI_INVITATION": reader})
    line = ["./node", f"tcp://{host}:7710", "web", "c", "200"]
    bed.stack.start(*line, env=home)
    subscriber.line('"trusted"')
    watcher.line("joined")
    assert "cut off" in bed.stack.start(*line, env={"PHI_INVITATION": node[:-8]}).whole_log()


def test_a_pause_keeps_a_silent_node_only_if_the_node_has_asked_for_it(bed, detector):
    other = RawNode(bed, detector)
    with phi.members() as view, phi.Node("workers", "own", labels={"port": "1"}) as own:
        own.beat()
        assert changes(view, 1) == ["joined 1"]
        other.beat(1, "other", port="1")
        assert changes(view, 1) == ["joined 1"]
        for name in ("own", "other"):
            detector.client.pause(f"workers/{name}", seconds=3600)
        # The own node was heard first, so its timeout is over when that of the other node is.
        detector.client.tune("suspect", "timeout=2s")
        assert changes(view, 1) == ["lost 1 suspected"]
        assert [member.node for member in view.present] == ["own"]
        assert {node["state"] for node in detector.client.nodes()} == {"paused"}

        detector.restart()
        with phi.members() as later:
            read(later, kind="live")
            assert [member.node for member in later.present] == ["own"]
