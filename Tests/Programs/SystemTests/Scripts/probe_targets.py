"""An HTTP server whose paths behave as targets do, and one for TCP that answers every line with "pong".

Prints the ports of both. Paths: /ok, /status/503, /slow/0.5 (answers after that time), /hang, /endless (a body without end), /loop
(redirects to itself), /away (redirects to another host), /flap (fails every second time), /dying/5 (fails after as many answers).
"""
import http.server
import itertools
import socketserver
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


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 100


pages, echoes = Server(("127.0.0.1", 0), Answers), Server(("127.0.0.1", 0), Pong)
threading.Thread(target=echoes.serve_forever, daemon=True).start()
print(pages.server_address[1], echoes.server_address[1], flush=True)
pages.serve_forever()
