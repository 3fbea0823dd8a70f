"""The server speaks HTTP as RFC 9110 and RFC 9112 say: dates, pipelined requests, and clients of HTTP/1.0."""
import contextlib
import email.utils
import http.client
import json
import random
import socket
import threading
import time

import pytest
from harness import free_port, until
from live import get
from marks import seeds
from programs import check, need
from served import HTTPDetector


def request(path, method="GET", body=b"", version="1.1", headers=""):
    length = f"Content-Length: {len(body)}\r\n" if body else ""
    return f"{method} {path} HTTP/{version}\r\nHost: localhost\r\n{headers}{length}\r\n".encode() + body


class Connection:
    """A raw socket. All answers are read through one buffer, so a byte too many or too few breaks the next answer."""

    def __init__(self, detector, data=b""):
        self.socket = detector.run.enter_context(socket.create_connection(detector.address.split(":"), timeout=60))
        self.input = detector.run.enter_context(self.socket.makefile("rb"))
        self.socket.sendall(data)

    def head(self):
        line = self.input.readline()
        assert line.startswith(b"HTTP/1."), line
        return int(line.split()[1]), http.client.parse_headers(self.input)

    def answer(self, method="GET"):
        status, headers = self.head()
        return status, b"" if method == "HEAD" else self.input.read(int(headers["Content-Length"]))

    def send_in_background(self, data, then_close=False):
        def send():
            with contextlib.suppress(OSError):
                self.socket.sendall(data)
                if then_close:
                    self.socket.shutdown(socket.SHUT_WR)
        threading.Thread(target=send, daemon=True).start()


def test_every_answer_has_the_present_date(run):
    detector = HTTPDetector(run)
    paths = [
        "/", "/livez", "/metrics", "/none", "/api/v1/status", "/api/v1/status?a=b", "/api/v1/events", "/api/v1/events?view=members",
        "/heartbeat/a/b?every=1h", "/heartbeat/a/b?every=1", "/beat/a/c?every=1d", "/ping/unknown", "/api/push/unknown"]
    requests = [request(path, method, version=version) for path in paths for method in ("GET", "HEAD", "PUT") for version in ("1.0", "1.1")]

    def date_of(connection, data):
        before = int(time.time())
        connection.socket.sendall(data)
        [date] = connection.head()[1].get_all("Date", [])
        moment = email.utils.parsedate_to_datetime(date)
        assert date == email.utils.format_datetime(moment, usegmt=True) and before <= moment.timestamp() <= time.time(), data
        return date

    for data in [*requests, b"\0garbage\r\n\r\n"]:
        date_of(Connection(detector), data)
    kept, call = Connection(detector), request("/heartbeat/a/b?every=1h", "HEAD")
    first = date_of(kept, call)
    until("a later date on a kept connection", lambda: date_of(kept, call) != first)


def exchange(chance, number):
    """A request of any kind, and its method, its status, and a part of its answer."""
    output = b"x" * chance.choice([0, 10, 3000, 200_000])
    policy = json.dumps({"policy": "phi=3", "level": f"level-{number}"}).encode()
    chunks = request("/api/v1/what-if", "POST", headers="Transfer-Encoding: chunked\r\n") + b"%x\r\n%s\r\n0\r\n\r\n" % (len(policy), policy)
    return chance.choice([
        (request("/heartbeat/shop/web?every=1h"), "GET", 200, "OK"),
        (request(f"/heartbeat/shop/new-{number}?every=1h", "POST", output), "POST", 200, "OK"),
        (request("/heartbeat/shop/web?every=1h", "HEAD"), "HEAD", 200, ""),
        (request(f"/heartbeat/shop/web?p{number}=1"), "GET", 400, f"p{number}"),
        (request("/beat/jobs/backup?every=1d", "POST", output), "POST", 200, "OK"),
        (request("/livez"), "GET", 200, "ok"),
        (request("/livez", body=b"ignored"), "GET", 200, "ok"),
        (request("/livez", "DELETE"), "DELETE", 405, "use GET"),
        (request("/metrics"), "GET", 200, "phi_"),
        (request("/api/v1/openapi.yaml"), "GET", 200, "openapi:"),
        (request("/api/v1/status", "HEAD"), "HEAD", 200, ""),
        (request("/api/v1/events", "HEAD"), "HEAD", 200, ""),
        (request(f"/api/v1/node?node=a/absent-{number}"), "GET", 404, f"absent-{number}"),
        (request("/api/v1/what-if", "POST", policy), "POST", 400, f"level-{number}"),
        (chunks, "POST", 400, f"level-{number}"),
    ])


