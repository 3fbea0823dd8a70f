"""Lets each user of libcurl connect to an HTTPS server, on a system whose certificate authorities are not at Debian's path."""
import json
import os
import re
import shutil
import ssl
import threading
from collections.abc import Sequence
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from harness import Program, free_port, until
from live import call

from packaged.wheel import Installation


def certificate(path: Path) -> Path:
    """One for this machine that is its own authority, with its key beside it."""
    call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={path.stem}",
         "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", path.with_suffix(".key"), "-out", path)
    return path


class Answer(BaseHTTPRequestHandler):
    server: "Server"

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.paths.add(self.path)
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_POST = do_GET

    def log_message(self, *_: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    """A request arrives only from a client that trusts its certificate."""

    def __init__(self, own: Path) -> None:
        super().__init__(("127.0.0.1", 0), Answer)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(own, own.with_suffix(".key"))
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.paths: set[str] = set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_: object) -> None:
        pass  # a client refused the certificate


def outcome(path: str, program: Program, server: Server) -> str:
    """Waits until the program has reached the server, or has said why it cannot, and ends it."""
    def found() -> str | None:
        complaints = (line for _, line in program.lines if re.search("certificate|ssl|TLS", line))
        return f"{path} arrived" if path in server.paths else next(complaints, None)

    line = str(until(f"the outcome of {path}", found, program))
    program.kill()
    return line


class Clients:
    def __init__(self, installation: Installation) -> None:
        self.installation, self.folder = installation, installation.folder
        self.own, self.other = certificate(self.folder / "own.pem"), certificate(self.folder / "other.pem")
        self.etc: Path = installation.system.folder / "etc" if installation.system else self.folder / "etc"

    def command(self, variables: Sequence[str], *arguments: str) -> list[str | Path]:
        command = self.installation.command(*variables, self.installation.phi, *arguments)
        if self.installation.system:
            return command
        return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/ssl && exec "$@"', self.etc / "ssl", *command]

    def start(self, variables: Sequence[str], port: int) -> dict[str, Program]:
        """A program for each user of libcurl, by the path that it requests."""
        url = f"https://127.0.0.1:{port}"
        check = {"httpGet": {"scheme": "HTTPS", "port": port, "path": "/probe", "verify": True}, "periodSeconds": 0.1, "timeoutSeconds": 60}
        (self.folder / "probes.yaml").write_text(json.dumps({"fixed": True, "targets": [{"node": "web", "livenessProbe": check}]}))
        (self.folder / "phi.yaml").write_text(json.dumps({"notify": [{"webhook": f"{url}/notification"}]}))
        commands = {
            "/notification": ["detect", f"--config={self.folder}/phi.yaml", "--test-notify"],
            "/version": ["watch", "--cluster=test", f"--etcd={url}", "--timeout=2m"],
            "/probe": ["probe", f"--file={self.folder}/probes.yaml", f"--to=tcp://127.0.0.1:{free_port()}"]}
        return {path: self.installation.run.start(*self.command(variables, *arguments)) for path, arguments in commands.items()}

    def expect(self, case: str, files: dict[str, Path], variables: Sequence[str] = (), refusal: str | None = None) -> None:
        """With only these files below /etc, all reach the server; or none does, and each says this."""
        for name in ("ssl", "pki"):
            shutil.rmtree(self.etc / name, ignore_errors=True)
        (self.etc / "ssl").mkdir(parents=True)
        for path, source in files.items():
            (self.etc / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, self.etc / path)
        with Server(self.own) as server:
            programs = self.start(variables, server.server_port)
            said = [outcome(path, program, server) for path, program in programs.items()]
            server.shutdown()
        is_right = server.paths >= set(programs) if refusal is None else not server.paths and all(refusal in line for line in said)
        self.installation.run.expect(is_right, f"{case}: {said}")
        print(f"  {case}: {len(server.paths & set(programs))} of {len(programs)} connect")


def check_certificates(installation: Installation) -> None:
    """It removes the certificates of a new system. On this machine, it hides them from its own processes only."""
    if os.geteuid() != 0:
        print("  skipped: hiding the certificates of this machine needs root")
        return
    clients = Clients(installation)
    paths = ["pki/tls/certs/ca-bundle.crt", "ssl/cert.pem"] if installation.system else []
    for path in [*paths, "ssl/ca-bundle.pem"]:
        clients.expect(f"/etc/{path}", {path: clients.own})
    clients.expect("no authorities", {}, refusal="install ca-certificates, or set SSL_CERT_FILE")
    clients.expect("SSL_CERT_FILE with another authority", {"ssl/cert.pem": clients.own}, [f"SSL_CERT_FILE={clients.other}"], "certificate")
    if installation.system:
        clients.expect("another authority", {"pki/tls/certs/ca-bundle.crt": clients.other}, refusal="certificate")
        for variable in ("SSL_CERT_FILE", "CURL_CA_BUNDLE"):
            clients.expect(variable, {"ssl/cert.pem": clients.other}, [f"{variable}={clients.own}"])
        # At last, since Debian's pip does not start without this file.
        clients.expect("Debian's path", {"ssl/certs/ca-certificates.crt": clients.own})
