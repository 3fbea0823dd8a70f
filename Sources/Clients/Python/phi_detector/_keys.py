"""Reads the keys of 'phi keygen', by the rules of docs/reference/roles.md#key-files. No message contains a key."""
import os
import re
import stat
import struct

from zmq.utils import z85

from ._host.invitation import is_private

KeyPath = str | os.PathLike[str]

_PUBLIC_TITLE = "# Phi public key"
_SECRET_MARK = 0x80  # in the last byte; no public key has it (RFC 7748, section 5)
_Z85 = re.compile(r"[0-9a-zA-Z.\-:+=^!/*?&<>()\[\]{}@%$#]{40}")


def secret_key(name: KeyPath) -> str:
    """The Z85 text in the file."""
    path = _path(name)
    key, is_public, status = _read(path)
    if is_public:
        raise _invalid(path, "this is a public key: use the file that ends with .key")
    if not is_private(status):
        raise _invalid(path, "other users have access to it: run 'chmod 600' on it")
    return key


def public_key(name: KeyPath) -> str:
    """The Z85 text in the file, or `name` itself if that is a key."""
    path = _path(name)
    key = path if _looks_like_key(path) and not os.path.exists(path) else _read(path)[0]
    if _decode(key)[-1] & _SECRET_MARK:
        raise ValueError("the server key is a secret key: use the public one, from the file that ends with .pub")
    return key


def _path(name: KeyPath) -> str:
    return os.path.expanduser(os.fspath(name).strip())


def _decode(text: str) -> bytes:
    """Empty unless the text is a key."""
    try:
        return bytes(z85.decode(text)) if _Z85.fullmatch(text) else b""
    except struct.error:
        return b""


def _looks_like_key(path: str) -> bool:
    return bool(_decode(path)) and not path.endswith((".key", ".pub"))


def _invalid(path: str, reason: str) -> ValueError:
    name = ", whose name looks like a key itself" if _looks_like_key(path) or "phi1_" in path else f" {path!r}"
    return ValueError(f"cannot use the key file{name}: {reason}")


def _read(path: str) -> tuple[str, bool, os.stat_result]:
    """The key, whether the file says that it is public, and the file's status."""
    try:
        status = os.stat(path)
        if not stat.S_ISREG(status.st_mode):
            raise _invalid(path, "it is a directory or a device: name a file that 'phi keygen NAME' wrote")
        with open(path, "rb") as file:
            data = file.read(4096)
    except OSError as error:
        raise _invalid(path, f"{error.strerror}: correct the path or its permissions, or make a key with 'phi keygen NAME'") from None
    text = data.decode("utf-16" if data.startswith((b"\xff\xfe", b"\xfe\xff")) else "utf-8-sig", errors="replace").lstrip()
    words = [word for line in text.splitlines() if not line.lstrip().startswith("#") for word in line.split()]
    if len(words) != 1 or not _decode(words[0]):
        raise _invalid(path, "expected comments and one line with a key of 40 characters, as 'phi keygen NAME' writes them")
    return words[0], text.startswith(_PUBLIC_TITLE), status
