"""Once a detector has keys, the user of a local connection decides what it may do. An HTTP request to a ZeroMQ port never has an effect."""
import contextlib
import http.client
import json
import os
import random
import signal
import socket
import subprocess
import sys

import pytest
from harness import Detector, free_port, until
from programs import ROOT, need

sys.path.append(str(ROOT / "examples/python"))
import bare_node

OWNER, MEMBER, PRIMARY_MEMBER, OTHER, NAMELESS, GROUP = 4001, 4002, 4003, 4004, 4005, 4100
TRUSTED, UNTRUSTED = (0, OWNER, MEMBER, PRIMARY_MEMBER), (OTHER, NAMELESS)
PASSWD = f"""root:x:0:0::/:/bin/sh
owner:x:{OWNER}:{OWNER}::/:/bin/sh
member:x:{MEMBER}:{MEMBER}::/:/bin/sh
primary:x:{PRIMARY_MEMBER}:{GROUP}::/:/bin/sh
other:x:{OTHER}:{OTHER}::/:/bin/sh
"""
# ZMTP 2, as JeroMQ 0.3 speaks it. Its messages say nothing about their connection.
SIGNATURE = b"\xff" + bytes(7) + b"\x01\x7f\x01"
PUB, SUB, DEALER = b"\x01", b"\x02", b"\x05"
PATHS = ("/", "/metrics", "/api/v1/status", "/api/v1/log", "/beat/jobs/dump/0", "/heartbeat/web/a?every=1h")


def as_user(user, group):
    """A command that runs another one. That may still open every file, such as the program in a private directory."""
    return [need("setpriv"), f"--reuid={user}", f"--regid={group}", "--clear-groups", "--inh-caps=+dac_override", "--ambient-caps=+dac_override"]


@contextlib.contextmanager
def acting_as(user):
    os.setegid(user)
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)


def connect(address, user=None, host=None):
    with contextlib.nullcontext() if user is None else acting_as(user):
        if not address.startswith("ipc://"):
            own_host, port = address.removeprefix("tcp://").rsplit(":", 1)
            host = host or own_host.strip("[]")
            link, target = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET), (host, int(port))
        else:
            link, target = socket.socket(socket.AF_UNIX), address.removeprefix("ipc://").replace("@", "\0")
        link.settimeout(60)
        link.connect(target)
        return link


def frame(body):
    return bytes([0, len(body)]) + body


def receives(link, text):
    """Whether the text arrives before the connection ends."""
    received = b""
    with contextlib.suppress(ConnectionError):
        while text not in received and (more := link.recv(65536)):
            received += more
    return text in received


def asks(link):
    with contextlib.suppress(ConnectionError):
        link.sendall(frame(b'{"id":7,"do":"status"}'))
    return receives(link, b'"epoch"')


def greet(link, kind):
    with contextlib.suppress(ConnectionError):
        link.sendall(SIGNATURE + kind + frame(b"") + (frame(b"\x01") if kind == SUB else b""))
    return link


class SharedMachine(Detector):
    """A detector with `listen` that runs as OWNER and GROUP, and has its own files of users and groups."""

    def __init__(self, run, host="127.0.0.1", *options):
        if os.geteuid() != 0:
            pytest.skip("needs root, for other users")
        (run.folder / "passwd").write_text(PASSWD)
        (run.folder / "group").write_text(f"root:x:0:\nwatchers:x:{GROUP}:member\n")
        mounts = 'mount --bind passwd /etc/passwd && mount --bind group /etc/group && exec "$@"'
        launcher = [need("unshare"), "--mount", "sh", "-c", mounts, "sh", *as_user(OWNER, GROUP), run.phi]
        endpoints = {kind: f"ipc://@{kind}" if host == "ipc" else f"tcp://{host}:{free_port()}" for kind in ("heartbeats", "events", "control")}
        endpoints["http"] = f"{'[::1]' if host == '[::1]' else '127.0.0.1'}:{free_port()}"
        super().__init__(run, "--state=state", "--listen=127.0.0.2", *options, launcher=launcher, endpoints=endpoints)
        self.at["control"] = endpoints["control"]

    def invite(self, *arguments):
        done = self.attempt(0, "invite", "--state=state", *arguments)
        assert done.returncode == 0, done.stderr
        self.program.line("Roles changed")
        return done

    def attempt(self, user, *arguments):
        line = [*as_user(user, user), self.run.phi, *arguments]
        return subprocess.run(line, cwd=self.run.folder, env=self.run.environment, capture_output=True, text=True, timeout=120, check=False)

    def get(self, path, user, token=None):
        with contextlib.closing(http.client.HTTPConnection(self.endpoints["http"])) as connection:
            connection.sock = connect(self.endpoints["http"], user)
            connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
            return connection.getresponse().status

    def refusals(self):
        return [problem["text"] for problem in json.loads(self.phi("status", "--json"))["service"]["problems"] if problem["kind"] == "refused-sender"]

    def access(self, user, host=None):
        """For each way in, whether the user gets through."""
        found = {path: self.get(path, user) == 200 for path in PATHS}
        with greet(connect(self.endpoints["control"], user, host), DEALER) as link:
            found["control"] = asks(link)
        with greet(connect(self.endpoints["events"], user, host), SUB) as link:
            found["events"] = receives(link, b"epoch")
        return found


