"""The detector of examples/containers/kubernetes.yaml, with the manifest's own configuration. No cluster runs here."""
import json
import signal

import pytest
from harness import Detector, until
from programs import CONTAINERS

yaml = pytest.importorskip("yaml", reason="needs PyYAML: run tools/setup --all-tests")
OBJECTS = {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all((CONTAINERS / "kubernetes.yaml").read_text())}


def remarks(detector):
    """The problems with reloads, or else the advice."""
    service = json.loads(detector.phi("status", "--json"))["service"]
    return [problem["text"] for problem in service["problems"] if problem["kind"] == "reload"] or service.get("advice", [])


def test_the_service_has_each_port_that_the_image_exposes():
    exposed = {int(port) for port in (CONTAINERS / "Dockerfile").read_text().split("\nEXPOSE ")[1].splitlines()[0].split()}
    assert {port["port"] for port in OBJECTS["Service", "phi"]["spec"]["ports"]} == exposed


def test_stopping_all_nodes_opens_an_incident_in_both_examples(run):
    texts = {"kubernetes": OBJECTS["ConfigMap", "phi"]["data"]["phi.yaml"], "compose": (CONTAINERS / "config/phi.yaml").read_text()}
    groups = {name: yaml.safe_load(text)["groups"]["web"] | {"incidents": {"after": "1s"}} for name, text in texts.items()}
    (run.folder / "phi.yaml").write_text(json.dumps({"groups": groups}))
    detector = Detector(run, "--config=phi.yaml")
    pods = [run.start(run.phi, "beat", "--to", detector.at["heartbeats"], f"--node={group}/{number}", "--every=200ms")
            for group in groups for number in range(3)]
    until("the pods", lambda: detector.phi("status", "--all").count("3 trusted") == 2, detector.program)
    for pod in pods:
        pod.stop()
    for group in groups:
        detector.program.line(f"{group} has 0 nodes up")


def test_a_changed_configuration_is_named_until_it_is_loaded_or_changed_back(run):
    def update(name, text):
        """As the kubelet does: it writes a new directory, and replaces a link to it."""
        (run.folder / name).mkdir()
        (run.folder / name / "phi.yaml").write_text(text)
        (run.folder / "..new").symlink_to(name)
        (run.folder / "..new").rename(run.folder / "..data")

    def wait_for(part):
        until(part or "no remark", lambda: [part in text for text in remarks(detector)] == [True] * bool(part), detector.program)

    update("first", "retention: 1h # ü\r\n")
    (run.folder / "phi.yaml").symlink_to("..data/phi.yaml")
    detector = Detector(run, "--config=phi.yaml")
    update("changed", "retention: 1h\njoin_within: 2h\n")
    wait_for("phi.yaml has changed, and is not loaded yet")
    assert "not loaded yet" in detector.phi("status", statuses=[0])
    update("undone", "retention: 1h # ü\r\n")
    wait_for("")

    update("invalid", "join_within: soon\n")
    wait_for("not loaded yet")
    detector.program.send_signal(signal.SIGHUP)
    wait_for("rejected")
    update("mended", "retention: 1h\njoin_within: 2h\n")
    detector.program.send_signal(signal.SIGHUP)
    wait_for("")

    (run.folder / "phi.yaml").write_text("retention: 1h\njoin_within: 3h\n")
    wait_for("not loaded yet")
