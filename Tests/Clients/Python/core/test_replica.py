"""The cases of FeedReplicaTests.swift, in the same order, and then those of cursors and starting over."""
import random

import pytest
from phi_detector._core.event import Cursor
from phi_detector._core.messages import Page
from phi_detector._core.replica import Gap, Live, Published, Query, Replica, RolledBack

STARTS = ["snapshot", "beginning", "now"]


def events(*sequences, epoch=7):
    return [Published(Cursor(epoch, sequence), {"sequence": sequence}) for sequence in sequences]


def live(sequence, epoch=7):
    return Live(Cursor(epoch, sequence))


def publish(replica, sequence):
    replica.receive_event(7, sequence, {"sequence": sequence})


def answer(replica, query, through, *sequences, more=False):
    replica.receive_page(Page(query.epoch, through, more, [(sequence, {"sequence": sequence}) for sequence in sequences]), query)


def serve(replica, last, page_size=1000):
    """Answers like a detector that keeps every event, and gives each its own topic."""
    if query := replica.query:
        page = range(query.since + 1, last + 1)[:page_size]
        through = page[-1] if page else last
        answer(replica, query, through, *page, more=through < last)


def live_at(sequence, start="now", **options):
    replica = Replica(start, **options)
    replica.receive_beacon(7, sequence)
    if replica.query:
        answer(replica, replica.query, sequence)
    replica.dequeue()
    return replica


def published(deliveries):
    return [delivery for delivery in deliveries if isinstance(delivery, Published)]


def test_starts_with_the_current_state_and_then_follows_the_feed():
    replica = Replica()
    assert replica.query is None
    replica.receive_beacon(7, 5)
    assert replica.query == Query("snapshot", 0, 7)
    serve(replica, 5)
    assert replica.query is None and replica.dequeue() == [*events(1, 2, 3, 4, 5), live(5)]
    publish(replica, 6)
    assert replica.dequeue() == events(6)


def test_delivers_events_received_during_a_fetch_once_and_in_order():
    replica = Replica()
    publish(replica, 5)
    publish(replica, 6)
    serve(replica, 6)
    publish(replica, 7)
    assert replica.query is None and published(replica.dequeue()) == events(*range(1, 8))


def test_discards_events_that_it_already_delivered():
    replica = live_at(5)
    publish(replica, 4)
    publish(replica, 5)
    assert replica.dequeue() == [] and replica.query is None


def test_detects_a_gap_by_the_next_event_and_repairs_it():
    replica = live_at(5)
    publish(replica, 8)
    assert replica.dequeue() == [] and replica.query == Query("events", 5, 7)
    publish(replica, 9)
    answer(replica, Query("events", 5, 7), 8, 6, 7, 8)
    assert replica.dequeue() == [*events(6, 7, 8, 9), live(9)] and replica.query is None


def test_detects_lost_final_events_by_the_beacon():
    replica = live_at(5)
    replica.receive_beacon(7, 5)
    assert replica.query is None
    replica.receive_beacon(7, 6)
    assert replica.query == Query("events", 5, 7)


def test_of_some_topics_fetches_what_their_numbers_announce_and_follows_the_log():
    replica = Replica("now")
    replica.receive_beacon(7, 90, own=40)
    assert replica.query is None and replica.dequeue() == [live(90)]
    replica.receive_beacon(7, 100, own=40)
    assert replica.query is None
    replica.receive_number(7, 105)
    assert replica.query == Query("events", 100, 7)
    answer(replica, replica.query, 106, 105)
    assert replica.dequeue() == [*events(105), live(106)]
    replica.receive_beacon(7, 95, own=94)
    assert replica.query == Query("events", 106, 7)


def test_is_not_live_while_a_newer_beacon_announces_more_events():
    replica = live_at(5)
    replica.receive_beacon(7, 6)
    replica.receive_beacon(7, 7)
    answer(replica, Query("events", 5, 7), 6, 6)
    assert replica.dequeue() == events(6) and replica.query == Query("events", 6, 7)


def test_reads_long_answers_page_by_page():
    replica = Replica("beginning")
    replica.receive_beacon(7, 4)
    answer(replica, Query("events", 0, 7), 2, 1, 2, more=True)
    answer(replica, Query("events", 2, 7), 4, 3, 4)
    assert replica.dequeue() == [*events(1, 2, 3, 4), live(4)]


def test_ignores_the_answer_to_an_outdated_query():
    replica = live_at(5)
    answer(replica, Query("events", 1, 7), 3, 2, 3)
    assert replica.dequeue() == []


def test_reports_a_gap_if_events_are_gone_and_continues_from_the_state_after_them():
    replica = live_at(5)
    publish(replica, 90)
    replica.receive_gone(Query("events", 5, 7))
    answer(replica, Query("snapshot", 5, 7), 90, 70, 90)
    assert replica.dequeue() == [Gap(5), *events(70, 90), live(90)]


