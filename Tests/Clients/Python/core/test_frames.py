import importlib.util
import json
import re
import struct

import phi_detector as phi
import pytest
from phi_detector._core.event import Cursor, published_event
from phi_detector._core.frames import Announcement, Heartbeat, Report
from phi_detector._core.messages import FeedMessage
from support import ROOT

VECTORS = json.loads((ROOT / "docs/reference/vectors.json").read_text())


@pytest.mark.parametrize("vector", VECTORS["heartbeats"], ids=lambda vector: vector["what"])
def test_heartbeats_equal_the_vectors(vector):
    report = Report.LEAVING if vector["leaving"] else Report.ALIVE
    beat = Heartbeat(vector["interval_seconds"], vector["incarnation"], vector["sequence"], vector["sent_nanoseconds"], report)
    announcement = Announcement(vector["group"], vector["node"], vector.get("labels", {}))
    assert announcement.frame(beat, is_long="labels" in vector).hex() == vector["frame"]


def test_the_bare_example_makes_the_goodbye_of_the_vectors():
    spec = importlib.util.spec_from_file_location("bare_node", ROOT / "examples/python/bare_node.py")
    spec.loader.exec_module(example := importlib.util.module_from_spec(spec))
    assert example.heartbeat("edge", "edge-1", 1, 1_700_000_000, 1000, 1_000_123_456_789, True).hex() == VECTORS["heartbeats"][2]["frame"]


def test_the_event_and_the_beacon_of_the_vectors_are_read():
    message, beacon = (FeedMessage.parse([bytes.fromhex(frame) for frame in VECTORS[name]["frames"]]) for name in ("event", "beacon"))
    assert (message.is_beacon, message.epoch, message.sequence) == (False, VECTORS["event"]["epoch"], VECTORS["event"]["sequence"])
    event = published_event(Cursor(message.epoch, message.sequence), message.data)
    assert (event.kind, event.level, event.group, event.node, event.to) == ("transition", "suspect", "edge", "edge-1", "suspected")
    assert beacon.is_beacon and beacon.data["levels"]["suspect"]["sequence"] == 41


def test_sequences_wrap():
    frame = Announcement("g", "n", {}).frame(Heartbeat(1, 1, 2**32 + 5, 0))
    assert struct.unpack_from("<I", frame, 20) == (5,)


@pytest.mark.parametrize("reason", ['"' * 999, "\0" * 999, "é" * 999, "x" + "💥" * 99, "\udc80"])
def test_any_reason_fits_into_a_frame(reason):
    frame = Announcement("g" * 64, "n" * 64, {}).reason_frame(reason)
    assert frame[11] == 10 and len(frame) <= 1024
    assert 0 < len(json.loads(frame[32 + 130 + 2:])["reason"].encode()) <= 200


def test_a_shard_selects_only_its_nodes():
    node = Announcement("edge", "edge-1", {})
    assert [node.is_selected_by(prefix) for prefix in (b"", b"PH", b"PH\x2b", b"PH\x2c", b"X")] == [True, True, True, False, False]


def test_the_package_has_the_version_and_the_licence_of_the_program():
    [source] = ROOT.glob("Sources/**/ProgramVersion.swift")
    assert phi.__version__ == re.search(r'current = "(.*)"', source.read_text())[1]
    assert (ROOT / "Sources/Clients/Python/LICENSE").read_text() == (ROOT / "LICENSE").read_text()
