"""With keys, the package talks to the server that has the secret key, and to no other."""
import contextlib
import ctypes
import ctypes.util
import os
import random
import select
import socket
import subprocess
import sys
import threading
import time

import phi_detector as phi
import pytest
import zmq
from harness import until
from phi_detector import _gate, _liveness
from phi_detector._gate import Gate
from phi_detector._host import prompt, rendezvous
from phi_detector._host.waiting import wait_for_input
from support import BOUND, changes, needs, read, verdicts

GREETING = b"\xff" + bytes(8) + b"\x7f\3\1" + b"CURVE".ljust(52, b"\0")
HELLO_SIZE = 202
WELCOME = b"\4\xa8\7WELCOME" + bytes(160)
SODIUM = ctypes.util.find_library("sodium")
CAUSE = "skips the part of the handshake that proves its key"
#: For each kind of connection: the socket type of its server, and a program that prints why it has no detector.
#: The programs try again, since they may give up before a slow server has answered.
CLIENTS = {
    "node": ("SUB", "while True: phi.heartbeat('lab', 'n', to=false).leave()"),
    "child": ("SUB", "while True: phi.Node('lab', 'n', to=false, process=True).leave()"),
    "job": ("SUB", "while True:\n  with phi.job('lab', 'n', every=60, to=false): pass"),
    "revoked-goodbye": ("SUB", "phi._sender.STARTING_TIME = phi._detectors.STARTING_TIME = 60; phi.heartbeat('lab', 'n', to=false).leave(); 1 / 0"),
    "request": ("ROUTER", "while True:\n  try: phi.Client(false, timeout=1).status()\n  except phi.NoAnswer as error: print(error)"),
    "events": ("PUB", "while True:\n  with phi.events(endpoint=false, control=closed) as feed: feed.get()"),
    "missed-events": ("ROUTER", "for _ in phi.events(endpoint=closed, control=false): pass"),
    "members": ("ROUTER", "while True:\n  with phi.members(control=false) as view: view.get(timeout=1)"),
}


@pytest.fixture
def listener():
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(BOUND)
        yield server


def address_of(server):
    return f"tcp://127.0.0.1:{server.getsockname()[1]}"


def answer_to_ready(listener, kind):
    """Answers HELLO with READY under a key of zeros. The result is empty if the client then closes, and None if it has given up before."""
    if not SODIUM:
        pytest.skip("needs libsodium")
    nonce, properties = bytes(7) + b"\1", b"\x0bSocket-Type" + len(kind).to_bytes(4, "big") + kind.encode()
    box = ctypes.create_string_buffer(len(properties) + 16)
    ctypes.CDLL(SODIUM).crypto_box_easy_afternm(box, properties, ctypes.c_uint64(len(properties)), b"CurveZMQREADY---" + nonce, bytes(32))
    with listener.accept()[0] as client, client.makefile("rb") as reader:
        client.settimeout(BOUND)
        client.sendall(GREETING)
        if b"HELLO" not in reader.read(len(GREETING) + HELLO_SIZE):
            return None
        client.sendall(bytes([4, 14 + len(box)]) + b"\5READY" + nonce + box.raw)
        return reader.read1()


