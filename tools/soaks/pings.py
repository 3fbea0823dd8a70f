"""Floods of pings and of heartbeats by HTTP from wrk, beside nodes that send heartbeats over ZeroMQ."""
import collections
import contextlib
import os
import re
import signal
import socket
import statistics
import sys
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from direct.calls import Senders
from harness import until
from live import Run, call, get, require
from served import HTTPDetector

# For wrk: each request has a name that no other had.
NEW_NAMES = """local count = 0
request = function() count = count + 1; return wrk.format("GET", "/beat/flood/" .. os.time() .. "-" .. count) end
"""


def flood(address: str, path: str, seconds: int, *options: str) -> tuple[float, int]:
    """Requests per second, and how many were refused."""
    report = call(require("/usr/bin/wrk", "wrk"), "--threads=1", "--connections=32", f"--duration={seconds}", "--timeout=60", *options, f"http://{address}{path}")
    refused = re.findall(r"Non-2xx or 3xx responses: (\d+)", report)
    return float(re.findall(r"Requests/sec: +([\d.]+)", report)[0]), sum(map(int, refused))


def rate(run: Run) -> None:
    """pings per second, as a ratio to /livez in alternating rounds; then a flood of new names"""
    nodes, seconds, rounds = (20, 1, 1) if run.short else (1000, 5, 5)
    detector = HTTPDetector(run, "--state=state")
    events = run.transitions(detector.at["events"])
    detector.swarm(nodes)
    until("the nodes", lambda: detector.get("overview")["states"]["trusted"] == nodes)
    ratios = []
    for _ in range(rounds):
        (floor, _), (pings, refused) = (flood(detector.address, path, seconds) for path in ("/livez", "/beat/jobs/one?every=1d"))
        ratios.append(pings / max(1, floor))
        print(f"  /livez {floor:.0f}/s, pings {pings:.0f}/s, of which {refused} were refused")
    print(f"  median ratio {statistics.median(ratios):.2f}")

    (run.folder / "names.lua").write_text(NEW_NAMES)
    for number in range(10):
        run.expect(get(detector.address, f"/beat/missed/{number}?every={(number + 1) * seconds * 200}ms")[0] == 200, "a ping is accepted")
    names, refused = flood(detector.address, "/", 2 if run.short else 4 * seconds, f"--script={run.folder}/names.lua")
    missed = until("the missed runs", lambda: len(found := [each for each in events if (each["group"], each["level"], each["to"]) == ("missed", "suspect", "suspected")]) == 10 and found)
    delay = max(each["received"] - datetime.fromisoformat(each["at"]).timestamp() for each in missed)
    false = [each for each in events if each["to"] == "suspected" and each["group"] != "missed"]
    print(f"  new names {names:.0f}/s, of which {refused} were refused; suspicions arrived at most {delay * 1000:.0f} ms late; {len(false)} false ones")
    # Unlike /livez, each ping waits for a write to the state store.
    run.expect(run.short or statistics.median(ratios) >= 0.4 and not false and delay < 0.5, "a ratio of 0.4, and verdicts that are right and in time")


