"""A web server for hooks. It refuses the first requests, hangs on one, and then works. Prints each body that it accepts,
once for each Idempotency-Key.

    hook_receiver.py FAILURES
"""

import http.server
import sys
import time


class Receiver(http.server.BaseHTTPRequestHandler):
    failures = int(sys.argv[1])
    known = set()

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        Receiver.failures -= 1
        if Receiver.failures == 0:
            time.sleep(2)  # longer than the client waits
            return
        if Receiver.failures > 0:
            return self.answer(503)
        key = self.headers["Idempotency-Key"]
        if key not in self.known:
            self.known.add(key)
            print(body.decode().strip(), flush=True)
        self.answer(202)

    def answer(self, status):
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
print(f"ready http://127.0.0.1:{server.server_port}", file=sys.stderr, flush=True)
server.serve_forever()
