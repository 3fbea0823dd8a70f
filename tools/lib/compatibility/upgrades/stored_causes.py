"""Upgrades during an outage with a common cause: a proxy of heartbeats by HTTP, and a relay in front of a cluster."""
import json

from harness import Failure, until

from ..peers import GOODBYE, LONG, Node, Relay, StagedDetector, teach
from ..receivers import Receivers, Request
from ..scenes.of_fleets import configured
from ..scenes.of_many import Etcd
from ..scenes.of_senders import CARRIED, incident_of_relay, start_relay
from ..stage import Stage

PROXIED = ("api/proxied", "db/proxied", "web/proxied")
PROXY = "proxy=127.0.0.1"


def behind_proxy(stage: Stage, receivers: Receivers) -> StagedDetector:
    notify = [receivers.item(kind) for kind in ("alertmanager", "pagerduty")]
    return configured(stage, {"incidents": {"after": "5s"}, "notify": notify}, "--state state")


def send_by_proxy(detector: StagedDetector, ending: str = "") -> None:
    for node in PROXIED:
        with detector.http(f"/heartbeat/{node}{ending}?every=1s", Via="1.1 proxy") as response:
            if response.status != 200:
                raise Failure(f"the heartbeat of {node} got status {response.status}: {response.read().decode()}")


def run_proxy(stage: Stage) -> None:
    """Writes `state`, and the `requests` of receivers. PagerDuty has one alert about the proxy, and Alertmanager one for each node."""
    receivers = Receivers(stage)
    detector = behind_proxy(stage, receivers)
    teach(detector, 5, *(Node(f"{group}/up-{number}", detector) for group in ("api", "db", "web") for number in range(4)))
    for _ in range(3):
        send_by_proxy(detector)
    send_by_proxy(detector, "/fail")
    until("the alerts", lambda: receivers.open_at_pagerduty() == [PROXY] and len(receivers.open_at_alertmanager()) == len(PROXIED))
    until("all deliveries", lambda: not any(receiver["pending"] for receiver in detector.ask("status")["receivers"]))
    detector.program.stop()
    (stage.folder / "requests").write_text(json.dumps(receivers.requests, indent=0))


def find_proxy(stage: Stage, earlier: list[Request]) -> dict[str, object]:
    """The detector continues the incident, and ends each alert under its former key when the nodes are back."""
    receivers = Receivers(stage, earlier)
    known_repeats = len(receivers.bodies("alertmanager"))
    detector = behind_proxy(stage, receivers)
    until("a repeat of the alerts", lambda: len(receivers.bodies("alertmanager")) > known_repeats)
    incident = until("the incident", lambda: next((each for each in detector.ask("incidents")["open"] if each["subject"] == PROXY), None))
    found: dict[str, object] = {f"{field} of the incident": incident[field] for field in ("id", "kind", "nodes")}
    found["subjects at Alertmanager while the nodes are down"] = receivers.open_at_alertmanager()

    def are_all_ended() -> bool:
        send_by_proxy(detector)
        return not (receivers.open_at_pagerduty() or receivers.open_at_alertmanager())
    until("the end of all alerts", are_all_ended)
    return found


def silence_relay(detector: StagedDetector, server: Etcd) -> None:
    """A node of the cluster leaves, and a relay is killed."""
    gone = Node("lab/gone", detector)
    teach(detector, 5, gone)
    until("the node in etcd", lambda: "/phi/shop/present/lab/gone" in server.values())
    gone.send(LONG | GOODBYE)
    until("the goodbye in etcd", lambda: "left_at" in server.values()["/phi/shop/nodes/lab/gone"])
    start_relay(detector).program.kill()
    incident_of_relay(detector)
    until("the incident in etcd", lambda: "/phi/shop/incidents" in server.values())


def find_silenced_relay(detector: StagedDetector, server: Etcd) -> dict[str, object]:
    """A new detector continues the incident. The relay's keys leave etcd when the nodes are back behind a new relay."""
    incident = incident_of_relay(detector)
    found: dict[str, object] = {f"{field} of the incident": incident[field] for field in ("id", "kind", "subject", "nodes")}
    relay = Relay(detector)
    nodes = [Node(name, relay) for name in CARRIED]

    def is_ended() -> bool:
        for node in nodes:
            node.send()
        is_open = any(each["id"] == incident["id"] for each in detector.ask("incidents")["open"])
        return not is_open and not any(key.startswith("/phi/shop/carriers/") for key in server.values())
    until("the end of the incident", is_ended)
    return found