@contextlib.contextmanager
def program_with_zeroed_memory(code, **variables):
    """With this variable, glibc fills new memory with zeros, so the false server always knows libzmq's uninitialised key."""
    environment = os.environ | variables | {"MALLOC_PERTURB_": "255"}
    with subprocess.Popen([sys.executable, "-u", "-c", code], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as program:
        try:
            yield program
        finally:
            program.kill()


def test_the_false_server_deceives_a_bare_socket(listener):
    """Otherwise the next test would show nothing."""
    if zmq.zmq_version_info() > (4, 3, 5):
        pytest.skip("this libzmq may be corrected")
    with program_with_zeroed_memory(f"""import time, zmq
socket = zmq.Context().socket(zmq.DEALER)
socket.curve_publickey, socket.curve_secretkey = zmq.curve_keypair()
socket.curve_serverkey = zmq.curve_keypair()[0]
socket.connect("{address_of(listener)}")
socket.send(b"request")
time.sleep({BOUND})"""):
        assert b"MESSAGE" in answer_to_ready(listener, "ROUTER")


@pytest.mark.parametrize("name", CLIENTS)
def test_no_client_talks_to_a_server_that_skips_its_proof(listener, tmp_path, name):
    kind, code = CLIENTS[name]
    (tmp_path / "key").touch(0o600)
    (tmp_path / "key").write_bytes(zmq.curve_keypair()[1])
    code = f"import phi_detector as phi\nfalse, closed = '{address_of(listener)}', 'ipc://{tmp_path}/closed'\n{code}"
    keys = {"PHI_KEY": str(tmp_path / "key"), "PHI_SERVER_KEY": zmq.curve_keypair()[0].decode()}
    with program_with_zeroed_memory(code, **keys) as program:
        output, refusals, end = b"", 0, time.monotonic() + BOUND
        # A feed that has no events at all blames only their socket.
        while not (refusals >= 2 if name == "missed-events" else output.count(CAUSE.encode()) >= 1 + (name == "revoked-goodbye")):
            ready = select.select([listener, program.stdout], [], [], max(0, end - time.monotonic()))[0]
            assert time.monotonic() < end, output
            if listener in ready:
                with contextlib.suppress(ConnectionError):  # a client may give up at any time
                    answer = answer_to_ready(listener, kind)
                    assert not answer
                    refusals += answer is not None
            else:
                output += (more := os.read(program.stdout.fileno(), 4096))
                assert more, output
        assert refusals


@pytest.fixture
def keys(bed):
    public = bed.run("keygen", "own").strip()
    bed.run("keygen", "detector")
    (bed.folder / "roles").mkdir(0o700)
    for role in ("publishers", "operators"):
        (bed.folder / "roles" / role).touch(0o600)
        (bed.folder / "roles" / role).write_text(f"{public} *\n")
    return {"key": bed.folder / "own.key", "server_key": bed.folder / "detector.pub"}


@pytest.fixture
def secured(bed, keys):
    detector = bed.patient_detector("--key=detector.key", "--roles=roles", **keys)
    detector.variables |= {"PHI_KEY": str(keys["key"]), "PHI_SERVER_KEY": str(keys["server_key"])}
    return detector


@pytest.mark.parametrize("is_linux", [True, False])
def test_each_client_talks_to_the_true_server(secured, keys, monkeypatch, is_linux):
    monkeypatch.setattr(rendezvous, "_IS_LINUX", is_linux)
    with phi.members(group="lab", control=secured.control, **keys) as view:
        with phi.heartbeat("lab", "n", every=0.1, labels={"port": "1"}, to=secured.heartbeats, **keys):
            assert changes(view, 1) == ["joined 1"]
        with phi.job("nightly", "backup", every=3600, to=secured.heartbeats, **keys):
            pass
    read(secured.feed(), node="backup", to="trusted")
    until("the goodbye", lambda: secured.state("lab/n") == "left")


@pytest.mark.parametrize("patch", [
    "", pytest.param("from gevent import monkey; monkey.patch_all()", marks=needs("gevent")),
    pytest.param("import eventlet; eventlet.monkey_patch()", marks=needs("eventlet")),
])
def test_a_failure_at_exit_overrides_the_goodbye(bed, secured, patch):
    code = f"""{patch}
import sys, phi_detector as phi
phi.heartbeat("lab", "n", every=3600).leave()
next(event for event in phi.events(level="suspect", start="beginning") if event.to == "left")
sys.exit(2 + phi.Client(timeout=60).status()["nodes"])
"""
    assert bed.start(sys.executable, "-Wignore", "-c", code, env=os.environ | secured.variables).wait(BOUND) == 3
    assert verdicts(read(secured.feed(), to="suspected"), "n") == ["learning", "left", "suspected"]


def test_a_late_heartbeat_passes_the_gate_without_another_poll(secured, keys, monkeypatch):
    """Once the node is known, the gate does nothing after a poll."""
    monkeypatch.setattr("phi_detector._sender._LATE", -3600)
    monkeypatch.setattr(_gate, "_HURRY_TIME", 1)
    with phi.heartbeat("lab", "n", every=0.1, to=secured.heartbeats, **keys) as node, monkeypatch.context() as patch:
        assert node.wait_until_known(BOUND)
        [known] = until("the node", secured.client.nodes)
        advance = Gate.advance
        patch.setattr(Gate, "advance", lambda gate, now: gate._heartbeat_interval or advance(gate, now))
        until("further heartbeats", lambda: secured.client.nodes()[0]["sequence"] > known["sequence"] + 20)


def test_a_forked_child_does_not_keep_the_connection(secured):
    program = secured.script("""
        with phi.heartbeat("lab", "n", every=3600) as node:
            node.wait_until_known(60)
            if not os.fork():
                print("forked")
            sys.stdin.read()
        """)
    assert program.stdout.readline() == "forked\n"
    read(secured.feed(), to="learning")
    program.kill()
    until("the closed connection", lambda: "disconnected_seconds" in secured.client.explain("lab/n"))


def test_a_feed_connects_while_its_program_does_other_work_and_leaves_nothing_behind(secured):
    def use():
        return len(os.listdir("/proc/self/fd")), len(os.listdir("/proc/self/task"))

    before = use()
    feed = secured.feed()
    until("a message without a call of the feed", lambda: feed._subscriber._events.has_message)
    feed.close()
    until("the release of descriptors and threads", lambda: all(now <= earlier for now, earlier in zip(use(), before, strict=True)))


@pytest.mark.parametrize(("wrong", "says"), [("server_key", "has this server key"), ("endpoint", "nothing accepts the connection")])
def test_another_fault_is_not_blamed_on_a_false_server(bed, secured, keys, wrong, says):
    endpoint = bed.planned_detector().control if wrong == "endpoint" else secured.control
    server_key = bed.folder / "own.pub" if wrong == "server_key" else keys["server_key"]

    def problem():
        with pytest.raises(phi.NoAnswer) as raised:
            phi.Client(endpoint, timeout=0.3, key=keys["key"], server_key=server_key).status()
        assert CAUSE not in str(raised.value)
        return str(raised.value)

    until("the cause", lambda: says in problem())


def connect_to(gate):
    client = socket.socket(socket.AF_UNIX)
    client.settimeout(BOUND)
    client.connect(gate.address.replace("ipc://@", "\0"))
    return client


def drive(gate, is_done, now=0):
    def step():
        wait_for_input(gate.sources, 0.01)
        gate.advance(now)
        return is_done()

    until("the gate", step)


@contextlib.contextmanager
def open_gate(listener, heartbeat_interval=None):
    with contextlib.closing(Gate(address_of(listener), heartbeat_interval)) as gate, connect_to(gate) as client:
        drive(gate, lambda: gate.has_reached_server)
        with listener.accept()[0] as server:
            server.settimeout(BOUND)
            yield gate, client, server


@pytest.mark.parametrize("has_ctypes", [True, False])
@pytest.mark.parametrize("is_upward", [False, True])
def test_the_gate_passes_on_all_that_was_sent_before_a_close(listener, monkeypatch, is_upward, has_ctypes):
    """The data is larger than the buffers of the sockets, so the gate has to wait for the reader."""
    monkeypatch.setattr(_liveness, "HANDSHAKE_IVL", 1000 * BOUND)
    if not has_ctypes:
        monkeypatch.setattr(prompt, "_libc", None)
    data = GREETING + WELCOME + random.Random(1).randbytes(8_000_000)
    with open_gate(listener) as (gate, client, server):
        writer, reader = (client, server) if is_upward else (server, client)
        gate.run_in_background()
        threading.Thread(target=lambda: (writer.sendall(data), writer.close())).start()
        assert b"".join(iter(lambda: reader.recv(2000), b"")) == data


def test_a_server_that_answers_no_ping_is_given_up_in_the_time_of_libzmq(listener):
    with open_gate(listener, heartbeat_interval=1) as (gate, client, server):
        server.sendall(GREETING + WELCOME + b"ready")
        drive(gate, lambda: select.select([client], [], [], 0)[0] and client.recv(1000).endswith(b"ready"))
        while gate.is_open:
            gate.advance(now := gate.wake_up)
        assert 1000 * now == _liveness.HEARTBEAT_IVL + _liveness.HEARTBEAT_TIMEOUT and "does not answer" in gate.problem


@pytest.mark.parametrize("heartbeat_interval", [None, 1])
def test_a_handshake_that_trickles_is_given_up_in_the_time_of_libzmq(listener, heartbeat_interval):
    with open_gate(listener, heartbeat_interval) as (gate, _, server):
        for byte in GREETING:
            server.sendall(bytes([byte]))
            gate.advance(now := gate.wake_up)
            if not gate.is_open:
                break
        assert 1000 * now == _liveness.HANDSHAKE_IVL


def test_a_late_handshake_passes_on_the_reply_in_the_same_turn(listener, monkeypatch):
    monkeypatch.setattr(_gate, "_HURRY_TIME", BOUND)
    with open_gate(listener) as (gate, client, server):
        client.setblocking(True)
        with subprocess.Popen(["head", "-c64"], stdin=client, stdout=client):
            server.sendall(GREETING)
            wait_for_input(gate.sources, BOUND)
            gate.advance(gate.wake_up)
        assert server.recv(1000) == GREETING


def test_the_gate_copies_without_a_call_that_gives_up_the_interpreters_lock(listener):
    """A profile shows the calls of built-in functions, and none that go through ctypes."""
    calls = set()

    def note(_, event, function):
        if event == "c_call" and (function.__module__ in ("posix", "select") or isinstance(function.__self__, socket.SocketType)):
            calls.add(function.__name__)

    with open_gate(listener, heartbeat_interval=1) as (gate, client, server):
        for writer, reader, data in (server, client, GREETING + WELCOME), (client, server, b"heartbeat"):
            writer.sendall(data)
            wait_for_input(gate.sources, BOUND)
            sys.setprofile(note)
            try:
                gate.advance(0)
            finally:
                sys.setprofile(None)
            assert reader.recv(1000) == data
    assert calls <= {"fileno", "strerror"} and isinstance(prompt._libc, ctypes.PyDLL)


def test_a_pause_of_the_program_is_no_silence_of_the_server(listener):
    with open_gate(listener, heartbeat_interval=1) as (gate, client, server):
        server.sendall(GREETING + WELCOME)
        for now in range(0, 2000, 100):
            gate.advance(now)
            gate.advance(now + 50)
            server.sendall(b"pong")
            drive(gate, lambda: select.select([client], [], [], 0)[0] and client.recv(1000).endswith(b"pong"), now + 50)
        assert gate.is_open


def test_another_process_cannot_use_the_gate(listener):
    with contextlib.closing(Gate(address_of(listener), None)) as gate:
        name = gate.address.replace("ipc://@", "\0")
        code = f"import socket; s = socket.socket(socket.AF_UNIX); s.settimeout({BOUND}); s.connect({name!r}); assert s.recv(1) == b''"
        with subprocess.Popen([sys.executable, "-c", code]) as stranger:
            drive(gate, lambda: stranger.poll() is not None)
        assert stranger.returncode == 0 and not gate.has_reached_server
        with connect_to(gate):
            drive(gate, lambda: gate.has_reached_server)
