import json
import random
import struct

import pytest
from phi_detector._core.event import Cursor
from phi_detector._core.feed import Feed, Silence
from phi_detector._core.replica import Replica


def message(topic, sequence, **fields):
    return [topic, struct.pack(">QQ", 7, sequence), json.dumps(fields).encode()]


def kinds(feed):
    return [event.kind for event in iter(feed.next_event, None)]


def live_feed(level=None, group=None):
    feed = Feed(Replica("now"), level, group)
    feed.advance(0)
    feed.receive(message(b"b1/", 5))
    assert kinds(feed) == ["live"]
    return feed


def silences(feed, times):
    return {now: silence for now in times if (silence := feed.advance(now) or feed.silence())}


def test_silence_is_reported_again_and_again_and_its_end_once():
    feed = live_feed()
    assert list(silences(feed, range(1, 14))) == [6, 12] and kinds(feed) == []
    feed.receive(message(b"b1/", 5))
    assert kinds(feed) == ["live"] and kinds(feed) == []


def test_a_slow_loop_is_no_silence_of_the_detector():
    assert silences(live_feed(), [3600]) == {}


def test_a_request_is_repeated_each_second_with_its_id_and_a_refusal_is_quoted():
    feed, sent = live_feed(), []
    for step in range(12):
        feed.advance(step / 2)
        feed.receive(message(b"b1/", 6))
        if request := feed.request(can_send=step > 0):
            sent.append(json.loads(request))
            feed.receive_reply(b'{"id":1,"error":{"code":"forbidden","message":"no right"}}')
    assert sent == [{"id": 1, "do": "events", "since": 5, "epoch": 7}] * 6
    assert feed.silence() == Silence(is_of_feed=False, count=1, refusal="no right")


def test_a_repaired_loss_is_not_reported():
    feed = live_feed("suspect", "web")
    feed.receive(message(b"e1/suspect/web/a/", 9))
    assert json.loads(feed.request(True))["prefix"] == "e1/suspect/web/"
    page = {"epoch": 7, "through": 10, "more": False, "events": [{"kind": "transition", "group": "web", "sequence": 9}]}
    feed.receive_reply(json.dumps({"id": 1, "ok": page}).encode())
    assert feed.next_event().cursor == feed.position == Cursor(7, 9)
    assert kinds(feed) == [] and feed.position == Cursor(7, 10)


def test_the_position_passes_events_of_other_groups_and_levels():
    feed = live_feed(group="web")
    feed.receive(message(b"e1/-/db/a/", 6, kind="notice", group="db"))
    assert kinds(feed) == [] and feed.position == Cursor(7, 6)
    feed = live_feed("evict")
    feed.receive(message(b"b1/", 99, levels={"evict": {"sequence": 3}}))
    assert kinds(feed) == [] and feed.position == Cursor(7, 99)


def test_an_unknown_level_raises():
    with pytest.raises(ValueError, match="no level 'suspcet': expected one of 'evict', 'suspect'"):
        live_feed("suspcet").receive(message(b"b1/", 5, levels={"suspect": {}, "evict": {}}))


def test_two_beacons_in_a_row_change_the_listening():
    feed, codes = live_feed(), []
    for said in ["stalled", "yes", "overloaded", "overloaded", "overloaded", "yes", "yes"]:
        feed.receive(message(b"b1/", 5, listening=said))
        codes.append([event.code for event in iter(feed.next_event, None)])
    assert codes == [[], [], [], ["overloaded"], [], [], ["yes"]]


@pytest.mark.parametrize("level", [None, "suspect"])
def test_malformed_messages_do_not_end_the_feed(level):
    chance, feed = random.Random(1), live_feed(level)
    values = [None, -1, 7, 7, 9, 2**70, 1.5, True, False, "gone", [], [[]], [{"sequence": 8, "labels": 1}], {}]
    for _ in range(3000):
        fields = {name: chance.choice(values) for name in ("epoch", "through", "more", "events", "code", "listening", "kind", "sequence")}
        body = chance.choice([json.dumps(fields | {"levels": {"suspect": chance.choice([fields, 1])}}).encode(), b"", b"\xff", b"1", b"[" * 2000])
        feed.receive([chance.choice([b"b1/", b"e1/", b""]), struct.pack(">QQ", 7, chance.randrange(12))[:chance.choice([16, 16, 3])], body])
        feed.request(True)
        feed.receive_reply(chance.choice([body, json.dumps({"id": chance.randrange(5), chance.choice(["ok", "error"]): fields}).encode()]))
        kinds(feed)
    feed.receive([b"b1/", struct.pack(">QQ", 8, 0), b"{}"])
    assert "live" in kinds(feed) or feed.position == Cursor(8, 0)
