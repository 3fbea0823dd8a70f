"""Short system calls that keep the interpreter's lock.

Python gives the lock up around each system call, even if the call cannot wait. If the program then holds the lock for a second, that call
takes a second. In a Python without ctypes, these functions make the ordinary calls.
"""
import _socket
import os
import struct
import sys

from .waiting import Writable, milliseconds, wait_for_input

_FLAGS = _socket.MSG_DONTWAIT
_NO_SIGNAL = getattr(_socket, "MSG_NOSIGNAL", 0)
_POLLED = struct.Struct("ihh")  # struct pollfd
_POLLIN, _POLLOUT = 1, 4  # poll.h; gevent and eventlet may remove them from the module select

try:
    import ctypes

    _libc: "ctypes.PyDLL | None" = ctypes.PyDLL(None, use_errno=True)
except (ImportError, OSError):
    _libc = None

if _libc and not all(hasattr(_libc, name) for name in ("recv", "send", "poll", "open", "close")):
    _libc = None
if _libc:
    _libc.recv.argtypes = _libc.send.argtypes = [ctypes.c_int, ctypes.c_char_p, ctypes.c_size_t, ctypes.c_int]
    _libc.recv.restype = _libc.send.restype = ctypes.c_ssize_t
    _libc.poll.argtypes = [ctypes.c_char_p, ctypes.c_ulong if sys.platform == "linux" else ctypes.c_uint, ctypes.c_int]


def receive(socket: _socket.socket, size: int) -> bytes:
    """As `recv` of a socket that does not block."""
    if not _libc:
        return socket.recv(size, _FLAGS)
    buffer = ctypes.create_string_buffer(size)
    count = _checked(_libc.recv(socket.fileno(), buffer, size, _FLAGS))
    return bytes(memoryview(buffer)[:count])


def send(socket: _socket.socket, data: bytes) -> int:
    """As `send` of a socket that does not block."""
    if not _libc:
        return socket.send(data, _FLAGS | _NO_SIGNAL)
    return _checked(_libc.send(socket.fileno(), data, len(data), _FLAGS | _NO_SIGNAL))


def is_ready(descriptor: int, seconds: float = 0) -> bool:
    """Whether it has an error, or can be read, or written if it is `Writable`. A wait stops the whole program."""
    if not _libc:
        return bool(wait_for_input([descriptor], seconds))
    polled = _POLLED.pack(descriptor, _POLLOUT if isinstance(descriptor, Writable) else _POLLIN, 0)
    return bool(_libc.poll(ctypes.create_string_buffer(polled), 1, milliseconds(seconds)) > 0)


def open_null() -> int:
    """A new descriptor, for `close`."""
    if not _libc:
        return os.open(os.devnull, os.O_RDONLY)
    return _checked(_libc.open(os.fsencode(os.devnull), os.O_RDONLY | os.O_CLOEXEC))


def close(descriptor: int) -> None:
    if _libc:
        _libc.close(descriptor)
    else:
        os.close(descriptor)


def _checked(result: int) -> int:
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return result
