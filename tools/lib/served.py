"""A detector that serves HTTP, a listener of its events, and a browser for its page."""
import contextlib
import http.client
import itertools
import json
import socket
import urllib.parse

import zmq
from harness import MAX_WAIT, Detector, free_port, unless_given, until
from live import get, require
from secured import heartbeat

CHROMIUM = "/usr/bin/chromium"
# Names that are valid, and that look like something else, or like each other.
UNUSUAL_NAMES = [
    "<b>bold", "<img src=x onerror=alert(1)>", "<script>alert(1)", "&amp;", '"quoted"', "it's", "back\\slash", "$(id)", "`id`", "a;b", "*", "?", "[a]",
    "%s%n", "%41", "a+b", "a&b=c", "#hash", ".", "..", "-g", "__proto__", "null", "'; DROP TABLE events;--", "x" * 64, "\U0001f4a9" * 16, "שלום 1", "مرحبا",
    "節点", "\u00fc", "u\u0308", "a b", "a\u00a0b", " a", "a ", "\u202eabc", "a\u200bb", "\ufeffa", "a\u2028b",
]


class HTTPDetector(Detector):
    def __init__(self, run, *options, tokens=None, host="127.0.0.1", command="detect", **environment):
        """`tokens` has the rights of each token by its name."""
        port = free_port()
        self.address = f"127.0.0.1:{port}"
        self.tokens = {}
        if tokens:
            (run.folder / "roles").mkdir(0o700)
            lines = [run.output("keygen", "--token", name).replace(" read ", f" {rights} ") for name, rights in tokens.items()]
            (run.folder / "roles/tokens").touch(0o600)
            (run.folder / "roles/tokens").write_text("".join(lines))
            self.tokens = {name: (run.folder / f"{name}.token").read_text().strip() for name in tokens}
            options = [*options, "--roles=roles"]
        super().__init__(run, *options, command=command, name=str(port), endpoints={"http": f"{host}:{port}"}, variables=environment)

    def beat(self, name, *options):
        group, node = name.split("/")
        return self.run.start(self.run.phi, "beat", "--to", self.at["heartbeats"], "--group", group, "--node", node, *(options or ["--every=200ms"]))

    def swarm(self, nodes, *options):
        return self.run.start(self.run.phi, "swarm", "--to", self.at["heartbeats"], "--nodes", nodes, *unless_given("--for=1h", options), *options)

    def publisher(self):
        """A socket for heartbeats that is connected."""
        node = self.run.enter_context(zmq.Context.instance().socket(zmq.XPUB))
        node.linger, node.sndhwm, node.rcvtimeo = 0, 0, 60_000
        node.connect(self.at["heartbeats"])
        node.recv()
        return node

    def announce(self, names, **frame):
        """Adds nodes that are not suspected for hours."""
        node = self.publisher()
        expected = self.get("status")["nodes"] + len(names)
        for name in names:
            node.send(heartbeat(name, 0, **frame))
        until("the nodes", lambda: self.get("status")["nodes"] >= expected, self.program)

    def announce_with_gaps(self, name):
        """Adds a node with an interval of a minute, and with ten gaps. Of a node with a short interval, a late detector keeps no gaps."""
        self.announce([name], interval=60)
        node, sequences = self.publisher(), itertools.count(1)

        def has_gaps():
            node.send(heartbeat(name, next(sequences), interval=60))
            return len(self.get("node", node=name)["arrivals"]) >= 10
        until(f"gaps of {name}", has_gaps, self.program)

    def headers(self, token):
        return {"Authorization": f"Bearer {self.tokens.get(token, token)}"} if token else {}

    def _answered(self, ask):
        """Status and text. A detector that was kept from the CPU for two seconds answers 503 until its loop has run again."""
        return until("an answer of the detector", lambda: (answer := ask())[0] != 503 and answer, self.program)

    def fetch(self, path, **headers):
        """Status and text."""
        return self._answered(lambda: get(self.address, path, **headers))

    def get(self, path, **parameters):
        status, text = self.fetch(f"/api/v1/{path}?{urllib.parse.urlencode(parameters, doseq=True)}")
        assert status == 200, (path, status, text)
        return json.loads(text)

    def post(self, path, token=None, **body):
        """Status and answer."""
        def ask():
            with contextlib.closing(http.client.HTTPConnection(self.address, timeout=120)) as connection:
                connection.request("POST", f"/api/v1/{path}", json.dumps(body), self.headers(token))
                response = connection.getresponse()
                return response.status, json.loads(response.read())
        return self._answered(ask)

    def metric(self, name):
        status, text = get(self.address, "/metrics")
        assert status == 200, (status, text)
        return sum(float(line.split()[-1]) for line in text.splitlines() if line.startswith(name))

    def connect(self, query):
        """A socket that has asked for events."""
        client = self.run.enter_context(socket.create_connection(self.address.split(":"), timeout=60))
        client.sendall(f"GET /api/v1/events?{query} HTTP/1.1\r\n\r\n".encode())
        assert client.recv(12).endswith(b"200")
        return client


class Listener:
    def __init__(self, detector, query="", token=None, last=None):
        connection = http.client.HTTPConnection(detector.address, timeout=60)
        connection.request("GET", f"/api/v1/events?{query}", headers={**detector.headers(token), **({"Last-Event-ID": last} if last else {})})
        self.response, self.last = detector.run.enter_context(connection.getresponse()), last
        assert self.response.status == 200, self.response.read()

    def __iter__(self):
        """Type and data of each message, until the stream ends, or for two minutes."""
        fields, beacons = {}, 0
        with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
            for line in self.response:
                name, _, value = line.decode(errors="replace").rstrip("\n").partition(": ")
                fields[name] = value
                if not name:
                    self.last, beacons = fields.get("id", self.last), beacons + (fields.get("event") == "beacon")
                    assert beacons < 120, "waited in vain for a message"
                    yield fields.get("event", "message"), json.loads(fields["data"])
                    fields = {}

    def through(self, last, /, **wanted):
        """Lists of data by type, up to the first message of this type that has the wanted fields."""
        found = {}
        for kind, data in self:
            found.setdefault(kind, []).append(data)
            if kind == last and all(data.get(key) == value for key, value in wanted.items()):
                return found
        raise AssertionError(f"the stream ended before {last} {wanted}")


def open_page(run, address, script="", arguments=(), **settings):
    """A tab of Debian's Chromium, driven over its DevTools protocol. `errors` and `requested` grow."""
    from playwright.sync_api import expect, sync_playwright
    expect.set_options(timeout=MAX_WAIT * 1000)
    browser = run.enter_context(sync_playwright()).chromium.launch(executable_path=require(CHROMIUM, "chromium"), args=arguments)
    run.callback(browser.close)
    page = browser.new_page(**settings)
    page.set_default_timeout(MAX_WAIT * 1000)
    page.errors, page.requested = [], []
    page.on("console", lambda message: message.type == "error" and page.errors.append(message.text))
    page.on("pageerror", lambda error: page.errors.append(f"{error} {error.stack}"))
    page.on("request", lambda request: page.requested.append(request.url))
    run.push(lambda failure, *_: failure and print(*page.errors, sep="\n"))
    page.add_init_script(script or ";")
    page.goto(f"http://{address}/")
    return page
