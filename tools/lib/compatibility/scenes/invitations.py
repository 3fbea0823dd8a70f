"""Makes invitations, and finds out what their tokens allow."""
import base64
import hashlib
import json

from harness import Failure, free_port, until

from ..peers import StagedDetector
from ..stage import PATIENCE, Stage

PREFIX = "phi1_"
CHECKSUM_SIZE = 4  # bytes
ROLES = "state/keys/roles"
PING_SECRET = "3Jx0m1uGQv6c8ZtYw2bKpA"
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


def users(stage: Stage) -> list[list[str]]:
    """The name and the address of each node that has used an invitation, with the key of that invitation."""
    rows = json.loads(stage.run("invite --list --json --state state"))["invitations"]
    return sorted([node["node"], node["address"], row["key"]] for row in rows for node in row["nodes"])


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


def move_homes(stage: Stage) -> str:
    """Gives the tokens of a fixture a new address, because the stored one may be in use. Returns that address."""
    address = free_address()
    for file in stage.folder.glob("homes/*/phi/invitation"):
        text = file.read_text()
        token = text.split()[-1]
        file.write_text(text.replace(token, with_address(token, address)))
    return address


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


def add_secrets(stage: Stage) -> None:
    """Adds the token in `reader.token`, and a ping secret for the group `site`, to the role files in the state folder."""
    for name, arguments in (("tokens", "--token reader"), ("pings", f"--ping site --secret {PING_SECRET}")):
        line = stage.run(f"keygen {arguments}")
        with (stage.folder / ROLES / name).open("a") as file:
            file.write(line)


def rights_of_secrets(detector: StagedDetector) -> dict[str, object]:
    """Waits until the secrets of `add_secrets` work. The requests seem to come through a proxy, so that they need a secret."""
    def status(path: str, **headers: str) -> int:
        with detector.http(path, Via="1.1 proxy", **headers) as response:
            return response.status

    token = (detector.stage.folder / "reader.token").read_text().strip()
    until("the token to work", lambda: status("/api/v1/status", Authorization=f"Bearer {token}") == 200)
    until("the ping secret to work", lambda: status(f"/ping/{PING_SECRET}/router") == 200)
    return {"status without the token": status("/api/v1/status"), "status with another ping secret": status(f"/ping/{PING_SECRET[::-1]}/router")}