# Java connects to IPv4 through a socket of IPv6.
@pytest.mark.parametrize(("host", "client_host"), [
    ("127.0.0.1", None), ("127.0.0.1", "::ffff:127.0.0.1"), ("[::1]", None), ("localhost", "::1"), ("ipc", None)])
def test_keys_leave_other_users_only_health_checks_and_heartbeats(own_network, run, host, client_host):
    detector = SharedMachine(run, host)
    assert all(detector.access(OTHER, client_host).values())
    detector.invite("web")
    for is_restarted in (False, True):
        for user in TRUSTED + UNTRUSTED:
            found = detector.access(user, client_host)
            assert set(found.values()) == {user in TRUSTED}, (user, found)
            assert detector.get("/livez", user) == detector.get("/readyz", user) == 200
        name = f"n{is_restarted:d}"
        with greet(connect(detector.endpoints["heartbeats"], OTHER, client_host), PUB) as link:
            link.sendall(frame(bare_node.heartbeat("lab", name, 3600, 1, 0, 0)))
            until("the heartbeat", lambda name=name: f"lab/{name}" in detector.phi("status", "--all"))
        if not is_restarted:
            detector.run.output("invite", "--state=state", "--revoke=web")
            detector.program.stop()
            detector.start()
            detector.at["control"] = detector.endpoints["control"]


def test_the_first_keys_end_only_the_connections_of_other_users(own_network, run):
    detector = SharedMachine(run)
    for user in (MEMBER, OTHER):
        run.enter_context(control := greet(connect(detector.endpoints["control"], user), DEALER))
        run.enter_context(events := greet(connect(detector.endpoints["events"], user), SUB))
        run.enter_context(stream := connect(detector.endpoints["http"], user))
        stream.sendall(b"GET /api/v1/events HTTP/1.1\r\nHost: localhost\r\n\r\n")
        assert asks(control)
        assert receives(events, b"epoch")
        assert receives(stream, b"live")
        if user == MEMBER:
            kept = control, events, stream
    first = detector.invite("web").stderr
    assert "phi invite --http jobs" in first
    assert "Prometheus" in first
    assert "Prometheus" not in detector.invite("db").stderr
    assert not asks(control)
    assert not receives(events, b"never")
    assert not receives(stream, b"never")
    assert detector.get("/beat/jobs/later/1", 0) == 200
    assert asks(kept[0])
    assert receives(kept[1], b"later")
    assert receives(kept[2], b"later")


def test_a_refusal_is_a_problem_until_its_remedy_is_applied(own_network, run):
    detector = SharedMachine(run)
    jobs = detector.invite("--http", "jobs").stdout.split()[0]
    reader = detector.invite("--http", "--subscriber").stdout.split()[0]
    assert detector.get("/beat/jobs/dump/0", OTHER) == detector.get("/metrics", OTHER) == detector.get("/api/v1/status", OTHER) == 401
    assert detector.get("/metrics", 0) == 200
    scrape, ping = detector.refusals()
    assert all(part in scrape for part in ("/metrics", "user other", "phi invite --http --subscriber"))
    assert all(part in ping for part in ("jobs/dump", "user other", "phi invite --http jobs", "adduser other watchers"))
    assert detector.get("/beat/jobs/dump/0", OTHER, jobs) == 200
    until("the token", lambda: detector.get("/metrics", OTHER, reader) == 200)
    assert detector.refusals() == []

    assert detector.get("/beat/jobs/mistyped", OTHER) == 401
    detector.phi("forget", "jobs/mistyped")
    assert detector.refusals() == []

    forget = ("forget", "jobs/dump", f"--control={detector.endpoints['control']}", "--timeout=60s")
    assert "requires a key from this user" in detector.attempt(OTHER, *forget).stderr
    with (run.folder / "group").open("w") as groups:
        groups.write(f"watchers:x:{GROUP}:member,other\n")
    assert detector.attempt(OTHER, *forget).returncode == 0


