#!/usr/bin/env python3
"""Follows the living members of a group with nothing but pyzmq, to translate into other languages. It prints them at each change.

    python3 examples/python/bare_members.py tcp://127.0.0.1:7712 shop  # the endpoint for requests, and a group

docs/reference/protocol.md has the rules, under "members" and "Keep your members in a new epoch".
"""

import itertools
import sys
import time
from collections.abc import Iterator
from typing import Any

import zmq

JSONObject = dict[str, Any]


class MemberTable:
    """The table outlasts each epoch, because a detector that has lost its state must first hear the members again."""

    def __init__(self) -> None:
        #: The last transition of each member.
        self.members: dict[str, JSONObject] = {}
        #: The members that the detector has yet to confirm, each with the `listening_seconds` at which the wait ends.
        self.deadlines: dict[str, float] = {}

    def apply(self, page: JSONObject) -> None:
        if page["reset"]:
            for node, transition in self.members.items():
                # In the same epoch, the detector still knows each member that it has not forgotten.
                is_same_epoch = transition["epoch"] == page["epoch"]
                self.deadlines[node] = 0 if is_same_epoch else keep_seconds(transition)
        for event in page["events"]:
            if event["kind"] == "transition":
                self.apply_transition(event, page["listening_seconds"])
        if page["more"]:
            return
        for node, deadline in list(self.deadlines.items()):
            if page["listening_seconds"] >= deadline:
                self.remove(node)

    def apply_transition(self, transition: JSONObject, listening_seconds: float) -> None:
        node = transition["node"]
        if transition["to"] in ("learning", "trusted"):
            self.members[node] = transition
            self.deadlines.pop(node, None)
        elif transition["cause"] == "state-lost" and node in self.members:
            self.deadlines.setdefault(node, listening_seconds + keep_seconds(self.members[node]))
        else:
            self.remove(node)

    def remove(self, node: str) -> None:
        self.members.pop(node, None)
        self.deadlines.pop(node, None)


def keep_seconds(transition: JSONObject) -> float:
    """For how long a detector that has lost its state must listen before the node counts as gone."""
    if interval := transition["expected_seconds"]:
        return max(60, 3 * float(interval))
    return max(60, float(transition["threshold"]["seconds"] or 300))


def ask(socket: "zmq.Socket[bytes]", request: JSONObject) -> JSONObject | None:
    """Returns None if the detector gives no answer, or cannot answer at present."""
    try:
        socket.send_json(request)
        reply: Any = socket.recv_json()
        while reply["id"] != request["id"]:  # it answers an earlier request
            reply = socket.recv_json()
    except zmq.Again:
        return None
    if "ok" in reply:
        return dict(reply["ok"])
    if reply["error"]["code"] not in ("busy", "refused"):
        sys.exit(reply["error"]["message"])
    time.sleep(1)
    return None


def pages(endpoint: str, group: str) -> Iterator[JSONObject]:
    """The answers to `members`. Each request continues where the last answer has ended."""
    with zmq.Context() as context, context.socket(zmq.DEALER) as socket:
        socket.ipv6 = "[" in endpoint
        socket.immediate = True  # no request is queued for a detector that is gone
        socket.linger = 0
        socket.connect_timeout = 3000  # ms; by default, an attempt can take minutes
        socket.heartbeat_ivl = socket.heartbeat_timeout = 7000  # ms; replaces a connection whose other end is gone
        socket.sndtimeo = socket.rcvtimeo = 3000  # ms; a detector answers at least once a second
        socket.connect(endpoint)
        position: JSONObject = {}
        for number in itertools.count(1):
            page = ask(socket, {"id": number, "do": "members", "group": group, **position})
            if page is None:
                print("the members may be out of date: the detector does not answer", file=sys.stderr)
                continue
            position = {"epoch": page["epoch"], "since": page["through"], "cursor": page.get("cursor")}
            yield page


def main(endpoint: str, group: str) -> None:
    table = MemberTable()
    printed = None
    for page in pages(endpoint, group):
        table.apply(page)
        names = sorted(table.members)
        if not page["more"] and names != printed:
            print(f"members: [{', '.join(names)}]", flush=True)
            printed = names


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2])
