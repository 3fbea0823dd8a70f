"""Makes TCP repeat a lost packet at the pace of heartbeats. docs/reference/protocol.md#lossy-links has the reasons."""
import _socket
import contextlib
import socket
import struct
import sys

from .descriptors import borrowed_socket

_TCP_THIN_LINEAR_TIMEOUTS = 16  # linux/tcp.h
_TCP_RTO_MAX_MS = 44  # from Linux 6.15 on
_ROUND_TRIP = struct.Struct("=68xI")  # tcpi_rtt of struct tcp_info, in microseconds


def limit(interval: float, round_trip: float) -> float:
    """The longest wait before a packet is repeated, within the range that the kernel accepts. All times are seconds."""
    return min(max(interval, 3 * round_trip, 1.0), 120.0)


def pace(descriptor: int, interval: float) -> None:
    """For a connection of libzmq."""
    with contextlib.suppress(OSError), borrowed_socket(descriptor) as connection:
        pace_socket(connection, interval)


def pace_socket(connection: _socket.socket, interval: float) -> None:
    """Where the system lacks an option, the TCP connection works without it."""
    if sys.platform != "linux":
        return
    with contextlib.suppress(OSError):
        (microseconds,) = _ROUND_TRIP.unpack(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _ROUND_TRIP.size))
        connection.setsockopt(socket.IPPROTO_TCP, _TCP_THIN_LINEAR_TIMEOUTS, 1)
        connection.setsockopt(socket.IPPROTO_TCP, _TCP_RTO_MAX_MS, round(1000 * limit(interval, microseconds / 1e6)))
