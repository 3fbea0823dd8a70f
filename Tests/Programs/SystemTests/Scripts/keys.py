"""What keys and roles allow and refuse, tried with pyzmq. SecurityTests.swift runs each part."""
import ctypes
import datetime
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from socket import MSG_WAITALL, create_server

import zmq

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "tools/lib"))
from harness import free_port, until
from live import ROOT, Run, get
from secured import ANY_PORT, GREETING, KINDS, SecuredDetector, Fleet, ask, heartbeat, monitored


def fails(run, *arguments, says):
    done = subprocess.run([run.phi, *arguments], cwd=run.folder, capture_output=True, text=True, timeout=60)
    assert done.returncode in (2, 64) and says in done.stderr, done
    return done.stderr


def agent(fleet, name, *options):
    return SecuredDetector(fleet, "--cluster=c", "--group=g", f"--node={name}", f"--bind={ANY_PORT}", "--every=200ms", *options, command="gossip", name=name)


def files(run):
    """keys and role files that cannot be used are refused with the remedy"""
    run.output("keygen", "--init", "set")
    key, publishers = run.folder / "set/detector.key", run.folder / "set/roles/publishers"
    check, secret, line = ["detect", "--config=set/phi.yaml", "--check-config"], key.read_text().split()[-1], publishers.read_text()
    assert key.stat().st_mode & 0o777 == 0o600 and "tcp://*:7710" in run.output(*check)
    assert run.output("key", "show", key) == run.output("key", "show", "set/detector.pub") == zmq.curve_public(secret.encode()).decode() + "\n"
    fails(run, "keygen", "--init", "set", says="it exists")
    (run.folder / "half.pub").touch()
    fails(run, "keygen", "half", says="half.pub: it exists")
    assert secret in key.read_text() and not (run.folder / "half.key").exists()
    for path, remedy in [("absent", "phi keygen"), ("set", "directory"), ("set/detector.pub", "public key"), (secret, "looks like a key")]:
        assert secret not in fails(run, *check, f"--key={path}", says=remedy)
    publishers.write_text(f"{line}{secret} *\n")
    assert secret not in fails(run, *check, says="publishers:4: this is a secret key")
    publishers.write_text(line.replace(" * publisher", " egde/*"))
    run.start(run.phi, *check, "--expect=edge/a").line("publishers:3: the pattern egde/* matches no node")
    key.chmod(0o640)
    fails(run, *check, says=f"chmod 600 {key}")
    assert run.start(run.phi, *check, env={**os.environ, "MAINPID": "1"}).wait() == 0, "a reload by systemd needs no key"


def keyless(run):
    """without keys, commands stay on this machine, unless they are insecure and say so"""
    far = "tcp://192.0.2.1:1"
    for command in ["detect --events", "detect --connect", "beat --group g --node n --to", "beat --group g --lines --bind", "watch --from",
                    "status --control", "forget g/n --control", "probe tcp://localhost:1 --to", "swarm --nodes 1 --for 1s --to",
                    "record r --heartbeats", "relay --from ipc://r --to", "relay --to ipc://r --from", "gossip --cluster c --group g --node n --join"]:
        fails(run, *command.split(), far, says="so it needs keys")
    detector = SecuredDetector(Fleet(run), "--insecure", "--http=127.0.0.1:*", name=None, heartbeats="ipc://h")
    detector.program.line("code=insecure")
    detector.event(code="insecure")
    assert "\nphi_insecure 1\n" in get(detector.at["http"], "/metrics")[1]
    assert "insecure: " in run.output("status", "--control", detector.at["control"], "--timeout=1m")
    assert (run.folder / "h").stat().st_mode & 0o777 == 0o600


def strangers(run):
    """each port refuses unknown keys, and keys with another role"""
    fleet = Fleet(run, publishers={"node": "*"}, watchers={"watcher": "*"})
    detector, tried = agent(fleet, "detector"), []
    for port in KINDS:
        for name in ["stranger", "watcher" if port == "heartbeats" else "node"]:
            tried.append(detector.connect(port, name, events=zmq.EVENT_HANDSHAKE_SUCCEEDED))
            detector.until(f"the refusal of {name} at {port}", lambda: detector.refused("handshake") >= len(tried))
    for port, kind in KINDS.items():
        for name in [None, "admin"]:  # no key, and a wrong server key
            tried.append(fleet.connect(kind, detector.at[port], name, "stranger", zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_DISCONNECTED))
            assert tried[-1][1].poll(60_000)
    for socket, monitor in tried:
        assert zmq.EVENT_HANDSHAKE_SUCCEEDED not in monitored(monitor)
        socket.disable_monitor()
    assert detector.event(code="access-refused")["by"] == run.output("key", "fingerprint", "stranger.pub").strip()
    assert sum("from 127.0.0.1" in line for _, line in detector.program.lines) <= 1 + detector.status()["uptime_seconds"] / 60


