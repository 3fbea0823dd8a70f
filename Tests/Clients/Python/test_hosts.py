"""The package changes nothing for the program that uses it, and says so if it is misused."""
import asyncio
import gzip
import os
import pickle
import re
import signal
import subprocess
import sys
import typing
from pathlib import Path

import phi_detector as phi
import pytest
from harness import until
from marks import slow
from phi_detector._host import threads, zones
from support import BOUND, ROOT, needs, read, verdicts


@pytest.mark.parametrize("patch", [
    pytest.param("from gevent import monkey; monkey.patch_all()", marks=needs("gevent")),
    pytest.param("from gevent import monkey; monkey.patch_all(thread=False)", marks=needs("gevent")),
    pytest.param("import eventlet; eventlet.monkey_patch()", marks=needs("eventlet")),
])
@pytest.mark.parametrize("process", [False, True])
def test_green_threads_run_beside_a_node_a_follower_and_a_client(bed, detector, patch, process):
    """The program patches before it imports the package."""
    code = f"""{patch}
import signal, subprocess, sys, time, phi_detector as phi
spawn = (sys.modules.get("gevent") or sys.modules["eventlet"]).spawn
seen = []
def follow():
    for event in phi.events(level="suspect"):
        seen.append(event.to)
spawn(follow)
with phi.heartbeat("lab", "n", every=0.1, process={process}):
    while "trusted" not in seen:
        time.sleep(0.01)
    subprocess.run(["true"], check=True)
    print(phi.Client(timeout=60).status()["nodes"], signal.pthread_sigmask(signal.SIG_BLOCK, []))
while "left" not in seen:
    time.sleep(0.01)
"""
    program = bed.start(sys.executable, "-Wignore", "-c", code, env=os.environ | detector.variables)
    assert program.communicate(timeout=BOUND)[0] == "1 set()\n" and program.returncode == 0


def test_a_lack_of_descriptors_is_an_error_and_no_abort(detector):
    program = detector.script("""
        import contextlib, resource
        resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
        client, taken = phi.Client(timeout=0.05), []
        with contextlib.suppress(OSError):
            while True:
                taken.append(os.open(os.devnull, os.O_RDONLY))
        problems = []
        for descriptor in taken[:20]:
            try:
                client.status()
            except phi.Error as error:
                problems.append(str(error))
            os.close(descriptor)
        print(problems[0], phi.Client(timeout=60).status()["nodes"])
        """)
    assert re.search("Too many open files.* 0$", program.communicate(timeout=BOUND)[0]) and program.returncode == 0


@pytest.mark.parametrize("status", [0, 3])
def test_the_files_of_a_function_that_calls_exit_are_closed_as_usual(bed, detector, status):
    program = detector.script(f"""
        import gzip
        def main():
            file = gzip.open("out.gz", "wb")
            file.write(b"results")
            phi.heartbeat("lab", "n").leave()
            sys.exit({status})
        main()
        """)
    assert program.wait(BOUND) == status and gzip.decompress((bed.folder / "out.gz").read_bytes()) == b"results"


