"""Listeners of members over HTTP share their work, and each still gets the lines that it would get alone."""
import contextlib
import json
import random
import urllib.request

from harness import free_port
from support import BOUND, RawNode


def listen(port, query):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    return opener.open(f"http://127.0.0.1:{port}/api/v1/events?view=members&{query}", timeout=BOUND)


def changes_of(stream):
    for line in stream:
        if b'"member"' in line:
            change = json.loads(line.removeprefix(b"data: "))
            yield change["kind"], change["member"]["node"], change["member"]["labels"].get("step")


def test_each_listener_gets_each_change_once_whenever_it_joins(bed):
    port = free_port()
    sender = RawNode(bed, bed.detector(f"--http=127.0.0.1:{port}", "--level=suspect=timeout=1h"))
    draws = random.Random(1)
    members = {}
    listeners = []
    with contextlib.ExitStack() as stack:
        witness = changes_of(stack.enter_context(listen(port, "")))
        for step in map(str, range(15)):
            stream = stack.enter_context(listen(port, draws.choice(["", "group=workers"])))
            changes = changes_of(stream)
            assert {next(changes) for _ in members} == {("joined", node, label) for node, label in members.items()}
            listeners.append((stream, changes))
            if draws.random() < 0.3:
                listeners.pop(0)[0].close()
            node = draws.choice("abcde")
            expected = ("updated" if node in members else "joined", node, step)
            members[node] = step
            sender.beat(1, node, step=step)
            assert next(witness) == expected
            assert [next(changes) for _, changes in listeners] == [expected] * len(listeners)
