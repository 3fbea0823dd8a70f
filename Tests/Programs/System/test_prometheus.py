"""The recommended rules and the dashboard, with real detectors, Prometheus, and Alertmanager.

What must hold: one incident is one alert, whichever targets report it, from its beginning to its end. While someone is paged, or no detector
answers, the dashboard does not look well.
"""
import http.server
import json
import re
import threading

import pytest
from etcd import Etcd
from harness import Detector, free_port, until
from live import get
from programs import ROOT, RULES, answer, check, need, query

SETTINGS = {"incidents": {"after": "0s"}, "levels": {"suspect": "timeout=1h"}, "hold": "off"}
PANELS = {panel["title"]: panel for panel in json.loads((RULES / "dashboard.json").read_text())["panels"]}


class Monitoring:
    """Prometheus with the recommended rules, and an Alertmanager. `notices` has the status and the labels of each alert about a node that it sent."""

    def __init__(self, run, *more_rules):
        self.run, self.address, self.alertmanager = run, f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
        self.notices = []
        self.announce()
        (run.folder / "alertmanager.yml").write_text(json.dumps({
            "route": {"receiver": "test", "group_by": ["..."], "group_wait": "0s", "group_interval": "200ms"},
            "receivers": [{"name": "test", "webhook_configs": [{"url": self.serve_webhook()}]}]}))
        run.start(need("prometheus-alertmanager"), "--config.file=alertmanager.yml", "--storage.path=alerts", "--cluster.listen-address=",
                  f"--web.listen-address={self.alertmanager}")
        (run.folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "500ms"}, "rule_files": [str(RULES / "incidents.yml"), *more_rules],
            "scrape_configs": [{"job_name": "phi", "file_sd_configs": [{"files": ["targets.json"], "refresh_interval": "1s"}]}],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": [self.alertmanager]}]}]}}))
        # An alert expires after four times the delay of its repeats, which a busy machine must not reach.
        self.server = run.start(need("prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={self.address}",
                                "--rules.alert.resend-delay=20s")

    def serve_webhook(self):
        notices = self.notices

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                alerts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]
                notices.extend((alert["status"], alert["labels"]) for alert in alerts if alert["labels"].get("kind") == "node")
                self.send_response(200)
                self.end_headers()

            def log_message(self, *_):
                pass

        server = self.run.enter_context(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.run.callback(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}/"

    def announce(self, *detectors):
        """With labels as in Kubernetes, of which one differs from target to target."""
        targets = [{"targets": [each.at["http"]], "labels": {"namespace": "shop", "pod": f"phi-{each.program.pid}"}} for each in detectors]
        (self.run.folder / "new").write_text(json.dumps(targets))
        (self.run.folder / "new").rename(self.run.folder / "targets.json")

    def wait_for(self, expression):
        """Returns after the rules have been evaluated with the result."""
        found = until(expression, lambda: query(self.address, expression), self.server)
        seen = found[0]["value"][0]
        until("the rules", lambda: self.has_evaluated_after(seen), self.server)
        return found

    def has_evaluated_after(self, time):
        starts = re.findall(r"^prometheus_rule_group_last_evaluation_timestamp_seconds\S* (\S+)", get(self.address, "/metrics")[1], re.MULTILINE)
        return starts and min(map(float, starts)) > time + 0.5

    def expect_one_alert_that_ends(self):
        until("the end of the alert", lambda: any(status == "resolved" for status, _ in self.notices), self.server)
        labels = self.notices[0][1]
        assert self.notices == [("firing", labels), ("resolved", labels)]
        assert set(labels) == {"alertname", "severity", "job", "instance", "namespace", "pod", "scope", "incident", "kind", "subject", "group"}
        # Alertmanager may not have sent on a short alert, but Prometheus has a record of each.
        assert len(query(self.address, 'count_over_time(ALERTS{kind="node"}[1h])')) == 1
        assert not query(self.address, 'changes(ALERTS_FOR_STATE{kind="node"}[1h]) > 0')

    def series(self, title, number=0):
        variables = {"job": "phi", "instance": ".*", "group": ".*", "level": "suspect", "__rate_interval": "5m"}
        return query(self.address, re.sub(r"\$(\w+)", lambda name: variables[name[1]], PANELS[title]["targets"][number]["expr"]))

    def wait_for_series(self, title, number):
        return until(f"data for {title}", lambda: self.series(title, number), self.server)

    def figures(self):
        """The value and the colour of each figure. Without a value, Grafana uses the colour of the first step."""
        shown = {}
        for title, panel in PANELS.items():
            if panel["type"] == "stat":
                value = next((float(each["value"][1]) for each in self.series(title)), None)
                first, *steps = panel["fieldConfig"]["defaults"]["thresholds"]["steps"]
                reached = [first, *(step for step in steps if value is not None and value >= step["value"])]
                shown[title] = (value, reached[-1]["color"])
        return shown

    def wait_for_figures(self, expected):
        """On a busy machine, a single scrape may time out."""
        return until(f"the figures {expected}", lambda: (shown := self.figures()).items() >= expected.items() and shown, self.server)


def start_detector(run, *options, name="detector", **settings):
    (run.folder / f"{name}.yaml").write_text(json.dumps(SETTINGS | settings))
    return Detector(run, f"--config={name}.yaml", f"--state={name}", *options, name=name, endpoints={"http": "127.0.0.1:*"})


def start_node(run, detectors, name, *options):
    """It fails when its program is killed."""
    targets = [f"--to={each.at['heartbeats']}" for each in detectors]
    return run.start(run.phi, "beat", *targets, f"--node={name}", "--every=200ms", *options, "--while", f"echo $$ >{name.replace('/', '-')}; exec sleep 1000")


def fail(run, name):
    file = run.folder / name.replace("/", "-")
    check("kill", "-KILL", until("the node's program", lambda: file.exists() and file.read_text().strip()))


def trusted(count):
    return f'sum(phi_nodes{{level="suspect", state="trusted"}}) == {count}'


def test_the_rules_pass_their_own_tests():
    check("promtool", "check", "rules", *(RULES / name for name in ("incidents.yml", "alerts.yml", "detector.yml")))
    check("promtool", "test", "rules", RULES / "incidents.test.yml")


def test_a_dead_node_is_one_alert_through_a_replaced_target_and_the_dashboard_shows_it(run):
    manual = re.search(r"```yaml file=teams.yml\n(.*?)```", (ROOT / "docs/how-to/prometheus.md").read_text(), re.DOTALL)[1]
    (run.folder / "teams.yml").write_text(manual.replace("evict", "suspect"))
    monitoring, detector = Monitoring(run, "teams.yml"), start_detector(run)
    monitoring.announce(detector)
    start_node(run, [detector], "db/a", "--label=a.b=1", "--label=a_b=2", "--label=node=\"\\\n", "--label=ü=ü")
    start_node(run, [detector], "db/z", "--label=team=storage")
    monitoring.wait_for(trusted(2))
    check("promtool", "check", "metrics", input=get(detector.at["http"], "/metrics")[1])
    [odd] = monitoring.wait_for('phi_node_labels{node="a"}')
    assert {name: value for name, value in odd["metric"].items() if name.startswith("label_")} == {
        "label_a_b": "2", "label_a_b_2e7336": "1", "label_node": "\"\\\n", "label__": "ü"}
    monitoring.wait_for_figures({"Detectors": (2, "green"), "Open incidents": (0, "green"), "Problems": (0, "green"), "Suspected nodes": (0, "green")})

    fail(run, "db/z")
    until("the alert", lambda: monitoring.notices, monitoring.server)
    monitoring.wait_for('ALERTS{node="z", label_team="storage"}')
    monitoring.wait_for_figures({"Open incidents": (1, "red"), "Suspected nodes": (1, "red")})
    for title, number, nodes in [("Nodes, the suspected ones first", 0, ["z", "a"]), ("State of each node", 0, ["z"]), ("State of each node", 1, ["a"])]:
        assert [each["metric"]["node"] for each in monitoring.wait_for_series(title, number)] == nodes
    for title, panel in PANELS.items():
        for number, target in enumerate(panel["targets"]):
            assert panel["type"] not in ("stat", "table") or target["instant"] and not target["range"]
            monitoring.wait_for_series(title, number)

    detector.program.stop()
    monitoring.wait_for("max_over_time(up[3s]) == 0")
    figures = monitoring.wait_for_figures({"Detectors": (0, "red")})
    assert "green" not in [colour for _, colour in figures.values()]
    monitoring.announce()
    monitoring.wait_for("absent(up)")
    assert monitoring.figures()["Detectors"] == (0, "red")
    detector.start()
    monitoring.announce(detector)
    monitoring.wait_for("phi_incident_nodes")
    assert [status for status, _ in monitoring.notices] == ["firing"]
    monitoring.wait_for('phi_node_labels{node="z", label_team="storage"}')
    start_node(run, [detector], "db/z")
    monitoring.expect_one_alert_that_ends()


def test_a_dead_node_is_one_alert_with_three_detectors_and_ends_after_one_of_them_has_died(run):
    need("etcd")
    monitoring, etcd = Monitoring(run), Etcd(run, 1)
    detectors = [start_detector(run, "--cluster=shop", f"--name={name}", etcd.option, name=name) for name in "abc"]
    monitoring.announce(*detectors)
    start_node(run, detectors, "db/a")
    monitoring.wait_for(f"{trusted(3)} and sum(phi_cluster_joined) == 3 and sum(phi_cluster_detectors) == 9")
    fail(run, "db/a")
    monitoring.wait_for('count(phi_incident_nodes{kind="node"}) == 3')
    monitoring.wait_for_figures({"Open incidents": (1, "red"), "Suspected nodes": (1, "red")})
    [(_, labels)] = until("the alert", lambda: monitoring.notices, monitoring.server)

    [first] = [each for each in detectors if each.at["http"] == labels["instance"]]
    first.kill()
    monitoring.wait_for(f'up{{instance="{labels["instance"]}"}} == 0')
    assert len(answer(monitoring.alertmanager, "/api/v2/alerts?filter=kind%3Dnode")) == 1
    start_node(run, detectors, "db/a")
    monitoring.expect_one_alert_that_ends()


@pytest.mark.parametrize("limit", [0, 2])
def test_only_the_nodes_within_the_limit_have_a_series_of_labels(run, limit):
    detector = start_detector(run, limits={"node_metrics": limit})
    for number in range(3):
        start_node(run, [detector], f"db/{number}", "--label=team=storage")
    until("the nodes", lambda: "3 trusted" in detector.phi("status", "--all"), detector.program)
    assert len(re.findall(r'^phi_node_labels.*label_team="storage"', get(detector.at["http"], "/metrics")[1], re.MULTILINE)) == limit
