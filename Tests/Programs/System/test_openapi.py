"""`openapi.yaml` is valid, and describes all that real detectors answer."""
import contextlib
import http.client
import json
import signal

import pytest
from api_description import Description, encoded_keys, jsonschema, objects
from etcd import Etcd
from harness import Detector, Service, free_port, until
from live import get
from programs import ROOT, need
from served import HTTPDetector, Listener

# These are written as JSON, but only for ZeroMQ.
NOT_SERVED = ("BackupAnswer", "Beacon", "ControlFrame", "ControlReply", "DegradedNode", "FleetReview", "MembersPage", "RecordAnswer", "ReviewAnswer")
KEYS_NOT_SERVED = {"NodesAnswer": {"others"}}
NODE_SECRET = "728b3763-ea80-4113-9fc0-f49b3adf226a"
GROUP_SECRET = "5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278"
SETTINGS = """
levels: {suspect: 'price=1000,within=1s', evict: timeout=1500ms}
hold: {max_duration: 1s}
incidents: {after: 200ms}
groups: {servers: {members: permanent, expect: [absent], join_within: 1s}}
maintenance: [{group: night, label: zone=a, cron: '* * * * *', for: 1m, alerts_only: true}]
notify: [{exec: 'cat >/dev/null'}, {exec: 'exit 1', group: shop}]
"""


@pytest.fixture
def description():
    return Description()


class Client:
    """Asks a detector, and validates each answer."""

    def __init__(self, detector, description, token=None):
        self.detector = detector
        self.description = description
        self.token = token

    def ask(self, method, url, body=None, status=200, headers=None):
        with contextlib.closing(http.client.HTTPConnection(self.detector.address, timeout=60)) as connection:
            connection.request(method, url, body, self.detector.headers(self.token) if headers is None else headers)
            response = connection.getresponse()
            text = response.read().decode()
        assert response.status == status, (url, text)
        content_type = response.headers.get_content_type()
        media = self.description.media(method, url, status, content_type)
        answer = json.loads(text) if content_type == "application/json" else text
        self.description.validate(answer, media["schema"], f"{method} {url}")
        return answer

    def get(self, path, status=200):
        return self.ask("GET", f"/api/v1/{path}", status=status)

    def post(self, path, status=200, **body):
        return self.ask("POST", f"/api/v1/{path}", json.dumps(body), status)

    def listen(self, query, *kinds):
        """Reads server-sent events until each of these types has come."""
        listener = Listener(self.detector, query, self.token)
        media = self.description.media("GET", "/api/v1/events", 200, listener.response.headers.get_content_type())
        missing = set(kinds)
        for kind, data in listener:
            self.description.validate(data, media["x-messages"][kind], f"the message {kind} of {query}")
            missing.discard(kind)
            if not missing:
                return listener.response.close()
        raise AssertionError(f"the stream ended without {missing}")

    def read_everything(self):
        for path in (
                "status", "overview", "nodes?limit=1", "nodes?fields=node,phi", "groups?limit=1", "incidents", "incidents?limit=1", "log",
                "history", "availability", "availability?buckets=3&outages=2", "policies", "configuration", "suggest"):
            self.get(path)
        for node in self.get("nodes")["nodes"]:
            for path in ("node", "policies"):
                self.get(f"{path}?node={node['group']}/{node['node']}")

    def await_state(self, state, *names):
        def have_it():
            return set(names) <= {f"{node['group']}/{node['node']}" for node in self.get(f"nodes?state={state}")["nodes"]}
        until(f"{names} to be {state}", have_it, self.detector.program)


def test_the_description_is_valid_and_allows_further_fields(description):
    schemathesis = pytest.importorskip("schemathesis", reason="needs schemathesis: run tools/setup --all-tests")
    schemathesis.openapi.from_dict(description.document).validate()
    # That leaves the schemas unchecked.
    for part in objects(description.document):
        description.resolved(part)
        assert None not in part.values(), "a comma in a text without quotes begins another key"
        if "schema" in part:
            jsonschema.Draft202012Validator.check_schema(part["schema"])
    components = description.document["components"]
    for schema in components["schemas"].values():
        jsonschema.Draft202012Validator.check_schema(schema)
    answers = [components["schemas"], components["responses"], [operation["responses"] for operation in description.operations.values()]]
    assert not [part for part in objects(answers) if False in (part.get("additionalProperties"), part.get("unevaluatedProperties"))]