def midnight(run: Run) -> None:
    """the connections of many jobs open at once, and all get an answer, also beside a busy process on each core"""
    nodes, jobs = (20, 300) if run.short else (1000, 2000)
    detector = HTTPDetector(run, "--state=state")
    events = run.transitions(detector.at["events"])
    detector.swarm(nodes)
    until("the nodes", lambda: detector.get("overview")["states"]["trusted"] == nodes)
    host, port = detector.address.split(":")
    for busy in [0] if run.short else [0, len(os.sched_getaffinity(0))]:
        for _ in range(busy):
            run.start("sh", "-c", "while :; do :; done")
        start, answers = time.monotonic(), collections.Counter[str]()
        with contextlib.ExitStack() as stack:
            connections = [stack.enter_context(socket.create_connection((host, int(port)), timeout=60)) for _ in range(jobs)]
            if run.short:
                # So few connections may all get their requests before the server accepts one. It accepts them in order.
                run.expect(get(detector.address, "/livez")[0] == 200, "a health check is answered meanwhile")
            for number, connection in enumerate(connections):
                connection.sendall(f"GET /beat/jobs/{number}?every=1d HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            for connection in connections:
                answers[connection.recv(100).decode()[9:12] or "none"] += 1
        print(f"  beside {busy} busy processes: statuses {dict(answers)} in {time.monotonic() - start:.1f} s")
        run.expect(answers["200"] == jobs, "all pings are accepted")
    false = [each for each in events if each["to"] == "suspected"]
    print(f"  {len(false)} false suspicions")
    run.expect(run.short or not false, "no false suspicion")


def slow_clients(run: Run, address: str, count: int, seconds: int) -> None:
    """Opens connections that send half of a request, and replaces them each second."""
    host, port = address.split(":")
    for _ in range(seconds):
        with contextlib.ExitStack() as stack:
            for _ in range(count):
                stack.enter_context(socket.create_connection((host, int(port)), timeout=60)).sendall(b"GET /heartbeat/slow/a HTTP/1.1\r\nHo")
            start = time.monotonic()
            run.expect(get(address, "/livez")[0] == 200, "a health check is answered")
            time.sleep(max(0, start + 1 - time.monotonic()))


def heartbeats(run: Run) -> None:
    """floods of calls, bad parameters, and slow clients delay no verdict, and get no living node suspected"""
    nodes, seconds, clients = (10, 1, 100) if run.short else (200, 10, 6000)
    detector = HTTPDetector(run, "--state=state")
    address = detector.address
    events = run.transitions(detector.at["events"])
    detector.swarm(nodes)
    for group in ("kept", "new"):
        run.enter_context(Senders(int(address.split(":")[1]), nodes, keeps_connections=group == "kept", group=group).running())
    until("the nodes", lambda: detector.get("overview")["states"]["trusted"] == 3 * nodes)
    (run.folder / "names.lua").write_text(NEW_NAMES.replace('"/beat/', '"/heartbeat/').replace(".. count)", '.. count .. "?every=1d")'))
    floods: dict[str, Callable[[], tuple[float, int] | None]] = {
        "none": lambda: time.sleep(seconds),
        "one node on 32 connections": lambda: flood(address, "/heartbeat/flood/one?every=1d", seconds),
        "one node on many connections": lambda: flood(address, "/heartbeat/flood/one?every=1d", seconds, f"--connections={clients // 3}"),
        "a new connection for each call": lambda: flood(address, "/heartbeat/flood/one?every=1d", seconds, "--header=Connection: close"),
        "bad parameters": lambda: flood(address, "/heartbeat/flood/one?every=soon", seconds),
        "slow clients": lambda: slow_clients(run, address, clients, seconds),
        "new names": lambda: flood(address, "/", seconds, f"--script={run.folder}/names.lua"),
    }
    for number, (name, disturb) in enumerate(floods.items()):
        # One node of each door dies as the flood begins.
        direct = detector.beat(f"dying/zeromq-{number}", "--every=1s")
        for _ in range(2 if run.short else 5):
            time.sleep(1)
            run.expect(get(address, f"/heartbeat/dying/http-{number}?every=1s")[0] == 200, "a heartbeat is accepted")
        until("the node of ZeroMQ", lambda node=f"zeromq-{number}": any(each["node"] == node for each in events))
        direct.send_signal(signal.SIGSTOP)
        figures = disturb()
        delays = [seconds_late(events, f"{door}-{number}") for door in ("zeromq", "http")]
        answers = f"; {figures[0]:.0f} calls/s, {figures[1]} refused" if figures else ""
        print(f"  {name}: suspicions came {delays[0] * 1000:.0f} ms late by ZeroMQ, and {delays[1] * 1000:.0f} ms by HTTP{answers}")
        run.expect(run.short or delays[0] < 0.5 and delays[1] < 2, "both verdicts are in time")
    false = [each for each in events if each["to"] == "suspected" and each["group"] not in ("dying", "flood")]
    print(f"  {len(false)} false suspicions")
    run.expect(run.short or not false, "no false suspicion")


def seconds_late(events: list[dict[str, Any]], node: str) -> float:
    """From the end of a node's timeout until a subscriber had its suspicion."""
    event = until(f"the suspicion of {node}", lambda: next((each for each in events if (each["node"], each["to"]) == (node, "suspected")), None))
    last_heard = datetime.fromisoformat(event["at"]).timestamp() - event["silence_seconds"]
    return float(event["received"] - last_heard - event["threshold"]["seconds"])


Run(__doc__).main(rate, midnight, heartbeats)
