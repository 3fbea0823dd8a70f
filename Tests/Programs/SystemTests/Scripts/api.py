"""The HTTP API of a running detector."""
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "tools/lib"))
from harness import JUDGES_REAL_TIME, until
from live import Run
from secured import heartbeat
from served import UNUSUAL_NAMES, HTTPDetector, Listener


def reads(run):
    """filters, pages, and fields"""
    detector = HTTPDetector(run, "--level=suspect=mistakes=1/1d")
    assert detector.get("overview")["summary"] == "No node has sent a heartbeat yet"
    detector.announce([f"many/{number}" for number in range(1200)])
    detector.announce([f"{name}/{name}" for name in UNUSUAL_NAMES], labels=b'{"zone":"a"}')
    found, answer = [], {"cursor": 0}
    while "cursor" in answer:
        answer = detector.get("nodes", node="*7", group="many", state="learning", fields="node", limit=50, cursor=answer["cursor"])
        found += answer["nodes"]
    assert found == [{"node": str(number)} for number in range(7, 1200, 10)]
    assert [node["node"] for node in detector.get("nodes", label="zone=a")["nodes"]] == UNUSUAL_NAMES
    assert detector.get("nodes", state="suspected") == {"nodes": []}
    for name in UNUSUAL_NAMES:
        assert detector.get("policies", node=f"{name}/{name}")["node"] == f"{name}/{name}", name
    first = detector.get("groups", limit=30)
    groups = {group["name"]: group["states"]["learning"] for group in first["groups"] + detector.get("groups", cursor=first["cursor"])["groups"]}
    assert groups == {"many": 1200, **dict.fromkeys(UNUSUAL_NAMES, 1)}
    overview = detector.get("overview", group="many", order="name", limit=4)
    assert [node["node"] for node in overview["nodes"]] == ["0", "1", "10", "100"] and overview["selected"] == 1200
    assert round(overview["budget_per_day"]) == 1239
    assert [event["sequence"] for event in detector.get("log", since=5, limit=2)["events"]] == [6, 7]
    assert detector.address in detector.get("configuration")["yaml"]
    for path, status, words in [
        ("nodes?grop=a", 400, "grop"), ("nodes?fields=fi", 400, "phi"), ("nodes?limit=x", 400, "whole number"), ("nodes?group=%ff", 400, "UTF-8"),
        ("overview?node=" + "b" * 258, 400, "257"), ("events?" + "node=a&" * 17, 400, "16"), ("nodes?label=token=a", 200, "[]"),
        ("node?node=a/b", 404, "a/b"), ("log?epoch=1", 410, "epoch"), ("events?level=x", 400, "suspect"), ("../../etc/passwd", 404, "unknown path"),
    ]:
        answer = detector.fetch(f"/api/v1/{path}")
        assert answer[0] == status and words in answer[1], (path, answer)


def arrivals(run):
    """a node's arrivals from before the first request join the later ones, and a false suspicion is counted"""
    detector = HTTPDetector(run, "--level=suspect=timeout=200ms")  # without a later level, no length makes the silence an outage
    node = detector.publisher()

    def beat_and_fall_silent(sequence):
        """A detector that is short of CPU keeps only the gaps in which it has suspected the node."""
        node.send(heartbeat("g/a", sequence))
        until("a suspicion", lambda: detector.get("nodes", state="suspected", fields="sequence")["nodes"] == [{"sequence": sequence}])

    for sequence in range(3):
        beat_and_fall_silent(sequence)
    assert len(detector.get("node", node="g/a")["arrivals"]) == 2
    beat_and_fall_silent(3)
    answer = detector.get("node", node="g/a")
    times = [arrival["at"] for arrival in answer["arrivals"]]
    assert times == sorted(times) and len(times) == sum(part["observed"] for part in answer["histogram"]) == 3, answer
    until("the count, which may be a second old", lambda: detector.get("overview")["mistakes"]["count"] == 3)
    if JUDGES_REAL_TIME:  # A silence in which the detector was paused counts as an outage.
        assert answer["arrivals"][-1]["mistake"], answer
    status, answer = detector.post("what-if", policy="phi=-7")
    assert status == 400 and "-7" in answer["error"]["message"]
    with ThreadPoolExecutor(10) as pool:
        until("429", lambda: set(pool.map(lambda _: detector.post("what-if", policy="phi=3")[0], range(10))) == {200, 429})


