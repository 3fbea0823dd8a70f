"""Bytes that are not UTF-8 do no harm in comments and in free text. In a name or a setting, they get a message with the remedy."""
import socket
import subprocess

import pytest
from served import HTTPDetector

SCENARIO = b"nodes 2 group=web every=1s  # B\xfcro\nrun 10s\n"


def phi(run, *arguments, given=b""):
    done = subprocess.run([run.phi, *arguments], cwd=run.folder, env=run.environment, input=given, capture_output=True, timeout=60, check=False)
    return done.returncode, done.stderr.decode()


@pytest.mark.parametrize(("command", "contents", "place"), [
    ("simulate file", SCENARIO + b"nodes 2 group=B\xfcro every=1s\n", "line 3"),
    ("probe --file file --check", b"# B\xfcro\n- {name: B\xfcro, url: 'tcp://127.0.0.1:1'}\n", "file:2"),
    ("detect --check-config --notify ntfy=file:file", b"http://127.0.0.1:1/B\xfcro\n", "ntfy"),
    ("join file", "phi1_token\n".encode("utf-16-le"), "not UTF-8"),
    ("status --control tcp://127.0.0.1:1 --key file --server-key file", ("a" * 40).encode("utf-16-le"), "file"),
])
def test_a_setting_in_another_encoding_is_refused(run, command, contents, place):
    (run.folder / "file").write_bytes(contents)
    status, errors = phi(run, *command.split())
    assert status in (2, 64) and place in errors and "save the file as UTF-8" in errors, errors


def test_a_comment_in_another_encoding_does_no_harm(run):
    (run.folder / "file").write_bytes(SCENARIO)
    assert phi(run, "simulate", "file")[0] == 0


@pytest.mark.parametrize("pattern", [r"^(\S+)", r"^(\w+)"])
def test_only_lines_with_a_name_in_utf8_are_heartbeats(run, pattern):
    detector = HTTPDetector(run)
    lines = b"B\xfcro up\nB\xe4ro up\n" + "Tür".encode() + b" 20 \xb0C\n"
    _, errors = phi(run, "beat", "--to", detector.at["heartbeats"], "--group=g", "--lines", "--pattern", pattern, given=lines)
    assert "convert the input to UTF-8" in errors
    assert "of 1 node" in errors and "ignored 2 lines" in errors, errors


@pytest.mark.parametrize("name", [b"B%FCro", b"B\xfcro"])
def test_a_name_in_a_url_must_be_utf8(run, name):
    detector = HTTPDetector(run)
    with socket.create_connection(detector.address.split(":"), timeout=60) as client:
        client.sendall(b"GET /heartbeat/g/" + name + b"?every=1h HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        assert client.recv(4096).startswith(b"HTTP/1.1 400")
    assert detector.get("nodes")["nodes"] == []


@pytest.mark.parametrize(("options", "variables", "status"), [(["--expect=g/Büro"], {}, 64), ([], {"PHI_NODES": "{g/Büro: {}}"}, 2)])
def test_a_name_in_an_option_or_a_variable_must_be_utf8(run, options, variables, status):
    for encoding, expected in ("utf-8", 0), ("latin-1", status):
        environment = run.environment | {name: value.encode(encoding) for name, value in variables.items()}
        words = [run.phi, "detect", "--check-config", *(option.encode(encoding) for option in options)]
        done = subprocess.run(words, cwd=run.folder, env=environment, capture_output=True, text=True, timeout=120, check=False)
        assert (done.returncode, "as UTF-8" in done.stderr) == (expected, bool(expected)), done.stderr
