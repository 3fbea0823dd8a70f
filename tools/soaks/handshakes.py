"""Attackers with and without a valid key, and what keys cost. With PHI_BEFORE=PROGRAM, 'cost' also compares with an earlier program."""
import contextlib
import os
import signal
import socket
import statistics
import sys
import time
from pathlib import Path

import zmq

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from live import Run
from secured import ANY_PORT, GREETING, KINDS, SecuredDetector, Fleet, heartbeat


def descriptors(run):
    """two keys connect in turn, send for their own node and for the other's, and close"""
    detector = SecuredDetector(Fleet(run, publishers={"a": "g/a", "b": "g/b"}), "--on-close=off")
    count, sent, numbers, most, start = 200 if run.short else 100_000, 0, {"a": 0, "b": 0}, 0, time.time()
    before = detector.program.descriptors
    for turn in range(count):
        own, other = ("ab", "ba")[turn % 2]
        peer = detector.publisher(own)
        for _ in range(500 if run.random.random() < 0.01 else 1):  # some still wait when the next peer has the descriptor
            numbers[own] += 1
            peer.send(heartbeat(f"g/{other}", turn, incarnation=2, labels=None))
            peer.send(heartbeat(f"g/{own}", numbers[own]))
            sent += 1
        peer.close(60_000)
        most = max(most, detector.program.descriptors - before)
    detector.until("all heartbeats", lambda: detector.received() + detector.refused("heartbeat", "unnamed") >= 2 * sent)
    received, refused = detector.received(), detector.refused("heartbeat", "unnamed")
    print(f"  {count} connections on {most} descriptors in {time.time() - start:.0f} s: of {sent} heartbeats each, {received} own ones received, {refused} forged ones refused")
    run.expect(received == refused == sent and all(detector.node(f"g/{name}")["incarnation"] == 1 for name in "ab"), "each key counts for its own node")


def mutated(run, frame):
    frame = bytearray(frame)
    for _ in range(run.random.randrange(3)):
        frame[run.random.randrange(len(frame))] = run.random.randrange(256)
    return bytes(frame[:run.random.choice([len(frame), len(frame), run.random.randrange(len(frame))])])


def frame_for(run, port):
    if port == "heartbeats":
        return heartbeat(f"lab/node-{run.random.randrange(1, 50)}", run.random.randrange(99), 2**32 - 1, flags=run.random.choice([0, 1, 4]))
    return run.random.choice({"events": [b"\1e1/suspect/", b"\0e1/"], "address": [run.random.randbytes(60)],
                              "control": [b'{"do":"forget","nodes":"*"}', b'{"do":"events","limit":1}']}[port])


def attack_once(run, fleet, detector, port):
    """Ten handshakes, and 100 frames behind those with a valid key."""
    kind, endpoint = KINDS[port], detector.at[port]
    peers = [fleet.connect(kind, endpoint, *keys) for keys in [("stranger",)] * 4 + [("attacker", "stranger"), (None,)]]
    for command in b"\5HELLO\1\0", b"\x08INITIATE":
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", endpoint.split(":")[-1])) as raw:
            raw.sendall(mutated(run, GREETING + b"\4\xc8" + (command + run.random.randbytes(200))[:200]))
    for _ in range(2):
        peer, monitor = detector.connect(port, "attacker", events=zmq.EVENT_HANDSHAKE_SUCCEEDED)
        monitor.recv_multipart()
        peer.disable_monitor()
        monitor.close()
        if port == "heartbeats":
            peer.recv()
        for left in reversed(range(50)):
            peer.send(mutated(run, frame_for(run, port)), zmq.SNDMORE if left and run.random.random() < 0.05 else 0)
        peer.close(100)
    for peer in peers:
        peer.close()


