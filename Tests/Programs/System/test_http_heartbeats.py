"""Heartbeats by HTTP at a real detector: connections, invitations, and a cluster."""
import http.client
import json
import socket
import subprocess

import pytest
from etcd import Etcd
from harness import until
from programs import ROOT, InvitingDetector, need
from served import HTTPDetector

CALL = b"GET /heartbeat/shop/web?every=1h HTTP/1.1\r\nHost: localhost\r\n\r\n"


def connect(detector):
    return detector.run.enter_context(socket.create_connection(detector.address.split(":"), timeout=60))


def answer(client, method="GET"):
    response = http.client.HTTPResponse(client, method=method)
    response.begin()
    return response.status, response.read().decode()


def rest(client):
    """What arrives until the server closes the connection."""
    return b"".join(iter(lambda: client.recv(4096), b""))


def node(detector, name="shop/web"):
    return detector.get("node", node=name)["node"]


def test_a_connection_carries_heartbeats_and_then_one_other_request(run):
    detector = HTTPDetector(run)
    client = connect(detector)
    for method, body in [("GET", b""), ("HEAD", b""), ("POST", b"x" * 100_000), ("POST", b"{}")]:
        client.sendall(f"{method} /heartbeat/shop/web?every=1h HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
        assert answer(client, method) == (200, "" if method == "HEAD" else "OK\n")
    client.sendall(b"POST /heartbeat/shop/web/fail HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\ndisk full")
    assert answer(client) == (200, "OK\n")
    client.sendall(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
    assert answer(client) == (200, "ok\n") and rest(client) == b""
    until("the reason", lambda: '"failure":"disk full"' in detector.phi("history", "--json"))
    assert detector.get("status")["heartbeats"]["fresh"] == 4


@pytest.mark.parametrize("request_bytes", [
    CALL.replace(b"1.1", b"1.0"),
    CALL.replace(b"Host", b"Connection: Close\r\nHost"),
    CALL.replace(b"Host", b"Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AA\r\nHost"),
])
def test_a_connection_that_cannot_go_on_is_answered_and_closed(run, request_bytes):
    detector = HTTPDetector(run)
    for _ in ("the first call, which waits for the detector", "a later one"):
        client = connect(detector)
        client.sendall(request_bytes)
        assert answer(client) == (200, "OK\n") and rest(client) == b""


def test_a_client_that_has_closed_its_half_gets_its_answer(run):
    detector = HTTPDetector(run)
    for _ in range(2):
        client = connect(detector)
        client.sendall(CALL)
        client.shutdown(socket.SHUT_WR)
        assert rest(client).endswith(b"\r\n\r\nOK\n")


def test_a_refused_call_says_why_and_has_no_effect(run):
    detector = HTTPDetector(run, "--max-nodes=1")
    for start, header, status, words in [
        ("GET /heartbeat/shop/web?every=1", "", 400, "with its unit"),
        ("PUT /heartbeat/shop/web", "", 405, "use GET"),
        ("GET /heartbeat/shop/web", "Referer: http://example.org/\r\n", 403, "a browser cannot"),
        ("GET /heartbeat/shop/first?every=1h", "", 200, "OK"),
        ("GET /heartbeat/shop/web", "", 429, "limits.nodes"),
    ]:
        client = connect(detector)
        client.sendall(f"{start} HTTP/1.1\r\nHost: localhost\r\n{header}\r\n".encode())
        found = answer(client)
        assert found[0] == status and words in found[1], start
    assert [each["node"] for each in detector.get("nodes")["nodes"]] == ["first"]


def test_a_job_that_is_pinged_often_gets_one_warning(run):
    detector = HTTPDetector(run)
    for name in ["often?every=1s"] * 20 + ["daily?every=1d"]:
        client = connect(detector)
        client.sendall(f"GET /beat/api/{name} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        assert answer(client) == (200, "OK\n")
    detector.program.stop()
    warnings = [line for line in detector.program.whole_log().splitlines() if "/heartbeat/" in line]
    assert len(warnings) == 1 and "/heartbeat/api/often" in warnings[0]


def call(detector, token, path, client=None):
    client = client or connect(detector)
    client.sendall(f"GET {path} HTTP/1.1\r\nHost: phi.example.org\r\nAuthorization: Bearer {token}\r\n\r\n".encode())
    return answer(client)


@pytest.mark.parametrize("pattern", ["shop", "shop/web-1", "*", "sh?p/w[ae]b-*", "é$`/a&b!"])
def test_the_line_of_an_invitation_sends_a_heartbeat(run, pattern):
    need("curl")
    detector = InvitingDetector(run, "a")
    token, line = detector.invite("--http", pattern)
    assert token in line
    until("the line to work", lambda: subprocess.run(["sh", "-c", line], capture_output=True, check=False).stdout == b"OK\n", detector.program)
    assert "1 node" in detector.phi("status")


def test_an_invitation_has_its_rights_until_it_is_revoked(run):
    need("curl")
    detector = InvitingDetector(run, "a")
    sender, _ = detector.invite("--http", "shop")
    follower, line = detector.invite("--http", "--subscriber")
    until("both tokens", lambda: call(detector, follower, "/api/v1/status")[0] == 200)
    kept = connect(detector)
    assert call(detector, sender, "/heartbeat/shop/web?every=1h", kept) == (200, "OK\n")
    run.start("sh", "-c", f"exec {line}").line('"node":"web"')
    assert call(detector, sender, "/heartbeat/db/main")[0] == 403
    assert call(detector, sender, "/api/v1/status")[0] == 403
    assert call(detector, follower, "/heartbeat/shop/web")[0] == 403

    def listed():
        found = json.loads(detector.invite("--list", "--json")[0])["invitations"]
        return [(each["name"], each["rights"], each["http"], [user["node"] for user in each["nodes"]]) for each in found]
    until("the list", lambda: listed() == [("shop", ["shop/*"], True, ["shop/web"]), ("subscriber", ["subscriber"], True, [])])
    assert "shop/web" in "".join(detector.invite("--revoke", "shop"))
    refusal = until("the refusal", lambda: (found := call(detector, sender, "/heartbeat/shop/web?every=1h", kept))[0] == 401 and found)
    assert "revoked" in refusal[1] and len(listed()) == 1
    until("the problem", lambda: "shop/web is refused" in detector.phi("status", "--json"))


def test_an_invitation_expires(run):
    detector = InvitingDetector(run, "a")
    token, _ = detector.invite("--http", "shop", "--expires=2s")
    until("the expiry", lambda: "expired" in call(detector, token, "/heartbeat/shop/web?every=1h")[1])
    assert "(expired)" in detector.invite("--list")[1]


def test_a_cluster_agrees_on_lives_and_on_tokens(run):
    need("etcd")
    need("node")
    etcd = Etcd(run, 1)
    detectors = [InvitingDetector(run, name, "--cluster=shop", etcd.option, f"--name={name}") for name in "abc"]
    token, _ = detectors[0].invite("--http", "shop")
    for detector in detectors:
        until("the shared token", lambda detector=detector: call(detector, token, "/heartbeat/shop/other/leave")[0] == 200)

    def shown(state, life):
        def agree(detector):
            nodes = json.loads(detector.phi("status", "--all", "--json")).get("nodes", [])
            return [(each["state"], each["life"]) for each in nodes] == [(state, life)]
        return lambda: all(map(agree, detectors))

    urls = [f"http://{detector.address}/heartbeat/shop/web" for detector in detectors]
    for life in (1, 2, 3):
        program = run.start(need("node"), ROOT / "examples/nodejs/heartbeats.mjs", *urls, env={**run.environment, "PHI_TOKEN": token})
        until(f"trust in life {life}", shown("trusted", life))
        program.kill()
        until(f"the death of life {life}", shown("suspected", life))

    def call_all(path):
        return all(call(detector, token, f"/heartbeat/shop/web{path}")[0] == 200 for detector in detectors)

    # A life that only says goodbye. Its hash is higher than that of the life before in the first pair, and lower in the second one.
    for life, first, second in [(4, "A0", "B0"), (6, "B1", "A1")]:
        until("trust", lambda first=first, life=life: call_all(f"?every=1h&life={first}") and shown("trusted", life)())
        assert call_all(f"/leave?life={second}")
        until("the goodbye", shown("left", life + 1))

    detectors[1].invite("--revoke", "shop")
    for detector in detectors:
        until("the revocation", lambda detector=detector: "revoked" in call(detector, token, "/heartbeat/shop/other/leave")[1])
