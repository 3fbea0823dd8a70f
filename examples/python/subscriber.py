#!/usr/bin/env python3
"""Prints the events of a detector, one JSON object per line: each event once, in order, none missing.

    apt-get install python3-zmq
    python3 examples/python/subscriber.py tcp://127.0.0.1:7711 tcp://127.0.0.1:7712               # all events
    python3 examples/python/subscriber.py tcp://127.0.0.1:7711 tcp://127.0.0.1:7712 suspect edge  # one level and group

The first lines are the current state: the last event of each node. ZeroMQ drops events if a subscriber is slow or its
connection breaks. The numbers of later events and beacons reveal that, and the subscriber requests what is missing.
"""

import itertools
import json
import os
import signal
import sys
from pathlib import Path

import zmq


def note(text):
    print(text, file=sys.stderr, flush=True)


def use_keys(socket):
    """Encrypts and authenticates, if PHI_KEY and PHI_SERVER_KEY name files of 'phi keygen'."""
    def read(variable):
        return Path(os.environ[variable]).read_bytes().split()[-1]

    if os.environ.get("PHI_KEY"):
        socket.curve_secretkey = read("PHI_KEY")
        socket.curve_publickey = zmq.curve_public(read("PHI_KEY"))
        socket.curve_serverkey = read("PHI_SERVER_KEY")


def connect(context, kind, endpoint):
    socket = context.socket(kind)
    socket.linger = 0
    socket.ipv6 = "[" in endpoint
    socket.connect_timeout = 2000  # ms; by default, an attempt can take minutes
    if kind == zmq.DEALER:
        socket.immediate = True  # no request is queued for a detector that is gone
        socket.heartbeat_ivl = 5000  # ms; replaces a connection whose other end is gone
    use_keys(socket)
    socket.connect(endpoint)
    return socket


class Subscriber:
    def __init__(self, events, control, level=None, group=None):
        context = zmq.Context()
        self.feed = connect(context, zmq.SUB, events)
        self.control = connect(context, zmq.DEALER, control)
        self.events, self.level = events, level
        self.prefix = "e1/" + "".join(f"{part}/" for part in (level, group) if part)
        for topic in (self.prefix, "b1/"):  # events, and a beacon each second
            self.feed.subscribe(topic)
        self.ids = itertools.count(1)
        self.epoch = None  # identifies the detector's event log
        self.through = 0  # number of the last event that was printed, or does not match the filter

    def run(self):
        while True:
            message = self.receive()
            epoch, sequence, is_beacon = message["epoch"], message["sequence"], message["kind"] == "beacon"
            if epoch != self.epoch:  # the first message, or the detector has begun another log
                self.fetch(epoch, since=0)
                if epoch == self.epoch:
                    note(f"up to date at event {self.through} of epoch {epoch}")
                else:
                    note("the answers come from another detector than the events: check both endpoints")
            elif not is_beacon and sequence == self.through + 1:
                self.print(message)
                self.through = sequence
            elif is_beacon and self.newest(message) <= self.through <= sequence:
                self.through = sequence  # the events in between do not match the filter
            elif is_beacon or sequence > self.through:
                self.fetch(epoch, self.through)

    def newest(self, beacon):
        """Number of the last event at the wanted level."""
        if not self.level:
            return beacon["sequence"]
        if self.level not in beacon["levels"]:
            sys.exit(f"the detector has no level '{self.level}': expected one of {', '.join(beacon['levels'])}")
        return beacon["levels"][self.level]["sequence"]

    def receive(self):
        """Waits for the next event or beacon."""
        for seconds in itertools.count(1):
            if self.feed.poll(1000):  # ms
                return json.loads(self.feed.recv_multipart()[-1])
            if seconds % 5 == 0:
                note("no beacon for 5 s: the detector is down or cannot be reached")
                self.feed.disconnect(self.events)  # the connection may be dead without any sign of it
                self.feed.connect(self.events)

    def fetch(self, epoch, since):
        """Prints all events after `since`. Events that arrive in the meantime wait in the queue of the feed."""
        select, more = "events" if self.epoch else "snapshot", True
        while more:
            reply = self.ask(do=select, epoch=epoch, since=since, prefix=self.prefix)
            answer, error = reply.get("ok"), reply.get("error")
            if error and error["code"] != "gone":
                return  # the detector has begun another log, and its next beacon says which
            if error or answer["through"] < since:  # the log lost its first or last events
                note(f"the detector no longer has all events after event {since}: the current state follows")
                select, since = "snapshot", since if error else 0
                continue
            for event in answer["events"]:
                self.print(event)
            self.epoch, self.through = epoch, answer["through"]
            since, more = answer["through"], answer["more"]

    def ask(self, **request):
        """Sends a request until it is answered."""
        number = next(self.ids)
        for attempt in itertools.count(1):
            if self.control.poll(1000, zmq.POLLOUT):  # it is connected
                self.control.send_json({"id": number, **request})
            while self.control.poll(1000):
                reply = self.control.recv_json()
                if reply["id"] == number:  # otherwise it is a second answer to an earlier request
                    return reply
            if attempt % 5 == 0:
                note("no answer to requests: the detector is down or cannot be reached")

    def print(self, event):
        print(json.dumps(event, ensure_ascii=False, separators=(",", ":")), flush=True)


if __name__ == "__main__":
    if not 3 <= len(sys.argv) <= 5:
        sys.exit(__doc__)
    for number in (signal.SIGINT, signal.SIGPIPE):  # end without a traceback
        signal.signal(number, signal.SIG_DFL)
    Subscriber(*sys.argv[1:]).run()