def test_one_schema_has_all_keys_of_each_swift_type_of_an_answer(description):
    """This covers the fields that no test can cause in seconds, such as those of a lost state store."""
    described = [set(part["properties"]) for part in objects(description.document) if "properties" in part]
    files = [*(ROOT / "Sources/Core/Events").rglob("*.swift"), *(ROOT / "Sources/Core/Requests").rglob("*.swift"),
             ROOT / "Sources/Clients/PhiClient/Members/MemberLine.swift"]
    types = [(name, keys - KEYS_NOT_SERVED.get(name, set())) for file in files for name, keys in encoded_keys(file) if not name.startswith(NOT_SERVED)]
    assert {"StatusAnswer", "TransitionMessage", "SecurityStatus", "MemberLine"} <= {name for name, keys in types if keys}
    missing = {name: min((keys - fields for fields in described), key=len) for name, keys in types}
    assert {name: keys for name, keys in missing.items() if keys} == {}


def call_every_url_of_senders(client):
    for method in ("GET", "POST"):
        output = "first line\nlast line" if method == "POST" else None
        for url in ("/heartbeat/api/up?every=1h&life=1&label=zone=a", "/heartbeat/api/gone?every=1h", "/heartbeat/api/gone/leave",
                    "/beat/jobs/daily?every=1d&max_duration=1h", "/beat/jobs/daily/start", "/beat/jobs/cron?schedule=0+3+*+*+*&tz=Europe/Berlin",
                    f"/ping/{NODE_SECRET}?every=1h", f"/ping/{NODE_SECRET}/start", f"/api/push/{NODE_SECRET}"):
            client.ask(method, url)
        client.ask(method, f"/ping/{GROUP_SECRET}/{method.lower()}?create=1", status=201)
        for url in ("/heartbeat/api/broken/fail", "/beat/jobs/cron/1", f"/ping/{GROUP_SECRET}/{method.lower()}/fail"):
            client.ask(method, url, output)
        for url, status in [("/heartbeat/a/b?every=1", 400), ("/beat/a/b/none", 400), ("/ping/unknown", 404), ("/api/push/unknown", 404)]:
            client.ask(method, url, status=status)


def make_every_change(client):
    client.post("what-if", policy="phi=3")
    client.post("what-if", policy="timeout=1ms", node="shop/web")
    client.post("what-if", policy="phi=3", node="jobs/daily")
    client.post("tune", level="suspect", policy="mistakes=1/7d", group="shop")
    client.post("tune", level="evict", policy="timeout=1h", node="shop/web")
    client.post("tune", level="suspect", unset=True, group="shop")
    client.post("pause", node="api/up", seconds=600, reason="a new disk")
    client.post("pause", group="jobs", seconds=600)
    client.post("pause-alerts", node="shop/dead", seconds=600)
    client.post("pause-alerts", labels=["zone=a"], seconds=600, reason="at night")
    client.post("resume", node="shop/web")
    client.read_everything()
    client.post("resume", group="jobs")
    client.post("forget", node="servers/absent")
    client.post("forget", node="shop/web")
    client.post("forget", group="jobs")


def cause_errors(client):
    client.get("status?unknown=1", status=400)
    client.get("node?node=a/unknown", status=404)
    client.get("log?epoch=1", status=410)
    client.get("events?level=unknown", status=400)
    client.post("tune", status=400, level="suspect", policy="phi=-1")
    client.ask("POST", "/api/v1/forget", "{}", status=401, headers={})
    client.ask("POST", "/api/v1/forget", '{"group": "a"}', status=403, headers=client.detector.headers("reader"))


