"""Turns arguments and variables into endpoints with their keys, and refuses what `phi` refuses."""
import ipaddress
import logging
import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, field

import zmq

from ._host import invitation
from ._keys import KeyPath, public_key, secret_key

ServerKeys = KeyPath | Sequence[KeyPath]

_DEFAULT_PORTS = {"PHI_HEARTBEATS": 7710, "PHI_EVENTS": 7711, "PHI_CONTROL": 7712}
_TCP = re.compile(r"tcp://(?:\[(?P<ipv6>[^\]]+)\]|(?P<host>\w[\w.-]*)):(?P<port>\d{1,5})", re.ASCII)
_SHORT = re.compile(r"(?P<host>\[[^\]]+\]|(?!\d+$)\w[\w.-]*)(?::(?P<port>\d{1,5}))?", re.ASCII)
_OTHER_SOCKET = {"PHI_EVENTS": "PHI_CONTROL", "PHI_CONTROL": "PHI_EVENTS"}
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
    #: As in the invitation, if the keys are from one.
    invited_for: str = ""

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


def addresses(given: str | Sequence[str] | None, variable: str, beside: str | None = None) -> list[str]:
    """The argument, or else the variable, the invitation, or the default. A text may list several, with commas or blanks.

    `beside` is the argument for the other socket of a subscriber. The order is that of DetectorSearch.swift.
    """
    if given is None:
        given = _neighbour(beside, variable) or _endpoints_in(variable) or _fallback(variable, beside)
    found = _NEXT_IN_LIST.split(given.strip(" \t\r\n,")) if isinstance(given, str) else list(given)
    found = [part for item in found for part in ([item] if "://" in item else re.split(r"[\s,]+", item))]
    found = [_completed(address, variable, variable) or address for address in found]
    if not found:
        raise ValueError(f"no endpoint to connect to: give one, such as tcp://127.0.0.1:{_DEFAULT_PORTS[variable]}")
    for address in found:
        if not _is_valid(address):
            raise ValueError(f"invalid endpoint {address!r}: write tcp://HOST:PORT, tcp://[IPV6]:PORT, or ipc://PATH with a short path")
    return found


def feed_addresses(events: str | None, control: str | None) -> list[tuple[str, str]]:
    """The addresses for events and for requests of each detector to which a subscriber may turn."""
    for given, variable in ((events, "PHI_EVENTS"), (control, "PHI_CONTROL")):
        if given is not None and len(addresses(given, variable)) > 1:
            raise ValueError(f"{given!r} is not one endpoint: each detector has its own events and answers, so use one call for each")
    found = addresses(events, "PHI_EVENTS", beside=control), addresses(control, "PHI_CONTROL", beside=events)
    # An endpoint of another transport leads to the same detector.
    feeds, controls = ([address for address in side if address.startswith("tcp://")] for side in found)
    if len(feeds) == len(controls) > 1:
        return list(zip(feeds, controls, strict=True))
    return [(found[0][0], found[1][0])]


def secured(names: Sequence[str], key: KeyPath | None, server_key: ServerKeys | None, insecure: bool | None, for_nodes: bool = True,
            node: str = "") -> list[Endpoint]:
    """An argument that is None is taken from its variable. Without a key, the invitation's keys apply."""
    key = _variable("PHI_KEY") if key is None else key
    if not key or isinstance(key, str) and _SWITCHES.get(key.lower()) is False:
        if server_key:
            raise ValueError("server_key needs key: make one with 'phi keygen NAME'")
        return _without_own_key(names, insecure, for_nodes, node)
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


def refusal(node: str, endpoints: Sequence[Endpoint]) -> str | None:
    """Why the detector will refuse this node, as far as the invitation shows that."""
    for endpoint in endpoints:
        if endpoint.invited_for and not invitation.covers(endpoint.invited_for, node):
            return f"the detector refuses this node: the invitation only allows {endpoint.invited_for}; make one with more patterns, and join again"
    return None


def _completed(text: str, stated: str, wanted: str) -> str | None:
    """An endpoint from HOST or HOST:PORT. The two variables name the socket whose port is stated, and the one that is wanted."""
    if not (found := _SHORT.fullmatch(text)):
        return None
    return f"tcp://{found['host']}:{int(found['port'] or _DEFAULT_PORTS[stated]) - _DEFAULT_PORTS[stated] + _DEFAULT_PORTS[wanted]}"


def _neighbour(other: str | None, variable: str) -> str | None:
    """A detector on this machine may have moved only one of its sockets, so a whole local endpoint says nothing about the other."""
    if not other or other.startswith(("tcp://127.0.0.1:", "tcp://localhost:")):
        return None
    return _completed(_NEXT_IN_LIST.split(other)[0].removeprefix("tcp://"), _OTHER_SOCKET[variable], variable)


def _endpoints_in(variable: str) -> str:
    text = _variable(variable)
    for wildcard, loopback in _WILDCARDS.items():
        text = text.replace(wildcard, loopback)
    return text


def _warn_of_fallback(obstacle: str) -> None:
    logging.getLogger("phi_detector").warning("%s, so the joined detector is not used; trying the detector on this machine", obstacle)


def _fallback(variable: str, beside: str | None) -> str:
    """If the other socket is named, this one must not come from an invitation, which may be to another detector."""
    if other := beside or _endpoints_in(_OTHER_SOCKET.get(variable, "")):
        return _neighbour(other, variable) or "127.0.0.1"
    invited = invitation.find(for_nodes=variable == "PHI_HEARTBEATS", note=_warn_of_fallback)
    hosts = invited.addresses if invited else []
    return ",".join(_completed(host, "PHI_HEARTBEATS", variable) or host for host in hosts) or "127.0.0.1"


def _with_invitation(endpoint: Endpoint, insecure: bool, for_nodes: bool, node: str) -> Endpoint:
    """Other detectors on this machine need no keys, and a damaged invitation does not concern them."""
    needs_keys = endpoint.is_remote and not insecure
    try:
        invited = invitation.find(for_nodes, node)
    except ValueError:
        if needs_keys:
            raise
        return endpoint
    own = [_completed(host, "PHI_HEARTBEATS", name) for host in (invited.addresses if invited else []) for name in _DEFAULT_PORTS]
    if invited and (needs_keys or endpoint.address in own):
        return Endpoint(endpoint.address, invited.secret_key, invited.server_key, invited.purpose)
    return endpoint


def _without_own_key(names: Sequence[str], insecure: bool | None, for_nodes: bool, node: str) -> list[Endpoint]:
    if insecure is None:
        text = _variable("PHI_INSECURE").lower()
        insecure = _SWITCHES.get(text, text == "1")
    endpoints = [_with_invitation(Endpoint(name), insecure, for_nodes, node) for name in names]
    for endpoint in endpoints:
        if endpoint.is_remote and not insecure and not endpoint.secret_key:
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
