"""An upgrade of `phi lead --node`: the process of a release still holds its claim when a later program starts."""
import json

from harness import until

from ..peers import Node, teach
from ..scenes.of_many import TOKEN_JOB, Etcd, claim_lead, member
from ..stage import Stage

CANDIDATES = "/phi/shop/candidates/"
CLAIM = "/phi/shop/claims/lab"
# Stands for the name of the machine that wrote the fixture.
HOST = "former-host"
# By fixture, the options of `phi lead`.
OPTIONS = {"claims": "", "named-claims": "--job mailer"}


def run_claim(stage: Stage, options: str) -> None:
    """Writes the `values` in etcd while a job runs. They include those that end with a lease."""
    server = Etcd(stage)
    detector = member(stage, server)
    teach(detector, 5, Node("lab/up", detector))
    claim_lead(stage, server, options)
    write_values(stage, server.values())


def write_values(stage: Stage, values: dict[str, str]) -> None:
    for key, value in values.items():
        if key.startswith((CLAIM, CANDIDATES)):
            values[key] = json.dumps(json.loads(value) | {"host": HOST}, separators=(",", ":"))
    (stage.folder / "values").write_text(json.dumps(values, indent=0))


def end_claim(stage: Stage) -> None:
    """Writes the `values` after a planned stop. The claim then says that its job has ended."""
    server = Etcd(stage)
    detector = member(stage, server)
    teach(detector, 5, Node("lab/up", detector))
    claim_lead(stage, server).stop()
    write_values(stage, server.values())


def find_ended_claim(stage: Stage, values: dict[str, str]) -> dict[str, object]:
    """The new process waits for no one. It runs the job with a higher token."""
    server = Etcd(stage)
    server.fill(values)
    former_token = stage.start(f"lead --group lab --json {server.options}").json_line(node="up")["token"]
    claim_lead(stage, server)
    return {"the job has a higher token": int((stage.folder / "token").read_text()) > former_token}


def find_claim(stage: Stage, values: dict[str, str], options: str) -> dict[str, object]:
    """The new process says for which process it waits. It runs the job when that candidate is gone, with a higher token."""
    server = Etcd(stage)
    server.fill(values)
    former_token = stage.start(f"lead --group lab --json {server.options}").json_line(node="up")["token"]
    file = stage.folder / "token"
    lead = stage.start(f"lead --group lab --node up --exec '{TOKEN_JOB}' {server.options} {options}")
    lead.line(HOST)
    found: dict[str, object] = {"the job runs beside the former one": file.exists()}
    for key in values:
        if key.startswith(CANDIDATES):
            server.call("kv/deleterange", key=key)
    until("the job", file.exists, lead)
    found["the job has a higher token"] = int(file.read_text()) > former_token
    return found
