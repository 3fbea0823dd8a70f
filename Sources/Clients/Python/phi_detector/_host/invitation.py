"""Finds the invitation of 'phi join', by the rules of docs/reference/roles.md#invitations. No message contains a token."""
import base64
import fnmatch
import hashlib
import itertools
import os
import re
import stat
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

_PREFIX = "phi1_"
_MAX_SIZE = 32_768  # bytes
_CHECKSUM_SIZE = 4
_MAX_PIECES = 256
_ALSO = "#also "


class InvalidInvitation(ValueError):
    """A token or its file cannot be used."""


@dataclass(frozen=True)
class Invitation:
    secret_key: str = field(repr=False)
    server_key: str
    address: str
    purpose: str
    also_subscribes: bool = False

    @property
    def addresses(self) -> list[str]:
        """A cluster has several."""
        return self.address.split(",")

    @property
    def is_for_nodes(self) -> bool:
        return "/" in self.purpose


def covers(patterns: str, node: str) -> bool:
    return any(fnmatch.fnmatchcase(node.encode(), pattern.encode()) for pattern in patterns.split(","))


def best(invitations: Sequence[Invitation], for_nodes: bool, node: str = "") -> Invitation | None:
    """The one that a sender uses, or the one that any other client uses."""
    fitting = [each for each in invitations if each.is_for_nodes == for_nodes or each.also_subscribes]
    preferred = [each for each in fitting if each.purpose == "operator" or covers(each.purpose, node)]
    return next(iter(preferred + fitting), None)


def find(for_nodes: bool, node: str = "", note: Callable[[str], None] | None = None) -> Invitation | None:
    """`note` learns why there is none, although the machine has joined a detector. Raises InvalidInvitation."""
    named = os.environ.get("PHI_INVITATION", "").strip()
    if named == "none":
        return None
    is_token = _PREFIX in named and ("/" not in named or "phi join " in named)
    obstacle = ""
    for source in [named] if named else _usual_files():
        if not named and not os.access(source, os.R_OK):
            obstacle = obstacle or f"this user may not read {source} (with the packages, the group phi-agent may), and has not run 'phi join'"
            continue
        invitations = [parse(source)] if is_token else read(os.path.expanduser(source))
        if found := best(invitations, for_nodes, node):
            return found
        if invitations:
            obstacle = f"the invitation of this machine is {'not' if for_nodes else 'only'} for nodes"
    if obstacle and note:
        note(obstacle)
    return None


def _usual_files() -> list[str]:
    paths = [(os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")) + "/phi/invitation", "/etc/phi/invitation"]
    if credentials := os.environ.get("CREDENTIALS_DIRECTORY"):
        paths.insert(0, f"{credentials}/phi-invitation")
    return [path for path in paths if os.path.exists(path)]


def parse(text: str) -> Invitation:
    """Chats and mail programs may have broken the token into pieces, and its checksum shows which piece is the last."""
    text = " ".join(line for line in text[:_MAX_SIZE].splitlines() if not line.lstrip().startswith("#")).replace("\\", "")
    pieces = re.findall(r"[A-Za-z0-9_-]+", text.partition(_PREFIX)[2])
    for token in itertools.accumulate(pieces[:_MAX_PIECES]):
        try:
            data = base64.urlsafe_b64decode(token + "==")
        except ValueError:
            continue
        body = data[:-_CHECKSUM_SIZE]
        fields = body.decode(errors="replace").split("\n")
        if hashlib.sha256(body).digest()[:_CHECKSUM_SIZE] == data[-_CHECKSUM_SIZE:] and len(fields) >= 4:
            secret_key, server_key, address, purpose, *rest = fields
            return Invitation(secret_key, server_key, address, purpose, "/" in purpose and rest[:1] == ["subscriber"])
    raise InvalidInvitation("the token of the invitation is cut off or mistyped: copy the whole line that 'phi invite' printed")


def is_private(status: os.stat_result) -> bool:
    """systemd and Kubernetes keep a secret in a file of root, and let a service read it by the permissions of the group."""
    return not status.st_mode & (0o037 if status.st_uid == 0 and (os.geteuid() != 0 or status.st_gid != 0) else 0o077)


def read(path: str) -> list[Invitation]:
    try:
        status = os.stat(path)
        if not stat.S_ISREG(status.st_mode):
            raise InvalidInvitation(f"cannot use the invitation in {path}: it is a directory or a device")
        with open(path, "rb") as file:
            data = file.read(_MAX_SIZE)
    except OSError as error:
        # A mistyped token is taken for a path.
        raise InvalidInvitation(f"PHI_INVITATION is neither a token nor a readable file: {error.strerror}") from None
    text = data.decode("utf-16" if data.startswith((b"\xff\xfe", b"\xfe\xff")) else "utf-8-sig", errors="replace")
    if text.strip() == "none":
        return []
    if not is_private(status):
        raise InvalidInvitation(f"other users have access to the invitation in {path}: run 'chmod 600' on it")
    further = [line.strip().removeprefix(_ALSO) for line in text.splitlines() if line.strip().startswith(_ALSO)]
    return [parse(token) for token in [text, *further]]