def clients(run):
    """a client says why it cannot connect, and connects once the cause is gone"""
    fleet, place = Fleet(run, publishers={"node": "*"}), f"tcp://127.0.0.1:{free_port()}"
    secured, plain = SecuredDetector(fleet), SecuredDetector(fleet, name=None, heartbeats=place)
    cases = [(secured, [], "requires a key"), (plain, fleet.options("node"), "uses no keys"),
             (secured, fleet.options("node", "admin"), "wrong server key"), (secured, fleet.options("late"), "does not admit this key")]
    start, programs = time.time(), []
    for detector, keys, says in cases:
        for command in [["beat", "--group=g", "--node=n", "--every=200ms", "--to", detector.at["heartbeats"]],
                        ["watch", "--timeout=5m", "--from", detector.at["events"], "--control", detector.at["control"]],
                        ["status", "--timeout=2m", "--control", detector.at["control"]]]:
            programs.append((run.start(run.phi, *command, *keys), says))
    for program, says in programs:
        program.line(says)
    print(f"  all clients named the cause within {time.time() - start:.1f} s")
    plain.program.kill()
    plain.program.wait()
    SecuredDetector(fleet, heartbeats=place).event(node="n")
    secured.change("publishers", {"late": "*"})
    secured.event(node="n")


def impostors(run):
    """a client refuses a server that skips its part of the handshake"""
    fleet, server = Fleet(run), create_server(("127.0.0.1", 0))
    server.settimeout(60)
    run.start(run.phi, "beat", "--group=g", "--node=n", f"--to=tcp://127.0.0.1:{server.getsockname()[1]}", *fleet.options("node"))
    nonce, properties = bytes(7) + b"\1", b"\x0bSocket-Type\0\0\0\3SUB"
    box = ctypes.create_string_buffer(len(properties) + 16)
    ctypes.CDLL("libsodium.so").crypto_box_easy_afternm(box, properties, ctypes.c_uint64(len(properties)), b"CurveZMQREADY---" + nonce, bytes(32))
    with server.accept()[0] as client:
        client.sendall(GREETING)
        assert b"HELLO" in client.recv(266, MSG_WAITALL)
        client.sendall(bytes([4, 14 + len(box)]) + b"\5READY" + nonce + box.raw)
        assert client.recv(999) == b""


def publishers(run):
    """a key speaks only for its nodes, and not once it is removed"""
    fleet = Fleet(run, publishers={"db": "db/db-1", "edge": "edge/*"})
    detector = SecuredDetector(fleet)
    db, edge = detector.publisher("db"), detector.publisher("edge")
    labels = json.dumps({"a": "b" * 973}).encode()
    assert len(heartbeat("db/db-1", 0, labels=labels)) == 1024
    for sequence in range(3):
        db.send(heartbeat("db/db-1", sequence, labels=None if sequence else labels))
        detector.until("the heartbeat", lambda: detector.node("db/db-1").get("sequence") == sequence)
    forged = [heartbeat("db/db-1", 3, **fields) for fields in [
        {"labels": labels}, {"labels": None}, {"flags": 1}, {"flags": 4}, {"labels": b'{"a":"c"}'}, {"incarnation": 2}]]
    for frame in [*forged, heartbeat("db/db-2", 0), heartbeat("db/db-3", 0, labels=None), heartbeat("edge/e", 0)]:
        edge.send(frame)
    detector.event(node="e")
    assert (detector.refused("heartbeat"), detector.received(), detector.node("db/db-1")["labels"]) == (7, 4, json.loads(labels))
    assert detector.event(code="access-refused")["by"].startswith("edge (") and len(detector.events(code="access-refused")) == 2
    assert detector.refused("unnamed") == 1

    (run.folder / "broken").write_text("# broken\nshort *\n")
    (run.folder / "broken").rename(run.folder / "roles/publishers")
    detector.event("publishers:2: a key has 40 characters", code="roles-invalid")
    db.send(heartbeat("db/db-1", 3, labels=None))
    detector.until("a heartbeat under the old rules", lambda: detector.received() == 5)
    end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=2)
    detector.change("publishers", {"edge": f"edge/* expires={end:%Y-%m-%dT%H:%M:%SZ}"})
    db.send(heartbeat("db/db-1", 4, labels=None))
    detector.event("line 1 of publishers expired at", code="roles-changed")
    edge.send(heartbeat("edge/e", 1))
    detector.until("both refusals", lambda: detector.refused("heartbeat") == 9)
    assert detector.received() == 5

    def refusal(node):
        return ask(detector.admin, "explain", node=node)["ok"].get("discarded", {}).get("reason")

    detector.until("the reasons", lambda: (refusal("edge/e"), refusal("db/db-1")) == ("key-not-valid", "key-not-allowed"))


