"""Measures how soon suspicions arrive, and how fast nodes fare, while a detector has all the other connections."""
import time
from pathlib import Path

from harness import Failure

from direct import results, schedule
from direct.kit import Kit, Port, Senders
from direct.processes import Stage, new_stage
from direct.receivers import MeasuredDetector
from direct.results import Verdicts
from direct.schedule import SECOND

FAST_NODES, FAST_RATE = 10, 50  # Hz
SILENCES_PER_SECOND = 50
MAX_DETECTION_SECONDS = 30


def measure(kit: Kit, phi: Path) -> Verdicts:
    """Slow nodes fall silent first. Fast ones begin only afterwards, since they may change how often a detector wakes."""
    with new_stage() as stage:
        detector = MeasuredDetector(phi, stage)
        alone = detector.program.descriptors
        subscriber = stage.start("the subscriber", kit.program("subscriber"), detector.at["events"], "e1/suspect/")
        while detector.program.descriptors == alone:  # or its connection would count as that of a node
            stage.sleep_until(time.monotonic() + 0.05)
        port = Port("zmtp", detector.port, detector.process)
        # Too few for a mass silence.
        slow = schedule.spread(max(1, min(SILENCES_PER_SECOND * kit.seconds, kit.nodes // 10)), "slow")
        slow = schedule.falling_silent(slow, kit.warm_up, kit.seconds)
        interval = SECOND // FAST_RATE
        fast = schedule.falling_silent(schedule.spread(FAST_NODES, "fast", interval), FAST_RATE * kit.seconds, FAST_NODES)
        others, slow_senders = kit.connect(stage, port, kit.fleet), kit.connect(stage, port, slow)
        fast_senders = kit.connect(stage, port, fast, interval)

        others.start()
        stage.sleep_until(slow_senders.start() + kit.warm_up + kit.seconds)
        wait_for_suspicions(stage, slow_senders, subscriber.output)

        start = fast_senders.start()
        used, sent = detector.program.cpu_seconds, others.sent()
        stage.sleep_until(start + kit.seconds)
        cost = (detector.program.cpu_seconds - used) / (others.sent() - sent + fast_senders.sent()) * 1e6
        stage.sleep_until(time.monotonic() + 1)
        wait_for_suspicions(stage, fast_senders, subscriber.output)
        suspicions = results.suspicions(subscriber.output.read_text())
        return results.judge(suspicions, slow_senders.last_heartbeats(), fast_senders.last_heartbeats(), cost)


def wait_for_suspicions(stage: Stage, senders: Senders, events: Path) -> None:
    """Of all nodes that have fallen silent. It looks rarely, because it competes with the detector."""
    end = time.monotonic() + MAX_DETECTION_SECONDS
    while True:
        silent = senders.last_heartbeats()
        found = results.detections(results.suspicions(events.read_text()), silent)
        if silent and len(found) == len(silent):
            return
        if time.monotonic() > end:
            raise Failure(f"the detector suspected {len(found)} of {len(silent)} silent nodes within {MAX_DETECTION_SECONDS} s")
        stage.sleep_until(time.monotonic() + 2)
