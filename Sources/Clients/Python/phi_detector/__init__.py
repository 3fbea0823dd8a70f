"""Client of Phi, a phi-accrual failure detector.

`heartbeat` and `Node` tell a detector that this process is up, `events` follows its verdicts, and `Client` sends it requests.

All four take `key`, `server_key`, and `insecure`, which default to PHI_KEY, PHI_SERVER_KEY, and PHI_INSECURE. Their endpoints default to
PHI_HEARTBEATS, PHI_EVENTS, and PHI_CONTROL, and then to a detector on this machine. Problems go to the logger `phi_detector`.
"""
from ._client import Client
from ._core.event import Cursor, Event
from ._errors import CursorError, Error, NoAnswer, Refused
from ._events import Events, events
from ._node import Node, Publisher, heartbeat

__version__ = "0.4.0"
__all__ = [
    "Client", "Cursor", "CursorError", "Error", "Event", "Events", "NoAnswer", "Node", "Publisher", "Refused", "events", "heartbeat",
]
