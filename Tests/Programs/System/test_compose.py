"""examples/containers/compose.yaml and the image's health check, played in namespaces.

What must hold: one start from empty volumes gives a page, nodes with their own names, and an alert whose link opens. Nothing is readable without
a token, or published beyond loopback. Stopping and starting loses no secret, history, or open incident, and calls no living node down.
"""
import re
import signal

import pytest
from harness import until
from live import get
from programs import CONTAINERS, answer, need, query

yaml = pytest.importorskip("yaml", reason="needs PyYAML: run tools/setup --all-tests")
from engine import Compose, Container, Engine

PAGE, ALERTMANAGER, PROMETHEUS = "127.0.0.1:7780", "127.0.0.1:9093", "127.0.0.1:9090"


@pytest.fixture
def engine(own_network, run):
    return Engine(run)


def alerts():
    found = answer(ALERTMANAGER, "/api/v2/alerts") or []
    return [alert for alert in found if alert["labels"].get("kind") == "node"]


def printed_token(compose):
    return compose.containers["setup"][0].program.lines[-1][1]


def test_only_loopback_is_published_and_each_image_has_this_version(run):
    services = yaml.safe_load((CONTAINERS / "compose.yaml").read_text())["services"]
    assert all(port.startswith("127.0.0.1:") for service in services.values() for port in service.get("ports", []))
    texts = "".join((CONTAINERS / name).read_text() for name in ("compose.yaml", "kubernetes.yaml", "Dockerfile"))
    assert set(re.findall(r"(?:phi:|phi\*_)(\d[\d.]*)", texts)) == {run.output("--version").strip()}


def test_one_start_gives_a_page_nodes_and_an_alert_and_a_restart_loses_nothing(engine, run):
    expect = pytest.importorskip("playwright.sync_api", reason="needs playwright: run tools/setup --all-tests").expect
    need("chromium")
    from served import open_page

    compose = Compose(engine, CONTAINERS / "compose.yaml")
    compose.services["detector"]["environment"] = {"PHI_INCIDENTS": "{after: 10s}"}  # the example waits for 30 s
    compose.up()
    assert "prometheus" not in compose.containers
    token, nodes = printed_token(compose), compose.containers["node"]

    def ask(path):
        return until(path, lambda: answer(PAGE, f"/api/v1/{path}", Authorization=f"Bearer {token}"))

    def names(state):
        return {node["node"] for node in ask(f"nodes?state={state}")["nodes"]}

    def wait_for(living):
        until("the nodes to be trusted", lambda: names("trusted") == {node.name for node in living})

    page = open_page(run, PAGE)
    expect(page.locator("#token-source")).to_contain_text("docker compose logs setup")
    expect(page.locator("#token-source")).to_be_visible()
    assert get(PAGE, "/api/v1/nodes")[0] == get(PAGE, "/metrics")[0] == 401
    page.fill("#secret", token)
    page.check("#lasting")
    page.keyboard.press("Enter")
    for node in nodes:
        expect(page.locator("main")).to_contain_text(node.name)
    page.goto("about:blank")
    wait_for(nodes)
    assert len(nodes) == 3 and nodes[0].health() == 0

    nodes[0].stop(signal.SIGKILL)
    [alert] = until("the alert", alerts)
    page.goto(alert["generatorURL"])
    expect(page.locator("body")).to_have_attribute("data-view", re.compile("incident|node"))
    expect(page.locator("main")).to_contain_text(f"{nodes[0].name} is down")
    expect(page.locator("#sign-in")).to_be_hidden()
    page.goto("about:blank")

    # As after 'docker rm', the dead container does not come back.
    dead, epoch = nodes.pop(0), ask("status")["epoch"]
    compose.stop()
    compose.up(profile="prometheus", node=2)
    wait_for(nodes)
    assert (printed_token(compose), ask("status")["epoch"]) == (token, epoch) and dead.name in names("suspected")
    assert [again["fingerprint"] for again in until("the alert after the restart", alerts)] == [alert["fingerprint"]]
    until("Prometheus to use its token", lambda: query(PROMETHEUS, 'phi_incident_nodes{job="phi"}'))
    until("Prometheus to find Alertmanager", lambda: answer(PROMETHEUS, "/api/v1/alertmanagers")["data"]["activeAlertmanagers"])

    compose.down()
    compose.up(node=4)
    wait_for(compose.containers["node"])
    detector = compose.containers["detector"][0]
    until("the dead node to be replaced", lambda: "no open incident" in detector.execute("phi", "incidents", "--timeout=60s").stdout)
    assert (printed_token(compose), ask("status")["epoch"]) == (token, epoch)
    assert re.findall(r"(\w+) is down", detector.execute("phi", "incidents", "--since=1h", "--timeout=60s").stdout) == [dead.name]
    assert detector.execute("grep", "-c", "^[^#]", "keys/roles/tokens", "keys/roles/publishers").stdout.split() == [
        "keys/roles/tokens:2", "keys/roles/publishers:1"]
    assert detector.execute("sh", "-c", "phi keygen --token me >>keys/roles/tokens").returncode == 0


@pytest.mark.parametrize("settings", [
    {}, {"environment": {"PHI_HTTP": "127.0.0.1:8000"}}, {"command": ["phi", "detect", "--insecure", "--http", "0.0.0.0:*"]}], ids=repr)
def test_the_health_check_asks_the_detector_at_its_own_port(engine, settings):
    detector = Container(engine, "detector", settings).start()
    address = detector.program.ready()["http"]
    assert detector.health() == 0
    assert detector.execute("cat", "/dev/shm/phi-http").stdout == f"{address}\n"
    assert detector.execute("sh", "-c", "echo 127.0.0.1:9 >/dev/shm/phi-http").returncode == 0
    assert detector.health() == 1


def test_a_detector_is_not_healthy_before_it_has_bound_its_address_or_has_turned_http_off(engine):
    # The detector waits for its configuration, which is a pipe.
    line = "mkfifo pipe && exec phi detect --config pipe"
    detector = Container(engine, "detector", {"command": ["sh", "-c", line]}).start()
    until("the detector", lambda: detector.execute("cat", "/proc/1/comm").stdout == "phi\n", detector.program)
    assert detector.health() == 1
    detector.execute("sh", "-c", "echo 'http: off' >pipe")
    detector.program.ready()
    assert detector.health() == 0
