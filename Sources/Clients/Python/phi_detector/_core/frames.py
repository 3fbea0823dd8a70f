"""Version 1 of the heartbeat format, as in docs/reference/protocol.md#frame."""
import enum
import hashlib
import json
import re
import struct
from collections.abc import Mapping
from dataclasses import dataclass

MAGIC = b"PH"
MAX_SIZE = 1024  # bytes of a frame
MAX_INTERVAL = 366 * 86_400  # s; a detector treats a longer one as unknown
MIN_INTERVAL = 0.001  # s; the resolution of the sender's timer
MAX_REASON = 200  # bytes
MAX_SCHEDULE = 256  # bytes

_HEAD = struct.Struct("<2s8sBBfIIq")
_LONG_FORM = 2
_REASON = 8
_PING = 16
_START = 32
_TOKEN = re.compile(r"phi1_[\w-]{21,}")
_CONTROLS = re.compile(r"[\x00-\x1f\x7f-\x9f]")


class Report(enum.IntEnum):
    """What a frame says about its node. The values are its flags."""

    ALIVE = 0
    LEAVING = 1
    FAILED = 4


def checked_name(part: str, name: str) -> bytes:
    """The UTF-8 of the name of a group, a node, or a level. Raises ValueError if a detector would drop it."""
    if not isinstance(name, str):
        raise TypeError(f"the {part} name must be a str, found {name!r}")
    data = name.encode(errors="replace")
    if not data:
        reason = "it is empty"
    elif data.decode() != name:
        reason = "it is not valid Unicode"
    elif len(data) > 64:
        reason = f"it has {len(data)} bytes, more than 64"
    elif name == "-":
        reason = "'-' is reserved, because it means 'none' in events"
    elif "/" in name:
        reason = "'/' separates group and node"
    elif _CONTROLS.search(name):
        reason = "it contains a control character"
    else:
        return data
    raise ValueError(f"invalid {part} name {name!r}: {reason}; use 1 to 64 bytes of UTF-8 without '/' or control characters")


def checked_interval(name: str, seconds: float) -> float:
    if not isinstance(seconds, (int, float)):
        raise TypeError(f"{name} must be a number of seconds, found {seconds!r}")
    if not MIN_INTERVAL <= seconds <= MAX_INTERVAL:
        raise ValueError(f"{name} must be between {MIN_INTERVAL} seconds and 366 days, found {seconds!r}")
    return float(seconds)


@dataclass(frozen=True)
class Heartbeat:
    interval: float  # s; 0 if it is unknown
    incarnation: int
    sequence: int
    sent: int  # ns of the monotonic clock
    report: Report = Report.ALIVE


class Announcement:
    """A node's names and labels, which make its frames."""

    def __init__(self, group: str, node: str, labels: Mapping[str, str]) -> None:
        names = [checked_name("group", group), checked_name("node", node)]
        self.key = hashlib.sha256(b"/".join(names)).digest()[:8]
        self._names = b"".join(bytes([len(name)]) + name for name in names)
        self._tail = self._with_labels(labels)
        self._tail_of_job = self._tail if labels else self._names + bytes(2)

    def frame(self, beat: Heartbeat, *, is_long: bool = True) -> bytes:
        if is_long:
            return self._head(beat, beat.report | _LONG_FORM) + self._tail
        return self._head(beat, beat.report)

    def ping_frame(self, beat: Heartbeat) -> bytes:
        """The end of a job's run. Without labels, the job keeps those that it has."""
        return self._head(beat, beat.report | _LONG_FORM | _PING) + self._tail_of_job

    def start_frame(self, interval: float) -> bytes:
        """The beginning of a job's run."""
        return self._head(Heartbeat(interval, 0, 0, 0), _LONG_FORM | _PING | _START) + self._tail_of_job

    def options_frame(self, options: Mapping[str, str]) -> bytes:
        """The schedule and the limits of a job, for the ping or start that follows."""
        return self._head(Heartbeat(0, 0, 0, 0), _LONG_FORM | _REASON | _PING) + self._with_labels(options)

    def reason_frame(self, reason: str) -> bytes:
        """Says why the node failed. Any text is accepted, since the caller is already handling an error."""
        text = _CONTROLS.sub(" ", _TOKEN.sub("phi1_…", reason)).encode(errors="replace")[:MAX_REASON].decode(errors="ignore")
        return self._head(Heartbeat(0, 0, 0, 0), _LONG_FORM | _REASON) + self._with_labels({"reason": text})

    def stop_frame(self) -> bytes:
        """Says that the goodbye which follows is a stop: the node has not finished its work."""
        return self._head(Heartbeat(0, 0, 0, 0), _LONG_FORM | _REASON) + self._with_labels({"reason": "it was stopped", "stopped": "true"})

    def is_selected_by(self, prefix: bytes) -> bool:
        """Whether a subscription covers this node. Detectors that share a fleet each subscribe to a part of the keys."""
        return (MAGIC + self.key).startswith(prefix)

    def _head(self, beat: Heartbeat, flags: int) -> bytes:
        return _HEAD.pack(MAGIC, self.key, 1, flags, beat.interval, beat.incarnation % 2**32, beat.sequence % 2**32, beat.sent)

    def _with_labels(self, labels: Mapping[str, str]) -> bytes:
        for name, value in labels.items():
            if not isinstance(name, str) or not isinstance(value, str):
                raise TypeError(f"names and values of labels must be str, found {name!r}: {value!r}")
        text = json.dumps(dict(labels), ensure_ascii=False, separators=(",", ":"), sort_keys=True).encode()
        size = _HEAD.size + len(self._names) + 2 + len(text)
        if size > MAX_SIZE:
            raise ValueError(f"labels are too long: the heartbeat has {size} bytes, and the maximum is {MAX_SIZE}; use fewer or shorter labels")
        return self._names + struct.pack("<H", len(text)) + text
