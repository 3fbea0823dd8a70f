"""Whole lives of nodes, as a real detector sees them."""
import logging
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

import phi_detector as phi
import pytest
from harness import until
from marks import real_time
from phi_detector import _detectors
from support import BOUND, ROOT, has_ended, read, verdicts

ENDINGS = {
    "return": ("pass", "left", 0),
    "exit-0": ("sys.exit(0)", "left", 0),
    "ctrl-c": ("signal.default_int_handler(2, None)", "left", -signal.SIGINT),
    "sigterm": ("os.kill(os.getpid(), signal.SIGTERM); time.sleep(60)", "left", -signal.SIGTERM),
    "exit-3": ("sys.exit(3)", "suspected", 3),
    "exception": ("1 / 0", "suspected", 1),
}


def children(process):
    return [int(child) for task in Path(f"/proc/{process.pid}/task").iterdir() for child in (task / "children").read_text().split()]


@pytest.mark.parametrize("process", [False, True])
def test_a_short_life_ends_with_a_goodbye_or_a_failure_report(detector, process):
    programs = {}
    for name, (code, _, _) in ENDINGS.items():
        programs[name] = detector.script(f"""
            with phi.heartbeat("lab", "{name}", every=3600, labels={{"rack": "2"}}, process={process}) as node:
                while not node.is_subscribed:
                    time.sleep(0.01)
                {code}
            """)
    for name, (_, verdict, status) in ENDINGS.items():
        events = read(detector.feed(), node=name, to=verdict)
        assert verdicts(events, name) == ["learning", verdict] and events[-1].labels == {"rack": "2"}
        if name == "exception":
            assert (events[-1].cause, events[-1].data["failure"]) == ("failure-reported", "ZeroDivisionError")
        assert programs[name].wait(BOUND) == status


def test_lives_of_milliseconds_are_heard_also_one_after_the_other(detector):
    feed = detector.feed()
    phi.heartbeat("lab", "n", every=3600, to=detector.heartbeats).leave()
    events = read(feed, to="left")
    phi.Node("lab", "n", to=detector.heartbeats).fail("disk full")
    events += read(feed, to="suspected")
    assert verdicts(events, "n") == ["learning", "left", "learning", "suspected"] and "disk full" in events[-1].explanation


def test_a_cancelled_task_says_goodbye(detector):
    program = detector.script("""
        async def serve():
            async with phi.heartbeat("lab", "n", every=3600):
                await asyncio.sleep(3600)
        async def main():
            task = asyncio.create_task(serve())
            await asyncio.to_thread(input)
            task.cancel()
        asyncio.run(main())  # which cancels it once more
        """)
    feed = detector.feed()
    read(feed, to="learning")
    program.communicate("\n", BOUND)
    assert verdicts(read(feed, to="left"), "n") == ["left"] and program.returncode == 0


def test_a_handler_of_the_program_keeps_sigterm(detector):
    def handler(*_):
        pass

    for before, option in [(handler, True), (signal.SIG_DFL, False)]:
        signal.signal(signal.SIGTERM, before)
        with phi.heartbeat("lab", "n", to=detector.heartbeats, sigterm=option) as node:
            assert signal.getsignal(signal.SIGTERM) == before
            node.stop()
    with phi.heartbeat("lab", "n", to=detector.heartbeats) as node:
        node.stop()
    assert signal.getsignal(signal.SIGTERM) == signal.SIG_DFL


def test_sigterm_ends_a_child_that_was_just_forked_and_then_the_parent(detector):
    program = detector.script("""
        with phi.heartbeat("lab", "n"):
            for _ in range(50):
                if not (child := os.fork()):
                    time.sleep(30)
                    os._exit(0)
                os.kill(child, signal.SIGTERM)
                assert os.waitpid(child, 0)[1] == signal.SIGTERM
            assert not signal.pthread_sigmask(signal.SIG_BLOCK, [])
            os.kill(os.getpid(), signal.SIGTERM)
            time.sleep(60)
        """)
    assert program.wait(BOUND) == -signal.SIGTERM


