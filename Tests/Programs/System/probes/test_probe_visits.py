"""A URL is judged as a visitor would find it."""
import contextlib
import gzip
import random
import socket
import subprocess
import threading
import zlib

import pytest
from harness import free_port, until
from programs import need
from sites import ProbingDetector, Site, certificate

TEXT = "Willkommen zurück"
ENCODERS = [(None, bytes), (None, bytes), ("gzip", gzip.compress), ("deflate", zlib.compress), ("identity", bytes),
            ("deflate", lambda body: zlib.compress(body)[2:-4]), ("deflate, gzip", lambda body: gzip.compress(zlib.compress(body)))]
# Phi reads a body only to find a text, so only then can it notice these.
BROKEN_ENCODERS = [("gzip", lambda body: b"plain" + body), ("utf-8", bytes)]


class Journey:
    """The answers that a visitor gets on the way from a URL to a page, on servers that are chosen at random."""

    def __init__(self, number, servers, chance):
        self.number = number
        self.stops = [chance.choice(servers) for _ in range(chance.choice([1, 2, 2, 2, 3, 3, 4, 10, 11]))]
        self.redirects = [chance.choice([300, 301, 302, 303, 307, 308]) for _ in self.stops]
        self.is_relative = chance.random() < 0.5
        self.dead_end = chance.choice([None] * 12 + [f"http://127.0.0.2:{free_port()}/", "gopher://127.0.0.1/", "http://[/"])
        self.cookie = chance.choice([None] * 4 + ["", "; Path=/", "; Path=/; HttpOnly"] * 2 + ["; Path=/other", "; Secure", "; Max-Age=0"])
        # The server sends these in Latin-1. With `renews_cookie`, each redirect replaces the cookie.
        self.cookie_value = chance.choice(["1", "", '"a b"', "a=b", "Jürgen"])
        self.renews_cookie = chance.random() < 0.3
        self.login = chance.choice([""] * 4 + ["me:sesame@"])
        # Unlike Phi, curl withholds a password on the way up to HTTPS, and after a detour. The next test covers these ways.
        first, last = self.stops[0], self.stops[-1]
        is_upgrade = first.url.startswith("http:") and last.url.startswith("https:")
        is_detour = last is first and any(stop is not first for stop in self.stops)
        self.needs_login = bool(self.login) and not is_upgrade and not is_detour
        self.status = chance.choice([200] * 12 + [204, 401, 404, 503])
        self.expect = chance.choice(["", TEXT])
        self.encoding, self.encode = chance.choice(ENCODERS + (BROKEN_ENCODERS if self.expect else []))
        self.is_chunked = chance.random() < 0.3
        self.always_encodes = chance.random() < 0.5
        self.body = b"x" * chance.choice([0, 20_000, 300_000]) + chance.choice([TEXT.encode()] * 5 + [TEXT.encode("latin-1"), b""])
        self.statuses = chance.choice([None, None, [200], [200, 401]])
        self.url = self.stops[0].url.replace("//", f"//{self.login}") + f"/{number}/0"

    def answer(self, request):
        step = int(request.path.split("?")[0].split("/")[2])
        if step + 1 < len(self.stops):
            stays = self.is_relative and self.stops[step + 1] is self.stops[step]
            location = f"{step + 1}?a=b c" if stays else f"{self.stops[step + 1].url}/{self.number}/{step + 1}#top"
            sets_cookie = self.cookie is not None and (step == 0 or self.renews_cookie)
            cookies = [("Set-Cookie", self.cookie_after(step) + self.cookie)] if sets_cookie else []
            return self.redirects[step], [("location", self.dead_end or location), *cookies], TEXT.encode()
        if step > 0 and self.cookie is not None and request.headers.get("Cookie") != self.cookie_after(step - 1):
            return 403, [], b""
        if self.needs_login and "Authorization" not in request.headers:
            return 403, [], b""
        if self.status == 204:
            return 204, [], b""
        is_encoded = self.encoding and (self.always_encodes or self.encoding in request.headers.get("Accept-Encoding", ""))
        headers = [("Content-Encoding", self.encoding)] if is_encoded else []
        body = self.encode(self.body) if is_encoded else self.body
        if self.is_chunked:
            pieces = [body[:-5], body[-5:]]
            chunks = [b"%x\r\n%s\r\n" % (len(piece), piece) for piece in pieces if piece]
            return self.status, [*headers, ("Transfer-Encoding", "chunked")], [*chunks, b"0\r\n\r\n"]
        return self.status, headers, body

    def __str__(self):
        return str(vars(self) | {"stops": [stop.url for stop in self.stops], "body": self.body[-20:]})

    def cookie_after(self, step):
        return f"visit={self.cookie_value}{step if self.renews_cookie else ''}"

    def target(self):
        settings = {"expect": self.expect, "status": self.statuses, "follow_redirects": True, "ca_file": "site.crt"}
        return {"node": str(self.number), "url": self.url, "every": "5s", "timeout": "1h", "failure_threshold": 1} | settings

    def works_for_curl(self, run):
        options = ["--location", "--max-redirs", "9", "--cookie", "", "--compressed", "--proto-redir", "=http,https", "--noproxy", "*"]
        options += ["--user", self.login[:-1]] if self.login else []
        line = [need("curl"), "--disable", "--silent", *options, "--cacert", certificate(run), "--write-out", "%{http_code}"]
        done = subprocess.run([*line, self.url.replace(self.login, "", 1)], capture_output=True, check=False)
        body, status = done.stdout[:-3], int(done.stdout[-3:])
        return done.returncode == 0 and status in (self.statuses or range(200, 400)) and self.expect.encode() in body


