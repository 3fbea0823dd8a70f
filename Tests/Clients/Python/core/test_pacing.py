import math
import struct
from itertools import pairwise

import pytest
from phi_detector._core.attempts import Attempts
from phi_detector._core.frames import Announcement, Report
from phi_detector._core.pacing import Pacing, Schedule, WorkSteps


def pacing(timing):
    return Pacing(Announcement("g", "n", {}), 7, timing)


def sequence(frame):
    return struct.unpack_from("<I", frame, 20)[0]


def test_a_schedule_skips_the_numbers_of_a_pause_and_keeps_its_phase():
    node = pacing(Schedule(1, start=100))
    assert [sequence(node.frame(now)) for now in (100, 101.1, 106.5)] == [0, 1, 6]
    assert node.frame(106.9) is None and node.wake_up(106.9) == 107


def test_no_number_is_lost_to_rounding():
    node, now = pacing(Schedule(0.1, start=12_345.678)), 12_345.678
    for number in range(5000):
        now = node.wake_up(now)
        assert sequence(node.frame(now)) == number


def test_the_name_is_announced_for_ten_seconds_after_a_subscription_and_then_every_ten():
    node = pacing(Schedule(1, start=0))
    node.note_subscription(0)
    assert [now for now in range(40) if len(node.frame(now)) > 32] == [*range(10), 19, 29, 39]


def test_a_subscriber_gets_an_exact_copy_and_the_schedule_stays():
    node = pacing(Schedule(60, start=0))
    first = node.frame(0)
    node.note_subscription(30)
    assert node.frame(30) == first
    assert node.frame(30) is None and node.wake_up(30) == 60


def test_a_flood_of_subscriptions_gets_few_copies():
    node, copies = pacing(Schedule(3600, start=0)), []
    node.frame(0)
    for step in range(1, 10_000):
        node.note_subscription(step / 1000)
        if node.frame(step / 1000):
            copies.append(step / 1000)
    assert copies[0] == 0.001 and len(copies) < 20 and copies[-1] - copies[-2] == pytest.approx(0.8, abs=0.002)


def test_work_gives_one_heartbeat_at_the_start_and_none_without_progress():
    node = pacing(WorkSteps(0.25))
    first = node.frame(0)
    assert sequence(first) == 0 and struct.unpack_from("<f", first, 12) == (0,)
    assert node.frame(1000) is None and node.wake_up(1000) == math.inf
    node.note_progress()
    assert sequence(node.frame(1000)) == 1


def test_fast_work_gives_heartbeats_at_a_bounded_rate_without_holes():
    node, sent = pacing(WorkSteps(0.25)), {}
    for step in range(10_000):
        node.note_progress()
        if frame := node.frame(step / 1000):
            sent[sequence(frame)] = step / 1000
    assert list(sent) == list(range(40)) and all(b - a >= 0.25 for a, b in pairwise(sent.values()))


def test_a_late_copy_of_work_waits_until_the_next_heartbeat_is_overdue():
    node = pacing(WorkSteps(0.25))
    node.frame(0)
    node.note_progress()
    last = node.frame(60)
    node.note_subscription(61)
    assert node.frame(61) == last
    node.note_subscription(110)
    assert node.frame(110) is None and node.wake_up(110) == 180
    assert node.frame(180) == last


def test_the_end_follows_an_owed_copy_and_the_reason():
    node = pacing(Schedule(1, start=0))
    node.frame(0)
    node.note_subscription(0.1)
    frames = node.last_frames(Report.FAILED, "OSError", 0.1)
    assert [frame[11] for frame in frames] == [2, 10, 6] and sequence(frames[-1]) == 1


def test_addresses_are_tried_in_rounds_and_the_one_that_worked_comes_first():
    attempts, pauses = Attempts(["a", "b"]), []
    for _ in range(5):
        assert attempts.next_address() == "a" and attempts.fail(jitter=0) == 0 and attempts.next_address() == "b"
        pauses.append(attempts.fail(jitter=0))
    assert pauses == [0.1, 0.2, 0.4, 0.7, 0.7]
    assert (attempts.next_address(), attempts.fail(jitter=0), attempts.next_address()) == ("a", 0, "b")
    attempts.succeed()
    assert attempts.fail(jitter=0) == 0.1 and attempts.next_address() == "b"


def test_a_step_is_overdue_when_it_takes_longer_than_three_usual_ones_and_than_any_recent_one():
    rhythm = WorkSteps(0.25)
    rhythm.next_sequence(0)
    assert not rhythm.is_overdue(299) and rhythm.is_overdue(301)
    for now in range(20, 30):
        rhythm.next_sequence(now)
    assert not rhythm.is_overdue(29 + 19) and rhythm.is_overdue(29 + 21)
    for now in range(30, 50):
        rhythm.next_sequence(now)
    assert not rhythm.is_overdue(49 + 2.9) and rhythm.is_overdue(49 + 3.1)


def test_a_sender_that_replaces_another_sends_nothing_before_the_next_step():
    node = pacing(WorkSteps(0.25, has_progress=False))
    node.note_subscription(0)
    assert node.frame(0) is None and node.wake_up(0) == math.inf
    node.note_progress()
    assert sequence(node.frame(1)) == 0


def test_new_labels_do_not_wait_with_the_copy_for_a_subscriber():
    node = pacing(WorkSteps(1))
    node.frame(0)
    node.note_progress()
    node.frame(600)
    node.note_subscription(800)
    assert node.frame(800) is None
    node.relabel(Announcement("g", "n", {"state": "draining"}))
    assert b"draining" in node.frame(801)
