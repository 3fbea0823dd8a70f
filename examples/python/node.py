#!/usr/bin/env python3
"""Sends heartbeats until it receives SIGTERM or SIGINT, and then says goodbye. PHI_KEY and PHI_SERVER_KEY name its keys, if any.

    pip install ./Sources/Clients/Python
    python3 examples/python/node.py tcp://127.0.0.1:7710 edge edge-1 1  # endpoint, group, name, interval in seconds
"""

import signal
import sys
import time

import phi_detector as phi


def main(endpoint: str, group: str, name: str, interval: str) -> None:
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: sys.exit(0))
    with phi.heartbeat(group, name, every=float(interval), to=endpoint):
        while True:
            time.sleep(1)  # the work of your program


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    try:
        main(*sys.argv[1:])
    except ValueError as error:
        sys.exit(str(error))