def test_many_lives_without_a_detector_leave_no_descriptors_and_no_threads(bed):
    def use():
        return len(os.listdir("/proc/self/fd")), len(os.listdir("/proc/self/task"))

    def live(name):
        with phi.heartbeat("lab", name, to=away):
            pass

    away = bed.planned_detector().heartbeats
    live("first")
    before = use()
    for number in range(100):
        live(str(number // 2))
    until("the release of descriptors and threads", lambda: all(now <= earlier for now, earlier in zip(use(), before, strict=True)))


def test_a_forked_child_keeps_neither_the_connection_nor_the_cursor(bed, detector):
    program = detector.script("""
        with phi.heartbeat("lab", "n", every=3600) as node, phi.events(cursor="cursor"):
            while not node.is_subscribed:
                time.sleep(0.01)
            if not os.fork():
                print("forked")
            sys.stdin.read()
        """)
    assert program.stdout.readline() == "forked\n"
    read(detector.feed(), to="learning")
    program.kill()
    program.wait()
    until("the closed connection", lambda: "disconnected_seconds" in detector.client.explain("lab/n"))
    read(detector.feed(cursor=bed.folder / "cursor"), kind="live")


def test_a_sender_that_is_killed_is_started_again(detector):
    program = detector.script("""
        with phi.heartbeat("lab", "n", every=0.1, process=True):
            input()
        """)
    feed = detector.feed()
    read(feed, to="trusted")
    [sender] = Path(f"/proc/{program.pid}/task/{program.pid}/children").read_text().split()
    os.kill(int(sender), signal.SIGKILL)
    until("the restart", lambda: detector.client.explain("lab/n")["node"]["restarts"] == 1)
    program.communicate("\n", BOUND)
    read(feed, to="left")


def test_a_watchdog_stops_the_heartbeats_until_the_next_pulse(detector, caplog):
    with phi.heartbeat("lab", "n", every=0.1, pulse_timeout=0.5, to=detector.heartbeats) as node:
        for _ in range(2):
            until("trust", lambda: node.pulse() or detector.state("lab/n") == "trusted")
            detector.expect_silence("lab/n")
        until("the warning", lambda: "heartbeats stop, because pulse() was not called for 0.5 s" in caplog.text)


def test_an_idle_event_loop_is_trusted(detector):
    async def main():
        async with phi.heartbeat("lab", "n", every=0.1, watch_loop=True, to=detector.heartbeats):
            await asyncio.to_thread(until, "twenty heartbeats", lambda: [node for node in detector.client.nodes(state="trusted") if node["sequence"] > 20])

    asyncio.run(main())


def test_each_call_of_a_decorated_function_is_a_life(detector):
    @phi.Node("lab", "n", to=detector.heartbeats)
    def double(number):
        return double(number - 1) + 2 if number else 0

    assert double.__name__ == "double"
    feed = detector.feed()
    for number in (1, 2):
        assert double(number) == 2 * number
        assert verdicts(read(feed, to="left"), "n") == ["learning", "left"]


def test_misuse_is_loud(detector, caplog):
    with pytest.raises(phi.Error, match="needs a running event loop"), phi.heartbeat("lab", "n", watch_loop=True, to=detector.heartbeats):
        pass
    node = phi.Node("lab", "n", min_interval=0.001, to=detector.heartbeats)
    with pytest.raises(phi.Error, match="has no watchdog"):
        node.pulse()
    with pytest.raises(TypeError, match="belongs to this process"):
        pickle.dumps(node)
    with pytest.raises(TypeError, match="cannot decorate the generator"):
        node(lambda: (yield))
    until("the warning", lambda: node.beat() or "the node has ended" in caplog.text)


def test_the_types_name_each_key_of_the_answers(detector):
    client = detector.client
    with phi.heartbeat("lab", "n", to=detector.heartbeats):
        until("the node", client.nodes)
        answers = [
            (phi.Change, client.pause("lab/n", seconds=60)), (phi.Status, client.status()), (phi.NodeStatus, client.nodes()[0]),
            (phi.Explanation, client.explain("lab/n")), (phi.Incidents, client.incidents()), (phi.Policies, client.tune()),
            (phi.Policies, client.tune("suspect", "timeout=1s")), (phi.Change, client.resume("lab/n"))]
    for kind, answer in answers:
        assert type(answer) is dict and answer.keys() <= kind.__annotations__.keys(), kind


@pytest.mark.parametrize(("kind", "heading"), [(phi.Verdict, "Verdicts"), (phi.Cause, "Causes")])
def test_the_types_have_the_values_of_the_manual(kind, heading):
    section = (ROOT / "docs/reference/events.md").read_text().split(f"### {heading}\n")[1].split("\n#")[0]
    assert set(re.findall(r"^\| `([a-z-]+)`", section, re.MULTILINE)) == set(typing.get_args(kind))


@slow
@needs("mypy")
def test_a_type_checker_finds_a_misspelt_verdict_and_key(tmp_path):
    (tmp_path / "user.py").write_text("""import phi_detector as phi
for event in phi.events():
    print(event.to == "suspected", phi.Client().explain("a/b")["node"]["state"] == "paused")
    print(event.to == "suspect")
    print(phi.Client().status()["node"])
""")
    found = subprocess.run([sys.executable, "-m", "mypy", "--strict", "user.py"], cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert re.findall(r"user.py:(\d): error", found) == ["4", "5"], found


def test_a_thread_of_the_package_blocks_signals_from_its_first_moment(monkeypatch):
    masks = []
    monkeypatch.setattr(threads, "_start_new_thread", lambda *_: masks.append(signal.pthread_sigmask(signal.SIG_BLOCK, ())))
    threads.start_real_thread(print)
    assert signal.SIGTERM in masks[0] and signal.SIGTERM not in signal.pthread_sigmask(signal.SIG_BLOCK, ())


@pytest.mark.parametrize(("name", "is_unknown"), [("europe/BERLIN", False), ("Europe/Berln", True), ("America/Argentina", True), ("Europe/../UTC", True)])
def test_a_time_zone_is_known_in_upper_and_lower_case(name, is_unknown):
    assert zones.is_unknown(name) == is_unknown


@pytest.mark.parametrize(("setting", "is_named"), [("Europe/Berlin", True), ("europe/berlin", False)])
def test_the_zone_of_the_machine_needs_its_exact_spelling(monkeypatch, setting, is_named):
    monkeypatch.setenv("TZ", setting)
    assert ("/" in zones.machine_zone()) == is_named
