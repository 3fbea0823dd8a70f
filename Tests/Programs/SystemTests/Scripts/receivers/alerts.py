"""The right people have an open alert for each dead node, with real detectors, subscribers, etcd, and Alertmanager."""
import json
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from harness import free_port, until
from live import Run, get
from sites import Receiver, Site

AT_ONCE = "incidents: {after: 0s}"


def subscriber(run, name, lines, *source):
    (run.folder / f"{name}.yaml").write_text("\n".join(lines))
    return run.start(run.phi, "watch", f"--notify={name}.yaml", f"--state={name}", *source)


def feeds(*sites):
    return [word for site in sites for word in ("--from", site.at["events"], "--control", site.at["control"])]


def answers(address, path):
    try:
        return get(address, path)[0] == 200
    except OSError:
        return False


def routes(run):
    """Alertmanager routes by group: a node fails, then its rack, and only the repair resolves anything"""
    teams, address = {"db": Receiver(run), "web": Receiver(run)}, f"127.0.0.1:{free_port()}"
    (run.folder / "am.yaml").write_text(json.dumps({
        "route": {"receiver": "nobody", "group_by": ["..."], "group_wait": "0s", "group_interval": "200ms",
                  "routes": [{"receiver": name, "matchers": [f'group="{name}"']} for name in teams]},
        "receivers": [{"name": "nobody"}] + [{"name": name, "webhook_configs": [{"url": team.url}]} for name, team in teams.items()]}))
    run.start("/usr/bin/prometheus-alertmanager", "--config.file=am.yaml", "--storage.path=am", "--cluster.listen-address=",
              f"--web.listen-address={address}")
    until("Alertmanager", lambda: answers(address, "/-/ready"))
    settings = "hold: off", f"notify: [{{alertmanager: 'http://{address}', every: 200ms}}]"
    site = Site(run, AT_ONCE, *settings)
    rack, labels = ["db/1", "db/2", "web/1", "web/2", "web/3"], b'{"rack":"2"}'
    site.up(*(f"{group}/{number}" for group in teams for number in range(4, 10)), labels=b'{"rack":"1"}')
    site.up(*rack, labels=labels)

    def alerts(team):
        return [alert for message in teams[team].messages for alert in message["alerts"]]

    def firing(team):
        last = {alert["fingerprint"]: alert for alert in alerts(team)}
        return {alert["labels"]["subject"] for alert in last.values() if alert["status"] == "firing"}

    def received():
        return sum(map(float, re.findall(r"^alertmanager_alerts_received_total{.*} (.*)", get(address, "/metrics")[1], re.MULTILINE)))

    site.end(rack[0], labels=labels)
    until("the page of the node", lambda: firing("db") == {"db/1"})
    assert not alerts("web")
    site.reload("incidents: {after: 1h}", *settings)  # so that no node of the rack alerts before the others have failed
    site.end(*rack[1:], labels=labels)
    site.await_suspicion(*rack)
    site.reload(AT_ONCE, *settings)
    until("the pages of the rack", lambda: all("rack=2" in firing(team) for team in teams))
    count = received()
    until("many repeats", lambda: received() >= count + 30)
    assert {alert["status"] for team in teams for alert in alerts(team)} == {"firing"}
    assert (firing("db"), firing("web")) == ({"db/1", "rack=2"}, {"rack=2"})
    assert "db/" not in str([alert["annotations"] for alert in alerts("web")])

    site.up(*rack, labels=labels)
    until("the ends", lambda: not firing("db") and not firing("web"))


