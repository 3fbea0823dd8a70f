"""What a loop over `members` receives."""
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal


@dataclass(frozen=True, slots=True)
class Member:
    """One life of a node. It can be a key in a dictionary, and stays equal when its labels change."""

    group: str
    node: str
    #: Which of the node's lives this is. A detector that has lost its state counts anew, so compare whole members.
    life: int
    #: The number of the node's start, as `Publisher.incarnation` has it.
    incarnation: int
    labels: Mapping[str, str] = field(compare=False)


@dataclass(frozen=True, slots=True)
class MemberChange:
    """A member has joined, has other labels, or is lost. Only a loss has a reason, and later versions may add to these:

    suspected   The detector suspects the member. If that was wrong, the member joins again.
    restarted   Another life of the node has begun.
    left        The member has said goodbye.
    forgotten   The detector no longer watches the node.
    unheard     The detector has lost its state, and has not heard the member since.
    relabelled  The member no longer has the selected labels.
    """

    kind: Literal["joined", "updated", "lost"]
    member: Member
    reason: str | None = None


@dataclass(frozen=True, slots=True)
class ViewChange:
    """The view is up to date (`live`), or may be out of date (`stale`) for the given reason."""

    kind: Literal["live", "stale"]
    reason: str | None = None
    member: None = None
