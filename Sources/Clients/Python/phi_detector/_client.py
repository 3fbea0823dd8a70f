"""Requests to a detector."""
import copy
import functools
import json
import math
import time
from collections.abc import Mapping
from typing import cast

import zmq

from . import _own_pauses
from ._answers import Change, Explanation, Incidents, NodeStatus, Policies, Status
from ._connection import Connection, wait_in_program
from ._core.messages import MAX_SIZE, JSONObject, as_object, parse_object
from ._endpoints import one_address, secured
from ._errors import NoAnswer, Refused
from ._keys import KeyPath

_MAX_REQUEST = 65_536  # bytes; a longer one closes the connection
_RESUME_TIME = 3.0  # s for which a node that fails tries to end its own pause
_TUNE_TIME = 60.0  # s; all nodes get their new timeouts before the answer


class Client:
    """Asks a detector about its nodes, and changes how it watches them. Nodes are written "group/name".

    Answers are the objects of docs/reference/protocol.md#requests. Each method raises `Refused` if the detector answers with an error,
    and `NoAnswer` after `timeout` seconds. Each request has its own connection, so threads and forked children can share a client, and
    there is nothing to close. In a coroutine, use `asyncio.to_thread`.

    `control` is by default PHI_CONTROL, or tcp://127.0.0.1:7712. The keys are as for `heartbeat`.
    """

    def __init__(
        self, control: str | None = None, *, timeout: float = 3.0,
        key: KeyPath | None = None, server_key: KeyPath | None = None, insecure: bool | None = None,
    ) -> None:
        if not 0 < timeout <= math.inf:
            raise ValueError(f"timeout must be above 0 seconds, found {timeout!r}")
        self._timeout = timeout
        self._endpoint = secured([one_address(control, "PHI_CONTROL")], key, server_key, insecure, for_nodes=False)[0]

    def status(self) -> Status:
        """The detector's levels, its limits, and what it has received."""
        return cast(Status, self.request("status"))

    def nodes(self, *, group: str | None = None, state: str | None = None) -> list[NodeStatus]:
        """The nodes that the detector knows, with their verdicts."""
        page = self.request("nodes", group=group, state=state)
        nodes = list(page.get("nodes", []))
        while page.get("cursor") is not None:
            page = self.request("nodes", group=group, state=state, cursor=page["cursor"])
            nodes += page.get("nodes", [])
        return nodes

    def explain(self, node: str) -> Explanation:
        """Why a node is trusted or suspected, with its last events."""
        return cast(Explanation, self.request("explain", node=node))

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

        If a node of this process is paused by its name and then fails, it ends the pause, so that the failure counts.
        """
        answer = self.request("pause", seconds=seconds, reason=reason, until_heard=until_heard or None, **_selection(node, nodes, group, labels))
        if node is not None:
            impatient = copy.copy(self)
            impatient._timeout = min(self._timeout, _RESUME_TIME)
            _own_pauses.note_pause(node, seconds, functools.partial(impatient.resume, node))
        return cast(Change, answer)

    def resume(
        self, node: str | None = None, *, nodes: str | None = None, group: str | None = None, labels: Mapping[str, str] | None = None,
    ) -> Change:
        """Ends a planned absence. Select the nodes as you did for `pause`."""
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
        connection = Connection(self._endpoint, zmq.DEALER, [(zmq.MAXMSGSIZE, MAX_SIZE)])
        try:
            reply = parse_object(self._reply(connection, request, min_answer_time))
        finally:
            connection.close()
        if isinstance(answer := reply.get("ok"), dict):
            return answer
        error = as_object(reply.get("error"))
        invalid = f"invalid reply from {self._endpoint.address}: it has neither an answer nor an error"
        raise Refused(str(error.get("code", "malformed")), str(error.get("message", invalid)))

    def _reply(self, connection: Connection, request: bytes, min_answer_time: float) -> bytes:
        """The request is sent once, and only through a connection that stands: none is carried out twice, or waits for a later detector."""
        start, timeout, is_sent = time.monotonic(), self._timeout, False
        while True:
            now = time.monotonic()
            connection.advance(now)
            for frames in connection.receive():
                return frames[-1]
            if now >= start + timeout:
                problem = connection.problem or "it is connected, and may be stopped or overloaded"
                raise NoAnswer(f"no answer from {self._endpoint.address} within {timeout:g} s: {problem}")
            if connection.is_connected and not is_sent:
                connection.send(request)
                timeout, is_sent = max(timeout, min_answer_time), True
            wait_in_program(connection.sources, min(connection.wake_up, start + timeout) - now)


def _selection(node: str | None, nodes: str | None, group: str | None, labels: Mapping[str, str] | None) -> JSONObject:
    return {"node": node, "nodes": nodes, "group": group, "labels": [f"{name}={value}" for name, value in labels.items()] if labels else None}
