"""No edit of the configuration passes the state of one URL to another, or disarms a detector by accident."""
import json
import random

import pytest
from etcd import Etcd, encoded
from harness import until
from marks import cases
from programs import need
from sites import ProbingDetector, Site

PATHS = ["/", "/shop", "/shop/", "/shop?a", "/shop?b", "/dead", "/dead/", "/dead?a"]


def start_site(run):
    return Site(run, lambda request: (503 if "dead" in request.path else 200, [], b""))


def targets(site, paths):
    """The label tells the test which URL a node stands for."""
    return [{"url": site.url + path, "every": "100ms", "timeout": "1h", "labels": {"path": path}} for path in paths]


def await_nodes(detector, paths):
    """By path, the nodes of these URLs, once no other node is probed."""
    def find():
        nodes = [node for node in detector.status()["nodes"] if node["state"] != "left"]
        found = {node["labels"].get("path"): node for node in nodes}
        return set(paths) <= set(found) and found

    return until(f"the nodes of {paths}", find, detector.program)


@pytest.mark.parametrize("seed", cases([1, 2], quickly_one_in=2))
def test_no_alert_pause_or_tune_passes_to_another_url(run, seed):
    chance = random.Random(seed)
    site = start_site(run)
    paths = ["/dead", "/shop"]
    detector = ProbingDetector(run, targets(site, paths), "--state=state")
    names, paused, tuned = {}, set(), set()
    for _ in range(10):
        nodes = await_nodes(detector, paths)
        for path in paths:
            name = f"probes/{nodes[path]['node']}"
            assert names.setdefault(path, name) == name
            answer = detector.explain(name)
            assert ("7h" in json.dumps(answer["levels"][0]["policy"])) == (path in tuned)
            assert answer["node"]["state"] != "paused" or path in paused
        assert len(set(names.values())) == len(names)

        path = chance.choice(paths)
        if "dead" in path:
            until("its alert", lambda path=path: any(names[path] in alert["nodes"] for alert in detector.alerts()), detector.program)
        elif chance.random() < 0.5:
            detector.phi("pause", "--node", names[path], "--for=8h", statuses=(0,))
            paused.add(path)
        else:
            detector.phi("tune", "--node", names[path], "timeout=7h", statuses=(0,))
            tuned.add(path)

        kept = [path for path in paths if chance.random() < 0.7]
        paths = kept + chance.sample([path for path in PATHS if path not in kept], 1 if len(kept) < 5 else 0)
        chance.shuffle(paths)
        detector.write(targets(site, paths))
        if chance.random() < 0.6:
            assert detector.reload()
        else:
            chance.choice([detector.kill, detector.program.stop])()
            detector.start()
    assert detector.alerts()
    assert [alert for alert in detector.alerts() if alert["kind"] == "node" and alert.get("end_reason") == "recovered"] == []


def test_status_advises_names_and_the_check_shows_those_in_use(run):
    site = start_site(run)
    detector = ProbingDetector(run, targets(site, ["/shop"]), "--state=state")
    await_nodes(detector, ["/shop"])
    assert detector.warnings() == ""
    detector.write(targets(site, ["/blog", "/shop"]))
    assert f':{site.port}.blog"' in run.output("detect", "--check-config", "--state=state", f"--config={detector.file}")
    assert detector.reload()
    until("the advice", lambda: "Give each a name" in detector.warnings(), detector.program)
    detector.write([target | {"node": target["url"][-4:]} for target in targets(site, ["/blog", "/shop"])])
    assert detector.reload()
    until("the end of the advice", lambda: detector.warnings() == "", detector.program)


def test_a_detector_that_joins_a_cluster_takes_over_its_names(run):
    need("etcd")
    site = start_site(run)
    etcd = Etcd(run, 1)

    def join(name, paths):
        return ProbingDetector(run, targets(site, paths), "--cluster=shop", etcd.option, f"--name={name}", f"--state={name}", name=name)

    def url_of(detector, suffix):
        return detector.explain(f"probes/127.0.0.1:{site.port}{suffix}").get("target")

    first = join("a", ["/shop"])
    until("the shared names", lambda: etcd.call("kv/range", key=encoded("/phi/shop/target-names")).get("kvs"), first.program)
    first.write(targets(site, ["/blog", "/shop"]))
    assert first.reload()
    for detector in first, join("b", ["/blog", "/shop"]), join("c", ["/shop", "/blog"]):
        for suffix, path in ("", "/shop"), (".blog", "/blog"):
            until(f"the name of {path}", lambda at=detector, suffix=suffix, path=path: url_of(at, suffix) == site.url + path, detector.program)


def test_an_empty_file_disarms_nothing(run):
    site = start_site(run)
    detector = ProbingDetector(run, targets(site, ["/dead"]), "--state=state")
    until("the alert", detector.alerts, detector.program)
    detector.file.write_text("")
    assert not detector.reload()
    status = detector.status()
    assert [len(status["service"]["receivers"]), len(status["incidents"])] == [1, 1]
    assert "has become empty" in detector.program.log()


def test_a_start_with_an_empty_file_warns_of_receivers_that_never_got_a_message(run):
    detector = ProbingDetector(run, [], "--state=state")
    detector.file.write_text("# nothing\n")
    for _ in range(2):
        assert detector.program.stop() == 0
        detector.start()
        assert detector.reload()
        assert "receivers that the detector had are gone" in detector.warnings()
    detector.write([])
    assert detector.reload()
    assert "gone" not in detector.warnings()
