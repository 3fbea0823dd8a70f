"""A node costs the same however many its process has, and no node waits for another. These tests count, and measure no time."""
import collections
import math
import os
import signal
import socket
import sys
import threading
import time

import phi_detector as phi
import pytest
import zmq
from harness import until
from phi_detector import _detectors
from phi_detector._connection import Connection
from phi_detector._endpoints import Endpoint
from phi_detector._host import contexts, tasks
from phi_detector._host.waiting import wait_for_input
from support import BOUND, read, verdicts

COUNT = 100  # their descriptors fit into the usual limit of 1024


def use():
    return len(os.listdir("/proc/self/task")), len(os.listdir("/proc/self/fd"))


def calls_of(action):
    """How many functions the package calls on this thread, apart from those with which it waits for another thread."""
    count = 0

    def note(frame, event, _):
        nonlocal count
        is_waiting = frame.f_code.co_name in ("join", "_has_sender_ended", "is_empty")
        count += event in ("call", "c_call") and frame.f_globals.get("__name__", "").startswith("phi_detector") and not is_waiting

    sys.setprofile(note)
    try:
        action()
    finally:
        sys.setprofile(None)
    return count


def test_starting_and_ending_a_node_take_no_more_steps_among_many(detector):
    stack = detector.bed.stack
    nodes = []

    def start():
        nodes.append(stack.enter_context(phi.heartbeat("lab", f"n{len(starts)}", every=3600, to=detector.heartbeats)))

    starts, ends = [], []
    for _ in range(2):  # in the second round, the process remembers the lives of the first
        for _ in range(COUNT):
            starts.append(calls_of(start))
        while nodes:
            ends.append(calls_of(nodes.pop().stop))
    # A few nodes start a thread. A search through the other nodes would add at least a call for each.
    assert min(starts[COUNT - 10:COUNT]) < min(starts[:10]) + 20 and min(starts[COUNT:COUNT + 10]) < min(starts[:10]) + 20
    assert min(ends[:10]) < min(ends[-10:]) + 20


def test_nodes_share_threads_and_each_has_its_connection_and_its_end(detector, monkeypatch):
    monkeypatch.setattr(contexts, "MAX_CONNECTIONS", 60)
    monkeypatch.setattr(tasks, "THREADS_BEFORE_SHARING", 4)
    feed = detector.feed()
    read(feed, kind="live")
    threads, descriptors = use()
    nodes = [phi.heartbeat("lab", str(number), every=3600, to=detector.heartbeats) for number in range(COUNT)]
    try:
        until("all connections", lambda: all(node.is_subscribed for node in nodes))
        assert use()[0] - threads <= 0.15 * COUNT and use()[1] - descriptors <= 6.5 * COUNT
        until("all nodes", lambda: len(detector.client.nodes()) == COUNT)
        nodes[0].stop()
        until("the closed connection", lambda: "disconnected_seconds" in detector.client.explain("lab/0"))
        assert "disconnected_seconds" not in detector.client.explain("lab/1")
        nodes[1].fail("disk full")
    finally:
        while nodes:
            nodes.pop().leave()
    until("all goodbyes", lambda: len(detector.client.nodes(state="left")) == COUNT - 2)
    assert verdicts(read(feed, node="1", to="suspected"), "1") == ["learning", "suspected"]
    until("the release of threads and descriptors", lambda: use()[0] <= threads and use()[1] <= descriptors + 6)


@pytest.mark.parametrize(("ending", "state"), [("os.kill(os.getpid(), signal.SIGTERM)", "left"), ("1 / 0", "suspected")])
def test_the_end_of_the_process_reaches_all_its_nodes_and_a_fork_none(detector, ending, state):
    program = detector.script(f"""
        import contextlib, gc
        phi._sigterm._GOODBYE_TIME = 60
        with contextlib.ExitStack() as stack:
            nodes = [stack.enter_context(phi.heartbeat("lab", str(number), every=3600)) for number in range(40)]
            assert all(node.wait_until_known(60) for node in nodes)
            if not os.fork():
                gc.collect()
                phi.heartbeat("child", "n", every=3600).leave()
                sys.exit()
            os.wait()
            print(all(node.is_subscribed for node in nodes), len(phi.Client(timeout=60).nodes(group="lab", state="left")))
            {ending}
        """)
    assert program.communicate(timeout=BOUND)[0] == "True 0\n" and program.returncode in (1, -signal.SIGTERM)
    until("all last words", lambda: len(detector.client.nodes(group="lab", state=state)) == 40)
    read(detector.feed(), group="child", to="left")


def test_a_node_that_waits_to_say_goodbye_stops_no_neighbour(detector, monkeypatch):
    """The resolver of the one node answers only when the other node has sent further heartbeats."""
    answers = threading.Event()
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: answers.wait(2 * BOUND) and [])
    monkeypatch.setattr("phi_detector._sender.STARTING_TIME", 3600)
    monkeypatch.setattr(tasks, "THREADS_BEFORE_SHARING", 1)
    with phi.heartbeat("lab", "n", every=0.1, to=detector.heartbeats):
        stuck = phi.heartbeat("lab", "stuck", to="tcp://detector.invalid:1", insecure=True)
        threading.Thread(target=stuck.leave).start()
        try:
            assert len(tasks._loops) == 1
            until("twenty heartbeats", lambda: [node for node in detector.client.nodes() if node["sequence"] > 20])
        finally:
            answers.set()