@pytest.mark.parametrize("seed", [1])
def test_the_verdict_equals_that_of_curl(run, seed):
    def answer(request):
        return journeys[int(request.path.split("/")[1])].answer(request)

    places = [("127.0.0.1", False), ("127.0.0.1", False), ("127.0.0.1", True), ("127.0.0.2", False), ("127.0.0.2", True)]
    servers = [Site(run, answer, *place) for place in places]
    chance = random.Random(seed)
    journeys = [Journey(number, servers, chance) for number in range(100)]
    expected = {str(journey.number): journey.works_for_curl(run) for journey in journeys}
    assert 20 < sum(expected.values()) < 80
    detector = ProbingDetector(run, [journey.target() for journey in journeys])
    found = {}

    def new_results():
        nodes = [node for node in detector.status()["nodes"] if node["state"] != "new" and node["node"] not in found]
        return {node["node"]: node["state"] != "suspected" for node in nodes}

    # A slow machine cannot repeat all journeys in each period, and would never finish the long ones. So a target ends with its result.
    while len(found) < len(journeys):
        found |= until("a further result", new_results, detector.program)
        detector.write([journey.target() for journey in journeys if str(journey.number) not in found])
        assert detector.reload()
    differing = [journeys[int(name)] for name in expected if found[name] != expected[name]]
    assert not differing, "\n".join(f"works for curl: {expected[str(journey.number)]}, {journey}" for journey in differing)


def test_secrets_go_only_to_the_own_server_and_up_to_https(run):
    secrets = {}

    def answer(request):
        _, way, step = request.path.split("/")
        stops = tuple(way.split("-"))
        following = int(step) + 1
        if following < len(stops):
            return 302, [("Location", f"{servers[stops[following]].url}/{way}/{following}"), ("Set-Cookie", "visit=1; Path=/")], b""
        headers = request.headers
        secrets[stops] = ["Authorization" in headers, "X-Key" in headers, "key=1" in headers.get("Cookie", "")]
        return 200, [], b""

    servers = {"http": Site(run, answer), "http2": Site(run, answer), "https": Site(run, answer, is_secure=True),
               "https2": Site(run, answer, is_secure=True), "other": Site(run, answer, "127.0.0.2", is_secure=True)}
    ways = [(source, destination) for source in ("http", "https") for destination in servers]
    ways += [("https", "http", "https"), ("http", "other", "other")]
    settings = {"headers": {"X-Key": "1", "Cookie": "key=1"}, "follow_redirects": True, "ca_file": "site.crt"}
    targets = [{"url": f"{servers[way[0]].url.replace('//', '//me:sesame@')}/{'-'.join(way)}/0"} | settings for way in ways]
    detector = ProbingDetector(run, targets)
    until("all probes", lambda: len(secrets) == len(ways), detector.program)
    allowed = [("http", "http"), ("http", "https"), ("http", "https2"), ("https", "https"), ("https", "http", "https")]
    assert secrets == {way: [way in allowed] * 3 for way in ways}