def test_pipelined_requests_of_all_kinds_are_answered_in_order(run):
    detector = HTTPDetector(run)
    for seed in seeds(6, quickly=2):
        chance = random.Random(seed)
        # The second header must have arrived when the first request is answered.
        exchanges = [(request("/readyz"), "GET", 200, "ok")] + [exchange(chance, seed * 100 + number) for number in range(40)]
        data = b"".join(each[0] for each in exchanges)
        asks_to_close = seed % 2 == 0
        connection = Connection(detector)
        if asks_to_close:
            data += request("/livez", headers="Connection: close\r\n") + request("/heartbeat/too/late")
            exchanges.append((b"", "GET", 200, "ok"))
        connection.send_in_background(data, then_close=not asks_to_close)
        for sent, method, status, part in exchanges:
            found = connection.answer(method)
            assert found[0] == status and part.encode() in found[1], (seed, sent[:100], found)
        assert connection.input.read() == b""
    assert detector.get("nodes", group="too")["nodes"] == []


def test_a_pipeline_may_end_with_a_stream_or_with_garbage(run):
    detector = HTTPDetector(run)
    start = request("/api/v1/status") + request("/heartbeat/shop/web?every=1h")
    listener = Connection(detector, start + request("/api/v1/events") + request("/livez"))
    broken = Connection(detector, start + b"\0garbage\r\n\r\n")
    for connection in (listener, broken):
        assert [connection.answer()[0] for _ in range(2)] == [200, 200]
    assert broken.answer()[0] == 400 and broken.input.read() == b""
    assert listener.head()[1]["Content-Type"] == "text/event-stream"
    assert b"event: live\n" in iter(listener.input.readline, b"")


def test_each_pipelined_heartbeat_counts(run):
    detector = HTTPDetector(run)
    connection = Connection(detector)
    connection.send_in_background(request("/heartbeat/shop/web?every=1h") * 2000)
    assert {connection.answer() for _ in range(2000)} == {(200, b"OK\n")}
    until("all heartbeats", lambda: sum(detector.get("status")["heartbeats"].values()) == 2000)


def test_a_client_that_sends_without_reading_is_held_up_and_loses_nothing(run):
    detector = HTTPDetector(run)
    one = request("/api/v1/openapi.yaml")
    Connection(detector, one).answer()
    before = detector.program.megabytes()
    connection = Connection(detector)
    connection.socket.settimeout(1)
    with pytest.raises(TimeoutError):
        for _ in range(100):
            connection.socket.sendall(one * 20_000)
    assert get(detector.address, "/livez")[0] == 200
    assert detector.program.megabytes() - before < 20
    connection.socket.settimeout(60)
    # These answers are more than the system's buffers hold.
    assert {connection.answer()[0] for _ in range(500)} == {200}


@pytest.mark.parametrize("headers", ["", "Connection: keep-alive\r\n"])
def test_a_client_of_http_1_0_gets_no_chunks_and_no_interim_answer(run, headers):
    detector = HTTPDetector(run)
    for path, first in [("/api/v1/events", b"event: hello\n"), ("/api/v1/events?view=members", b"data: {")]:
        stream = Connection(detector, request(path, version="1.0", headers=headers))
        found = stream.head()[1]
        assert "Transfer-Encoding" not in found and found["Connection"] == "close"
        assert stream.input.readline().startswith(first)
    for path in ("/metrics", "/api/v1/openapi.yaml", "/none"):
        connection = Connection(detector, request(path, version="1.0", headers=headers))
        found = connection.head()[1]
        assert "Transfer-Encoding" not in found and len(connection.input.read()) == int(found["Content-Length"])
    ping = request("/beat/jobs/backup", "POST", b"done", version="1.0", headers=f"{headers}Expect: 100-continue\r\n")
    assert Connection(detector, ping).answer() == (200, b"OK\n")


