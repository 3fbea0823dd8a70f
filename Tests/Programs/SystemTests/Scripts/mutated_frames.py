"""Sends mutated ZMTP frames to ports of running programs, and prints how many went to each.

    mutated_frames.py COUNT SEED KIND=tcp://HOST:PORT …    # KIND: heartbeats, events, or control

Each connection begins like that of an honest peer. Then come up to 2,000 frames whose content was changed, and at its end one whose length or
flags are wrong, after which the program closes it. Everything follows from the seed, but for what the network does with it.
"""

import hashlib
import json
import random
import socket
import struct
import sys

GREETING = b"\xff" + bytes(8) + b"\x7f\x03\x00NULL" + bytes(16) + b"\x00" + bytes(31)
# What an honest peer's socket is.
SOCKETS = {"heartbeats": b"PUB", "events": b"SUB", "control": b"DEALER", "subscriptions": b"SUB"}


def ready(kind):
    def prop(name, value):
        return bytes([len(name)]) + name + struct.pack(">I", len(value)) + value

    body = b"\x05READY" + prop(b"Socket-Type", kind) + (prop(b"Identity", b"") if kind == b"DEALER" else b"")
    return bytes([4, len(body)]) + body


def frame(body, flags=0):
    return bytes([flags, len(body)]) + body if len(body) < 256 else bytes([flags | 2]) + struct.pack(">Q", len(body)) + body


def heartbeat(chance):
    name = f"n{chance.randrange(50)}"
    key = hashlib.sha256(f"mutants/{name}".encode()).digest()[:8]
    flags = chance.choice((0, 2, 2, 3))
    tail = b"\x07mutants" + bytes([len(name)]) + name.encode() + b"\x02\x00{}" if flags & 2 else b""
    return struct.pack("<2s8sBBfIIq", b"PH", key, 1, flags, 0.2, 1, chance.randrange(2**32), chance.randrange(2**60)) + tail


def subscription(chance):
    return bytes([chance.randrange(2)]) + chance.choice((b"", b"e1/", b"b1/", b"PH", b"e1/suspect/lab/")) + chance.randbytes(chance.randrange(9))


def request(chance):
    what = chance.choice(("status", "nodes", "events", "snapshot", "explain", "tune", "what-if", "record", "pause"))
    return json.dumps({"id": chance.randrange(99), "do": what, "node": "lab/good", "since": chance.randrange(99), "seconds": -1}).encode()


# A longer frame ends the connection.
LONGEST = {"heartbeats": 1000, "events": 1000, "control": 1000, "subscriptions": 60}
HONEST = {"heartbeats": heartbeat, "events": subscription, "control": request, "subscriptions": subscription}


def mutant(kind, chance):
    """An honest frame with one to three changes. Some say that more frames of the same message follow."""
    body = bytearray(HONEST[kind](chance))
    for _ in range(chance.randrange(1, 4)):
        place = chance.randrange(len(body) + 1)
        match chance.randrange(5):
            case 0 if body: body[place % len(body)] ^= 1 << chance.randrange(8)
            case 1: del body[place:]
            case 2: body[place:place] = chance.randbytes(chance.randrange(40))
            case 3: body[place:place] = body[: chance.randrange(200)]
            case 4: body = bytearray(chance.randbytes(chance.randrange(60)))
    return frame(bytes(body[: LONGEST[kind]]), chance.random() < 0.06)


def breaking(kind, chance):
    """A frame after which nothing is read as it was meant: a command, unknown flags, or a wrong length."""
    whole = frame(HONEST[kind](chance), chance.choice((0, 4, 5, 6, 255)))
    return whole[:1] + chance.randbytes(1) + whole[2:]


def main(count, seed, *ports):
    chance = random.Random(int(seed))
    ports = [port.split("=", 1) for port in ports]
    pools = {kind: [mutant(kind, chance) for _ in range(5000)] for kind, _ in ports}
    sent = dict.fromkeys((f"{kind} {endpoint}" for kind, endpoint in ports), 0)
    each = int(count) // len(ports)
    for kind, endpoint in ports:
        host, port = endpoint.removeprefix("tcp://").rsplit(":", 1)
        pool, name = pools[kind], f"{kind} {endpoint}"
        while sent[name] < each:
            for _ in range(200):
                pool[chance.randrange(len(pool))] = mutant(kind, chance)
            frames = chance.choices(pool, k=chance.randrange(1, 2000))
            try:
                with socket.create_connection((host, int(port)), timeout=10) as peer:
                    peer.sendall(GREETING + ready(SOCKETS[kind]) + b"".join(frames) + breaking(kind, chance))
            except (BrokenPipeError, ConnectionResetError, TimeoutError):
                pass  # the program ended the connection, as it may; what it had received until then counts
            sent[name] += len(frames)
    print(json.dumps(sent), flush=True)


main(*sys.argv[1:])
