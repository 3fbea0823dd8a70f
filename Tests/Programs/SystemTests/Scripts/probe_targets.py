"""An HTTP server whose paths behave as targets do, one for TCP that answers every line with "pong", and a name server for zone.json.

Prints their ports. Paths: /ok, /status/503, /slow/0.5 (answers after that time), /hang, /endless (a body without end), /loop
(redirects to itself), /away (redirects to another host), /flap (fails every second time), /dying/5 (fails after as many answers),
/login/a%20b (needs the user me with the password s3/cret).
"""
import http.server
import itertools
import json
import socket
import socketserver
import struct
import threading
import time

requests = {}


class Answers(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        kind, _, value = self.path.strip("/").partition("/")
        count = requests[self.path] = requests.get(self.path, 0) + 1
        status, location = 200, None
        if kind == "status":
            status = int(value)
        elif kind in ("slow", "hang"):
            time.sleep(float(value or 60))
        elif kind == "loop":
            status, location = 302, "/loop"
        elif kind == "away":
            status, location = 302, "http://elsewhere.invalid/"
        elif kind == "login":
            status = 200 if (value, self.headers["Authorization"]) == ("a%20b", "Basic bWU6czMvY3JldA==") else 401
        elif kind == "flap" and count % 2 == 0 or kind == "dying" and count > int(value):
            status = 500
        try:
            self.send_response(status)
            if location:
                self.send_header("Location", location)
            self.end_headers()
            for _ in itertools.count() if kind == "endless" else ():
                self.wfile.write(b"x" * 4096)
        except OSError:
            pass  # the prober did not wait

    def log_message(self, *_):
        pass


class Pong(socketserver.StreamRequestHandler):
    def handle(self):
        while self.rfile.readline():
            self.wfile.write(b"pong\n")


class Names(socketserver.BaseRequestHandler):
    """zone.json maps names to an IPv4 address, or to the port and host of a service."""

    def handle(self):
        (query, server), end, labels = self.request, 12, []
        while query[end]:
            labels.append(query[end + 1:end + 1 + query[end]].decode().lower())
            end += 1 + query[end]
        with open("zone.json") as file:
            kind, value = query[end + 2], json.load(file).get(".".join(labels))
        data = b""
        if kind == 1 and isinstance(value, str):  # A
            data = socket.inet_aton(value)
        elif kind == 33 and isinstance(value, list):  # SRV
            data = struct.pack(">3H", 0, 0, value[0]) + b"".join(bytes([len(part)]) + part.encode() for part in value[1].split(".")) + b"\0"
        record = b"\xc0\x0c" + struct.pack(">HHIH", kind, 1, 1, len(data)) + data if data else b""
        head = query[:2] + struct.pack(">5H", 0x8180 if value else 0x8183, 1, bool(data), 0, 0)
        server.sendto(head + query[12:end + 5] + record, self.client_address)


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 100


pages, echoes = Server(("127.0.0.1", 0), Answers), Server(("127.0.0.1", 0), Pong)
names = socketserver.UDPServer(("127.0.0.1", 0), Names)
for other in echoes, names:
    threading.Thread(target=other.serve_forever, daemon=True).start()
print(pages.server_address[1], echoes.server_address[1], names.server_address[1], flush=True)
pages.serve_forever()
