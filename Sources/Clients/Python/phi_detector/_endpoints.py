"""Turns arguments and variables into endpoints with their keys, and refuses what `phi` refuses."""
import ipaddress
import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, field

import zmq

from ._keys import KeyPath, public_key, secret_key

ServerKeys = KeyPath | Sequence[KeyPath]

_DEFAULT_PORTS = {"PHI_HEARTBEATS": 7710, "PHI_EVENTS": 7711, "PHI_CONTROL": 7712}
_TCP = re.compile(r"tcp://(?:\[(?P<ipv6>[^\]]+)\]|(?P<host>\w[\w.-]*)):(?P<port>\d{1,5})", re.ASCII)
_NEXT_IN_LIST = re.compile(r"[\s,]+(?=[a-z]+://)")
# The variables also tell a detector what to bind.
_WILDCARDS = {"tcp://*:": "tcp://127.0.0.1:", "tcp://0.0.0.0:": "tcp://127.0.0.1:", "tcp://[::]:": "tcp://[::1]:"}
_SWITCHES = dict.fromkeys(("true", "yes", "on", "enabled"), True) | dict.fromkeys(("false", "no", "off", "none", "never", "disabled"), False)


@dataclass(frozen=True)
class Endpoint:
    """`address` is valid. The keys are in Z85, and both empty without CURVE."""

    address: str
    secret_key: str = field(default="", repr=False)
    server_key: str = ""

    @property
    def host(self) -> str | None:
        """None unless the transport is TCP."""
        found = _TCP.fullmatch(self.address)
        return found["ipv6"] or found["host"] if found else None

    @property
    def known_addresses(self) -> list[str]:
        """Empty if the host must be looked up."""
        if self.host is None or _numeric(self.host):
            return [self.address]
        return [self.at("127.0.0.1"), self.at("::1")] if self.host.lower() == "localhost" else []

    @property
    def is_remote(self) -> bool:
        """Whether it may lead to another machine. Any name but localhost may."""
        if self.host is None:
            return False
        number = _numeric(self.host)
        return not number.is_loopback if number else self.host.lower() != "localhost"

    def at(self, numeric_host: str) -> str:
        host = f"[{numeric_host}]" if ":" in numeric_host else numeric_host
        return f"tcp://{host}:{self.address.rpartition(':')[2]}"


def addresses(given: str | Sequence[str] | None, variable: str) -> list[str]:
    """The argument, or else the variable, or else the default. A text may list several, with commas or blanks."""
    if given is None:
        given = _variable(variable) or f"tcp://127.0.0.1:{_DEFAULT_PORTS[variable]}"
        for wildcard, loopback in _WILDCARDS.items():
            given = given.replace(wildcard, loopback)
    found = _NEXT_IN_LIST.split(given.strip(" \t\r\n,")) if isinstance(given, str) else list(given)
    if not found:
        raise ValueError(f"no endpoint to connect to: give one, such as tcp://127.0.0.1:{_DEFAULT_PORTS[variable]}")
    for address in found:
        if not _is_valid(address):
            raise ValueError(f"invalid endpoint {address!r}: write tcp://HOST:PORT, tcp://[IPV6]:PORT, or ipc://PATH with a short path")
    return found


def one_address(given: str | None, variable: str) -> str:
    """A variable may list several endpoints of one detector."""
    found = addresses(given, variable)
    if given is not None and len(found) > 1:
        raise ValueError(f"{given!r} is not one endpoint: each detector has its own events and answers, so use one call for each")
    return found[0]


def secured(names: Sequence[str], key: KeyPath | None, server_key: ServerKeys | None, insecure: bool | None) -> list[Endpoint]:
    """An argument that is None is taken from its variable."""
    key = _variable("PHI_KEY") if key is None else key
    if not key or isinstance(key, str) and _SWITCHES.get(key.lower()) is False:
        if server_key:
            raise ValueError("server_key needs key: make one with 'phi keygen NAME'")
        return _without_keys(names, insecure)
    server_key = _variable("PHI_SERVER_KEY") if server_key is None else server_key
    if not server_key:
        raise ValueError("key needs server_key or PHI_SERVER_KEY: name the public key of the other side, such as detector.pub")
    servers = [server_key] if isinstance(server_key, (str, os.PathLike)) else server_key
    if len(servers) not in (1, len(names)):
        raise ValueError(f"found {len(servers)} server keys for the endpoints {', '.join(names)}: give one for all, or one for each")
    if not zmq.has("curve"):
        raise ValueError("this pyzmq has a libzmq without CURVE: install pyzmq's wheel")
    secret = secret_key(key)
    return [Endpoint(name, secret, public_key(servers[index % len(servers)])) for index, name in enumerate(names)]


def _without_keys(names: Sequence[str], insecure: bool | None) -> list[Endpoint]:
    if insecure is None:
        text = _variable("PHI_INSECURE").lower()
        insecure = _SWITCHES.get(text, text == "1")
    endpoints = [Endpoint(name) for name in names]
    for endpoint in endpoints:
        if endpoint.is_remote and not insecure:
            raise ValueError(
                f"{endpoint.address} reaches other machines, so it needs keys: pass key and server_key (see 'phi keygen --help'), "
                "or insecure=True if the network is trusted; the variables are PHI_KEY, PHI_SERVER_KEY, and PHI_INSECURE")
    return endpoints


def _variable(name: str) -> str:
    return os.environ.get(name, "").strip()


def _numeric(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


def _is_valid(address: str) -> bool:
    if found := _TCP.fullmatch(address):
        return 0 < int(found["port"]) < 65_536 and bool(found["host"] or _numeric(found["ipv6"]))
    path = address.removeprefix("ipc://")
    return path != address and path.isprintable() and 0 < len(path.encode()) <= (zmq.IPC_PATH_MAX_LEN or 103)
