"""The time zone of this machine, in which its cron reads a schedule."""
import os
import re
import time

_DATABASE = "/usr/share/zoneinfo/"
_LOCAL = "/etc/localtime"
_OFFSET = r"Z|UTC|GMT|(UTC|GMT)?[+-](0?[0-9]|1[0-4])(:?[0-5][0-9])?"


def _file(name: str) -> str | None:
    """The path of a zone. Upper and lower case are the same, as they are for the detector."""
    path = _DATABASE
    for part in name.lower().split("/"):
        try:
            entries = {entry.lower(): entry for entry in os.listdir(path)}
            path = os.path.join(path, entries[part])
        except (OSError, KeyError):
            return None
    return path if os.path.isfile(path) else None


def _rule(path: str) -> str | None:
    """The last line of a zone's file has its present rule (RFC 9636, section 3.3)."""
    try:
        with open(path, "rb") as file:
            data = file.read(1 << 16)
    except OSError:
        return None
    return data.split(b"\n")[-2].decode(errors="replace") if data.startswith(b"TZif") and data.endswith(b"\n") else None


def _setting() -> str:
    return os.environ.get("TZ", _LOCAL).removeprefix(":")


def machine_zone() -> str:
    """A name such as Europe/Berlin, from TZ or /etc/localtime. If neither has one, the present offset, such as +01:00."""
    name = (os.path.realpath(_LOCAL) if _setting() == _LOCAL else _setting()).rpartition("zoneinfo/")[2]
    # The C library, and so cron, knows a zone only by its exact spelling.
    if "/" in name and os.path.isfile(_DATABASE + name) and not name.startswith("/"):
        return name
    offset = time.strftime("%z")
    return f"{offset[:3]}:{offset[3:5]}"


def is_unknown(name: str) -> bool:
    """Whether this machine knows that there is no such zone. Without a database, only the detector can tell."""
    if name == "local" or re.fullmatch(_OFFSET, name.upper()) or _file(name):
        return False
    return "/" not in name or _file("UTC") is not None


def options(name: str) -> dict[str, str]:
    """A zone by the keys of the frame. Its rule serves a detector that lacks the name, or that means another zone by it."""
    if name == "local" and _file(of_cron := os.environ.get("CRON_TZ", "")):
        name = of_cron
    if name == "local":
        name = machine_zone()
        rule = _setting() if "," in _setting() else _rule(os.path.join(os.environ.get("TZDIR") or _DATABASE, _setting()))
    else:
        rule = _rule(_file(name) or "")
    return {"tz": name, "tz_rule": rule} if rule else {"tz": name}
