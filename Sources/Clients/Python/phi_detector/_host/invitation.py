"""Finds the invitation of 'phi join', by the rules of docs/reference/roles.md#invitations. No message contains a token."""
import base64
import fnmatch
import hashlib
import os
import stat
from dataclasses import dataclass, field

_PREFIX = "phi1_"
_MAX_SIZE = 32_768  # bytes
_CHECKSUM_SIZE = 4


class InvalidInvitation(ValueError):
    """A token or its file cannot be used."""


@dataclass(frozen=True)
class Invitation:
    secret_key: str = field(repr=False)
    server_key: str
    address: str
    purpose: str

    @property
    def addresses(self) -> list[str]:
        """A cluster has several."""
        return self.address.split(",")

    @property
    def is_for_nodes(self) -> bool:
        return "/" in self.purpose


def covers(patterns: str, node: str) -> bool:
    return any(fnmatch.fnmatchcase(node.encode(), pattern.encode()) for pattern in patterns.split(","))


def find(for_nodes: bool) -> Invitation | None:
    """The first invitation for a node, or the first for a subscriber or an operator. Raises InvalidInvitation."""
    if text := os.environ.get("PHI_INVITATION", "").strip():
        if text == "none":
            return None
        named = parse(text) if _PREFIX in text and "/" not in text else _read(os.path.expanduser(text))
        return named if named and named.is_for_nodes == for_nodes else None
    paths = [(os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")) + "/phi/invitation", "/etc/phi/invitation"]
    if credentials := os.environ.get("CREDENTIALS_DIRECTORY"):
        paths.insert(0, f"{credentials}/phi-invitation")
    found = (_read(path) for path in paths if os.access(path, os.R_OK))
    return next((invitation for invitation in found if invitation and invitation.is_for_nodes == for_nodes), None)


def parse(text: str) -> Invitation:
    words = [word for line in text.splitlines() if not line.lstrip().startswith("#") for word in line.split()]
    token = "".join(words[2:] if words[:2] == ["phi", "join"] else words)
    try:
        data = base64.urlsafe_b64decode(token.removeprefix(_PREFIX) + "==")
    except ValueError:
        data = b""
    body = data[:-_CHECKSUM_SIZE]
    fields = body.decode(errors="replace").split("\n")
    if hashlib.sha256(body).digest()[:_CHECKSUM_SIZE] != data[-_CHECKSUM_SIZE:] or len(fields) < 4:
        raise InvalidInvitation("the token of the invitation is cut off or mistyped: copy the whole line that 'phi invite' printed")
    return Invitation(*fields[:4])


def is_private(status: os.stat_result) -> bool:
    """systemd and Kubernetes keep a secret in a file of root, and let a service read it by the permissions of the group."""
    return not status.st_mode & (0o037 if status.st_uid == 0 and os.geteuid() != 0 else 0o077)


def _read(path: str) -> Invitation | None:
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
        return None
    if not is_private(status):
        raise InvalidInvitation(f"other users have access to the invitation in {path}: run 'chmod 600' on it")
    return parse(text)
