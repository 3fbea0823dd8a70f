"""libzmq gets a whole first command only if it is WELCOME, and it always gets the opening of a true server."""
import random

import pytest
from phi_detector._core.handshake import Opening


def greeting(rng):
    return b"\xff" + rng.randbytes(8) + b"\x7f\3" + bytes([rng.randrange(2)]) + b"CURVE".ljust(20, b"\0") + bytes([rng.randrange(2)]) + bytes(31)


def frame(body, flags=4):
    return bytes([flags]) + len(body).to_bytes(8 if flags & 2 else 1, "big") + body


def passed(stream, rng):
    """What reaches libzmq if the stream arrives in random pieces."""
    opening, position = Opening(), 0
    while position < len(stream):
        piece = stream[position:position + rng.choice([1, 1, 2, 9, 64, 70, 1000])]
        if opening.check(piece):
            break
        position += len(piece)
    return stream[:position]


def first_frame(stream):
    """As ZMTP 3 reads it; None until it is whole."""
    if len(stream) < 66:
        return None
    start = 73 if stream[64] & 2 else 66
    end = start + int.from_bytes(stream[65:start], "big")
    return stream[start:end] if len(stream) >= end else None


@pytest.mark.parametrize("seed", range(10))
def test_a_true_server_passes_whole(seed):
    rng = random.Random(seed)
    for _ in range(50):
        stream = greeting(rng) + frame(b"\7WELCOME" + rng.randbytes(160)) + frame(b"\5READY" + rng.randbytes(50)) + rng.randbytes(300)
        assert passed(stream, rng) == stream


@pytest.mark.parametrize("seed", range(10))
def test_nothing_else_gives_libzmq_a_first_frame_or_an_older_protocol(seed):
    rng = random.Random(seed)
    for _ in range(300):
        names = [b"\5READY", b"\7WELCOME", b"\5ERROR", b"\7MESSAGE", b"\5READY\4\xa8\7WELCOME", b""]
        commands = [frame(rng.choice(names).ljust(rng.choice([0, 30, 168]), b"x"), rng.choice([4, 4, 4, 0, 5, 6])) for _ in range(3)]
        stream = bytearray(greeting(rng) + b"".join(commands))
        for _ in range(rng.randrange(3)):
            stream[rng.choice([0, 9, 10, rng.randrange(70)])] = rng.choice([0, 1, 2, 0x7E, rng.randrange(256)])
        seen = passed(bytes(stream), rng)
        if len(seen) > 10:
            assert seen[0] == 0xFF and seen[9] & 1 and seen[10] >= 3, seen
        assert (command := first_frame(seen)) is None or command.startswith(b"\7WELCOME"), seen
