"""Reads what a detector sends. Nothing in a message makes these functions raise."""
import json
import struct
from dataclasses import dataclass
from typing import Any, TypeGuard

JSONObject = dict[str, Any]

EVENT_TOPICS = "e1/"
BEACON_TOPIC = "b1/"
MAX_SIZE = 64 << 20  # bytes of a frame: far more than any answer or event has

_HEADER = struct.Struct(">QQ")


def is_count(value: object) -> TypeGuard[int]:
    return type(value) is int and 0 <= value < 2**64


def as_object(value: object) -> JSONObject:
    return value if isinstance(value, dict) else {}


def parse_object(data: bytes) -> JSONObject:
    """Empty unless the bytes are a JSON object."""
    try:
        return as_object(json.loads(data))
    except (ValueError, RecursionError):
        return {}


@dataclass(frozen=True)
class FeedMessage:
    """An event or a beacon."""

    is_beacon: bool
    epoch: int
    sequence: int
    data: JSONObject

    @staticmethod
    def parse(frames: list[bytes]) -> "FeedMessage | None":
        if len(frames) != 3 or len(frames[1]) != _HEADER.size:
            return None
        epoch, sequence = _HEADER.unpack(frames[1])
        return FeedMessage(frames[0].startswith(BEACON_TOPIC.encode()), epoch, sequence, parse_object(frames[2]))


@dataclass(frozen=True)
class Page:
    """The answer to `events` or `snapshot`."""

    epoch: int
    through: int
    more: bool
    events: list[tuple[int, JSONObject]]  # with their sequences

    @staticmethod
    def parse(answer: JSONObject) -> "Page | None":
        epoch, through, more, events = (answer.get(name) for name in ("epoch", "through", "more", "events"))
        if not (is_count(epoch) and is_count(through) and isinstance(more, bool) and isinstance(events, list)):
            return None
        return Page(epoch, through, more, [(event["sequence"], event) for event in events if is_count(as_object(event).get("sequence"))])
