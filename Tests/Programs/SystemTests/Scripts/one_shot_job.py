"""A job that a timer starts: connects, sends one heartbeat, and closes the connection, once per interval.

    one_shot_job.py ENDPOINT GROUP NODE SECONDS [restarts]

With "restarts", each run is a new incarnation, as with separate processes. Otherwise the sequence continues.
"""

import pathlib
import sys
import time

import zmq

sys.path.append(str(pathlib.Path(__file__).resolve().parents[4] / "examples/python"))
sys.dont_write_bytecode = True
import bare_node

endpoint, group, name, interval, *restarts = sys.argv[1:]
interval = float(interval)
context = zmq.Context()
start, incarnation, run = time.monotonic(), int(time.time()), 0
while True:
    socket = context.socket(zmq.XPUB)
    socket.connect(endpoint)
    socket.recv()  # the detector's subscription: without it the heartbeat would be dropped
    numbers = (incarnation + run, 0) if restarts else (incarnation, run)
    socket.send(bare_node.heartbeat(group, name, interval, *numbers, time.monotonic_ns()))
    socket.close(linger=1000)  # milliseconds for the heartbeat to leave
    run += 1
    time.sleep(max(0, start + run * interval - time.monotonic()))
