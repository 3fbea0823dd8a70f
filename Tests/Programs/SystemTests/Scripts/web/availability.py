"""Availability and past incidents of a running detector, over HTTP and with phi history."""
import contextlib
import json
import sqlite3
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from harness import until
from live import Run
from served import UNUSUAL_NAMES, HTTPDetector


def select(run, query):
    with contextlib.closing(sqlite3.connect(run.folder / "state/phi.sqlite")) as database:
        return database.execute(query).fetchall()


def history(run, detector, *options):
    command = [run.phi, "history", "--availability", "--control", detector.at["control"], "--timeout=60s", *options]
    return subprocess.run(command, check=False, capture_output=True, text=True)


def kill(run):
    """the figures outlast a kill, also after their events have left the log"""
    detector = HTTPDetector(run, "--state=state", PHI_INCIDENTS="{after: 0s}", PHI_LIMITS="{events: 100}")
    for life in (1, 2):
        assert detector.fetch(f"/heartbeat/g/a?every=1h&label=rack=2&life={life}")[0] == 200
        until("trust", lambda: detector.get("nodes", state="learning")["nodes"] and not detector.get("incidents")["open"])
        assert detector.fetch("/heartbeat/g/a/fail")[0] == 200
        until("an incident", lambda: detector.get("incidents")["open"])
    detector.announce([f"many/{number}" for number in range(200)])
    until("the history", lambda: select(run, "SELECT 1 FROM history WHERE node = 'a'"))
    before = detector.get("availability", label="rack=2", outages=9)
    assert before["count"] == 1 and not before["memory_only"] and before["nodes"][0]["outages"] == 2
    closed = until("the past incident", lambda: detector.get("incidents", limit=9)["closed"])
    detector.kill()
    detector.start()
    after = detector.get("availability", label="rack=2", outages=9)
    assert [each["began"] for each in after["nodes"][0]["last_outages"]] == [each["began"] for each in before["nodes"][0]["last_outages"]]
    assert after["nodes"][0]["last_outages"][0]["ended"] is None and after["total"]["unknown_seconds"] > 0
    assert after["total"]["trusted_seconds"] > 0 and detector.get("availability", group="many", limit=0)["count"] == 200
    assert detector.get("incidents", limit=9)["closed"] == closed


def memory(run):
    """without a state store it covers the present run, and says so"""
    detector = HTTPDetector(run, "--state=none")
    assert "no selected node was watched" in history(run, detector).stdout
    detector.announce([f"{name}/{name}" for name in UNUSUAL_NAMES] + ["web/a", "web/b"])
    detector.phi("pause", "web/a", "--for=1h")
    answer = detector.get("availability", seconds=3600, buckets=6)
    assert answer["memory_only"] and answer["bucket_seconds"] == 600 and answer["level"] == "suspect" and answer["total"]["availability"] == 1
    assert sorted(group["group"] for group in answer["groups"]) == sorted([*UNUSUAL_NAMES, "web"])
    assert answer["total"]["bar"]["paused_seconds"] == [0] * 5 + [answer["total"]["paused_seconds"]] and answer["total"]["paused_seconds"] > 0
    done = history(run, detector, "--group=web")
    assert [line.split()[0] for line in done.stdout.splitlines()] == ["level", "NODE", "web/*", "web/a", "web/b"], done
    assert "100%" in done.stdout and "no working state store" in done.stderr
    printed = json.loads(history(run, detector, "--json", "--node=web/b", "--level=evict").stdout)
    assert printed == detector.get("availability", node="web/b", level="evict", **{key: printed[key] for key in ("from", "to")})
    for query, words in [
        ("level=x", "suspect, evict"), ("buckets=201", "0 to 200"), ("outages=-1", "0 to 100"), ("seconds=0", "above 0"),
        ("from=2200-01-01T00:00:00Z", "is not after"), ("from=2020-01-01T00:00:00Z&to=2021-01-01T00:00:00Z&seconds=1", "at most two"),
    ]:
        status, text = detector.fetch(f"/api/v1/availability?{query}")
        assert status == 400 and words in text, (query, text)


def silence(run):
    """a detector that is killed long after its last heartbeat and its last event was not away since then"""
    detector = HTTPDetector(run, "--state=state", "--level=suspect=mistakes=1/1d", PHI_INCIDENTS="{after: 1h}")
    detector.announce(["g/a"])

    def saved_trust():
        """The trusted seconds up to the instant until which the store says that the detector has watched."""
        for (observed,) in select(run, "SELECT until FROM observed"):
            end = datetime.fromtimestamp(observed // 10**9, UTC)
            return detector.get("availability", to=end.isoformat())["total"]["trusted_seconds"]
        return 0

    until("a pass over the nodes", lambda: saved_trust() > 2)
    trusted = saved_trust()
    detector.kill()
    detector.start()
    total = detector.get("availability")["total"]
    assert total["unknown_seconds"] > 0 and total["trusted_seconds"] >= trusted, (trusted, total)


Run(__doc__).main(kill, memory, silence)
