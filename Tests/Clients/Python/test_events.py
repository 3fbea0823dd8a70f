"""Subscribers and clients of a real detector."""
import asyncio
import json
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import phi_detector as phi
import pytest
from harness import until
from support import BOUND, ROOT, read


def appear(detector, *names, **options):
    """Each node causes one transition at each level, which is in the event log before the next node starts."""
    with detector.feed() as feed:
        for name in names:
            node = phi.heartbeat("lab", name, every=3600, to=detector.heartbeats, **options)
            detector.bed.stack.callback(node.stop)
            read(feed, node=name)


def nodes(events):
    return [event.node for event in events if event.kind == "transition"]


def test_no_event_is_missed_or_repeated_over_a_restart_and_the_silence_is_reported(bed, caplog):
    detector = bed.detector("--state", "state")
    feed = detector.feed(level=None)
    appear(detector, "a")
    events = read(feed, node="a")
    detector.kill()
    events += read(feed, kind="silent")
    assert detector.events in events[-1].explanation and events[-1].explanation in caplog.text
    appear(detector.start(), "b")
    events += read(feed, node="b")
    sequences = [event.cursor.sequence for event in events if event.cursor]
    assert sequences == list(range(1, len(sequences) + 1)) and "gap" not in [event.kind for event in events]
    read(feed, kind="live")


def test_a_subscriber_of_some_states_gets_only_those_also_over_a_restart(bed):
    detector = bed.detector("--state", "state")
    feed = detector.feed(states="forgotten")
    read(feed, kind="live")
    until("the end of the subscription", lambda: not feed.get(timeout=0.1) and not feed._subscriber._feed.news.needs_topics)
    for name in "ab":
        appear(detector, name, f"beside-{name}")
        detector.phi("forget", f"lab/{name}")
        assert nodes(read(feed, to="forgotten")) == [name]
        detector.kill()
        detector.start()
    with pytest.raises(ValueError, match="a state must be one of"):
        detector.feed(states=["down"])


def test_a_slow_loop_learns_how_far_behind_it_is(detector, caplog, monkeypatch):
    appear(detector, *"abcdef")
    feed = detector.feed()
    clock = time.monotonic
    for handled, name in enumerate("abcdef", start=1):
        read(feed, node=name)
        monkeypatch.setattr(time, "monotonic", lambda handled=handled: clock() + 2 * handled)
    assert feed.lag >= 8 and "s behind" in caplog.text
    until("the end of the lag", lambda: not feed.get(timeout=0.1) and feed.lag == 0)
    assert "has caught up" in caplog.text


def test_an_interrupted_cell_can_use_its_cursor_again(bed, detector, monkeypatch):
    monkeypatch.setattr(sys, "ps1", "In : ", raising=False)
    appear(detector, "a")
    first = read(detector.feed(cursor=bed.folder / "cursor"), node="a")[-1]
    assert read(detector.feed(cursor=bed.folder / "cursor"), node="a")[-1].cursor == first.cursor


def test_another_event_loop_is_told_what_to_do(detector):
    with pytest.raises(RuntimeError, match="under trio"):
        anext(detector.feed()).send(None)


def test_a_new_log_is_a_gap_after_which_the_state_follows(bed):
    detector = bed.detector("--state=none")
    feed = detector.feed(start="snapshot")
    appear(detector, "a")
    before = read(feed, node="a")[-1]
    detector.kill()
    detector.start()
    read(feed, kind="gap")
    assert read(feed, node="a")[-1].cursor.epoch > before.cursor.epoch


def test_a_feed_that_loses_repeats_forgets_and_rolls_back_gives_what_phi_watch_gets(bed):
    fake = bed.start(sys.executable, ROOT / "Tests/Programs/SystemTests/Scripts/lossy_feed.py", "1", stderr=subprocess.PIPE)
    wanted, (_, endpoint, control) = fake.stdout.readline().split(), fake.stderr.readline().split()
    with phi.events(endpoint=endpoint, control=control, start_over=False) as feed:
        events = read(feed, cursor=(7, 13))
        fake.send_signal(signal.SIGUSR1)
        events += read(feed, cursor=(8, 2))
    assert [f"{event.cursor.epoch}:{event.cursor.sequence}" for event in events if event.cursor] == wanted
    assert [event.kind for event in events].count("gap") == 2


def test_a_cursor_continues_after_what_is_done(bed, detector):
    appear(detector, "a", "b", "c", "d")
    path = bed.folder / "cursor"
    with detector.feed(cursor=path) as feed:
        first = read(feed, node="a")[-1]
    with pytest.raises(ZeroDivisionError), detector.feed(cursor=path) as feed:
        assert nodes(read(feed, node="c")) == ["b", "c"]
        raise ZeroDivisionError
    with detector.feed(cursor=path) as feed:
        assert nodes(read(feed, node="c")) == ["c"]
    assert nodes(read(detector.feed(cursor=json.loads(json.dumps(first.cursor))), kind="live")) == ["b", "c", "d"]
    watch = bed.start(bed.program, "watch", "--json", "--level=suspect", "--exec=true", "--cursor", path, "--from", detector.events,
                      "--control", detector.control)
    assert json.loads(watch.stdout.readline())["node"] == "d"


