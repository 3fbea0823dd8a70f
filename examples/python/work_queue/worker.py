"""Squares the numbers that the coordinator sends. Its address is a label of its heartbeats.

    python3 worker.py worker-1 0.05    # its name, and the seconds that a task takes
"""
import sys
import time

import phi_detector as phi
import zmq

name = sys.argv[1]
seconds = float(sys.argv[2])
socket = zmq.Context().socket(zmq.REP)
port = socket.bind_to_random_port("tcp://127.0.0.1")

with phi.heartbeat("workers", name, labels={"address": f"tcp://127.0.0.1:{port}"}):
    while True:
        number = int(socket.recv_string())
        print(f"working on {number}", flush=True)
        time.sleep(seconds)
        socket.send_string(str(number * number))
