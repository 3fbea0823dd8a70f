"""Forwards TCP connections to HOST:PORT, and closes them on request. Prints the endpoint that it listens at.

    proxy.py tcp://HOST:PORT SECONDS

SIGUSR1 resets every connection, as a firewall does that lost its state. SIGUSR2 restarts the proxy: it closes every
connection and refuses new ones for SECONDS. After each it prints how many connections it closed.
"""

import asyncio
import signal
import socket
import struct
import sys

CLOSE_WITH_RESET = struct.pack("ii", 1, 0)  # for SO_LINGER
host, port = sys.argv[1].removeprefix("tcp://").split(":")
down = float(sys.argv[2])
connections = set()  # one for each side of each forwarded connection


async def forward(source, target):
    try:
        while data := await source.read(65536):
            target.write(data)
            await target.drain()
    except OSError:
        pass
    target.close()


async def accept(reader, writer):
    try:
        detector_reader, detector_writer = await asyncio.open_connection(host, port)
    except OSError:
        writer.close()
        return
    sides = {writer, detector_writer}
    connections.update(sides)
    await asyncio.gather(forward(reader, detector_writer), forward(detector_reader, writer))
    connections.difference_update(sides)


def close_all(with_reset):
    for side in connections:
        if with_reset:
            side.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, CLOSE_WITH_RESET)
        side.transport.abort()
    print("closed", len(connections) // 2, flush=True)


async def main():
    # A bound socket that never listens keeps the port while the proxy is down.
    reserved = socket.socket()
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reserved.bind(("127.0.0.1", 0))
    address = reserved.getsockname()
    restart = asyncio.Event()
    loop = asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGUSR1, close_all, True)
    loop.add_signal_handler(signal.SIGUSR2, restart.set)
    server = await asyncio.start_server(accept, *address)
    print(f"tcp://{address[0]}:{address[1]}", flush=True)
    while True:  # until the test ends it
        await restart.wait()
        restart.clear()
        server.close()
        close_all(False)
        await asyncio.sleep(down)
        server = await asyncio.start_server(accept, *address)


asyncio.run(main())
