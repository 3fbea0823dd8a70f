"""Requests to a detector."""
import copy
import functools
import json
import math
import time
from collections.abc import Mapping, Sequence
from typing import cast

import zmq

from . import _own_pauses
from ._answers import Change, Explanation, Incidents, NodeStatus, Policies, Status, Suspicion
from ._connection import Connection
from ._core.messages import MAX_SIZE, JSONObject, as_object, parse_object
from ._endpoints import Endpoint, addresses, secured
from ._errors import NoAnswer, Refused
from ._host.waiting import wait_in_program
from ._keys import KeyPath
from ._life import is_own_node

_MAX_REQUEST = 65_536  # bytes; a longer one closes the connection
_RESUME_TIME = 3.0  # s for which a node that fails tries to end its own pause
_HEAD_START = 0.5  # s in which a detector can connect before the next one is tried too
_CHANGES = ("pause", "pause-alerts", "resume", "forget", "tune")
_TUNE_TIME = 60.0  # s; all nodes get their new timeouts before the answer


class Client:
    """Asks a detector about its nodes, and changes how it watches them. Nodes are written "group/name".

    Answers are the objects of docs/reference/protocol.md#requests. Each method raises `Refused` if the detector answers with an error,
    and `NoAnswer` after `timeout` seconds. Each request has its own connection, so threads and forked children can share a client, and
    there is nothing to close. In a coroutine, use `asyncio.to_thread`.

    `control` is by default PHI_CONTROL, or tcp://127.0.0.1:7712. The keys are as for `heartbeat`.
    Of the detectors of a cluster, it asks one that is up. If that one refuses a change, as it does without etcd, it asks the others.
    """

    def __init__(
        self, control: str | Sequence[str] | None = None, *, timeout: float = 3.0,
        key: KeyPath | None = None, server_key: KeyPath | None = None, insecure: bool | None = None,
    ) -> None:
        if not 0 < timeout <= math.inf:
            raise ValueError(f"timeout must be above 0 seconds, found {timeout!r}")
        self._timeout = timeout
        #: The one that has answered last comes first. The list is replaced, and never changed, because threads share it.
        self._endpoints = secured(addresses(control, "PHI_CONTROL"), key, server_key, insecure, for_nodes=False)

    def status(self) -> Status:
        """The detector's levels, its limits, and what it has received."""
        return cast(Status, self.request("status"))

    def nodes(self, *, group: str | None = None, state: str | None = None) -> list[NodeStatus]:
        """The nodes that the detector knows, with their verdicts."""
        client = copy.copy(self)
        page = client.request("nodes", group=group, state=state)
        self._endpoints = client._endpoints
        client._endpoints = client._endpoints[:1]  # a cursor is valid only at its own detector
        nodes = list(page.get("nodes", []))
        while page.get("cursor") is not None:
            page = client.request("nodes", group=group, state=state, cursor=page["cursor"])
            nodes += page.get("nodes", [])
        return nodes

    def explain(self, node: str) -> Explanation:
        """Why a node is trusted or suspected, with its last events."""
        return cast(Explanation, self.request("explain", node=node))

    def suspicion(self, node: str, *, level: str | None = None) -> Suspicion:
        """A node's present φ, and its threshold and timeout at a level, by default the first.

        Raises:
            ValueError: If the detector has no such level.
        """
        answer = self.explain(node)
        levels = answer["node"]["levels"]
        name = answer["levels"][0]["name"] if level is None else level
        if name not in levels:
            raise ValueError(f"unknown level {name!r}: expected one of {', '.join(sorted(levels))}")
        return Suspicion(
            phi=answer["node"].get("phi"), threshold=levels[name].get("effective_phi"),
            timeout_seconds=levels[name].get("threshold_seconds"), suspected=levels[name].get("verdict") == "suspected")

    def incidents(self) -> Incidents:
        """The `open` incidents, and the last `closed` ones."""
        return cast(Incidents, self.request("incidents"))

    def tune(
        self, level: str | None = None, policy: str | None = None, *, group: str | None = None, node: str | None = None, unset: bool = False,
    ) -> Policies:
        """Sets the policy of a level, such as "mistakes=1/1d", or removes it with `unset`. Without a level, it shows the policies.

        Once the request is sent, it waits at least a minute for the answer.
        """
        if level is None and (policy is not None or unset):
            raise ValueError("tune needs a level to change a policy, such as 'suspect'")
        fields = {"do": "tune", "level": level, "policy": policy, "group": group, "node": node, "unset": unset or None}
        return cast(Policies, self._exchange(fields, _TUNE_TIME))

    def pause(
        self, node: str | None = None, *, seconds: float, reason: str | None = None, until_heard: bool = False,
        nodes: str | None = None, group: str | None = None, labels: Mapping[str, str] | None = None,
    ) -> Change:
        """Announces a planned absence of one node, or of all that match the pattern `nodes`, the group, and the labels.

        A paused node that falls silent is no member until it is heard again. But a node of this process that is paused by its name stays
        a member until the pause ends, or its connection closes. If such a node fails, it ends the pause, so that the failure counts.
        """
        is_own = node is not None and is_own_node(node)
        answer = self.request(
            "pause", seconds=seconds, reason=reason, until_heard=until_heard or None, own=is_own or None, **_selection(node, nodes, group, labels),
        )
        if node is not None:
            impatient = copy.copy(self)
            impatient._timeout = min(self._timeout, _RESUME_TIME)
            _own_pauses.note_pause(node, seconds, functools.partial(impatient.resume, node))
        return cast(Change, answer)

    def pause_alerts(
        self, node: str | None = None, *, seconds: float, reason: str | None = None,
        nodes: str | None = None, group: str | None = None, labels: Mapping[str, str] | None = None,
    ) -> Change:
        """Pauses only alerts. Nodes are suspected as usual, so hooks run. People learn of a death when the pause ends."""
        return cast(Change, self.request("pause-alerts", seconds=seconds, reason=reason, **_selection(node, nodes, group, labels)))

    def resume(
        self, node: str | None = None, *, nodes: str | None = None, group: str | None = None, labels: Mapping[str, str] | None = None,
    ) -> Change:
        """Ends a planned absence, and a pause of alerts. Select the nodes as you did for `pause`."""
        answer = self.request("resume", **_selection(node, nodes, group, labels))
        if node is not None:
            _own_pauses.note_resumption(node)
        return cast(Change, answer)

    def forget(self, node: str) -> Change:
        """Removes a node that will not come back."""
        return cast(Change, self.request("forget", node=node))

    def request(self, do: str, **fields: object) -> JSONObject:
        """Sends any request of the protocol. Fields that are None are left out."""
        return self._exchange(fields | {"do": do}, 0)

    def _exchange(self, fields: Mapping[str, object], min_answer_time: float) -> JSONObject:
        request = json.dumps({name: value for name, value in fields.items() if value is not None}, allow_nan=False).encode()
        if len(request) > _MAX_REQUEST:
            raise ValueError(f"the request has {len(request)} bytes, and the maximum is {_MAX_REQUEST}")
        candidates = list(self._endpoints)
        refusal: Refused | None = None
        while True:
            start = time.monotonic()
            try:
                connection = self._connect(candidates, start)
            except NoAnswer as silence:
                raise refusal or silence from None
            try:
                return self._ask(connection, request, start, max(self._timeout, min_answer_time))
            except Refused as error:
                candidates.remove(connection.endpoint)
                if not candidates or error.code != "refused" or fields["do"] not in _CHANGES:
                    raise
                refusal = error
            finally:
                connection.close()

    def _connect(self, endpoints: Sequence[Endpoint], start: float) -> Connection:
        """The first connection that stands."""
        untried = list(endpoints)
        connections: list[Connection] = []
        next_attempt = start
        try:
            while True:
                now = time.monotonic()
                for connection in connections:
                    connection.advance(now)
                    if connection.is_connected:
                        connections.remove(connection)
                        return connection
                if untried and (now >= next_attempt or connections[-1].has_failed):
                    connections.append(Connection(untried.pop(0), zmq.DEALER, [(zmq.MAXMSGSIZE, MAX_SIZE)]))
                    next_attempt = now + min(_HEAD_START, self._timeout / len(endpoints)) if untried else math.inf
                elif now >= start + self._timeout:
                    raise NoAnswer("; ".join(connection.describe_silence(self._timeout) for connection in connections))
                wake_up = min(next_attempt, start + self._timeout, *(connection.wake_up for connection in connections))
                wait_in_program([source for connection in connections for source in connection.sources], wake_up - now)
        finally:
            for connection in connections:
                connection.close()

    def _ask(self, connection: Connection, request: bytes, start: float, timeout: float) -> JSONObject:
        """The request is sent once, and only through a connection that stands: none is carried out twice, or waits for a later detector."""
        others = [endpoint for endpoint in self._endpoints if endpoint != connection.endpoint]
        connection.send(request)
        while True:
            now = time.monotonic()
            connection.advance(now)
            for frames in connection.receive():
                self._endpoints = [connection.endpoint, *others]
                return answer_in(frames[-1], connection.endpoint)
            if now >= start + timeout:
                self._endpoints = [*others, connection.endpoint]
                raise NoAnswer(connection.describe_silence(timeout))
            wait_in_program(connection.sources, min(connection.wake_up, start + timeout) - now)


def answer_in(data: bytes, sender: Endpoint) -> JSONObject:
    """Raises Refused if the reply has no answer."""
    reply = parse_object(data)
    if isinstance(answer := reply.get("ok"), dict):
        return answer
    error = as_object(reply.get("error"))
    invalid = f"invalid reply from {sender.address}: it has neither an answer nor an error"
    raise Refused(str(error.get("code", "malformed")), str(error.get("message", invalid)))


def _selection(node: str | None, nodes: str | None, group: str | None, labels: Mapping[str, str] | None) -> JSONObject:
    return {"node": node, "nodes": nodes, "group": group, "labels": [f"{name}={value}" for name, value in labels.items()] if labels else None}