def scopes(run):
    """two detectors never share a key, the subscribers of one quorum do, and a user can name the scope"""
    pager = Receiver(run)

    def notify(key):
        return f"notify: [{{pagerduty: {key}, url: '{pager.url}'}}]"

    def keys(routing_key):
        return [event["dedup_key"] for event in pager.messages if event["routing_key"] == routing_key]

    sites = [Site(run, AT_ONCE, notify("detectors"), name=name) for name in ("a", "b")]
    subscriber(run, "first", [AT_ONCE, notify("subscribers")], "--quorum=2", *feeds(*sites))
    subscriber(run, "second", [AT_ONCE, notify("subscribers")], "--quorum=2", *feeds(*reversed(sites)))
    subscriber(run, "named", ["incidents: {after: 0s, scope: berlin}", notify("named")], "--quorum=2", *feeds(*sites))
    for site in sites:
        site.up("db/1")
        site.end("db/1")

    def node_keys(routing_key):
        return [key for key in keys(routing_key) if key.endswith("/node/db/1")]

    until("all pages", lambda: min(len(node_keys("detectors")), len(node_keys("subscribers"))) >= 2 and node_keys("named"))
    own = [site.get("status")["alert_scope"] for site in sites]
    assert own[0] != own[1] and set(node_keys("detectors")) == {f"phi/{scope}/node/db/1" for scope in own}
    assert len(set(node_keys("subscribers"))) == 1 and not set(node_keys("subscribers")) & set(node_keys("detectors"))
    assert set(node_keys("named")) == {"phi/berlin/node/db/1"}
    sites[0].kill()
    (run.folder / "a/scope").write_text(f"{own[0]} \r\n")
    sites[0].start()
    assert sites[0].get("status")["alert_scope"] == own[0]
    sites[0].kill()
    (run.folder / "a/scope").write_text("")
    sites[0].start()
    sites[0].program.line("the file 'scope' in the state directory is damaged")


def dropped(run):
    """a node that retention has removed is down for status, pause, forget, and availability, also after a restart"""
    receiver = Receiver(run)
    site = Site(run, AT_ONCE, "retention: 1s", receiver.notify)
    site.up("db/a", "db/b")
    site.end("db/a")
    receiver.wait("opened", "db/a")
    site.evict("db/a")

    def status():
        return run.start(run.phi, "status", "--control", site.at["control"], "--timeout=60s").wait()

    def dropped_nodes():
        return [node["node"] for node in json.loads(site.phi("status", "--json"))["dropped"]]

    def await_dropped(*names):
        until(f"the dropped nodes {names}", lambda: len(site.get("incidents").get("dropped", [])) == len(names))
        assert dropped_nodes() == list(names)

    def suspected_seconds():
        return sum(node["suspected_seconds"] for node in site.get("availability")["nodes"])

    await_dropped("a")
    before = suspected_seconds()
    until("more suspected time", lambda: suspected_seconds() > before + 1)
    site.kill()
    site.start()
    await_dropped("a")
    assert "db/a" in site.phi("status") and status() == 1
    site.phi("pause", "db/a", "--for=1h")
    assert receiver.wait("changed", "db/a")["silenced"] and status() == 0
    assert "db/a" in site.phi("pause", "--list")
    site.phi("resume", "--group=db")
    until("the end of the pause", lambda: status() == 1)
    assert "closed" not in receiver.steps("db/a")
    late = Receiver(run)
    subscriber(run, "late", [AT_ONCE, late.notify], *feeds(site))
    late.wait("opened", "db/a")
    site.phi("forget", "db/a")
    assert receiver.wait("closed", "db/a")["end_reason"] == "forgotten"
    assert late.wait("closed", "db/a")["end_reason"] == "forgotten"
    await_dropped()


def keeps_dropped_nodes(run, sites, source):
    """A subscriber keeps the alerts of nodes whose retention ends, and ends each when an operator forgets it."""
    receiver = Receiver(run)
    watch = subscriber(run, "watch", [AT_ONCE, receiver.notify], *source)
    for site in sites:
        site.up("db/a", "db/b", "db/c", "db/d", "db/e", "db/f")
    until("the subscriber's trust", lambda: sum('"to":"trusted"' in line for _, line in watch.lines) >= 12, watch)
    for site in sites:
        site.end("db/a", "db/b")
    for name in "db/a", "db/b":
        receiver.wait("opened", name)
    for site in sites:
        site.evict("db/a", "db/b")
        until("dropped nodes", lambda site=site: len(site.get("incidents").get("dropped", [])) == 2)
    until("the end of their retention", lambda: sum('"to":"forgotten"' in line for _, line in watch.lines) >= 4, watch)
    sites[0].phi("forget", "db/a")
    assert receiver.wait("closed", "db/a")["end_reason"] == "forgotten"
    assert receiver.steps("db/b") == ["opened"]

    watch.terminate()
    watch.wait()
    sites[0].phi("forget", "db/b")
    subscriber(run, "watch", [AT_ONCE, receiver.notify], *source)
    assert receiver.wait("closed", "db/b")["end_reason"] == "forgotten"
    return receiver


