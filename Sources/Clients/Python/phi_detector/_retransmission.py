"""Makes TCP repeat a lost packet at the pace of heartbeats. docs/reference/protocol.md#lossy-links has the reasons."""
import contextlib
import os
import socket
import struct
import sys

_TCP_THIN_LINEAR_TIMEOUTS = 16  # linux/tcp.h
_TCP_RTO_MAX_MS = 44  # from Linux 6.15 on
_ROUND_TRIP = struct.Struct("=68xI")  # tcpi_rtt of struct tcp_info, in microseconds


def limit(interval: float, round_trip: float) -> float:
    """The longest wait before a packet is repeated, within the range that the kernel accepts. All times are seconds."""
    return min(max(interval, 3 * round_trip, 1.0), 120.0)


def pace(descriptor: int, port: int, interval: float) -> None:
    """Does nothing unless the descriptor is a TCP connection to this port: it may have closed, and its number may be in use again.

    Where the system lacks an option, the connection works without it.
    """
    if sys.platform != "linux":
        return
    with contextlib.suppress(OSError):
        copy = os.dup(descriptor)
        try:
            # Saying that it does not block keeps the module from changing that for the descriptor of libzmq.
            connection = socket.socket(socket.AF_INET6, socket.SOCK_STREAM | socket.SOCK_NONBLOCK, 0, copy)
        except OSError:
            os.close(copy)
            raise
        with connection:
            if connection.getpeername()[1:2] != (port,):
                return
            (microseconds,) = _ROUND_TRIP.unpack(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _ROUND_TRIP.size))
            connection.setsockopt(socket.IPPROTO_TCP, _TCP_THIN_LINEAR_TIMEOUTS, 1)
            connection.setsockopt(socket.IPPROTO_TCP, _TCP_RTO_MAX_MS, round(1000 * limit(interval, microseconds / 1e6)))