def test_a_node_that_reads_one_subscription_in_a_step_is_still_heard(monkeypatch):
    monkeypatch.setattr(_detectors, "_READING_TIME", -1)
    monkeypatch.setattr("phi_detector._sender.STARTING_TIME", BOUND)
    with zmq.Context() as context, context.socket(zmq.SUB) as server:
        for number in range(200):
            server.subscribe(f"A{number}")
        server.subscribe("PH")
        port = server.bind_to_random_port("tcp://127.0.0.1")
        with phi.heartbeat("lab", "n", every=3600, to=f"tcp://127.0.0.1:{port}"):
            assert server.poll(1000 * BOUND)


def test_a_task_that_always_has_input_or_raises_stops_no_other(capsys, monkeypatch):
    monkeypatch.setattr(tasks, "THREADS_BEFORE_SHARING", 1)
    steps, ended = collections.Counter(), []
    reader, writer = socket.socketpair()
    writer.send(b"never read")

    def flooded():
        while "timed" not in ended:
            steps["flooded"] += 1
            yield tasks.Wait([reader.fileno()], math.inf)

    def broken():
        yield tasks.Wait([], 0)
        raise ValueError("broken")

    def timed():
        for _ in range(50):
            before = steps["flooded"]
            yield tasks.Wait([], 0)
            steps["longest wait"] = max(steps["longest wait"], steps["flooded"] - before)

    with reader, writer:
        for task in flooded, broken, timed:
            tasks.start(task(), lambda name=task.__name__: ended.append(name), load=1)
        until("the ends", lambda: len(ended) == 3)
    assert ended == ["broken", "timed", "flooded"] and steps["longest wait"] <= 2 and "ValueError: broken" in capsys.readouterr().err


@pytest.mark.parametrize("per_thread", [1, 3])
def test_tasks_share_threads_only_when_there_are_many_and_then_evenly(per_thread):
    until("the end of earlier tasks", lambda: not tasks._loops)
    count, threads, ended = per_thread * tasks.THREADS_BEFORE_SHARING, [], []
    is_done = False

    def waiting():
        threads.append(threading.get_ident())
        while not is_done:
            yield tasks.Wait([], time.monotonic() + 0.1)

    try:
        for _ in range(count):
            tasks.start(waiting(), lambda: ended.append(None), load=1)
        until("all starts", lambda: len(threads) == count)
    finally:
        is_done = True
    until("all ends", lambda: len(ended) == count)
    assert set(collections.Counter(threads).values()) == {per_thread}


def test_no_task_is_lost_or_run_twice_while_threads_begin_and_end(monkeypatch):
    monkeypatch.setattr(tasks, "THREADS_BEFORE_SHARING", 1)
    ended = []

    def short():
        yield tasks.Wait([], 0)

    def start_many(starter):
        for number in range(300):
            tasks.start(short(), lambda name=(starter, number): ended.append(name), load=1 + number % 5)
            time.sleep(number % 3 / 10_000)

    interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    try:
        for starter in range(3):
            threading.Thread(target=start_many, args=(starter,)).start()
        until("all ends", lambda: len(set(ended)) == 900 and not tasks._loops)
    finally:
        sys.setswitchinterval(interval)
    assert len(ended) == 900


@pytest.mark.parametrize("has_keys", [False, True])
def test_a_stuck_connection_closes_without_a_wait_and_sends_what_is_queued(has_keys):
    public, secret = zmq.curve_keypair()
    with zmq.Context() as context, context.socket(zmq.PULL) as server:
        server.rcvhwm, server.rcvbuf, server.rcvtimeo = 1, 65_536, 1000 * BOUND
        if has_keys:
            server.curve_server, server.curve_secretkey = True, secret
        address = f"tcp://127.0.0.1:{server.bind_to_random_port('tcp://127.0.0.1')}"
        endpoint = Endpoint(address, zmq.curve_keypair()[1].decode(), public.decode()) if has_keys else Endpoint(address)
        connection = Connection(endpoint, zmq.PUSH, [(zmq.SNDHWM, 0)], shares_context=True)

        def advance():
            wait_for_input(connection.sources, 0.01)
            connection.advance(time.monotonic())

        until("the connection", lambda: advance() or connection.is_connected)
        for _ in range(20_000):
            connection.send(bytes(1000))
        connection.finish(1000 * BOUND)
        for _ in range(10):
            advance()
        assert connection.is_flushing
        closing = threading.Thread(target=connection.close)
        closing.start()
        # If the kernel's buffer is full at the very end, libzmq drops its last batch of 8 kB.
        assert all(len(server.recv()) == 1000 for _ in range(19_980))
        closing.join(BOUND)
        assert not closing.is_alive() and not connection.is_flushing
