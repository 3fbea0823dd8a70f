"""Nodes that are replaced again and again by others with new names, as pods are. Half of them say goodbye.

    new_names.py tcp://127.0.0.1:7710 NODES LIFE SECONDS SAMPLES    # seconds: of a node's life, and in all

Each node sends a heartbeat every second. Prints a JSON object SAMPLES times, at equal distances: the names so far.
"""

import hashlib
import json
import random
import struct
import sys
import time

import zmq


def frame(node, leaving=False):
    name = node["name"].encode()
    key = hashlib.sha256(b"pods/" + name).digest()[:8]
    head = struct.pack("<2s8sBBfIIq", b"PH", key, 1, 2 + leaving, 1.0, 1, node["sequence"], time.monotonic_ns())
    return head + b"\x04pods" + bytes([len(name)]) + name + b"\x02\x00{}"


def main(endpoint, nodes, life, seconds, samples):
    chance = random.Random(1)
    socket = zmq.Context().socket(zmq.PUB)
    socket.sndhwm = 100_000
    socket.linger = 0
    socket.connect(endpoint)
    time.sleep(0.5)
    names = 0

    def begin(now):
        nonlocal names
        names += 1
        return {"name": f"pod-{names:07}-{chance.getrandbits(40):010x}", "sequence": 0, "end": now + life * (0.5 + chance.random())}

    start = time.monotonic()
    pods = [begin(start) for _ in range(nodes)]
    printed = 0
    for step in range(int(seconds * 50)):
        now = time.monotonic()
        if (ahead := start + step / 50 - now) > 0:
            time.sleep(ahead)
        for index in range(step % 50, nodes, 50):
            pod = pods[index]
            if now > pod["end"]:
                if names % 2:
                    socket.send(frame(pod, leaving=True))
                pod = pods[index] = begin(now)
            socket.send(frame(pod))
            pod["sequence"] += 1
        if now - start >= (printed + 1) * seconds / samples:
            printed += 1
            print(json.dumps({"seconds": round(now - start), "names": names}), flush=True)
    while printed < samples:
        printed += 1
        print(json.dumps({"seconds": round(seconds), "names": names}), flush=True)


main(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]), float(sys.argv[4]), int(sys.argv[5]))