@pytest.mark.parametrize("is_async", [False, True])
def test_an_event_that_is_finished_after_close_does_not_come_again(bed, detector, is_async):
    appear(detector, "a", "b")
    feed = detector.feed(cursor=bed.folder / "cursor")
    read(feed, node="a")
    feed.close()
    assert (asyncio.run(asyncio.wait_for(anext(feed, None), BOUND)) if is_async else next(feed, None)) is None
    assert nodes(read(detector.feed(cursor=bed.folder / "cursor"), kind="live")) == ["b"]


def test_a_closed_feed_leaves_the_cursor_to_its_successor(bed, detector):
    appear(detector, "a", "b", "c")
    path = bed.folder / "cursor"
    first = detector.feed(cursor=path)
    read(first, node="a")
    first.close()
    with detector.feed(cursor=path) as second:
        assert first.get() is None
        assert nodes(read(second, node="b")) == ["a", "b"]
    assert first.get() is None
    assert nodes(read(detector.feed(cursor=path), kind="live")) == ["c"]


def test_cancelled_waits_of_a_task_lose_no_event(detector):
    async def follow():
        adding, events = asyncio.create_task(asyncio.to_thread(appear, detector, *"abcdefgh")), []
        async with detector.feed() as feed:
            while len(nodes(events)) < 7:
                waiting = asyncio.ensure_future(anext(feed))
                await asyncio.sleep(0.001)
                waiting.cancel()
                await asyncio.wait([waiting])
                events += [] if waiting.cancelled() else [waiting.result()]
            async for event in feed:
                events.append(event)
                if event.node == "h":
                    feed.close()
        await adding
        return nodes(events)

    assert asyncio.run(asyncio.wait_for(follow(), BOUND)) == list("abcdefgh")


def test_another_thread_ends_the_loop(detector):
    feed, is_live = detector.feed(), threading.Event()
    with ThreadPoolExecutor() as pool:
        loop = pool.submit(lambda: [is_live.set() for event in feed if event.kind == "live"])
        assert is_live.wait(BOUND)
        feed.close()
        assert loop.result(BOUND)


def test_an_unknown_level_raises(detector):
    with pytest.raises(ValueError, match="expected one of 'evict', 'suspect'"):
        read(detector.feed(level="suspcet"), kind="transition")


def test_parent_and_forked_child_both_go_on_with_a_feed_and_a_client(detector):
    program = detector.script("""
        feed, client = phi.events(level="suspect"), phi.Client(timeout=60)
        next(event for event in feed if event.kind == "live")
        child = os.fork()
        os.write(1, b"forked\\n")
        name = next(event.node for event in feed if event.node)
        feed.close()
        if child:
            assert os.waitpid(child, 0)[1] == 0
        print(name, client.status()["nodes"])
        """)
    assert [program.stdout.readline() for _ in range(2)] == ["forked\n"] * 2
    appear(detector, "a")
    assert program.communicate(timeout=BOUND)[0] == "a 1\n" * 2 and program.returncode == 0


def test_a_client_asks_and_changes(bed):
    detector = bed.detector()
    client = detector.client
    appear(detector, "a", labels={"rack": "2"})
    with ThreadPoolExecutor(4) as pool:
        assert [status["nodes"] for status in pool.map(lambda _: client.status(), range(8))] == [1] * 8
    client.pause("lab/a", seconds=600, reason="upgrade")
    assert client.explain("lab/a")["pause"]["reason"] == "upgrade"
    assert client.resume("lab/a")["was_paused"]
    assert client.pause(labels={"rack": "2"}, seconds=600, until_heard=True)["nodes"] == client.resume(labels={"rack": "2"})["nodes"] == 1
    assert client.tune("suspect", "phi=8", group="lab")["policy"].startswith("phi=8")
    assert [override["group"] for override in client.tune()["overrides"]] == ["lab"]
    assert client.tune("suspect", unset=True, group="lab")["origin"] == "default"
    assert client.incidents() == {"open": [], "closed": []}
    client.forget("lab/a")
    with pytest.raises(phi.Refused) as raised:
        client.explain("lab/a")
    assert raised.value.code == "unknown-node"


def test_a_client_without_a_detector_names_the_endpoint(bed):
    control = bed.planned_detector().control
    with pytest.raises(phi.NoAnswer, match=f"no answer from {control} within 0.2 s"):
        phi.Client(control, timeout=0.2).status()


def test_keys_work_on_all_sockets_also_if_the_detector_gets_its_key_later(bed, caplog):
    public = bed.run("keygen", "own").strip()
    bed.run("keygen", "detector")
    (bed.folder / "roles").mkdir(0o700)
    for role in ("publishers", "operators"):
        (bed.folder / "roles" / role).touch(0o600)
        (bed.folder / "roles" / role).write_text(f"{public} *\n")
    keys = {"key": bed.folder / "own.key", "server_key": bed.folder / "detector.pub"}
    detector = bed.patient_detector()
    feed = detector.feed(**keys)
    with phi.heartbeat("lab", "a", to=detector.heartbeats, **keys), phi.Node("lab", "b", to=detector.heartbeats, process=True, **keys):
        until("the warning", lambda: "lab/a: no detector receives heartbeats" in caplog.text)
        assert detector.client.nodes() == []
        detector.kill()
        detector.line += ["--key=detector.key", "--roles=roles"]
        detector.client = phi.Client(detector.control, timeout=BOUND, **keys)
        detector.start()
        assert set(nodes(read(feed, to="learning") + read(feed, to="learning"))) == {"a", "b"}
    with pytest.raises(phi.NoAnswer):
        phi.Client(detector.control, timeout=0.5).status()
