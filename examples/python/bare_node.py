#!/usr/bin/env python3
"""A node with nothing but pyzmq, to translate into other languages. docs/reference/protocol.md has the rules. Ctrl-C says goodbye.

    python3 examples/python/bare_node.py tcp://127.0.0.1:7710 edge edge-1 1  # endpoint, group, name, interval in seconds
"""

import hashlib
import struct
import sys
import time

import zmq


def heartbeat(group: str, name: str, interval: float, incarnation: int, sequence: int, sent: int, leaving: bool = False) -> bytes:
    """One frame in the long form: it says the node's name every time."""
    key = hashlib.sha256(f"{group}/{name}".encode()).digest()[:8]
    head = struct.pack("<2s8sBBfIIq", b"PH", key, 1, 2 + leaving, interval, incarnation, sequence % 2**32, sent)
    names = b"".join(bytes([len(part)]) + part for part in (group.encode(), name.encode()))
    labels = b"{}"
    return head + names + struct.pack("<H", len(labels)) + labels


def main(endpoint: str, group: str, name: str, interval: float) -> None:
    with zmq.Context() as context, context.socket(zmq.XPUB) as socket:
        socket.xpub_verbose = True  # reports each detector that subscribes, also behind a relay
        socket.ipv6 = "[" in endpoint
        socket.immediate = True  # without a connection, nothing is queued: a late heartbeat is worthless
        socket.sndhwm = 16
        socket.connect_timeout = 2000  # ms; by default, an attempt can take minutes
        socket.heartbeat_ivl = socket.heartbeat_timeout = 7000  # ms; replaces a connection whose other end is gone
        socket.linger = 500  # ms for the goodbye to leave
        socket.connect(endpoint)
        incarnation, start, sequence = int(time.time()), time.monotonic(), 0
        try:
            while True:
                # Numbers follow the schedule. If this program was paused, the heartbeats of that time count as missing.
                sequence = int((time.monotonic() - start) / interval)
                frame = heartbeat(group, name, interval, incarnation, sequence, time.monotonic_ns())
                socket.send(frame)
                while (rest := start + (sequence + 1) * interval - time.monotonic()) > 0:
                    if socket.poll(int(1000 * rest) + 1) and socket.recv().startswith(b"\x01"):
                        socket.send(frame)  # a new subscriber has missed it; others recognise the copy
        except KeyboardInterrupt:
            socket.send(heartbeat(group, name, interval, incarnation, sequence + 1, time.monotonic_ns(), leaving=True))


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2], sys.argv[3], float(sys.argv[4]))
