"""Answers each HTTP request with status 200. Its address is a label of its heartbeats.

    python3 backend.py backend-1
"""
import http.server
import sys

import phi_detector as phi


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
with phi.heartbeat("backends", sys.argv[1], labels={"address": f"127.0.0.1:{server.server_port}"}):
    server.serve_forever()
