"""The answers of `Client`. They are plain dictionaries, and these types name their keys for a type checker.

docs/reference/protocol.md#requests says what each key means, and when it is absent.
"""
from typing import Any, Literal, TypedDict

from ._core.event import Cause, Verdict

#: What a node is at present. Unlike a verdict, it shows a pause or a hold.
State = Literal["new", "learning", "trusted", "suspected", "left", "paused", "held"]


class Pause(TypedDict, total=False):
    seconds_left: float
    reason: str


class NodeAtLevel(TypedDict, total=False):
    state: State
    verdict: Verdict
    since: str
    threshold_seconds: float
    seconds_left: float
    effective_phi: float


class Suspicion(TypedDict):
    """A node's present silence, as one level judges it. A figure is None while too little is known."""

    phi: float | None
    #: The φ that a silence reaches when the timeout expires.
    threshold: float | None
    timeout_seconds: float | None
    #: A closed connection or a reported failure causes a suspicion below the threshold.
    suspected: bool


class NodeStatus(TypedDict, total=False):
    group: str
    node: str
    labels: dict[str, str]
    key: str
    state: State
    since: str
    cause: Cause
    late: bool
    incarnation: int
    sequence: int
    life: int
    restarts: int
    expected_seconds: float
    phi: float
    samples: int
    silence_seconds: float
    silence_is_minimum: bool
    missing: int
    lost: int
    discarded: int
    pause: Pause
    alert_pause: Pause
    job: str
    runs: dict[str, str]
    levels: dict[str, NodeAtLevel]


class LevelPolicy(TypedDict, total=False):
    name: str
    policy: str
    origin: str
    state: State
    since: str
    threshold_seconds: float
    seconds_left: float
    allows: dict[str, float]
    budget_in_force: str
    budget_schedule: str
    timeout_reason: str
    decided_by: str
    effective_phi: float


class Status(TypedDict, total=False):
    endpoints: dict[str, Any]
    epoch: int
    sequence: int
    uptime_seconds: float
    nodes: int
    levels: list[LevelPolicy]
    overrides: dict[str, int]
    security: dict[str, Any]
    http_failure: str
    cluster: dict[str, Any]
    gossip: dict[str, Any]
    heartbeats: dict[str, int]
    malformed: dict[str, int]
    timestamp_uncertainty_seconds: float
    holds: list[str]
    silent_carriers: list[dict[str, Any]]
    alert_pauses: list[dict[str, Any]]
    limits: list[dict[str, Any]]
    open_incidents: int
    alert_scope: str
    problems: list[dict[str, Any]]
    receivers: list[dict[str, Any]]
    state_store: dict[str, Any]


class Explanation(TypedDict, total=False):
    at: str
    node: NodeStatus
    levels: list[LevelPolicy]
    verdicts: list[dict[str, Any]]
    disconnected_seconds: float
    failure: str
    job: dict[str, Any]
    learned: list[str]
    votes: dict[str, str]
    elsewhere: bool
    address: str
    host: dict[str, Any]
    target: str
    alert: dict[str, Any]
    held_seconds: float
    pause: Pause
    discarded: dict[str, Any]
    curve: list[dict[str, float]]
    detection: dict[str, float]


class Incidents(TypedDict, total=False):
    open: list[dict[str, Any]]
    closed: list[dict[str, Any]]
    dropped: list[dict[str, Any]]


class Policies(TypedDict, total=False):
    """Without a level, `tune` gives the first three keys. With a level, it gives the others."""

    levels: list[LevelPolicy]
    overrides: list[dict[str, Any]]
    node: str
    level: str
    policy: str
    origin: str
    allows: dict[str, float]
    warning: str
    job: str
    jobs: Any
    after_day: dict[str, Any]
    before: dict[str, Any]
    undo: str


class Change(TypedDict, total=False):
    """The answer to `pause`, `resume`, or `forget`: one `node`, or the number of `nodes` in a selection."""

    node: str
    nodes: int
    until: str
    was_paused: bool
    sending: bool | int