def dropped_by_quorum(run):
    """the subscriber of a quorum keeps an alert when retention ends, and when the detectors lose their state"""
    sites = [Site(run, AT_ONCE, "retention: 3s", "groups: {kept: {retention: 1d}}", name=name) for name in ("a", "b")]
    receiver = keeps_dropped_nodes(run, sites, ["--quorum=2", *feeds(*sites)])
    for site in sites:
        site.up("kept/a")
        site.end("kept/a")
    receiver.wait("opened", "kept/a")
    for site, name in zip(sites, ("a", "b"), strict=True):
        site.kill()
        shutil.rmtree(run.folder / name)
        site.start()
        site.up("kept/later")
        site.end("kept/later")
    receiver.wait("opened", "kept/later")
    assert receiver.steps("kept/a") == ["opened"]
    for site in sites:
        site.up("kept/a")
    assert receiver.wait("closed", "kept/a")["end_reason"] == "recovered"


def dropped_by_cluster(run):
    """the subscriber of a cluster keeps an alert when retention ends"""
    client, peer = (f"127.0.0.1:{free_port()}" for _ in range(2))
    run.start("/usr/bin/etcd", "--data-dir=etcd", f"--listen-client-urls=http://{client}", f"--advertise-client-urls=http://{client}",
              f"--listen-peer-urls=http://{peer}", f"--initial-advertise-peer-urls=http://{peer}", f"--initial-cluster=default=http://{peer}")
    until("etcd", lambda: answers(client, "/health"))
    membership = ["--cluster=shop", f"--etcd=http://{client}"]
    site = Site(run, AT_ONCE, "retention: 3s", arguments=[*membership, "--name=a", "--replicas=1"])
    until("all shards", lambda: site.get("status")["cluster"].get("shards") and site.get("status")["cluster"]["scope"] == "cluster")
    keeps_dropped_nodes(run, [site], membership)


def relabelled(run):
    """a node that is down and announces another team moves to that team's receiver"""
    old, new = Receiver(run), Receiver(run)
    site = Site(run, AT_ONCE, f"notify: [{{webhook: '{old.url}', labels: {{team: old}}}}, {{webhook: '{new.url}', labels: {{team: new}}}}]")
    site.up("db/a", labels=b'{"team":"old"}')
    site.end("db/a", labels=b'{"team":"old"}')
    old.wait("opened", "db/a")
    assert not new.messages
    site.end("db/a", labels=b'{"team":"new"}', sequence=4)
    assert new.wait("opened", "db/a")["labels"] == {"team": "new"}
    assert old.wait("closed", "db/a")["end_reason"] == "reconfigured"


def job(run):
    """a job that misses a run or fails is an incident, although only the last level counts"""
    receiver = Receiver(run)
    site = Site(run, "incidents: {after: 0s, level: sure}", receiver.notify)
    for path in "nightly?every=1d", "nightly/fail", "quick?every=1s":
        assert get(site.address, f"/beat/jobs/{path}")[0] == 200
    for name in "jobs/nightly", "jobs/quick":
        receiver.wait("opened", name)
    assert get(site.address, "/beat/jobs/nightly")[0] == 200
    assert receiver.wait("closed", "jobs/nightly")["end_reason"] == "recovered"


Run(__doc__).main(routes, scopes, dropped, dropped_by_quorum, dropped_by_cluster, relabelled, job)
