"""Web servers on loopback, and a detector that probes them."""
import contextlib
import http.server
import json
import signal
import socket
import ssl
import threading

from harness import Detector, free_port, until
from programs import check, is_about_speed


class Site(http.server.ThreadingHTTPServer):
    """`answer(request)` returns the status, the headers as pairs, and the body. A body that is no `bytes` is an iterator of pieces."""

    request_queue_size = 256

    def __init__(self, run, answer, address="127.0.0.1", is_secure=False, port=None):
        self.address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        super().__init__((address, port or free_port()), Request)
        self.answer = answer
        self.port = self.server_address[1]
        self.url = f"{'https' if is_secure else 'http'}://{address}:{self.port}"
        if is_secure:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate(run), run.folder / "site.key")
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        run.callback(self.server_close)
        run.callback(self.shutdown)

    def server_bind(self):
        """The original would ask DNS for the server's name."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)


class Request(http.server.BaseHTTPRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()

    def do_GET(self):
        status, headers, body = self.server.answer(self)
        self.send_response(status)
        for name, value in headers:
            self.send_header(name, value)
        if isinstance(body, bytes):
            self.send_header("Content-Length", len(body))
            body = [body]
        self.end_headers()
        for piece in body:
            self.wfile.write(piece)

    def log_message(self, *_):
        pass


def certificate(run):
    """The path of a self-signed certificate for 127.0.0.1 and 127.0.0.2."""
    path = run.folder / "site.crt"
    if not path.exists():
        check("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=site",
              "-addext", "subjectAltName=IP:127.0.0.1,IP:127.0.0.2", "-keyout", run.folder / "site.key", "-out", path)
    return path


class ProbingDetector(Detector):
    """A detector with its own configuration file, whose alerts go to a file. It suspects a target only if probes fail, and never for silence."""

    def __init__(self, run, targets, *options, name="detector", **settings):
        self.file = run.folder / f"{name}.yaml"
        self.write(targets)
        super().__init__(run, f"--config={self.file}", *options, name=name, **settings)

    def write(self, targets):
        settings = {"levels": {"suspect": "timeout=1h"}, "incidents": {"after": "200ms"}, "notify": [{"exec": "cat >> alerts; echo >> alerts"}],
                    "probe": targets}
        self.file.write_text(json.dumps(settings, ensure_ascii=False))

    def reload(self):
        """Returns whether the detector has accepted its file."""
        def endings():
            return [line for _, line in self.program.lines if "configuration reloaded" in line or "configuration not reloaded" in line]

        count = len(endings())
        self.program.send_signal(signal.SIGHUP)
        return "not reloaded" not in until("the end of the reload", lambda: endings()[count:], self.program)[0]

    def status(self):
        return json.loads(self.phi("status", "--all", "--json"))

    def warnings(self):
        return "\n".join(self.status()["warnings"])

    def explain(self, node):
        return json.loads(self.phi("explain", node, "--json", statuses=(0, 1, 2)) or "{}")

    def verdicts(self, count):
        """Waits until so many nodes are trusted or suspected. Returns by name whether they are trusted."""
        def decided():
            states = {node["node"]: node["state"] for node in self.status()["nodes"] if node["state"] in ("trusted", "suspected")}
            return len(states) == count and {name: state == "trusted" for name, state in states.items()}

        return until("a verdict on each target", decided, self.program)

    def alerts(self):
        """The incidents in all messages so far."""
        file = self.run.folder / "alerts"
        lines = file.read_text().split("\n")[:-1] if file.exists() else []
        incidents = [json.loads(line)["data"] for line in lines if line]
        return [incident for incident in incidents if not is_about_speed(incident)]
