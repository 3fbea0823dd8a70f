"""Makes invitations, and finds out what their tokens allow."""
import base64
import hashlib
import json

from harness import Failure, free_port

from ..peers import StagedDetector
from ..stage import PATIENCE, Stage

PREFIX = "phi1_"
CHECKSUM_SIZE = 4  # bytes
# The arguments of `phi invite` for each kind of invitation.
KINDS = {"node": "web/one 'jobs/*'", "subscriber": "--subscriber", "operator": "--operator --name laptop --expires 36500d"}


def free_address() -> str:
    """For --listen, which takes three ports in a row. Only the first port is reserved, so each call gets its own loopback address."""
    port = free_port()
    return f"127.77.{port // 256}.{port % 256}:{port}"


def invite(stage: Stage, arguments: str) -> str:
    """Returns the token."""
    return stage.run(f"invite {arguments} --state state").strip().removeprefix("phi join ")


def listed(stage: Stage) -> list[list[str]]:
    """The name and the key of each invitation."""
    rows = stage.run("invite --list --state state").splitlines()[1:]
    return sorted(row.split()[:2] for row in rows)


def encoded(lines: list[str]) -> str:
    body = "\n".join(lines).encode()
    checksum = hashlib.sha256(body).digest()[:CHECKSUM_SIZE]
    return PREFIX + base64.urlsafe_b64encode(body + checksum).decode().rstrip("=")


def with_address(token: str, address: str) -> str:
    """The same keys and rights at another address. It follows the format in docs/reference/roles.md."""
    body = base64.urlsafe_b64decode(token.removeprefix(PREFIX) + "==")[:-CHECKSUM_SIZE]
    lines = body.decode().split("\n")
    if encoded(lines) != token:
        raise Failure("a token of 'phi invite' does not have the documented format")
    lines[2] = address
    return encoded(lines)


def home(stage: Stage, kind: str) -> dict[str, str]:
    """The variables of a user whose invitation is in the usual file."""
    return {"XDG_CONFIG_HOME": str(stage.folder / "homes" / kind), "PHI_INVITATION": ""}


def join_all(stage: Stage) -> dict[str, str]:
    """One user joins with each kind of invitation. Returns their tokens."""
    tokens = {kind: invite(stage, arguments) for kind, arguments in KINDS.items()}
    for kind, token in tokens.items():
        stage.run(f"join {token}", **home(stage, kind))
    return tokens


def rights(detector: StagedDetector) -> dict[str, object]:
    """What the users of `join_all` can do without any address or key in their commands."""
    stage = detector.stage
    stage.start("beat --every 100ms", **home(stage, "node"))
    event = stage.start("watch --json --start beginning", **home(stage, "subscriber")).json_line(to="learning")
    found: dict[str, object] = {"name of the node": f"{event['group']}/{event['node']}"}
    for kind in ("subscriber", "operator"):
        status = json.loads(stage.run(f"status --json --timeout {PATIENCE}s", **home(stage, kind)))
        found[f"the {kind} reaches the detector"] = status["service"]["epoch"] == detector.ask("status")["epoch"]
        pause = stage.attempt(f"pause web/one --for 1h --timeout {PATIENCE}s", **home(stage, kind))
        found[f"exit status of a pause by the {kind}"] = pause.returncode
    return found
