#!/usr/bin/env python3
"""Sends heartbeats until it receives SIGTERM or SIGINT, and then says goodbye.

    apt-get install python3-zmq
    python3 examples/python/node.py tcp://127.0.0.1:7710 edge edge-1 1  # endpoint, group, name, interval in seconds
"""

import hashlib
import os
import signal
import struct
import sys
import threading
import time
from pathlib import Path

import zmq


def heartbeat(group, name, interval, incarnation, sequence, sent, leaving=False):
    """One frame as docs/reference/protocol.md has it, in the long form: it says the node's name every time."""
    key = hashlib.sha256(f"{group}/{name}".encode()).digest()[:8]
    group, name, labels = group.encode(), name.encode(), b"{}"
    return (
        struct.pack("<2s8sBBfIIq", b"PH", key, 1, 2 + leaving, interval, incarnation, sequence % 2**32, sent)
        + struct.pack("B", len(group)) + group + struct.pack("B", len(name)) + name
        + struct.pack("<H", len(labels)) + labels
    )


def use_keys(socket):
    """Encrypts and authenticates, if PHI_KEY and PHI_SERVER_KEY name files of 'phi keygen'."""
    def read(variable):
        return Path(os.environ[variable]).read_bytes().split()[-1]

    if os.environ.get("PHI_KEY"):
        socket.curve_secretkey = read("PHI_KEY")
        socket.curve_publickey = zmq.curve_public(read("PHI_KEY"))
        socket.curve_serverkey = read("PHI_SERVER_KEY")


def has_new_subscriber(socket: zmq.Socket) -> bool:
    """Reads the messages of the socket. Those that begin with 1 are subscriptions."""
    found = False
    for _ in range(1000):  # a flood must not delay the heartbeats
        if not socket.poll(0):
            break
        found |= socket.recv().startswith(b"\x01")
    return found


def main(endpoint, group, name, interval):
    context = zmq.Context()
    socket = context.socket(zmq.XPUB)
    socket.xpub_verbose = True  # reports each detector that subscribes, also behind a relay
    socket.ipv6 = "[" in endpoint
    socket.immediate = True  # without a connection, nothing is queued: a late heartbeat is worthless
    socket.sndhwm = 16
    socket.connect_timeout = 2000  # ms; by default, an attempt can take minutes
    socket.heartbeat_ivl = socket.heartbeat_timeout = 7000  # ms; replaces a connection whose other end is gone
    socket.linger = 500  # ms for the goodbye to leave
    use_keys(socket)
    socket.connect(endpoint)

    stopped = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: stopped.set())

    incarnation = int(time.time())
    start = time.monotonic()
    sequence, frame = 0, b""
    while not stopped.wait(min(0.1, max(0, start + sequence * interval - time.monotonic()))):
        is_new = has_new_subscriber(socket)
        if time.monotonic() >= start + sequence * interval:
            frame = heartbeat(group, name, interval, incarnation, sequence, time.monotonic_ns())
            socket.send(frame)
            # Numbers follow the schedule. If this program was paused, the heartbeats of that time count as missing.
            sequence = max(sequence + 1, int((time.monotonic() - start) / interval))
        elif is_new:
            socket.send(frame)  # the subscriber has missed it; other detectors recognise the copy
    socket.send(heartbeat(group, name, interval, incarnation, sequence, time.monotonic_ns(), leaving=True))
    socket.close()
    context.term()


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(*sys.argv[1:4], float(sys.argv[4]))
