"""A stand-in for the part of GitHub's API that tools/draft uses. GitHub's real program gh talks to it through a Unix socket."""
import contextlib
import http.server
import json
import socketserver
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

REPOSITORY = "owner/phi"
API = f"https://api.github.com/repos/{REPOSITORY}/releases/1"


class GitHub(socketserver.ThreadingUnixStreamServer):
    """One repository that has the tag, and at most one release."""

    def __init__(self, socket: Path) -> None:
        super().__init__(str(socket), Request)
        self.release: dict[str, Any] = {}
        self.assets: dict[str, bytes] = {}


class Request(http.server.BaseHTTPRequestHandler):
    server: GitHub

    def log_message(self, *_: Any) -> None:
        pass

    def answer(self, value: object, status: int = 200) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def release(self) -> dict[str, Any]:
        assets = [{"name": name, "url": f"{API}/assets/{name}"} for name in self.server.assets]
        return {**self.server.release, "id": 1, "url": API, "upload_url": f"{API}/assets{{?name,label}}", "assets": assets}

    def do_GET(self) -> None:
        release = self.server.release
        if self.path.endswith("/releases/1") or release and not release["draft"] and "/releases/tags/" in self.path:
            self.answer(self.release())
        elif urllib.parse.urlsplit(self.path).path.endswith("/releases"):
            self.answer([self.release()] if release else [])
        else:
            self.answer({"message": "Not Found"}, 404)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        url = urllib.parse.urlsplit(self.path)
        if url.path.endswith("/graphql") and b"ref(" in body:
            self.answer({"data": {"repository": {"ref": {"id": "tag"}}}})
        elif url.path.endswith("/graphql"):
            release = {"databaseId": 1, "isDraft": self.server.release["draft"]} if self.server.release else None
            self.answer({"data": {"repository": {"release": release}}})
        elif url.path.endswith("/assets"):
            [name] = urllib.parse.parse_qs(url.query)["name"]
            is_new = self.server.assets.setdefault(name, body) is body
            self.answer({"name": name}, 201 if is_new else 422)
        else:
            self.server.release = json.loads(body)
            self.answer(self.release(), 201)

    def do_DELETE(self) -> None:
        del self.server.assets[self.path.rpartition("/")[2]]
        self.answer({})


@contextlib.contextmanager
def serving(folder: Path, folder_for_gh: str) -> Iterator[GitHub]:
    """gh sends all its requests to the stand-in if GH_CONFIG_DIR is `folder_for_gh`, the path under which it sees `folder`."""
    (folder / "config.yml").write_text(f"http_unix_socket: {folder_for_gh}/api\n")
    (folder / "api").unlink(missing_ok=True)
    with GitHub(folder / "api") as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
