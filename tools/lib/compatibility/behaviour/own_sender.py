"""`own_sender.py ENDPOINT GROUP/NODE...` is a user's own program that sends for several nodes through one socket.

It follows docs/reference/protocol.md, sends a heartbeat for each node every second, and says goodbye at SIGTERM.
"""
import hashlib
import itertools
import signal
import struct
import sys
import threading
import time

import zmq

GOODBYE, LONG = 1, 2
INTERVAL = 1.0  # s


def frame(name: str, flags: int, incarnation: int, sequence: int) -> bytes:
    key = hashlib.sha256(name.encode()).digest()[:8]
    head = struct.pack("<2s8sBBfIIq", b"PH", key, 1, flags, INTERVAL, incarnation, sequence, time.monotonic_ns())
    parts = b"".join(bytes([len(part)]) + part for part in name.encode().split(b"/"))
    return head + parts + struct.pack("<H", 2) + b"{}"


def main(endpoint: str, *names: str) -> None:
    end = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: end.set())
    incarnation = int(time.time())
    with zmq.Context() as context, context.socket(zmq.PUB) as socket:
        socket.linger = 10_000  # ms, for the goodbyes
        socket.connect(endpoint)
        for sequence in itertools.count():
            is_ending = end.wait(INTERVAL)
            flags = LONG | GOODBYE if is_ending else LONG
            for name in names:
                socket.send(frame(name, flags, incarnation, sequence))
            if is_ending:
                return


if __name__ == "__main__":
    main(*sys.argv[1:])