def operators(run):
    """requests need their right, and changes name their key"""
    rights = {"read": ("status", {}), "tune": ("tune", {"level": "suspect", "policy": "phi=3"}), "pause": ("pause", {"node": "g/n", "seconds": 9}),
              "forget": ("forget", {"node": "g/other"}), "record": ("record", {"on": False})}
    fleet = Fleet(run, operators={name: name for name in rights}, watchers={"watcher": "*"}, publishers={"node": "*"})
    detector = SecuredDetector(fleet)
    node = detector.publisher("node")
    node.send(heartbeat("g/n", 0))
    detector.event(node="n")
    sockets = {name: detector.connect("control", name) for name in [*rights, "watcher"]}
    for name, socket in sockets.items():
        for right, (action, fields) in rights.items():
            assert (ask(socket, action, **fields).get("error", {}).get("code") == "forbidden") == (name != right), (name, right)
    assert [event["by"].split()[0] for event in detector.events(code="operator-request")] == list(rights)[1:]
    options = ["--control", detector.at["control"], "--timeout=1m", *fleet.options("admin")]
    run.output("pause", "g/n", "--for=1h", "--reason=disk", *options)
    history = run.output("history", "--node=g/n", "--since=1h", *options)
    assert "disk, by key admin (" in history and "asked to pause g/n" in history and "unverified" not in history, history
    detector.change("operators", {}, hang_up=True)
    assert ask(sockets["read"], "status")["error"]["code"] == "forbidden"


def topics(run):
    """a watcher sees nothing outside its prefixes, or the role file is refused"""
    fleet = Fleet(run, watchers={"edge": "e1/suspect/edge/"}, publishers={"node": "*"})
    version = [ctypes.c_int() for _ in range(3)]
    ctypes.CDLL("libzmq.so.5").zmq_version(*map(ctypes.byref, version))
    if [part.value for part in version] < [4, 3, 5]:
        fails(run, "detect", fleet.options("detector")[0], "--roles=roles", says="watchers:1: libzmq before 4.3.5")
        newer = next(Path(zmq.__file__).parents[1].glob("pyzmq.libs/libzmq*"))
        (run.folder / "libzmq.so.5").symlink_to(newer)
        run.callback(os.environ.update, LD_LIBRARY_PATH=os.environ.get("LD_LIBRARY_PATH", ""))
        os.environ["LD_LIBRARY_PATH"] = f"{run.folder}:{newer.parent}"
    detector = SecuredDetector(fleet)
    spy, other, node = detector.connect("events", "edge"), detector.connect("events", "admin"), detector.publisher("node")
    for socket in spy, other:
        socket.send(b"\1")
        socket.recv_multipart()
    spy.send(b"\1e1/suspect/db/")
    detector.event("e1/suspect/db/", code="access-refused")
    watch = run.start(run.phi, "watch", "--json", "--timeout=5m", "--from", detector.at["events"], "--control", detector.at["control"], *fleet.options("edge"))
    watch.line("up to date")
    for name in ["db/a", "edge-2/a", "edge/a", "db/b", "edge/last"]:
        node.send(heartbeat(name, 0))
    wanted, seen = [b"e1/suspect/edge/a/", b"e1/suspect/edge/last/"], []
    for _ in range(100):
        if wanted[1] not in seen:
            seen.append(spy.recv_multipart()[0])
    assert [topic for topic in seen if topic != b"b1/"] == wanted, seen
    watch.line('"last"')
    assert [json.loads(line)["node"] for _, line in watch.lines if line.startswith("{")] == ["a", "last"]
    control = detector.connect("control", "edge")
    for action in "events", "snapshot":
        assert [event["node"] for event in ask(control, action)["ok"]["events"]] == ["a", "last"]
        assert ask(control, action, prefix="e1/evict/")["ok"]["events"] == []
    assert all(ask(control, action)["error"]["code"] == "forbidden" for action in ["history", "nodes"])

    # After a message that is no subscription, libzmq mistakes the senders of those that wait behind it.
    for _ in range(1000):
        spy.send(b"x")
        other.send(b"\1e1/")
        spy.send(b"\1b1/")
    for number in range(100):
        node.send(heartbeat(f"db/{number}", 0))
        node.send(heartbeat(f"edge/{number}", 0))
        assert spy.recv_multipart()[0].startswith((b"b1/", b"e1/suspect/edge/"))


