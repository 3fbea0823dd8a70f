"""An upgrade in which all addresses stay. They name the default state directories, and they tell which receiver knows an alert."""
import json
from pathlib import Path
from typing import Any

from harness import SOCKETS, Program, until

from ..peers import FAILURE, LONG, Node, StagedDetector, teach
from ..receivers import Receivers
from ..stage import Stage

NODE = "lab/failed"
SETTINGS = {"retention": "100000d", "hold": "off", "levels": {"suspect": "timeout=1h"}, "incidents": {"after": "0s", "scope": "mon-1"}}
# It appends the type and the id of each message to a file.
COMMAND = 'echo "$PHI_INCIDENT_TYPE $PHI_INCIDENT_ID" >>commands'


class Installation:
    """A detector with a TCP port, and one with abstract sockets and a `phi watch --notify`. None has the option --state."""

    def __init__(self, stage: Stage, address: str) -> None:
        """`address` is one of `free_address`, so that no other fixture has it."""
        host, _, port = address.partition(":")
        self.commands = stage.folder / "commands"
        self.commands.touch()
        self.receivers = Receivers(stage, address=(host, int(port) + 1))
        self.write(stage.folder / "port.yaml", [self.receivers.item("webhook"), {"exec": COMMAND}])
        self.write(stage.folder / "watcher.yaml", [self.receivers.item("pagerduty")])
        self.write(stage.folder / "sockets.yaml", [])
        sockets = {kind: f"ipc://@phi-compat-{address}-{kind}" for kind in SOCKETS}
        self.detectors = [
            StagedDetector(stage, "detect --config port.yaml", heartbeats=f"tcp://{address}"),
            StagedDetector(stage, "detect --config sockets.yaml", sockets=sockets)]
        watcher = stage.start(f"watch --notify watcher.yaml {self.detectors[1].watching}")
        self.programs: list[Program] = [watcher, *(detector.program for detector in self.detectors)]
        self.node = Node(NODE, *self.detectors)

    @staticmethod
    def write(file: Path, notify: list[Any]) -> None:
        file.write_text(json.dumps({**SETTINGS, "notify": notify}))

    def messages(self) -> dict[str, list[str]]:
        """By receiver, those about the node. A busy machine can also cause incidents about a detector."""
        lines = [line.split() for line in self.commands.read_text().split("\n")[:-1]]
        return {
            "the webhook": [event["type"] for event in self.receivers.bodies("webhook") if event["data"]["subject"] == NODE],
            "the command": [kind for kind, incident in lines if incident.startswith("node-")],
            "PagerDuty": [event["event_action"] for event in self.receivers.bodies("pagerduty") if NODE in event["dedup_key"]]}


def open_alerts(stage: Stage, address: str) -> None:
    """Writes the folder `state-home`."""
    installation = Installation(stage, address)
    for detector in installation.detectors:
        teach(detector, 10, installation.node)
    installation.node.send(LONG | FAILURE)
    until("an alert at each receiver", lambda: all(installation.messages().values()))
    until("all deliveries", lambda: not any(receiver["pending"] for receiver in installation.detectors[0].ask("status")["receivers"]))
    for program in installation.programs:
        program.stop()


def end_alerts(stage: Stage, address: str) -> dict[str, object]:
    """Each program finds its directory. Each receiver gets the end of its alert, and no second opening before that."""
    installation = Installation(stage, address)

    def are_all_ended() -> bool:
        installation.node.send()
        return all({"incident.closed", "resolve"} & set(messages) for messages in installation.messages().values())
    until("the end of all alerts", are_all_ended)
    found: dict[str, object] = {"directories": sorted(folder.name for folder in (stage.folder / "state-home/phi").iterdir())}
    for receiver, messages in installation.messages().items():
        found[f"openings at {receiver}"] = sum(message in ("incident.opened", "trigger") for message in messages)
    return found