@pytest.mark.parametrize("process", [False, True])
def test_a_log_that_is_stuck_delays_no_heartbeat(bed, detector, process):
    program = detector.script(f"""
        import logging
        class Stuck(logging.Handler):
            def emit(self, record):
                print("stuck")
                time.sleep(3600)
        logging.getLogger().addHandler(Stuck())
        phi.heartbeat("lab", "n", every=0.1, to={[detector.heartbeats, bed.planned_detector().heartbeats]}, process={process})
        input()
        """)
    read(detector.feed(), to="learning")
    assert program.stdout.readline() == "stuck\n"
    before = detector.client.explain("lab/n")["node"]["sequence"]
    until("ten more heartbeats", lambda: detector.client.explain("lab/n")["node"]["sequence"] > before + 10)


@pytest.mark.parametrize("process", [False, True])
def test_a_program_that_never_ends_its_node_exits_quietly_and_is_suspected(bed, process):
    detector = bed.detector()  # with the default policy
    program = detector.script(f"""
        phi.heartbeat("lab", "n", every=0.1, process={process})
        feed = phi.events()
        input()
        """, stderr=subprocess.PIPE)
    feed = detector.feed()
    read(feed, to="trusted")
    assert "Traceback" not in program.communicate("\n", BOUND)[1] and program.returncode == 0
    assert "left" not in verdicts(read(feed, to="suspected"), "n")


@pytest.mark.parametrize("process", [False, True])
def test_a_hung_loop_is_suspected_until_it_goes_on(detector, process):
    feed, is_working, is_done = detector.feed(), threading.Event(), threading.Event()

    def work():
        while is_working.wait() and not is_done.wait(0.001):
            node.beat()

    with phi.Node("lab", "n", min_interval=0.1, to=detector.heartbeats, process=process) as node:
        for _ in range(2):
            threading.Thread(target=work, daemon=True).start()
        is_working.set()
        read(feed, to="trusted")
        is_working.clear()
        detector.expect_silence("lab/n")
        assert read(feed, to="suspected")[-1].cause == "timeout"
        is_working.set()
        read(feed, to="trusted")
        is_done.set()
        sent, uptime = detector.client.explain("lab/n")["node"]["sequence"], detector.client.status()["uptime_seconds"]
        assert sent <= uptime / 0.1 + 1


@real_time
def test_the_default_policy_learns_the_rhythm_of_a_loop_and_finds_its_hang(bed):
    detector = bed.detector()
    with phi.Node("lab", "n", min_interval=0.1, to=detector.heartbeats) as node:
        until("the end of its start", lambda: node.beat() or any(known["samples"] >= 5 for known in detector.client.nodes()))
        assert read(detector.feed(), to="suspected")[-1].cause == "timeout"


def test_with_a_child_process_a_held_lock_is_no_silence_but_a_stopped_or_killed_parent_is(detector):
    start = time.monotonic()
    program = detector.script("""
        with phi.heartbeat("lab", "thread", every=0.1), phi.heartbeat("lab", "child", every=0.1, process=True):
            input()
            if not (worker := os.fork()):  # it outlives the parent, with all its descriptors
                sys.stdin.read()
                os._exit(0)
            ctypes.PyDLL(None).system(b"echo %d; read line" % worker)  # a call into C that keeps the interpreter's lock
        """)

    def sequence(name):
        return detector.client.explain(f"lab/{name}")["node"]["sequence"]

    def wait_for_trust(name):
        until(f"trust in {name}", lambda: detector.state(f"lab/{name}") == "trusted")

    wait_for_trust("thread")
    wait_for_trust("child")
    [sender] = children(program)
    print(file=program.stdin, flush=True)
    worker = int(program.stdout.readline())
    os.kill(sender, signal.SIGTERM)  # as a service manager does
    # Sequence numbers count intervals, so no heartbeat from before the lock or the signal has a higher number.
    intervals_so_far = (time.monotonic() - start) / 0.1
    detector.expect_silence("lab/thread")
    until("ten more heartbeats", lambda: sequence("child") > intervals_so_far + 10)
    assert sequence("thread") <= intervals_so_far

    program.send_signal(signal.SIGSTOP)
    detector.expect_silence("lab/child")
    program.send_signal(signal.SIGCONT)
    wait_for_trust("child")

    program.kill()
    until("the end of the sender", lambda: has_ended(sender))
    detector.expect_silence("lab/child")
    assert not has_ended(worker)


