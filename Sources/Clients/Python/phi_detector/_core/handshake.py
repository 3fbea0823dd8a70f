"""What a CURVE server must send first: https://rfc.zeromq.org/spec/23/ and https://rfc.zeromq.org/spec/26/.

The command WELCOME proves that the server has its secret key, and gives the client the key of the session. libzmq checks that proof, and
closes the connection if it is wrong. But it also accepts READY in the place of WELCOME, and then takes uninitialised memory as the key of
the session (`curve_client_t::process_handshake_command` in 4.3.4 and 4.3.5). So only the order needs a check, and that is in plain text.
"""
import enum

_GREETING_SIZE = 64
#: By position, the values of the greeting with which libzmq speaks ZMTP 3 or later. Older versions have other frames, and no keys.
_GREETING = {0: range(0xFF, 0x100), 9: range(0x7F, 0x80), 10: range(3, 0x100)}
#: The flags of a short command, the size of this one, and its name.
_WELCOME = b"\x04\xa8\x07WELCOME"
_END_OF_WELCOME = _GREETING_SIZE + 2 + _WELCOME[1]


class Fault(enum.Enum):
    #: The peer does not speak ZMTP 3.
    GREETING = enum.auto()
    #: Its first command is not WELCOME.
    NO_WELCOME = enum.auto()


class Opening:
    """Follows the first bytes from a server, in pieces of any size."""

    def __init__(self) -> None:
        self._start = b""
        self._count = 0

    @property
    def is_over(self) -> bool:
        """Whether the server has gone on after WELCOME, which it does when it has the client's last command of the handshake."""
        return self._count > _END_OF_WELCOME

    def check(self, data: bytes) -> Fault | None:
        """Call it before libzmq gets the data. After a fault, libzmq must get nothing more."""
        self._count += len(data)
        self._start += data[:_GREETING_SIZE + len(_WELCOME) - len(self._start)]
        if any(position < len(self._start) and self._start[position] not in values for position, values in _GREETING.items()):
            return Fault.GREETING
        return None if _WELCOME.startswith(self._start[_GREETING_SIZE:]) else Fault.NO_WELCOME