def watchers(run):
    """removed watchers lose their connections, and the others no event"""
    rights = {name: "*" for name in ["stays", *(f"w{number}" for number in range(10))]}
    fleet = Fleet(run, watchers=rights, publishers={"node": "*"})
    detector = SecuredDetector(fleet)
    environment, feed = {**os.environ, "PHI_KEY": "stays.key", "PHI_SERVER_KEY": "detector.pub"}, [detector.at["events"], detector.at["control"]]
    commands = [[run.phi, "watch", "--timeout=5m", "--from", feed[0], "--control", feed[1]], [sys.executable, ROOT / "examples/python/subscriber.py", *feed]]
    others = [run.start(*command, env=environment) for command in commands * (2 if run.short else 50)]
    for other in others:
        other.line("up to date")
    sockets = {name: detector.connect("events", name, events=zmq.EVENT_DISCONNECTED) for name in ["stays", "w0"]}
    for socket, _ in sockets.values():
        socket.send(b"\1")
        socket.recv_multipart()
    swarm = run.start(run.phi, "swarm", "--to", detector.at["heartbeats"], "--nodes=40", "--every=1s", "--begin-within=11s", "--for=12s", *fleet.options("node"))
    detector.event(kind="transition")
    start = time.time()
    for number in range(10):
        del rights[f"w{number}"]
        detector.change("watchers", rights, hang_up=number > 0)
        if number == 0:
            assert sockets["w0"][1].poll(60_000)
            print(f"  the removed watcher was disconnected {time.time() - start:.2f} s after the file was written")
    duration = time.time() - start
    swarm.wait()
    closings = []
    detector.until("the second closing", lambda: closings.extend(monitored(sockets["stays"][1])) or len(closings) >= 2)
    print(f"  ten removals in {duration:.2f} s closed the endpoint {len(closings)} times")
    assert len(closings) <= 2 + duration / 10
    expected = [event["sequence"] for event in detector.events(kind="transition")]
    for other in others:
        until("all events", lambda: [json.loads(line)["sequence"] for _, line in other.lines if '"transition"' in line][:len(expected)] == expected, other)
    print(f"  {len(others)} other subscribers have all {len(expected)} transitions")
    while sockets["w0"][0].poll(0):
        assert b"removed w1" not in sockets["w0"][0].recv()
    for socket, _ in sockets.values():
        socket.disable_monitor()


def replays(run):
    """what a relay repeats keeps no dead node alive and ends no living one, and the relay is reported"""
    fleet = Fleet(run, publishers={"node": "g/*", "relay": "g/*"})
    detector = SecuredDetector(fleet, "--hold=off")
    node, relay = detector.publisher("node"), detector.publisher("relay")
    captured = [heartbeat("g/living", number, flags=int(number == 19)) for number in range(20)]
    captured += [heartbeat("g/living", number, incarnation=2) for number in range(20)]
    captured += [heartbeat("g/dead", number, incarnation, interval=0.1) for incarnation in (1, 2) for number in range(20)]
    for count, frame in enumerate(captured, 1):
        node.send(frame)
        if count % 20 == 0:
            detector.until("the heartbeats of one life", lambda: detector.received() >= count)
    detector.event(node="living", to="trusted", incarnation=2)

    def replay():
        for frame in captured:
            relay.send(frame)
        return detector.node("g/dead")["state"] == "suspected"

    fresh = detector.status()["heartbeats"]["fresh"]
    detector.until("the suspicion, during replays", replay)
    replay()
    relay.send(heartbeat("g/end", 0))
    detector.event(node="end")
    assert detector.status()["heartbeats"]["fresh"] == fresh + 1
    assert detector.node("g/dead")["state"] == "suspected" and detector.node("g/living")["state"] != "left"
    assert detector.event("the one before came from key node", code="sender-changed")["by"].startswith("relay (")
    node.send(heartbeat("g/moved", 0))
    detector.event(node="moved")
    node.send(heartbeat("g/moved", 1))
    detector.until("the heartbeat", lambda: detector.node("g/moved")["sequence"] == 1)
    thief = fleet.publisher(detector.at["heartbeats"].replace("//", "//127.0.0.2:0;"), "node")
    thief.send(heartbeat("g/moved", 1, labels=None))
    detector.event("at 127.0.0.2; the one before came from another address", code="sender-changed")


