"""Sends ten requests a second to the living backends in turn, and prints what became of each request. It repeats no request.

    python3 balancer.py
"""
import contextlib
import http.client
import itertools
import threading
import time

import phi_detector as phi

backends: list[str] = []


def follow_backends() -> None:
    global backends
    addresses: dict[str, str] = {}
    for change in phi.members(group="backends"):
        if change.kind == "joined" or change.kind == "updated":
            addresses[change.member.node] = change.member.labels["address"]
        elif change.kind == "lost":
            del addresses[change.member.node]
        backends = list(addresses.values())


def request(address: str) -> str:
    try:
        with contextlib.closing(http.client.HTTPConnection(address, timeout=5)) as connection:
            connection.request("GET", "/")
            connection.getresponse()
    except (OSError, http.client.HTTPException):
        return "failed"
    return "answered"


threading.Thread(target=follow_backends, daemon=True).start()
start = time.monotonic()
for number in itertools.count():
    time.sleep(max(0, start + number / 10 - time.monotonic()))
    if present := backends:
        address = present[number % len(present)]
        print(f"{address} {request(address)}, of {len(present)} backends", flush=True)