def attack(run):
    """valid keys, unknown keys, and damaged handshakes at each port, beside 50 nodes"""
    fleet = Fleet(run, publishers={"nodes": "lab/*", "attacker": "evil/one"}, watchers={"attacker": "*"}, peers={"attacker": "gossip"})
    detector = SecuredDetector(fleet, "--cluster=c", "--group=g", "--node=n", f"--bind={ANY_PORT}", command="gossip")
    run.start(run.phi, "swarm", "--to", detector.at["heartbeats"], "--group=lab", "--nodes=50", "--every=1s", "--for=1h", *fleet.options("nodes"))
    detector.until("the nodes", lambda: detector.status()["nodes"] == 50)
    rounds, sizes, before, start = 40 if run.short else 10_000, [], detector.program.descriptors, time.time()
    for number in range(1, rounds + 1):
        attack_once(run, fleet, detector, list(KINDS)[number % len(KINDS)])
        if number % (rounds // 10) == 0:
            sizes.append(round(detector.program.megabytes(), 1))
    detector.until("the connections to end", lambda: detector.program.descriptors <= before + 2)
    suspicions = detector.events(to="suspected")
    print(f"  {10 * rounds} handshakes and {100 * rounds} frames in {time.time() - start:.0f} s; refused: {detector.status()['security']['refused']}")
    print(f"  MB after each tenth: {sizes}; {len(suspicions)} suspicions; {len(detector.program.lines)} log lines")
    run.expect(detector.status()["nodes"] == 50 and not detector.events(to="left") and not detector.events(code="restarted"), "no node is changed")
    run.expect(run.short or not suspicions and sizes[-1] < sizes[1] + 5, "no suspicion, and no growth")


def loop_seconds(program):
    """Processor time of the detection loop."""
    task = next(task for task in Path(f"/proc/{program.pid}/task").iterdir() if (task / "comm").read_text() == "phi-ingest\n")
    return int((task / "schedstat").read_text().split()[0]) / 1e9


def receive(fleet, frames, connections, has_keys, program=None):
    """Microseconds per heartbeat of the process and of its loop, heartbeats per second, and microseconds per handshake."""
    detector = SecuredDetector(fleet, "--detector=normal", name="detector" if has_keys else None, program=program)
    process, before = detector.program, detector.program.cpu_seconds
    peers = [detector.publisher(has_keys and "node") for _ in range(connections)]
    handshake = (process.cpu_seconds - before) / connections * 1e6
    for number in range(1000):
        peers[number % connections].send(heartbeat(f"g/{number}", 0))
    detector.until("the nodes", lambda: len(detector.events(level="suspect")) >= 1000)
    if connections == 1:
        process.send_signal(signal.SIGSTOP)  # this script is slower than the detector, so all heartbeats wait for it first
    cpu, loop, start = process.cpu_seconds, loop_seconds(process), time.time()
    for number, frame in enumerate(frames):
        peers[number % connections].send(frame)
    if connections == 1:
        start = time.time()
        process.send_signal(signal.SIGCONT)
    while detector.received() < 1000 + len(frames):
        time.sleep(0.01)
    result = [(process.cpu_seconds - cpu) * 1e6 / len(frames), (loop_seconds(process) - loop) * 1e6 / len(frames), len(frames) / (time.time() - start), handshake]
    process.kill()
    for peer in [*peers, detector.admin]:
        peer.close()
    return result


def cost(run):
    """1,000 nodes with and without keys, in turn ten times; medians"""
    fleet = Fleet(run, publishers={"node": "g/*"})
    frames = [heartbeat(f"g/{node}", sequence, labels=None) for sequence in range(1, 1001) for node in range(1000)]
    cases = {"without keys": [False], "with keys": [True], **({"earlier program": [False, os.environ.pop("PHI_BEFORE")]} if "PHI_BEFORE" in os.environ else {})}
    for connections, count in (1, len(frames)), (1000, 100_000):
        runs = [{name: receive(fleet, frames[:count], connections, *case) for name, case in cases.items()} for _ in range(10)]
        for name in cases:
            cpu, loop, rate, handshake = (statistics.median(one[name][column] for one in runs) for column in range(4))
            ratio = statistics.median(one[name][0] / one["without keys"][0] for one in runs)
            print(f"  {connections} connections, {name}: {rate:.0f} heartbeats/s, {cpu:.3f} µs each ({ratio:.3f} ×), {loop:.3f} µs in the loop"
                  + (f"; {handshake:.0f} µs per handshake" if connections > 1 else ""))


run = Run(__doc__)
run.main(descriptors, attack, *[] if run.short else [cost])