def with_body(path, method, size, is_chunked, headers=""):
    """The header and the body of a request."""
    body = b"{}".ljust(size)
    if not is_chunked:
        return request(path, method, headers=f"{headers}Content-Length: {size}\r\n"), body
    return request(path, method, headers=f"{headers}Transfer-Encoding: chunked\r\n"), b"%x\r\n%s\r\n0\r\n\r\n" % (size, body)


ROUTES = [("/api/v1/pause", "POST"), ("/api/v1/what-if", "POST"), ("/api/v1/status", "GET"), ("/livez", "HEAD"), ("/api/v1/events", "GET"),
          ("/metrics", "PUT"), ("/none", "POST")]


@pytest.mark.parametrize("is_chunked", [False, True])
def test_a_client_that_waits_for_the_status_100_gets_it_and_then_the_usual_answer(run, is_chunked):
    detector = HTTPDetector(run)
    for path, method in [*ROUTES, ("/beat/jobs/backup?every=1d", "POST"), ("/heartbeat/shop/web?every=1h", "POST")]:
        usual = Connection(detector, b"".join(with_body(path, method, 16_384, is_chunked))).head()[0]
        head, body = with_body(path, method, 16_384, is_chunked, "Expect: 100-Continue\r\n")
        connection = Connection(detector, head)
        assert connection.head()[0] == 100, path
        connection.socket.sendall(body)
        assert connection.head()[0] == usual != 413, path


@pytest.mark.parametrize("is_chunked", [False, True])
@pytest.mark.parametrize("size", [16_385, 3_000_000])
def test_a_body_that_is_too_large_gets_one_answer_with_the_status_413(run, size, is_chunked):
    detector = HTTPDetector(run)
    for path, method in ROUTES:
        for before in (b"", request("/livez")):
            connection = Connection(detector, before + b"".join(with_body(path, method, size, is_chunked)))
            assert not before or connection.answer()[0] == 200
            status, body = connection.answer(method)
            assert status == 413 and connection.input.read() == b"", path
            assert method == "HEAD" or "16384 bytes" in json.loads(body)["error"]["message"]
    assert detector.metric('phi_http_refusals_total{reason="too-large"}') == 2 * len(ROUTES)


def test_a_client_is_not_asked_for_a_body_that_is_too_large(run):
    detector = HTTPDetector(run)
    connection = Connection(detector, with_body("/api/v1/pause", "POST", 20_000, False, "Expect: 100-continue\r\n")[0])
    assert connection.answer()[0] == 413
    connection.socket.shutdown(socket.SHUT_WR)
    assert connection.input.read() == b""


def test_the_answer_to_head_of_a_stream_has_no_body(run):
    connection = Connection(HTTPDetector(run), request("/api/v1/events", "HEAD"))
    assert connection.answer("HEAD")[0] == 200 and connection.input.read() == b""


def test_curl_and_nginx_pass_on_events_with_http_1_0(run):
    detector = HTTPDetector(run)
    proxy = f"127.0.0.1:{free_port()}"
    folders = "".join(f"{kind}_temp_path {run.folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    server = f"server {{ listen {proxy}; location / {{ proxy_pass http://{detector.address}; }} }}"
    (run.folder / "nginx.conf").write_text(
        f"daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {folders} {server} }}")
    nginx = run.start(need("nginx"), "-p", run.folder, "-e", "stderr", "-c", "nginx.conf")
    until("nginx", lambda: get(proxy, "/livez")[0] == 200, nginx)
    for address in (detector.address, proxy):
        curl = run.start(need("curl"), "--http1.0", "--raw", "--silent", "--no-buffer", "--noproxy", "*", f"http://{address}/api/v1/events")
        curl.line("event: beacon")
        assert {line.partition(": ")[0] for _, line in curl.lines} == {"event", "id", "id:", "data", ""}
        assert json.loads(check("curl", "--http1.0", "--silent", "--noproxy", "*", f"http://{address}/api/v1/status"))["nodes"] == 0