def test_a_detector_with_a_varied_fleet_answers_each_operation_as_described(run, description):
    (run.folder / "phi.yaml").write_text(SETTINGS)
    targets = [{"node": f"probed/{program}", "livenessProbe": {"exec": {"command": [program]}, "periodSeconds": 0.2}} for program in ("true", "false")]
    (run.folder / "probes.yaml").write_text(json.dumps({"targets": targets}))
    detector = HTTPDetector(run, "--config=phi.yaml", "--probe=probes.yaml", "--state=state", tokens={"admin": "*,*/*", "reader": "read"})
    secrets = [run.output("keygen", "--ping", target, f"--secret={secret}") for target, secret in [("jobs/one", NODE_SECRET), ("jobs/*", GROUP_SECRET)]]
    (run.folder / "roles/pings").write_text("".join(secrets))
    client = Client(detector, description, "admin")
    entrance = f"ipc://{run.folder}/relay"
    relay = Service(run, run.phi, "relay", "--from", entrance, "--to", detector.at["heartbeats"])
    relayed = [f"far/{name}" for name in "abc"]
    for name in "abc":
        run.start(run.phi, "beat", "--to", entrance, "--group=far", f"--node={name}", "--every=100ms")
    nodes = {name: detector.beat(name, "--every=100ms", "--label=zone=a") for name in ("shop/web", "shop/dead", "shop/hung")}
    client.await_state("trusted", "probed/true", *nodes, *relayed)
    until("the secrets", lambda: get(detector.address, f"/ping/{NODE_SECRET}")[0] == 200)
    call_every_url_of_senders(client)
    client.listen("view=members&keep=true", "message")

    nodes["shop/dead"].kill()
    nodes["shop/hung"].send_signal(signal.SIGSTOP)
    relay.program.send_signal(signal.SIGSTOP)
    client.await_state("suspected", "shop/dead", "shop/hung", "probed/false", "servers/absent", *relayed)
    until("a failing receiver", lambda: any("failure" in receiver for receiver in client.get("status")["receivers"]))
    client.listen("view=fleet&follow=shop/hung", "hello", "snapshot", "state", "live", "beacon", "overview", "names", "cells", "node")
    client.listen("follow=a/unknown&tail=1", "node", "message")

    until("its incident", lambda: any("shop/hung" in incident["nodes"] for incident in client.get("incidents")["open"]))
    nodes["shop/hung"].send_signal(signal.SIGCONT)
    until("an ended incident", lambda: client.get("incidents")["closed"])
    make_every_change(client)
    cause_errors(client)
    events = client.get("log")["events"]
    assert {"carrier", "carrier_id", "failure", "incident", "reason", "run", "target"} <= {key for event in events for key in event}
    assert description.operations.keys() - description.exercised == set()


def test_a_detector_of_a_cluster_answers_as_described(run, description):
    need("etcd")
    detector = HTTPDetector(run, "--cluster=shop", Etcd(run, 1).option, "--name=a", "--state=state")
    client = Client(detector, description)
    until("the cluster", lambda: client.get("status")["cluster"]["scope"] == "cluster", detector.program)
    node = detector.beat("shop/web", "--every=100ms")
    client.await_state("trusted", "shop/web")
    client.listen("view=members&keep=true", "message")
    node.kill()
    until("the cluster's suspicion", lambda: any(event.get("to") == "suspected" for event in client.get("log?prefix=cluster/")["events"]))
    client.read_everything()
    client.listen("scope=cluster", "state")


def test_a_gossip_agent_answers_as_described(run, description):
    addresses = [f"tcp://127.0.0.1:{free_port()}" for _ in range(2)]
    options = ["--cluster=shop", "--group=lab", "--every=100ms", "--level=suspect=timeout=1s"]
    agent = HTTPDetector(run, *options, "--node=one", f"--bind={addresses[0]}", command="gossip")
    other = Detector(run, *options, "--node=two", f"--bind={addresses[1]}", f"--join={addresses[0]}", command="gossip")
    client = Client(agent, description)
    client.await_state("trusted", "lab/two")
    other.kill()
    client.await_state("suspected", "lab/two")
    client.read_everything()
