"""What a loop over `events` receives."""
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, cast

from .messages import JSONObject, as_object

# A later detector may have further values, so let a `match` on one of these have a default case.
Kind = Literal["transition", "notice", "hold", "tune", "live", "gap", "silent", "listening"]
Verdict = Literal["new", "learning", "trusted", "suspected", "left", "forgotten"]
Cause = Literal["timeout", "connection-closed", "failure-reported", "run-timeout", "not-back", "join-timeout", "displaced", "retention", "state-lost", "restored",
                "reconfigured", "stopped", "prober-stopped"]


class Cursor(NamedTuple):
    """A position in a detector's event log: everything up to `sequence` is done."""

    epoch: int
    sequence: int


@dataclass(frozen=True)
class Event:
    """An event of the detector, or a report of this client about the feed. A field that does not apply is None.

    The detector's kinds are `transition`, `notice`, `hold`, and `tune`; docs/reference/events.md describes them, and later versions
    may add others. The client's kinds have no `cursor` and no `data`:

    live        You have caught up: after the start, a gap, or a silence.
    gap         Events that you missed are gone. Discard what you know: the state of each node follows, up to `live`.
    silent      The detector has not been heard, or has not answered, for five seconds. Repeats every five seconds.
    listening   `code` says whether the detector would notice a silent node in time: only if it is `yes`.
    """

    kind: Kind
    explanation: str
    group: str | None = None
    node: str | None = None
    level: str | None = None
    from_: Verdict | None = None
    to: Verdict | None = None
    cause: Cause | None = None
    code: str | None = None
    labels: Mapping[str, str] = field(default_factory=dict, hash=False)
    #: Pass it to `events` to continue after this event.
    cursor: Cursor | None = None
    #: All fields, as published.
    data: Mapping[str, Any] = field(default_factory=dict, repr=False, hash=False)


def published_event(cursor: Cursor, data: JSONObject) -> Event:
    def text(name: str) -> Any:
        value = data.get(name)
        return value if isinstance(value, str) else None

    return Event(
        kind=cast(Kind, text("kind") or "unknown"), explanation=text("explanation") or "", group=text("group"), node=text("node"), level=text("level"),
        from_=text("from"), to=text("to"), cause=text("cause"), code=text("code"), labels=as_object(data.get("labels")), cursor=cursor, data=data)