def test_a_cookie_that_the_server_sets_replaces_the_stated_one_where_it_applies(run):
    attributes = {"": True, "; Path=/": True, "; Path=/; HttpOnly": True, "; Max-Age=3600": True, "; Path=/shop/cart": True,
                  "; Path=/shop/car": False, "; Path=/other": False, "; Max-Age=0": False, "; Domain=example.org": False}
    cases = [(text, host, is_replaced) for text, is_replaced in attributes.items() for host in ("", "Shop.test:80")]
    seen = {}

    def answer(request):
        path, number = request.path.split("?")
        if path == "/shop/login":
            return 302, [("Location", f"cart?{number}"), ("Set-Cookie", "visit=new" + cases[int(number)][0])], b""
        seen[cases[int(number)]] = sorted("; ".join(request.headers.get_all("Cookie")).split("; "))
        return 200, [], b""

    site = Site(run, answer)
    targets = [{"node": str(number), "url": f"{site.url}/shop/login?{number}", "headers": {"Cookie": "key=1; visit=old", "Host": host}}
               for number, (_, host, _) in enumerate(cases)]
    detector = ProbingDetector(run, targets)
    until("all probes", lambda: len(seen) == len(cases), detector.program)
    assert seen == {case: ["key=1", "visit=new" if case[2] else "visit=old"] for case in cases}


@pytest.mark.usefixtures("own_network")
def test_each_spelling_of_an_address_is_the_same_host(run):
    spellings = ["::1", "0:0:0:0:0:0:0:1", "::0001", "::0.0.0.1"]
    secrets = {}

    def answer(request):
        _, number, step = request.path.split("/")
        if step == "first":
            return 302, [("Location", cases[int(number)][1] + f"/{number}/last")], b""
        secrets[number] = "X-Key" in request.headers
        return 503, [], b""

    site = Site(run, answer, "::1")
    places = ["", *(f"http://[{host}]:{site.port}" for host in spellings)]
    cases = [(host, place) for host in spellings for place in places]
    settings = {"every": "200ms", "timeout": "1h", "follow_redirects": False, "headers": {"X-Key": "1"}}
    detector = ProbingDetector(run, [{"node": str(number), "url": f"http://[{host}]:{site.port}/{number}/first"} | settings
                                     for number, (host, _) in enumerate(cases)])
    assert not any(detector.verdicts(len(cases)).values())
    assert secrets == {str(number): True for number in range(len(cases))}


def test_an_answer_that_ends_within_its_headers_is_a_failure(run):
    whole = b"HTTP/1.1 200 OK\r\nServer: shop\r\n\r\n"
    listener = run.enter_context(socket.create_server(("127.0.0.1", free_port()), backlog=256))

    def serve():
        while listener.fileno() >= 0:
            with contextlib.suppress(OSError, IndexError), listener.accept()[0] as link:
                link.sendall(whole[:int(link.recv(4096).split()[1][1:])])

    threading.Thread(target=serve, daemon=True).start()
    url = f"http://127.0.0.1:{listener.getsockname()[1]}"
    sizes = range(len(whole) + 1)
    detector = ProbingDetector(run, [{"node": str(size), "url": f"{url}/{size}", "every": "500ms"} for size in sizes])
    until("the verdicts", lambda: detector.verdicts(len(sizes)) == {str(size): size == len(whole) for size in sizes}, detector.program)


