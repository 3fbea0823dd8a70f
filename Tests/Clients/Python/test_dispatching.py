"""What a dispatcher relies on: labels that change, workers that know whether they are heard, and members over HTTP."""
import json
import signal
import urllib.error
import urllib.request

import phi_detector as phi
import pytest
import zmq
from harness import free_port, until
from support import BOUND, RawNode, changes


@pytest.mark.parametrize("process", [False, True])
@pytest.mark.parametrize("follows_work", [False, True])
def test_new_labels_do_not_wait_for_a_heartbeat(detector, monkeypatch, process, follows_work):
    monkeypatch.setenv("PHI_CONTROL", detector.control)
    options = {"to": detector.heartbeats, "labels": {"port": "1"}, "process": process}
    node = phi.Node("workers", "w", **options) if follows_work else phi.heartbeat("workers", "w", every=3600, **options)
    with phi.members() as view:
        with node:
            assert changes(view, 1) == ["joined 1"]
            for port in "212":
                node.set_labels({"port": port})
                assert changes(view, 1) == [f"updated {port}"]
            with pytest.raises(ValueError, match="too long"):
                node.set_labels({"port": "x" * 2000})
            assert node.labels == {"port": "2"}
        assert changes(view, 1) == ["lost 2 left"]
        with node:
            assert changes(view, 1) == ["joined 2"]


def test_a_node_that_its_invitation_does_not_cover_is_never_known(bed, monkeypatch):
    port = free_port()
    bed.detector("--state=state", f"--listen=127.1.{port // 256}.{port % 256}")
    monkeypatch.setenv("PHI_INVITATION", bed.run("invite", "web", "--state=state").split()[-1])
    with phi.heartbeat("db", "n") as refused, phi.heartbeat("web", "n") as covered:
        assert covered.wait_until_known(BOUND)
        assert not refused.wait_until_known(BOUND)


def test_the_command_sends_each_request_after_an_unanswered_one(bed):
    with zmq.Context() as context, context.socket(zmq.ROUTER) as silent:
        silent.linger = 0
        port = silent.bind_to_random_port("tcp://127.0.0.1")
        bed.stack.start(bed.program, "watch", "--members", f"--control=tcp://127.0.0.1:{port}", "--timeout=10m")
        numbers = []
        while len(numbers) < 5:
            assert silent.poll(1000 * BOUND)
            numbers.append(json.loads(silent.recv_multipart()[-1])["id"])
    assert numbers == list(range(numbers[0], numbers[0] + 5))


def listen(port, query):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    return opener.open(f"http://127.0.0.1:{port}/api/v1/events?view=members&{query}", timeout=BOUND)


def test_server_sent_events_have_the_lines_of_the_command(bed):
    port = free_port()
    detector = bed.detector(f"--http=127.0.0.1:{port}", "--level=suspect=timeout=1h")
    sender = RawNode(bed, detector)
    watcher = bed.stack.start(bed.program, "watch", "--members", "--label=port", f"--control={detector.control}")
    watcher.line('"live"')
    with listen(port, "label=port") as stream:
        lines = (line.decode().removeprefix("data: ").strip() for line in stream if b'"member"' in line)
        steps = [(1, {"port": "1"}, ["joined"]), (1, {"port": "2"}, ["updated"]), (2, {"port": "3"}, ["lost", "joined"]), (2, {}, ["lost"])]
        for incarnation, labels, kinds in steps:
            sender.beat(incarnation, **labels)
            for kind in kinds:
                line = next(lines)
                assert json.loads(line)["kind"] == kind
                assert watcher.line(line).strip() == line
    for query in ("to=suspected", "tail=1", "level=suspect&level=suspect"):
        with pytest.raises(urllib.error.HTTPError) as refusal:
            listen(port, query)
        with refusal.value:
            assert refusal.value.code == 400


def test_labels_that_change_back_while_the_detector_stalls_end_as_they_were(bed, detector, monkeypatch):
    monkeypatch.setenv("PHI_CONTROL", detector.control)
    sender = RawNode(bed, detector)
    with phi.members(level="evict") as view:
        sender.beat(1, port="1")
        assert changes(view, 1) == ["joined 1"]
        detector.program.send_signal(signal.SIGSTOP)
        sender.beat(1, port="2")
        sender.beat(1, port="1")
        detector.program.send_signal(signal.SIGCONT)
        for other in "34":
            sender.beat(1, other, port=other)
            while changes(view, 1) != [f"joined {other}"]:
                pass
        assert sorted(member.labels["port"] for member in view.present) == ["1", "3", "4"]


def test_one_call_gives_phi_with_the_threshold_and_the_timeout(bed):
    detector = bed.detector("--level=suspect=timeout=1h", "--level=evict=timeout=2h")
    with phi.heartbeat("lab", "a", to=detector.heartbeats, every=0.1) as node:
        until("trust", lambda: detector.client.nodes(state="trusted"))
        first, late = (detector.client.suspicion("lab/a", level=level) for level in (None, "evict"))
        assert (first["timeout_seconds"], late["timeout_seconds"]) == (3600, 7200)
        assert 0 <= first["phi"] < first["threshold"] <= late["threshold"] and not first["suspected"]
        with pytest.raises(ValueError, match="evict, suspect"):
            detector.client.suspicion("lab/a", level="evcit")
        node.fail("broken")
    until("the suspicion", lambda: detector.client.suspicion("lab/a")["suspected"])