def test_a_forked_child_beats_for_its_parent_cannot_end_it_and_can_be_a_node_itself(detector):
    program = detector.script("""
        import select
        with phi.Node("lab", "parent", min_interval=0.05) as node:
            if not (child := os.fork()):
                with phi.heartbeat("lab", "child", every=0.05):
                    while not select.select([0], [], [], 0.01)[0]:
                        node.beat()
                    input()
                sys.exit(0)  # through the parent's block
            print(os.waitpid(child, 0)[1], node.is_subscribed)
            input()
            1 / 0
        """)
    for name in ("parent", "child"):
        read(detector.feed(), node=name, to="trusted")
    print(file=program.stdin, flush=True)
    assert program.stdout.readline() == "0 True\n"
    program.communicate("\n", BOUND)
    read(detector.feed(), node="child", to="left")
    assert "left" not in verdicts(read(detector.feed(start="snapshot"), node="parent", to="suspected"), "parent")


@pytest.mark.parametrize("process", [False, True])
def test_several_detectors_hear_a_node_when_they_start_late_or_again(bed, caplog, process):
    caplog.set_level(logging.INFO)
    early = bed.detector("--state=none")  # so an event after its restart shows that the node has connected again
    late = bed.planned_detector()
    with phi.heartbeat("lab", "n", every=3600, to=[early.heartbeats, late.heartbeats], process=process):
        read(early.feed(), to="learning")
        until("the warning", lambda: f"lab/n: no detector receives heartbeats at {late.heartbeats}: " in caplog.text)
        read(late.start().feed(), to="learning")
        until("the report of the late detector", lambda: f"lab/n: a detector receives heartbeats at {late.heartbeats}" in caplog.text)
        early.kill()
        read(early.start().feed(), to="learning")
    for detector in (early, late):
        read(detector.feed(), to="left")


def test_a_short_life_without_a_detector_is_logged(bed, caplog, monkeypatch):
    monkeypatch.setattr(_detectors, "_WARNING_DELAY", 3600)
    away = bed.planned_detector().heartbeats
    with phi.heartbeat("lab", "n", to=away) as node:
        assert not node.is_subscribed
    assert f"lab/n: no detector receives heartbeats at {away}: nothing accepts the connection" in caplog.text


def test_ipv6_is_reached_by_address_and_by_name(bed, monkeypatch):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("needs the address ::1")
    detector, answers = bed.detector(host="[::1]"), [["127.0.0.1", "::1"], []]

    def resolve(name, *_, **__):
        if not (hosts := answers.pop() if len(answers) > 1 else answers[0]):
            raise socket.gaierror("not yet")
        return [(0, 0, 0, "", (host, 0)) for host in hosts]

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    feed = detector.feed()
    for number, host in enumerate(["[::1]", "localhost", "detector.test"]):
        with phi.heartbeat("lab", str(number), to=detector.heartbeats.replace("[::1]", host), insecure=True) as node:
            read(feed, node=str(number), to="learning")
            node.stop()


def test_the_bare_example_is_trusted_and_says_goodbye(bed, detector):
    command = [sys.executable, ROOT / "examples/python/bare_node.py", detector.heartbeats, "lab", "bare", "0.1"]
    program, feed = bed.start(*command, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)), detector.feed()
    read(feed, to="trusted")
    program.send_signal(signal.SIGINT)
    read(feed, to="left")
    assert program.wait(BOUND) == 0
