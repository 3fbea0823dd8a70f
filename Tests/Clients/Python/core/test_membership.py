"""MemberPromiseTests.swift has the same vectors. It also runs this file, with the path of what its generated check has seen."""
import json
import sys
import tracemalloc
from pathlib import Path

import pytest
from phi_detector._core.membership import Membership

VECTORS = json.loads((Path(__file__).parents[2] / "members.json").read_text())


def event(text):
    node, what, incarnation, life, port, interval = (None if word == "-" else word for word in text.split())
    common = {"group": "workers", "node": node, "labels": {"port": port}}
    if what in ("restarted", "relabelled"):
        return common | {"kind": "notice", "code": what, "numbers": {"new_incarnation": int(incarnation), "life": int(life)} if life else {}}
    verdict = {"to": "forgotten", "cause": what} if what == "state-lost" else {"to": what}
    return common | verdict | {"kind": "transition", "incarnation": int(incarnation), "life": life and int(life), "expected_seconds": interval and int(interval)}


def summary(change):
    if not (member := change.member):
        return change.kind
    labels = sorted(f"{name}={value}" for name, value in member.labels.items())
    return " ".join([change.kind, member.node, str(member.life), *labels, change.reason or ""]).strip()


def changes_after(page, membership):
    if page:
        membership.apply(page)
    else:
        membership.note_silence("away")
    return [summary(membership.changes.popleft()) for _ in range(len(membership.changes))]


@pytest.mark.parametrize("name", VECTORS)
def test_the_vectors(name):
    membership = Membership([], {}, None)
    for step in VECTORS[name]:
        page = step["page"] | {"events": list(map(event, step["events"]))} if "page" in step else None
        assert changes_after(page, membership) == step["changes"]


def test_past_lives_take_no_memory():
    membership = Membership([], {}, None)
    tracemalloc.start()
    for number in range(5000):
        texts = [f"n{number} trusted 1 1 1 1", f"n{number} restarted 2 2 1 -", f"n{number} suspected 2 2 1 1"]
        assert len(changes_after({"epoch": 1, "through": number, "events": list(map(event, texts))}, membership)) >= 4
    size, _ = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert size < 200_000


@pytest.mark.parametrize("value", [None, "text", [], {}, -1, float("nan"), 1e400])
def test_a_field_of_any_type_raises_nothing(value):
    membership = Membership([], {"port": "1"}, None)
    for valid in map(event, ["a trusted 1 1 1 1", "a restarted 2 2 1 -"]):
        changes_after({"epoch": 1, "through": 1, "listening_seconds": value, "events": [value, *(valid | {name: value} for name in valid), valid]}, membership)
    assert changes_after({"epoch": 1, "through": 2, "events": [event("b trusted 1 1 1 1")]}, membership)[0] == "joined b 1 port=1"


if __name__ == "__main__":
    for line in map(json.loads, Path(sys.argv[1]).read_text().splitlines()):
        if isinstance(line, dict):
            view = Membership(["workers"], line["labels"], None)
        else:
            reply, expected = line
            found = changes_after(reply and reply["ok"], view)
            assert found == expected, (found, expected)
