"""Three detectors on a real etcd, of which the first one fails."""
import os
import signal

import phi_detector as phi
import pytest
from etcd import Etcd
from harness import free_port, until
from phi_detector import _job
from support import BOUND, RawNode, changes, read

pytestmark = pytest.mark.skipif(not os.path.exists("/usr/bin/etcd"), reason="needs etcd-server")


def start_cluster(bed, monkeypatch, first_has_etcd=True):
    etcd = Etcd(bed.stack, 1)
    links = [etcd.option if first_has_etcd else f"--etcd=http://127.0.0.1:{free_port()}", etcd.option, etcd.option]
    detectors = [
        bed.detector("--cluster=shop", link, f"--name=d{number}", f"--state=d{number}", "--level=suspect=timeout=1h", "--on-close=off")
        for number, link in enumerate(links)]
    for detector in detectors[0 if first_has_etcd else 1:]:
        detector.program.line("joined the cluster")
    for name in detectors[0].variables:
        monkeypatch.setenv(name, ",".join(detector.variables[name] for detector in detectors))
    return detectors


def start_node(bed, detectors, name):
    node = bed.stack.enter_context(phi.heartbeat("workers", name, every=0.2, labels={"port": name}))
    for detector in detectors:
        until("all votes", lambda client=detector.client: name in [each["node"] for each in client.nodes()] and
              list(client.explain(f"workers/{name}").get("votes", {}).values()).count("trusted") == len(detectors))
    return node


@pytest.mark.parametrize("fate", [signal.SIGKILL, signal.SIGSTOP])
def test_all_clients_turn_to_another_detector(bed, monkeypatch, fate):
    detectors = start_cluster(bed, monkeypatch)
    nodes = {name: start_node(bed, detectors, name) for name in ("before", "during", "after")}
    client = phi.Client(timeout=BOUND)
    epoch = detectors[0].client.status()["epoch"]
    assert len(client.nodes()) == 3
    view = bed.stack.enter_context(phi.members())
    feed = bed.stack.enter_context(phi.events(cursor=bed.folder / "cursor"))
    read(view, kind="live")
    read(feed, kind="live")
    options = {"own": ["--cursor=a"], "now": ["--start=now"], "common": ["--cluster=shop", "--cursor=b"]}

    def watch():
        watchers = [
            bed.stack.start(bed.program, "watch", "--to=suspected", f"--exec=echo $PHI_EVENT_NODE >> {name}", *more) for name, more in options.items()]
        for watcher in watchers:
            watcher.line("up to date")
        return watchers

    def expect_commands(*names):
        for file in (bed.folder / name for name in options):
            until(f"{names[-1]} in {file.name}", lambda file=file: file.exists() and names[-1] in file.read_text())
            assert tuple(file.read_text().split()) == names

    watchers = watch()
    nodes["before"].fail()
    expect_commands("before")
    detectors[0].program.send_signal(fate)
    os.waitid(os.P_PID, detectors[0].program.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
    nodes["during"].fail()
    assert client.status()["epoch"] != epoch and len(client.nodes()) == 3
    assert changes(view, 2) == ["lost before suspected", "lost during suspected"]
    assert "gap" in [event.kind for event in read(feed, node="during", to="suspected")]
    expect_commands("before", "during")
    monkeypatch.setattr(_job.Job._report, "__defaults__", (3600,))  # its patience with a dead detector
    with phi.job("jobs", "backup", every=3600):
        pass
    until("the job", lambda: client.nodes(group="jobs"))

    # Each cursor continues at its own detector, although the first one is back.
    feed.close()
    assert [watcher.stop() for watcher in watchers] == [0, 0, 0]
    detectors[0].kill()
    detectors[0].start().program.line("joined the cluster")
    watch()
    nodes["after"].fail()
    expect_commands("before", "during", "after")
    with phi.events(cursor=bed.folder / "cursor") as feed:
        assert "gap" not in [event.kind for event in read(feed, node="after", to="suspected")]


def test_a_detector_without_etcd_is_passed_over(bed, monkeypatch):
    detectors = start_cluster(bed, monkeypatch, first_has_etcd=False)
    start_node(bed, detectors[1:], "w")
    bed.run("pause", "workers/w", "--for=1h", "--timeout=60s")
    assert phi.Client(timeout=BOUND).resume("workers/w")["was_paused"]
    with phi.members() as view:
        read(view, kind="live")
        assert [member.node for member in view.present] == ["w"]
    bed.stack.start(bed.program, "watch", "--members").line('"live"')


def test_a_detector_that_was_away_has_the_present_members(bed, monkeypatch):
    detectors = start_cluster(bed, monkeypatch)
    start_node(bed, detectors, "w").stop()
    with phi.members() as view:
        assert changes(view, 1) == ["joined w"]
        detectors[0].kill()
        sender = RawNode(bed, *detectors[1:])
        sender.beat(2**31, port="2")
        assert changes(view, 2) == ["lost w restarted", "joined 2"]
        sender.beat(2**31, port="3")
        assert changes(view, 1) == ["updated 3"]
    with phi.members(control=detectors[0].start().control) as later:
        assert changes(later, 1) == ["joined 3"] and later.present == view.present