def test_a_ping_over_zeromq_needs_a_trusted_user(own_network, run):
    detector = SharedMachine(run)

    def ping(user, name):
        done = detector.attempt(user, "beat", "--once", f"--node=jobs/{name}", f"--to={detector.endpoints['heartbeats']}", "--", "true")
        assert done.returncode == 0, done.stderr

    def jobs():
        return {node["node"] for node in json.loads(detector.phi("status", "--all", "--json"))["nodes"]}

    ping(OTHER, "before")
    until("the ping before the keys", lambda: jobs() == {"before"})
    detector.invite("web")
    # Each connection would get the descriptor of the one before.
    users = random.Random(1).choices(TRUSTED + UNTRUSTED, k=12) + [OTHER, 0]
    for number, user in enumerate(users):
        ping(user, f"n{number}")
    until("the last ping", lambda: f"n{len(users) - 1}" in jobs())
    assert jobs() == {"before"} | {f"n{number}" for number, user in enumerate(users) if user in TRUSTED}
    assert len(detector.refusals()) == sum(user in UNTRUSTED for user in users)
    assert any("user other needs a key: make one with 'phi invite jobs'" in text for text in detector.refusals())


def test_a_closed_socket_does_not_pass_for_one_of_root(own_network, run):
    detector = SharedMachine(run)
    detector.invite("web")
    assert detector.get("/beat/jobs/dump/1", 0) == 200
    detector.program.send_signal(signal.SIGSTOP)
    with connect(detector.endpoints["http"], OTHER) as link:
        link.sendall(b"GET /heartbeat/web/forged HTTP/1.1\r\nHost: localhost\r\n\r\n")
    with greet(connect(detector.endpoints["control"], OTHER), DEALER) as link:
        link.sendall(frame(b'{"id":1,"do":"forget","node":"jobs/dump"}'))
    detector.program.send_signal(signal.SIGCONT)
    until("the refusal", lambda: any("does not name" in text for text in detector.refusals()))
    assert [node["node"] for node in json.loads(detector.phi("status", "--all", "--json"))["nodes"]] == ["dump"]


@pytest.mark.parametrize("has_invited", [False, True])
def test_a_start_without_listen_opens_nothing(own_network, run, has_invited):
    detector = SharedMachine(run)
    if has_invited:
        detector.invite("web")
    detector.program.stop()
    detector.line.remove("--listen=127.0.0.2")
    detector.start()
    assert set(detector.access(OTHER).values()) == {not has_invited}
    assert all(detector.access(MEMBER).values())


def test_insecure_checks_no_user(own_network, run):
    detector = SharedMachine(run, "127.0.0.1", "--insecure")
    detector.invite("web")
    assert all(detector.access(OTHER).values())


def post(address, message, generator):
    """Sends requests in whose body libzmq would find the message as a frame of ZMTP 1.0. Returns once the port has ended them."""
    for shift in (b"", b"\x01"):
        body = shift + b"\x01\x00" * 200 + bytes([len(message) + 1, 0]) + message
        path = "x" * generator.randrange(100)
        request = f"{generator.choice(['POST', 'PUT', 'GET'])} /{path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body
        cut = generator.choice([0, 1, 5, len(request)])
        with connect(address) as link, contextlib.suppress(ConnectionError):
            link.sendall(request[:cut])
            link.recv(1)
            link.sendall(request[cut:])
            assert not receives(link, b"epoch")


@pytest.mark.parametrize("options", [(), ("--insecure",), ("--listen=127.0.0.2", "--state=state")])
def test_an_http_request_to_a_zeromq_port_has_no_effect(own_network, run, options):
    host = "*" if "--insecure" in options else "127.0.0.1"
    endpoints = {kind: f"tcp://{host}:{free_port()}" for kind in ("heartbeats", "events", "control")}
    at = {kind: endpoint.replace("*", "127.0.0.1") for kind, endpoint in endpoints.items()}
    detector = Detector(run, *options, endpoints=endpoints)
    detector.at["control"] = at["control"]
    relay = f"tcp://127.0.0.1:{free_port()}"
    run.start(run.phi, "relay", f"--from={relay}", f"--to={at['heartbeats']}").ready()
    run.start(run.phi, "beat", "--node=lab/real", f"--to={relay}")
    until("the node", lambda: "lab/real" in detector.phi("status", "--all"))
    generator = random.Random(1)
    for _ in range(5):
        post(at["control"], b'{"id":1,"do":"pause","node":"lab/real","seconds":3600}', generator)
        post(at["events"], b"\x01", generator)
        post(at["heartbeats"], bare_node.heartbeat("lab", "forged", 3600, 1, 0, 0), generator)
        post(relay, bare_node.heartbeat("lab", "relayed", 3600, 1, 0, 0), generator)
    status = detector.phi("status", "--all")
    assert not any(word in status for word in ("paused", "forged", "relayed")), status