def test_a_probe_of_kubernetes_keeps_the_rule_of_kubelet(run):
    seen = []
    end = Site(run, lambda request: seen.append(request.headers) or (200, [], b""))
    first = Site(run, lambda _: (302, [("Location", end.url), ("Set-Cookie", "visit=1")], b""))
    probe = {"httpGet": {"port": first.port, "httpHeaders": [{"name": "X-Key", "value": "1"}]}, "timeoutSeconds": 60}
    detector = ProbingDetector(run, [{"livenessProbe": probe}])
    headers = until("the probe", lambda: seen, detector.program)[0]
    assert [name in headers for name in ("X-Key", "Cookie", "Accept-Encoding")] == [True, False, False]


def test_an_answer_without_an_end_is_decided_and_no_cookie_outlasts_its_probe(run):
    ended = threading.Event()
    run.callback(ended.set)
    cookies = []

    def stream():
        yield TEXT.encode()
        ended.wait()

    def answer(request):
        cookies.append(request.headers.get("Cookie"))
        return int(request.path[1:]), [("Set-Cookie", "visit=1")], stream()

    site = Site(run, answer)
    paths = {"text": ("200", TEXT), "status": ("200", ""), "error": ("503", TEXT)}
    detector = ProbingDetector(run, [{"node": node, "url": f"{site.url}/{path}", "expect": text, "every": "200ms", "timeout": "1h"}
                                     for node, (path, text) in paths.items()])
    until("the verdicts", lambda: detector.verdicts(3) == {"text": True, "status": True, "error": False}, detector.program)
    assert set(cookies) == {None}


@pytest.mark.parametrize("door", ["configuration", "option", "file", "argument"])
def test_a_url_gets_the_same_verdict_wherever_it_is_written(run, door):
    ends = {"works": Site(run, lambda _: (200, [], b""), "127.0.0.2"), "fails": Site(run, lambda _: (503, [], b""), "127.0.0.2"),
            "is-self-signed": Site(run, lambda _: (200, [], b""), "127.0.0.2", is_secure=True)}
    fronts = {name: Site(run, lambda _, end=end: (302, [("Location", end.url)], b"")) for name, end in ends.items()}
    urls = [front.url for front in fronts.values()]
    targets = [{"url": url, "every": "200ms"} for url in urls]
    if door == "option":
        detector = ProbingDetector(run, [], *(f"--probe={url}" for url in urls))
    else:
        detector = ProbingDetector(run, targets if door == "configuration" else [])
    if door in ("file", "argument"):
        (run.folder / "probes.yaml").write_text(str(targets))
        run.start(run.phi, "probe", *(urls if door == "argument" else ["--file=probes.yaml"]), f"--to={detector.at['heartbeats']}")
    expected = {f"127.0.0.1:{front.port}": name == "works" for name, front in fronts.items()}
    until("the verdicts", lambda: detector.verdicts(3) == expected, detector.program)


def test_a_user_can_accept_a_redirect_or_any_certificate(run):
    front = Site(run, lambda _: (302, [("Location", "http://127.0.0.2:1/login")], b""))
    secure = Site(run, lambda _: (200, [], b""), is_secure=True)
    settings = {"plain": {}, "stopping": {"follow_redirects": False}, "listed": {"status": [302]}}
    detector = ProbingDetector(run, [{"node": node, "url": front.url, "every": "200ms"} | more for node, more in settings.items()])
    run.start(run.phi, "probe", secure.url, "--no-verify", f"--to={detector.at['heartbeats']}")
    expected = {"plain": False, "stopping": True, "listed": True, f"127.0.0.1:{secure.port}": True}
    until("the verdicts", lambda: detector.verdicts(4) == expected, detector.program)
    assert "redirect" not in detector.warnings()


def test_a_site_cannot_send_a_ping_by_a_redirect(run):
    address = f"127.0.0.1:{free_port()}"
    site = Site(run, lambda _: (302, [("Location", f"http://{address}/beat/jobs/backup")], b""), "127.0.0.2")
    detector = ProbingDetector(run, [{"node": "site", "url": site.url, "every": "200ms"}], endpoints={"http": address})
    until("the refusal", lambda: "status 403" in str(detector.explain("probes/site")), detector.program)
    assert [node["node"] for node in detector.status()["nodes"]] == ["site"]
