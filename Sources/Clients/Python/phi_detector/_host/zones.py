"""The time zone of this machine, in which its cron reads a schedule."""
import os
import time

_DATABASE = "/usr/share/zoneinfo/"


def _exists(name: str) -> bool:
    """Upper and lower case are the same, as they are for the detector."""
    path = _DATABASE
    for part in name.lower().split("/"):
        try:
            entries = {entry.lower(): entry for entry in os.listdir(path)}
            path = os.path.join(path, entries[part])
        except (OSError, KeyError):
            return False
    return os.path.isfile(path)


def machine_zone() -> str:
    """A name such as Europe/Berlin, from TZ or /etc/localtime. If neither has one, the present offset, such as +01:00."""
    setting = os.environ.get("TZ", os.path.realpath("/etc/localtime"))
    name = setting.rpartition("zoneinfo/")[2].removeprefix(":")
    # The C library, and so cron, knows a zone only by its exact spelling.
    if "/" in name and os.path.isfile(_DATABASE + name):
        return name
    offset = time.strftime("%z")
    return f"{offset[:3]}:{offset[3:5]}"


def is_unknown_region(name: str) -> bool:
    """Whether this looks like the name of a region, and the machine's time zone database lacks it."""
    return "/" in name and _exists("UTC") and not _exists(name)