def test_checks_the_log_after_a_beacon_with_a_lower_sequence_and_continues_if_it_is_intact():
    replica = live_at(5)
    replica.receive_beacon(7, 4)
    publish(replica, 6)
    assert replica.query == Query("events", 5, 7)
    answer(replica, replica.query, 6, 6)
    assert replica.query is None and replica.dequeue() == [*events(6), live(6)]


def test_ignores_a_beacon_that_is_older_than_an_answer():
    replica = Replica("beginning")
    replica.receive_beacon(7, 3)
    serve(replica, 5)
    replica.receive_beacon(7, 4)
    assert replica.query is None


def test_checks_the_log_if_beacons_still_have_a_lower_sequence_after_a_fetch():
    replica = live_at(5)
    replica.receive_beacon(7, 8)
    replica.receive_beacon(7, 6)
    answer(replica, Query("events", 5, 7), 8, 6, 7, 8)
    assert replica.query is None
    replica.receive_beacon(7, 6)
    assert replica.query == Query("events", 8, 7)


def test_reports_a_rollback_if_the_log_lost_its_end_and_delivers_the_state_again():
    replica = live_at(50)
    replica.receive_beacon(7, 30)
    replica.receive_gone(Query("events", 50, 7))
    answer(replica, Query("snapshot", 50, 7), 31)
    answer(replica, Query("snapshot", 0, 7), 32, 20, 32)
    assert replica.query is None
    publish(replica, 33)
    assert replica.dequeue() == [RolledBack(31), *events(20, 32), live(32), *events(33)]


def test_stops_asking_for_announced_events_that_are_lost():
    replica, lost = live_at(5), Query("events", 5, 7)
    replica.receive_beacon(7, 8)
    publish(replica, 9)
    answer(replica, lost, 5)
    assert replica.query == lost and replica.dequeue() == []
    answer(replica, lost, 5)
    assert replica.query is None and replica.dequeue() == [RolledBack(5), live(5)]
    publish(replica, 6)
    assert replica.dequeue() == events(6)


@pytest.mark.parametrize("start", STARTS)
def test_reads_a_new_log_from_its_beginning(start):
    replica = live_at(5, start)
    replica.receive_beacon(8, 2)
    answer(replica, Query("events", 0, 8), 2, 1, 2)
    assert replica.dequeue() == [*events(1, 2, epoch=8), live(2, epoch=8)]


@pytest.mark.parametrize("start", STARTS)
@pytest.mark.parametrize("sequence", [0, 1, 2**64 - 2, 2**64 - 1])
def test_accepts_every_possible_sequence_number(start, sequence):
    replica = Replica(start)
    for other in (0, 1, 2**64 - 2, 2**64 - 1, 5):
        replica.receive_beacon(7, sequence)
        publish(replica, other)
        if replica.query:
            answer(replica, replica.query, other, sequence)
    assert replica.dequeue()


def test_can_start_with_the_next_event():
    replica = Replica("now")
    replica.receive_beacon(7, 41)
    publish(replica, 42)
    assert replica.dequeue() == [live(41), *events(42)]


def test_delivers_every_event_in_order_despite_losses_repeats_and_restarts_from_its_cursor():
    for seed in range(200):
        chance = random.Random(seed)
        last, replica, delivered = chance.randint(1, 20), Replica("beginning"), []
        for _ in range(300):
            step = chance.randrange(20)
            if step < 5:
                last += 1
                if chance.random() < 0.5:
                    publish(replica, last)
            elif step < 9:
                replica.receive_beacon(7, last)
            elif step < 11:
                publish(replica, chance.randint(1, last))
            elif step < 19:
                serve(replica, last, chance.randint(1, 5))
            elif delivered:
                replica = Replica("now", after=delivered[-1].cursor)
            delivered += published(replica.dequeue())
        replica.receive_beacon(7, last)
        while replica.query:
            serve(replica, last)
        assert delivered + published(replica.dequeue()) == events(*range(1, last + 1)), seed


def test_starting_over_delivers_the_whole_state_after_a_gap():
    replica = live_at(5, starts_over=True)
    publish(replica, 90)
    replica.receive_gone(Query("events", 5, 7))
    answer(replica, Query("snapshot", 0, 7), 90, 3, 90)
    assert replica.dequeue() == [Gap(5), *events(3, 90), live(90)]


def test_a_cursor_of_another_log_is_a_gap():
    replica = Replica("now", after=Cursor(6, 40), starts_over=True)
    replica.receive_beacon(7, 2)
    serve(replica, 2)
    assert replica.dequeue() == [Gap(40), *events(1, 2), live(2)]
