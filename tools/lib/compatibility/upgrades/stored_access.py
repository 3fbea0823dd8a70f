"""An upgrade of a detector that remembers the key of each node, and has a revoked invitation, a token, and a ping secret."""
from harness import until

from ..peers import StagedDetector
from ..scenes import invitations
from ..stage import Stage


def start(stage: Stage, address: str) -> StagedDetector:
    return StagedDetector(stage, f"detect --state state --retention 100000d --level suspect=timeout=1h --listen {address}", serves=True)


def admit_and_revoke(stage: Stage) -> None:
    """Writes `state`, `homes`, `reader.token`, a `backup` with the detector's key, and the role file from before the revocation."""
    detector = start(stage, invitations.free_address())
    invitations.join_all(stage)
    invitations.add_secrets(stage)
    stage.run(f"join {invitations.invite(stage, 'guests')}", **invitations.home(stage, "revoked"))
    (stage.folder / "former-publishers").write_text((stage.folder / invitations.ROLES / "publishers").read_text())
    stage.run("invite --revoke guests --state state")
    stage.start("beat --every 100ms", **invitations.home(stage, "node"))
    stage.run("beat --once --group jobs --node logs", **invitations.home(stage, "node"))
    until("two users of an invitation", lambda: len(invitations.users(stage)) == 2)
    stage.run(f"backup backup --include-key state/keys/detector.key {detector.asking}")
    detector.program.stop()


def find_access(stage: Stage) -> dict[str, object]:
    """The line of the revoked invitation comes back, and must admit no one."""
    address = invitations.move_homes(stage)
    detector = start(stage, address)
    found: dict[str, object] = {"invitations": invitations.listed(stage), "users": invitations.users(stage)}
    detector.program.stop()
    (stage.folder / invitations.ROLES / "publishers").write_text((stage.folder / "former-publishers").read_text())
    detector.start()
    for kind in ("node", "subscriber", "operator", "revoked"):
        token = (stage.folder / "homes" / kind / "phi/invitation").read_text().split()[-1]
        found[f"exit status of a join with the {kind} token"] = stage.attempt(f"join {token} --output joined-{kind}").returncode
    return found | invitations.rights_of_secrets(detector)
