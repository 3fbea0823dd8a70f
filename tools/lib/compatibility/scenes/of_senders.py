"""The script for relays, probes, and heartbeats by HTTP, under the rules of `of_detector.py`."""
import contextlib
import http.server
import itertools
import json
import re
import threading
from typing import Any

from harness import until

from ..peers import FAILURE, LONG, Node, Relay, StagedDetector, introduce, see_event
from ..stage import PATIENCE, Stage
from ..web import see_metrics, see_route
from .invitations import free_address
from .of_fleets import configured

# In two groups, each of which is too small for a hold of its own.
CARRIED = ("api/one", "api/two", "db/one", "db/two")
BRIEF = {"levels": {"suspect": "timeout=5s"}}
# The detector soon suspects the nodes in `CARRIED`, and holds their suspicions briefly.
RELAYED: dict[str, object] = {"hold": {"max_duration": "2s"}, "incidents": {"after": "1s"}, "groups": {"api": BRIEF, "db": BRIEF}}


class Site:
    """A web server to probe. It answers with its statuses in turn. Scripts that run at the same time can share an `address`."""

    def __init__(self, stage: Stage, *statuses: int, address: tuple[str, int] = ("127.0.0.1", 0)) -> None:
        self.answer_with(*statuses)
        site = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                self.send_response(next(site.statuses))
                self.send_header("Content-Length", "5")
                # The prober may have ended meanwhile.
                with contextlib.suppress(ConnectionError):
                    self.end_headers()
                    self.wfile.write(b"ready")

            def log_message(self, *_: object) -> None:
                pass

        class Server(http.server.ThreadingHTTPServer):
            allow_reuse_port = address[1] != 0

        server = stage.enter_context(Server(address, Handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        stage.callback(server.shutdown)
        self.address = f"{address[0]}:{server.server_port}"

    def answer_with(self, *statuses: int) -> None:
        self.statuses = itertools.cycle(statuses)

    def target(self, node: str) -> dict[str, object]:
        """An item of `probe`."""
        return {"url": f"http://{self.address}/health", "node": node, "every": "100ms", "timeout": f"{PATIENCE}s"}


def behind_relay(stage: Stage, settings: dict[str, object], options: str = "") -> StagedDetector:
    """A detector names a relay by its TCP address."""
    return configured(stage, RELAYED | settings, options, heartbeats="tcp://127.0.0.1:*")


def start_relay(detector: StagedDetector) -> Relay:
    """A relay through which the detector has heard the nodes in `CARRIED`."""
    relay = Relay(detector)
    introduce(detector, *(Node(name, relay) for name in CARRIED))
    return relay


def incident_of_relay(detector: StagedDetector) -> Any:
    return until("the incident of the relay", lambda: next((
        incident for incident in detector.ask("incidents")["open"]
        if incident["subject"].startswith("relay") and incident["count"] == len(CARRIED)), None))


def senders(stage: Stage) -> None:
    relays(stage)
    probes(stage)
    heartbeats_by_http(stage)


def relays(stage: Stage) -> None:
    """The events and the incident about a relay that is killed."""
    detector = behind_relay(stage, {})
    start_relay(detector).program.kill()
    for code in ("begins", "expired"):
        see_event(stage, detector.logged(kind="hold", code=code, carrier=str), "carrier's event")
    suspicion = detector.logged(to="suspected", carrier=str, hold=dict)
    stage.see("suspicion behind a relay", {key: suspicion[key] for key in ("carrier", "hold")})
    stage.facts["suspicion behind a relay", "carrier"] = suspicion["carrier"]
    stage.facts["suspicion behind a relay", "reason of the hold"] = suspicion["hold"]["reason"]
    incident = incident_of_relay(detector)
    for field in ("kind", "subject"):
        stage.facts["incident of a relay", field] = incident[field]
    detector.program.stop()


def probes(stage: Stage) -> None:
    """A list of URLs in the configuration, an unstable target, and a prober that stops."""
    healthy = Site(stage, 200)
    unstable = Site(stage, 200, 503, 503)
    keys = {"group": "web", "labels": {"zone": "a"}, "failure_threshold": 3, "expect": "ready", "headers": {"Accept": "*/*"}, "verify": True}
    targets = [healthy.target("shop") | keys, unstable.target("web/unstable"), f"tcp://{healthy.address}"]
    detector = configured(stage, {"probe": targets, "incidents": {"after": "0s"}})
    detector.logged(group="web", node="shop", to="trusted")
    detector.logged(group="probes", node=healthy.address, to="learning")
    see_event(stage, detector.logged(code="probes-unstable"))
    stage.see("request explain of an unstable target", {"probes": detector.ask("explain", node="web/unstable")["probes"]})
    incidents = until("the incident of the unstable target", lambda: [
        incident for incident in detector.ask("incidents")["open"] if incident["kind"] == "unstable"])
    stage.facts["incidents", "subject for an unstable target"] = incidents[0]["subject"]
    see_metrics(detector, prefix="phi_node_probe_")
    unstable.answer_with(200)
    see_event(stage, detector.logged(code="probes-steady"))

    failing = Site(stage, 503)
    (stage.folder / "probes.yaml").write_text(json.dumps([healthy.target("lab/working"), failing.target("lab/failing")]))
    prober = stage.start(f"probe --file probes.yaml --to {detector.heartbeats}")
    detector.logged(node="working", to="trusted")
    suspicion = detector.logged(node="failing", to="suspected")
    stage.see("suspicion of a target", {key: suspicion[key] for key in ("target", "failure")})
    prober.stop()
    stage.facts["goodbye of a prober", "cause"] = detector.logged(node="working", to="left")["cause"]
    detector.program.stop()
    stage.see_status("detect --probe URL", f"detect --check-config --probe http://{healthy.address}/health --probe tcp://{healthy.address}")


def heartbeats_by_http(stage: Stage) -> None:
    """Each path and parameter, a token of `phi invite --http`, and the notice of a failure after a silence."""
    settings: dict[str, object] = {"groups": {"hasty": {"levels": {"suspect": "timeout=300ms"}}}}
    detector = configured(stage, settings, f"--state state --listen {free_address()}")
    path = "/heartbeat/web/one?every=1s&label=zone=a&life="
    see_route(detector, f"{path}first")
    event = detector.logged(node="one", to="learning")
    stage.facts["heartbeat by HTTP", "labels"] = json.dumps(event["labels"])
    stage.facts["heartbeat by HTTP", "incarnation of the life 'first'"] = str(event["incarnation"])
    see_route(detector, f"{path}second", b"")
    detector.logged(node="one", code="restarted")
    see_route(detector, "/heartbeat/web/one/fail", b"disk full")
    stage.facts["heartbeat by HTTP", "cause after /fail"] = detector.logged(node="one", to="suspected")["cause"]
    see_route(detector, "/heartbeat/web/two")
    see_route(detector, "/heartbeat/web/two/leave")
    detector.logged(node="two", to="left")
    see_route(detector, "/heartbeat/web/two/unknown")
    see_route(detector, "/heartbeat/web/two?every=nonsense")

    printed = stage.run(f"invite --http api --address http://{detector.at['http'].removeprefix('http://')} --state state")
    bearer = re.findall(r"Bearer [\w-]+", printed)[0]

    def is_accepted() -> bool:
        with detector.http("/heartbeat/api/one", Via="1.1 proxy", Authorization=bearer) as response:
            return response.status == 200
    until("the token to work", is_accepted)
    see_route(detector, "/heartbeat/api/one", variant="without a token", Via="1.1 proxy")
    see_route(detector, "/heartbeat/db/one", variant="with the token of another group", Via="1.1 proxy", Authorization=bearer)

    silent = Node("hasty/silent", detector)
    silent.send()
    detector.logged(node="silent", to="suspected")
    silent.send(LONG | FAILURE)
    see_event(stage, detector.logged(code="failure-reported"))
