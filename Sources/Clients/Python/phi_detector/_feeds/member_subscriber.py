"""Asks a detector for the changes of members, and turns to the next one if it fails. It never waits: `Members` does."""
import json
import math
import time
from collections import deque
from collections.abc import Sequence

import zmq

from .._client import answer_in
from .._connection import Connection
from .._core.member import Member, MemberChange, ViewChange
from .._core.membership import Membership
from .._core.messages import MAX_SIZE, JSONObject
from .._endpoints import Endpoint
from .._errors import Refused
from .._host.waiting import Socket
from .._log import logger
from .stream import MAX_WAIT

_TIMEOUT = 3.0  # s; a detector answers at least once a second
_PAUSE = 0.3  # s after a failure
_SEARCH_INTERVAL = 30.0  # s between two searches for a better detector, while the present one cannot reach its cluster


class MemberSubscriber:
    """Each connection has at most one open request, and is closed after a failure. So no late answer can be taken for a newer one."""

    def __init__(self, membership: Membership, detectors: Sequence[Endpoint]) -> None:
        #: After the changes that were returned. Only the values have the newest labels.
        self.present: dict[Member, Member] = {}
        self.stale: str | None = "The members have not been read yet."
        self._membership = membership
        self._detectors = deque(detectors)
        self._connection = self._new_connection()
        self._is_asking = False
        #: For the connection, or for the answer. It begins when the loop first looks, because a slow loop is not the detector's silence.
        self._deadline = math.inf
        self._paused_until = -math.inf
        self._refusals_in_row = 0
        self._next_search = -math.inf
        self._turns_of_search = 0

    @property
    def sources(self) -> list[Socket]:
        return self._connection.sockets

    @property
    def seconds_to_wait(self) -> float:
        return min(MAX_WAIT, max(self._paused_until, self._connection.wake_up) - time.monotonic())

    def poll(self) -> MemberChange | ViewChange | None:
        """It asks only when no change is left, so a slow loop uses no more memory."""
        changes = self._membership.changes
        if not changes and time.monotonic() >= self._paused_until:
            self._exchange(time.monotonic())
        if not changes:
            return None
        change = changes.popleft()
        if isinstance(change, ViewChange):
            self.stale = change.reason
        elif change.kind == "lost":
            del self.present[change.member]
        else:
            self.present[change.member] = change.member
        return change

    def close(self) -> None:
        self._connection.close()
        self.stale = "The loop has ended."

    def _new_connection(self) -> Connection:
        return Connection(self._detectors[0], zmq.DEALER, [(zmq.MAXMSGSIZE, MAX_SIZE)], is_unattended=True)

    def _exchange(self, now: float) -> None:
        connection = self._connection
        connection.advance(now)
        if frames := next(connection.receive(), None):
            self._is_asking = False
            self._deadline = math.inf
            self._receive(frames[-1], now)
            if self._membership.changes or connection is not self._connection:
                return
        if connection.is_connected and not self._is_asking:
            connection.send(json.dumps(self._membership.query).encode())
            self._is_asking = True
            self._deadline = now + _TIMEOUT
        elif connection.has_failed:
            self._fail(f"no answer from {connection.endpoint.address}: {connection.problem}", now)
        elif now >= self._deadline:
            self._fail(connection.describe_silence(_TIMEOUT), now)
        elif connection.sockets:  # the name is looked up by now, which has its own time limit
            self._deadline = min(self._deadline, now + _TIMEOUT)

    def _receive(self, reply: bytes, now: float) -> None:
        """Raises Refused if all detectors refuse the request for good."""
        try:
            page = self._read(reply)
        except Refused as error:
            refusals = 0 if error.code in ("busy", "refused") else self._refusals_in_row + 1
            if refusals >= len(self._detectors):
                raise
            self._fail(error.message, now)
            self._refusals_in_row = refusals
            return
        self._refusals_in_row = 0
        if self._should_try_another_detector(page, now):
            self._turn_to_next_detector()
        else:
            self._membership.apply(page)

    def _read(self, reply: bytes) -> JSONObject:
        detector = self._detectors[0]
        page = answer_in(reply, detector)
        if not Membership.can_read(page):
            raise Refused("malformed", f"invalid reply from {detector.address}: it is no list of events")
        return page

    def _should_try_another_detector(self, page: JSONObject, now: float) -> bool:
        """If no detector can reach etcd, the verdicts of one are better than none."""
        if page.get("scope") != "local" or len(self._detectors) == 1:
            self._next_search = -math.inf
            return False
        if now >= self._next_search:
            self._next_search = now + _SEARCH_INTERVAL
            self._turns_of_search = len(self._detectors)
        self._turns_of_search -= 1
        return self._turns_of_search >= 0

    def _fail(self, reason: str, now: float) -> None:
        if self._membership.note_silence(reason):
            logger.warning("the members may be out of date: %s", reason)
        self._refusals_in_row = 0
        self._paused_until = now + _PAUSE
        self._turn_to_next_detector()

    def _turn_to_next_detector(self) -> None:
        self._connection.close()
        self._detectors.rotate(-1)
        self._connection = self._new_connection()
        self._is_asking = False
        self._deadline = math.inf