def refusals(run):
    """changes need a token with their right, and other sites get nothing"""
    assert "phi keygen --token" in HTTPDetector(run).post("forget", "any", node="g/a")[1]["error"]["message"]
    detector = HTTPDetector(run, tokens={"admin": "*", "reader": "read", "watcher": "e1/suspect/g/"})
    detector.announce(["other/a", "g/a"])
    watcher = Listener(detector, token="watcher")
    assert [(event["level"], event["group"]) for event in watcher.through("live")["state"]] == [("suspect", "g")]
    for path in ["events?view=fleet", "events?follow=other/a", "history", "overview", "node?node=other/a", "configuration"]:
        assert detector.fetch(f"/api/v1/{path}", **detector.headers("watcher"))[0] == 403, path
    assert "other" not in detector.fetch("/api/v1/log", **detector.headers("watcher"))[1]
    assert detector.post("tune", "admin", level="suspect", policy="phi=9", nodes="g/*")[0] == 400
    assert detector.post("forget", "admin", group="g", node=None)[0] == 400
    assert detector.post("what-if", do="forget", node="g/a")[0] == 400
    for path, body in [("tune", {"level": "suspect", "policy": "phi=9"}), ("pause", {"seconds": 3600}), ("resume", {}), ("forget", {})]:
        assert [detector.post(path, token, node="g/a", **body)[0] for token in (None, "wrong", "reader", "admin")] == [401, 401, 403, 200], path
    assert len(watcher.through("message", to="forgotten")["message"]) == 1
    assert sum(event.get("code") == "operator-request" and "admin" in event["by"] for event in detector.get("log")["events"]) == 4
    for path, headers, status in [
        ("/api/v1/status", {"Origin": "http://evil.example"}, 403), ("/api/v1/status", {"Origin": "null"}, 403),
        ("/api/v1/status", {"Origin": "http://127.0.0.1:1"}, 403), ("/api/v1/status", {"Origin": f"http://{detector.address}"}, 200),
        ("/api/v1/status", {"Host": "evil.example", "Sec-Fetch-Site": "same-origin"}, 401), ("/api/v1/nodes", {"Host": "127.0.0.1.evil.example"}, 401),
        ("/", {"Host": "localhost:1"}, 200), ("/", {"Host": "[::1]"}, 200), ("/api/v1/events", {"Sec-Fetch-Site": "cross-site"}, 403),
        ("/api/v1/status", {"Origin": "http://proxy.example", "Phi-Page": "1"}, 200), ("/page/main.js", {"Origin": "http://proxy.example"}, 200),
        ("/api/v1/status", {"Sec-Fetch-Site": "cross-site", "Phi-Page": "1"}, 403), ("/api/v1/status", {"Host": "evil.example", "Phi-Page": "1"}, 401),
        ("/", {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}, 200), ("/api/v1/events?token=a", {}, 400),
    ]:
        assert detector.fetch(path, **headers)[0] == status, (path, headers)
    detector.program.line("Refused an HTTP request")
    assert detector.program.log().count("Refused an HTTP request") <= 1 + detector.get("status")["uptime_seconds"] / 30
    (run.folder / "roles/tokens").write_text("")
    assert {kind for kind, _ in watcher} <= {"beacon"}  # and the stream ends


def stream(run):
    """a snapshot first, and then each event once, over any number of connections"""
    detector = HTTPDetector(run, "--state=state")
    detector.announce([f"a/{number}" for number in range(150)])
    listener, filtered = Listener(detector), Listener(detector, "tail=0&level=evict&node=c/*9&label=zone")
    found, _ = listener.through("live"), filtered.through("live")
    assert found["snapshot"][0]["reason"] == "new" and len({(event["level"], event["node"]) for event in found["state"]}) == len(found["state"]) == 300
    (start, epoch), events = (found["live"][0][key] for key in ("sequence", "epoch")), []
    detector.announce([f"c/{number}" for number in range(20)], labels=b'{"zone":"a"}')
    assert [event["node"] for event in filtered.through("message", node="19")["message"]] == ["9", "19"]
    detector.announce([f"b/{number}" for number in range(300)])
    for node in ("17", "180", "299"):
        found = listener.through("message", group="b", node=node)
        assert "snapshot" not in found
        events += found["message"]
        if node == "17":
            detector.kill()
            detector.start()
        listener = Listener(detector, last=listener.last)
    assert events == detector.get("log", since=start, limit=len(events))["events"]
    followers = [Listener(detector, f"tail=0&follow=none/{number}") for number in range(15)]
    assert followers[-1].through("live")["node"][0]["error"]["code"] == "busy"
    for last, reason in [("1-5", "other-epoch"), (f"{epoch}-99999", "future"), ("\xff-", "malformed"), (f"{epoch}-{2**64}", "malformed")]:
        assert Listener(detector, last=last).through("state")["snapshot"][0]["reason"] == reason


Run(__doc__).main(reads, arrivals, refusals, stream)
