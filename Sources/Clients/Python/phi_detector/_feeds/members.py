"""The living members of a fleet, for `for` and `async for`."""
from collections.abc import Iterable, Mapping, Sequence

from .._core.frames import checked_name
from .._core.member import Member, MemberChange, ViewChange
from .._core.membership import Membership
from .._endpoints import addresses, secured
from .._keys import KeyPath
from .member_subscriber import MemberSubscriber
from .stream import Stream


class Members(Stream[MemberChange | ViewChange]):
    """An iterator from `members`, for one thread or task at a time. It ends only after `close`. Any thread may read its properties."""

    def __init__(self, subscriber: MemberSubscriber) -> None:
        super().__init__(subscriber)
        self._subscriber = subscriber

    @property
    def present(self) -> list[Member]:
        """The members after the changes that the loop has received, in the order in which they joined."""
        return list(self._subscriber.present.values())

    @property
    def stale(self) -> str | None:
        """Why `present` may be out of date; None if it is up to date."""
        return self._subscriber.stale


def members(
    *, group: str | Iterable[str] | None = None, labels: Mapping[str, str] | None = None, level: str | None = None,
    control: str | Sequence[str] | None = None, key: KeyPath | None = None, server_key: KeyPath | None = None, insecure: bool | None = None,
) -> Members:
    """Follows who joins and who is lost. The detector need not run yet.

        for change in phi.members(group="workers"):
            if change.kind == "joined":
                pool.add(change.member)
            elif change.kind == "lost":
                requeue(change.member)

    The present members join first. Each member whose life ends is lost once, before its successor joins. No member is lost merely
    because the detector is away. `MemberChange` and `ViewChange` list the kinds.

    Args:
        group: Only the nodes of this group, or of these groups.
        labels: Only the nodes with all of these labels.
        level: The level whose suspicion ends a membership. By default the first one, which is usually "suspect".
        control: Where the detector answers requests, or each detector of a cluster. It has the default of `Client`.
        key, server_key, insecure: As for `heartbeat`.

    Raises:
        ValueError: If a name, a label, an endpoint, or a key is invalid.
        Refused: From the loop, if the detector has no such level, or forbids the request.
    """
    groups = [group] if isinstance(group, str) else list(group or ())
    if group is not None and not groups:
        raise ValueError("group is an empty list: name a group, or pass None for all groups")
    for name in groups:
        checked_name("group", name)
    if level is not None:
        checked_name("level", level)
    if not isinstance(labels or {}, Mapping) or not all(isinstance(text, str) for label in (labels or {}).items() for text in label):
        raise ValueError(f"labels must map names to texts, such as {{'rack': '2'}}, found {labels!r}")
    detectors = secured(addresses(control, "PHI_CONTROL"), key, server_key, insecure, for_nodes=False)
    return Members(MemberSubscriber(Membership(groups, labels or {}, level), detectors))