def relays(run):
    """a relay checks the keys of its nodes"""
    fleet = Fleet(run, publishers={"relay": "edge/*", "a": "edge/a,db/a"})
    detector = SecuredDetector(fleet)
    relay = run.start(run.phi, "relay", f"--from={ANY_PORT}", "--to", detector.at["heartbeats"], "--roles=roles", *fleet.options("relay"))
    relay.line("detector connected")
    node = fleet.publisher(relay.ready()["from"], "a", "relay")
    relay.send_signal(signal.SIGHUP)
    for frame in [heartbeat("edge/b", 0), heartbeat("db/a", 0), heartbeat("edge/a", 0), heartbeat("edge/a", 1, labels=None)]:
        node.send(frame)
    detector.until("the heartbeats", lambda: detector.node("edge/a").get("sequence") == 1)
    relay.line("Refused a heartbeat of edge/b from key a")
    assert (detector.status()["nodes"], detector.refused("heartbeat")) == (1, 1)


def agents(run):
    """agents with their own keys find each other, and drop a removed one"""
    fleet = Fleet(run, peers=dict.fromkeys("abc", "gossip"))
    first = agent(fleet, "a", "--hold=off")
    first.until("the end of its youth", lambda: first.status()["uptime_seconds"] > 2)
    second, third, _ = (agent(fleet, name, "--join", first.at["address"], "--server-key=a.pub") for name in ["b", "c", "stranger"])
    second.event(node="c", to="trusted")
    third.event(node="b", to="trusted")
    first.event(node="c", to="trusted")
    first.change("peers", dict.fromkeys("ab", "gossip"))
    first.until("the suspicion", lambda: first.node("g/c")["state"] == "suspected" and first.refused("gossip"))
    assert first.node("g/stranger") == {}


def tokens(run):
    """beyond loopback, HTTP needs a token, except for health checks"""
    fleet, rights = Fleet(run), {"reader": "read", "all": "e1/", "some": "e1/suspect/", "old": "read expires=2020-01-01"}
    path = run.folder / "roles/tokens"
    path.write_text("".join(run.output("keygen", "--token", name).replace(" read ", f" {text} ") for name, text in rights.items()))
    secrets = {name: (run.folder / f"{name}.token").read_text().strip() for name in rights}
    detector = SecuredDetector(fleet, "--http=*:*")

    def statuses(token, *paths):
        headers = {"Authorization": f"Bearer {secrets.get(token, token)}"} if token else {}
        address = detector.at["http"].replace("0.0.0.0", "127.0.0.1")

        def ask():
            return [get(address, path, **headers)[0] for path in paths or ["/metrics", "/api/v1/status"]]
        return detector.until("a detector that is not stalled", lambda: 503 not in (answers := ask()) and answers)

    assert statuses(None, "/livez", "/readyz", "/metrics", "/api/v1/status", "/", "/metrics?/livez") == [200, 200, 401, 401, 401, 401]
    assert [statuses(name) for name in [*rights, path.read_text().split()[0]]] == [[200, 200], [200, 403], [403, 403], [401, 401], [401, 401]]
    assert statuses("reader", "/metrics?access_token=x", f"/livez?a={secrets['reader']}", f"/{secrets['reader']}") == [400] * 3
    detector.change("tokens", {})
    assert statuses("reader") == [401, 401]
    assert not any(secret in line for secret in secrets.values() for _, line in detector.program.lines)


def rotation(run):
    """the old key of a detector works at its old port, and with nodes that bind"""
    fleet, old, bound = Fleet(run, publishers={"node": "*"}), f"tcp://127.0.0.1:{free_port()}", free_port()
    fleet.key("old")
    (run.folder / "phi.yaml").write_text(f"security: {{previous_key: old.key, previous_endpoints: ['{old}']}}")
    wrong = run.start(run.phi, "beat", "--group=g", "--node=wrong", f"--bind=tcp://127.0.0.1:{bound}", *fleet.options("node", "old"))
    wrong.line("publishing")
    detector = SecuredDetector(fleet, "--config=phi.yaml", "--heartbeats", old, f"--connect=tcp://localhost:{bound}")
    for endpoint, server in zip(detector.at["heartbeats"].split(","), ["detector", "old"]):
        node = fleet.publisher(endpoint, "node", server)
        node.send(heartbeat(f"g/{server}", 0))
        detector.event(node=server)
    wrong.kill()
    wrong.wait()
    run.start(run.phi, "beat", "--group=g", "--node=right", f"--bind=tcp://127.0.0.1:{bound}", *fleet.options("node"))
    detector.event(node="right")
    assert detector.node("g/wrong") == {}


Run(__doc__).main(files, keyless, strangers, clients, impostors, publishers, operators, topics, watchers, replays, relays, agents, tokens, rotation)
