"""A node that speaks ZMTP 2, as JeroMQ 0.3 does. Prints "lost" whenever it loses its connection, and connects again.

    old_node.py tcp://HOST:PORT GROUP NAME INTERVAL
"""

import pathlib
import socket
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[4] / "examples/python"))
sys.dont_write_bytecode = True
import bare_node

SIGNATURE = b"\xff" + bytes(7) + b"\x01\x7f"
REVISION_2, PUB, NO_IDENTITY = b"\x01", b"\x01", b"\x00\x00"


def connect(endpoint):
    host, port = endpoint.removeprefix("tcp://").split(":")
    connection = socket.create_connection((host, int(port)))
    connection.sendall(SIGNATURE + REVISION_2 + PUB + NO_IDENTITY)
    # The detector's greeting and subscription are read, and need no answer.
    connection.settimeout(0.001)
    return connection


def is_open(connection):
    try:
        return connection.recv(4096) != b""
    except TimeoutError:
        return True
    except OSError:
        return False


def main(endpoint, group, name, interval):
    incarnation, sequence, connection = int(time.time()), 0, connect(endpoint)
    while True:
        frame = bare_node.heartbeat(group, name, interval, incarnation, sequence, time.monotonic_ns())
        sequence += 1
        try:
            connection.sendall(bytes([0, len(frame)]) + frame)
        except OSError:
            pass  # noticed below
        end = time.monotonic() + interval
        while time.monotonic() < end:
            if not is_open(connection):
                print("lost", flush=True)
                connection = connect(endpoint)
            time.sleep(0.01)


main(*sys.argv[1:4], float(sys.argv[4]))
