"""tools/draft attaches each file of each build once, with one list of checksums, and only ever to a draft.

GitHub's real program gh talks to a stand-in for GitHub's API, through a Unix socket.
"""
import hashlib
import http.server
import io
import json
import os
import shutil
import socketserver
import subprocess
import tarfile
import threading
import urllib.parse

import pytest
from programs import ROOT, need

CHANGELOG = "# Changes\n\n## 1.2.3\n\n- [A page](docs/a.md#b), [below](#old), [a site](https://example.org).\n\n## 1.2.2\n\n- Old.\n"
API = "https://api.github.com/repos/owner/phi/releases/1"


class GitHub(http.server.BaseHTTPRequestHandler):
    """One repository that has the tag, and at most one release."""

    def log_message(self, *_):
        pass

    def answer(self, value, status=200):
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def release(self):
        assets = [{"name": name, "url": f"{API}/assets/{name}"} for name in self.server.assets]
        return {**self.server.release, "id": 1, "url": API, "upload_url": f"{API}/assets{{?name,label}}", "assets": assets}

    def do_GET(self):
        release = self.server.release
        if self.path.endswith("/releases/1") or release and not release["draft"] and "/releases/tags/" in self.path:
            self.answer(self.release())
        elif urllib.parse.urlsplit(self.path).path.endswith("/releases"):
            self.answer([self.release()] if release else [])
        else:
            self.answer({"message": "Not Found"}, 404)

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        url = urllib.parse.urlsplit(self.path)
        if url.path.endswith("/graphql") and b"ref(" in body:
            self.answer({"data": {"repository": {"ref": {"id": "tag"}}}})
        elif url.path.endswith("/graphql"):
            release = self.server.release and {"databaseId": 1, "isDraft": self.server.release["draft"]}
            self.answer({"data": {"repository": {"release": release}}})
        elif url.path.endswith("/assets"):
            [name] = urllib.parse.parse_qs(url.query)["name"]
            is_new = self.server.assets.setdefault(name, body) is body
            self.answer({"name": name}, 201 if is_new else 422)
        else:
            self.server.release = json.loads(body)
            self.answer(self.release(), 201)

    def do_DELETE(self):
        del self.server.assets[self.path.rpartition("/")[2]]
        self.answer({})


@pytest.fixture
def github(tmp_path):
    need("gh")
    (tmp_path / "tools").mkdir()
    shutil.copy(ROOT / "tools/draft", tmp_path / "tools")
    (tmp_path / "CHANGELOG.md").write_text(CHANGELOG)
    (tmp_path / "config.yml").write_text(f"http_unix_socket: {tmp_path}/api\n")
    with socketserver.ThreadingUnixStreamServer(str(tmp_path / "api"), GitHub) as server:
        server.release = None
        server.assets = {}
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def archive_of(content, has_file):
    stream, entry = io.BytesIO(), tarfile.TarInfo("library.dsc")
    entry.size = len(content)
    with tarfile.open(fileobj=stream, mode="w") as archive:
        if has_file:
            archive.addfile(entry, io.BytesIO(content))
    return stream.getvalue()


def build(folder, architecture, version="1.2.3", attempt=1, without="", has_sources=True):
    names = [f"phi_{version}_{architecture}.deb", f"phi_detector-{version}-py3-none-any.whl",
             f"phi_detector-{version}-{architecture}.whl", f"phi_detector-{version}-{architecture}-sources.tar"]
    dist = folder / architecture
    dist.mkdir(exist_ok=True)
    lines = []
    for name in names:
        if not without or not name.endswith(without):
            content = f"{name} from attempt {attempt} on {architecture}".encode()
            (dist / name).write_bytes(archive_of(content, has_sources) if name.endswith(".tar") else content)
            lines.append(f"{hashlib.sha256((dist / name).read_bytes()).hexdigest()}  {name}\n")
    (dist / "SHA256SUMS").write_text("".join(lines))
    return dist


def attach(folder, *builds, tag="v1.2.3"):
    settings = {"PATH": os.environ["PATH"], "HOME": str(folder), "GH_CONFIG_DIR": str(folder), "GH_TOKEN": "token",
                "GH_REPO": "owner/phi", "GH_NO_UPDATE_NOTIFIER": "1"}
    return subprocess.run([folder / "tools/draft", "attach", tag, *builds], env=settings, cwd=folder, capture_output=True, text=True,
                          timeout=60, check=False)


def test_a_draft_has_all_files_and_their_checksums_also_after_a_second_run(github, tmp_path):
    for attempt in (1, 2):
        done = attach(tmp_path, *(build(tmp_path, architecture, attempt=attempt) for architecture in ("amd64", "arm64")))
        assert done.returncode == 0, done.stderr
        assert github.release["draft"] and github.release["tag_name"] == "v1.2.3"
        files = {name: content for name, content in github.assets.items() if name != "SHA256SUMS"}
        assert len(files) == 7 and all(f"attempt {attempt}".encode() in content for content in files.values())
        listed = github.assets["SHA256SUMS"].decode().splitlines()
        assert sorted(listed) == sorted(f"{hashlib.sha256(content).hexdigest()}  {name}" for name, content in files.items())
    assert github.release["body"] == (
        "- [A page](../../blob/v1.2.3/docs/a.md#b), [below](../../blob/v1.2.3/CHANGELOG.md#old), [a site](https://example.org).\n")


def test_a_published_release_stays_as_it_is(github, tmp_path):
    github.release = {"tag_name": "v1.2.3", "draft": False}
    done = attach(tmp_path, build(tmp_path, "amd64"))
    assert done.returncode == 1 and "is published" in done.stderr and not github.assets


@pytest.mark.parametrize("fault", ["begins with", "checksum", "version", "sources", "two builds", "SHA256SUMS"])
def test_a_wrong_build_makes_no_release(github, tmp_path, fault):
    dist = build(tmp_path, "amd64", version="1.2.30" if fault == "version" else "1.2.3", without=".tar" if fault == "sources" else "")
    if fault == "checksum":
        next(dist.glob("*.deb")).write_text("damaged")
    if fault == "SHA256SUMS":
        (dist / "SHA256SUMS").unlink()
    done = attach(tmp_path, *[dist] * (2 if fault == "two builds" else 1), tag="v1.2.4" if fault == "begins with" else "v1.2.3")
    assert done.returncode == 1 and fault in done.stderr.replace(str(tmp_path), "")
    assert github.release is None


def test_an_empty_archive_of_sources_makes_no_release(github, tmp_path):
    done = attach(tmp_path, build(tmp_path, "amd64", has_sources=False))
    assert done.returncode == 1 and "lacks the sources" in done.stderr
    assert github.release is None
