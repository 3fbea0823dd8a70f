"""Client of Phi, a phi-accrual failure detector.

`heartbeat` and `Node` tell a detector that this process is up, and `job` that a scheduled run has ended. `members` says who joins and who is lost.
`events` follows all of a detector's verdicts, `cluster_events` those of a cluster, and `Client` sends requests. `phi_detector.testing` is for your tests.

All of them take `key`, `server_key`, and `insecure`, which default to PHI_KEY, PHI_SERVER_KEY, and PHI_INSECURE. Their endpoints default to
PHI_HEARTBEATS, PHI_EVENTS, and PHI_CONTROL, then to the invitation that `phi join` saved, and then to a detector on this machine.
Without a key, the invitation's keys apply. Problems go to the logger `phi_detector`.
"""
from ._answers import Change, Explanation, Incidents, NodeStatus, Policies, State, Status, Suspicion
from ._client import Client
from ._core.event import Cause, Cursor, Event, Kind, Verdict
from ._core.member import Member, MemberChange, ViewChange
from ._errors import CursorError, Error, NoAnswer, Refused
from ._feeds.cluster import cluster_events
from ._feeds.events import Events, events
from ._feeds.members import Members, members
from ._job import Job, job
from ._node import Node, Publisher, heartbeat

__version__ = "0.11.0"
__all__ = [
    "Cause", "Change", "Client", "Cursor", "CursorError", "Error", "Event", "Events", "Explanation", "Incidents", "Job", "Kind", "Member", "MemberChange",
    "Members", "NoAnswer", "Node", "NodeStatus", "Policies", "Publisher", "Refused", "State", "Status", "Suspicion", "Verdict", "ViewChange",
    "cluster_events", "events", "heartbeat", "job", "members",
]
