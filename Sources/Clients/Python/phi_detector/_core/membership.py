"""Turns the answers to `members` into joins and losses. It follows Membership.swift, which explains the idea, and has the same test vectors."""
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .member import Member, MemberChange, ViewChange
from .messages import JSONObject, as_object, is_count

_MIN_TIME_TO_RETURN = 60.0  # s
_INTERVALS_TO_RETURN = 3
_TIME_OF_FIRST_STEP = 300.0  # s
_FIRST_HASH = 0xF000_0000  # Incarnations from this one on are hashes, and have no order.
_LIVE = ViewChange("live")

#: A group and a name.
_Node = tuple[str, str]


@dataclass(slots=True)
class _Report:
    """What the detector says about a node."""

    incarnation: int
    life: int
    labels: Mapping[str, str]
    #: For how many seconds to wait for the node after the detector has lost its state.
    time_to_return: float


@dataclass(slots=True)
class _Entry:
    member: Member
    #: The member's life as the present detector counts it; None if that is unknown.
    counted_life: int | None
    time_to_return: float

    def is_same_life(self, report: _Report) -> bool:
        """Two lives that began in the same second have one incarnation."""
        return self.member.incarnation == report.incarnation and self.counted_life in (None, report.life)


class Membership:
    """Send `query`, pass the answer to `apply`, and take the `changes`."""

    def __init__(self, groups: Sequence[str], labels: Mapping[str, str], level: str | None) -> None:
        self.query: JSONObject = {"do": "members", "level": level, "group": groups[0] if len(groups) == 1 else None}
        self.changes: deque[MemberChange | ViewChange] = deque()
        self._groups = set(groups)
        self._labels = dict(labels)
        self._reports: dict[_Node, _Report] = {}
        self._members: dict[_Node, _Entry] = {}
        #: Suspected members whose lives the detector counts differently. They keep their numbers if they join again.
        self._renumbered: dict[_Node, _Entry] = {}
        #: The members that the state, as far as it was read, has not confirmed.
        self._unconfirmed: set[_Node] = set()
        #: The members that a detector without its former state has yet to hear, with their deadlines on `_clock`.
        self._awaited: dict[_Node, float] = {}
        #: Seconds in which a detector has listened. It stands still while the detector is away.
        self._clock = 0.0
        #: Awaited members make the view stale until then. Those that remain send so seldom that the wait is like their usual timeout.
        self._end_of_doubt = 0.0
        self._listening_seconds = 0.0
        self._is_cluster = False
        self._condition: ViewChange | None = None
        self._is_detector_away = False

    def note_silence(self, reason: str) -> bool:
        """No detector has answered. Only the first reason in a row is reported, and the result says whether this is the first."""
        is_first = not self._is_detector_away
        self._is_detector_away = True
        if is_first:
            self._report(ViewChange("stale", reason))
        return is_first

    @staticmethod
    def can_read(page: JSONObject) -> bool:
        return is_count(page.get("epoch")) and is_count(page.get("through")) and isinstance(page.get("events"), list)

    def apply(self, page: JSONObject) -> None:
        """The page must be one that it can read."""
        is_same_log = page["epoch"] == self.query.get("epoch")
        seconds = _number(page.get("listening_seconds"), 0)
        listened = max(0, seconds - self._listening_seconds) if is_same_log else 0
        self._clock += listened
        self._listening_seconds = seconds
        self._is_cluster = page.get("scope") is not None
        self._is_detector_away = False
        self.query |= {"epoch": page["epoch"], "since": page["through"], "cursor": page.get("cursor")}
        if page.get("reset"):
            self._start_over(is_same_log)
        for event in page["events"]:
            self._apply_event(as_object(event))
        if page.get("cursor") is None:
            self._give_up(self._unconfirmed, "forgotten")
        if not page.get("more"):
            if listened:
                self._give_up([node for node, deadline in self._awaited.items() if deadline <= self._clock], "unheard")
            is_in_doubt = self._awaited and self._clock < self._end_of_doubt
            doubt = "The detector has not heard some members since it lost its state." if is_in_doubt else None
            reason = page.get("stale") or doubt
            self._report(ViewChange("stale", str(reason)) if reason else _LIVE)
        elif page.get("reset") and self._condition == _LIVE:
            self._report(ViewChange("stale", "Events were missed, so the members are being read again."))

    def _report(self, condition: ViewChange) -> None:
        if condition != self._condition:
            self._condition = condition
            self.changes.append(condition)

    def _start_over(self, is_same_log: bool) -> None:
        self._reports = {}
        self._renumbered = {}
        for node in self._members:
            if not is_same_log:
                self._await_return(node)
            if node not in self._awaited:
                self._unconfirmed.add(node)

    def _await_return(self, node: _Node) -> None:
        if entry := self._members.get(node):
            entry.counted_life = None
            self._unconfirmed.discard(node)
            self._awaited.setdefault(node, self._clock + entry.time_to_return)
            self._end_of_doubt = self._clock + _MIN_TIME_TO_RETURN

    def _give_up(self, nodes: Iterable[_Node], reason: str) -> None:
        for node in sorted(nodes):
            self._reconcile(node, reason)

    def _apply_event(self, event: JSONObject) -> None:
        group, name = event.get("group"), event.get("node")
        if not (isinstance(group, str) and isinstance(name, str)) or self._groups and group not in self._groups:
            return
        node = (group, name)
        if event.get("kind") == "transition":
            self._apply_transition(event, node)
        elif event.get("code") in ("restarted", "relabelled") and (report := self._reports.get(node)):
            numbers = as_object(event.get("numbers"))
            report.incarnation = int(_number(numbers.get("new_incarnation"), report.incarnation))
            report.life = int(_number(numbers.get("life"), report.life))
            report.labels = as_object(event.get("labels"))
            if not self._is_outdated(report, node):
                self._reconcile(node, "restarted")

    def _apply_transition(self, event: JSONObject, node: _Node) -> None:
        verdict = event.get("to")
        # The first event of a node has no interval, but it has a timeout if the node announces one.
        interval = _number(event.get("expected_seconds"), 0)
        seconds = _INTERVALS_TO_RETURN * interval or _number(as_object(event.get("threshold")).get("seconds"), _TIME_OF_FIRST_STEP)
        time_to_return = max(_MIN_TIME_TO_RETURN, seconds)
        report = _Report(int(_number(event.get("incarnation"), 0)), int(_number(event.get("life"), 0)), as_object(event.get("labels")), time_to_return)
        if verdict in ("learning", "trusted"):
            self._reports[node] = report
        else:
            self._reports.pop(node, None)
        if verdict == "forgotten":
            self._renumbered.pop(node, None)
        if event.get("cause") == "state-lost":
            self._await_return(node)
        elif not self._is_outdated(report, node):
            entry = self._members.get(node)
            is_of_later_life = verdict != "forgotten" and entry is not None and not entry.is_same_life(report)
            reason = "restarted" if is_of_later_life else str(verdict)
            self._reconcile(node, reason)
            if reason == "suspected" and entry and entry.member.life != report.life:
                self._renumbered[node] = entry

    def _is_outdated(self, report: _Report, node: _Node) -> bool:
        """A detector that was restored from a backup, or lags behind the former one, first speaks of earlier lives."""
        return node in self._awaited and report.incarnation < self._members[node].member.incarnation < _FIRST_HASH

    def _reconcile(self, node: _Node, reason_if_gone: str) -> None:
        """The only place at which members join and are lost."""
        self._unconfirmed.discard(node)
        self._awaited.pop(node, None)
        known = self._members.pop(node, None)
        report = self._reports.get(node)
        if report is None:
            if known:
                self.changes.append(MemberChange("lost", known.member, reason_if_gone))
            return
        entry = self._entry(report, node, known or self._renumbered.pop(node, None))
        is_selected = self._labels.items() <= report.labels.items()
        is_same = known is not None and known.is_same_life(report)
        if known and not (is_same and is_selected):
            self.changes.append(MemberChange("lost", known.member, "relabelled" if is_same else "restarted"))
        if not is_selected:
            return
        self._members[node] = entry
        if not is_same:
            self.changes.append(MemberChange("joined", entry.member))
        elif known and known.member.labels != report.labels:
            self.changes.append(MemberChange("updated", entry.member))

    def _entry(self, report: _Report, node: _Node, former: _Entry | None) -> _Entry:
        life = report.life
        if former:
            life = former.member.life if former.is_same_life(report) else max(life, former.member.life + 1)
        # In a cluster, a new node has the count of one detector at first, and that of the cluster later.
        counted_life = None if self._is_cluster else report.life
        return _Entry(Member(*node, life, report.incarnation, report.labels), counted_life, report.time_to_return)


def _number(value: Any, default: float) -> float:
    return value if isinstance(value, (int, float)) and 0 <= value < 1e18 else default
