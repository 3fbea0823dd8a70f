"""For the self-test: `planted_phi.py PHI ARGUMENTS` is that program without an option, a variable, a JSON key, a metric, and a route."""
import contextlib
import json
import os
import re
import socket
import socketserver
import subprocess
import sys
import threading

OPTION, KEY, METRIC, ROUTE = "retention", "mistake_rate_per_second", "phi_holds", "/api/v1/policies"
VARIABLE = "PHI_ROLES"
# It lacks these too, which the manual does not show.
HIDDEN_COMMAND, UNDOCUMENTED_KEY = "guard-job", "undefined_deadlines"
# What it puts before these names in its output.
REMOVED = "removed-"


def proxy(address: str) -> str:
    """Serves what the address serves, and returns its own."""
    host, _, port = address.rpartition(":")

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            head = b""
            while (line := self.rfile.readline()).strip():
                head += line
            length = re.search(rb"content-length: (\d+)", head, re.IGNORECASE)
            request = head.replace(ROUTE.encode(), b"/api/v1/removed") + b"\r\n" + self.rfile.read(int(length[1]) if length else 0)
            with contextlib.suppress(OSError), socket.create_connection((host, int(port))) as server, server.makefile("rb") as answer:
                server.sendall(request)
                for line in answer:
                    # Of the same length, which the header states.
                    self.wfile.write(line.replace(METRIC.encode(), METRIC.upper().encode()))

    server = socketserver.ThreadingTCPServer((host, 0), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"{host}:{server.server_address[1]}"


def detect(command: list[str]) -> int:
    """This process becomes the detector. A child serves the proxy, names it in the line `ready`, and ends with the log."""
    reading, writing = os.pipe()
    if os.fork():
        os.dup2(writing, sys.stderr.fileno())
        os.execv(command[0], command)
    os.close(writing)
    with open(reading) as log:
        for fields in map(json.loads, log):
            if fields["message"] == "ready":
                fields["http"] = proxy(fields["http"].removeprefix("http://").rstrip("/"))
            print(json.dumps(fields, separators=(",", ":")), file=sys.stderr, flush=True)
    return 0


def main(command: list[str]) -> int:
    os.environ.pop(VARIABLE, None)
    if "--http=127.0.0.1:*" in command:
        return detect(command)
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    print(re.sub(f'"({OPTION}|{KEY}|{HIDDEN_COMMAND}|{UNDOCUMENTED_KEY})"', rf'"{REMOVED}\1"', done.stdout), end="")
    return done.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
