"""The API and the live page under load: generated requests, a flood, many listeners, and 100,000 nodes."""
import contextlib
import gc
import http.server
import json
import signal
import statistics
import sys
import threading
import time
from datetime import datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import until
from live import ROOT, Run, call, get, quantile
from served import HTTPDetector, Listener, open_page

UNLIMITED = {"PHI_LIMITS": "{new_nodes: off}"}
READER = """import os, select, sys
sockets = select.epoll()
for descriptor in sys.argv[1:]: sockets.register(int(descriptor), select.EPOLLIN)
while all(os.read(descriptor, 1 << 16) for descriptor, _ in sockets.poll()): pass"""
# Opens 100 connections each 10 ms, and does not wait for answers.
FLOOD = """import socket, struct, sys, time
paths = ['status', 'overview', 'nodes?state=held', 'history', 'log', 'groups', 'node?node=swarm/node-1', '%00', 'events?to=x']
start, count, clients = time.time(), 0, []
while time.time() < start + float(sys.argv[2]):
    for count in range(count + 1, count + 101):
        clients.append(socket.socket())
        clients[-1].setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
        clients[-1].setblocking(False)
        clients[-1].connect_ex(('127.0.0.1', int(sys.argv[1])))
        try: clients[-1].send(f'GET /api/v1/{paths[count % len(paths)]} HTTP/1.1\\r\\n\\r\\n'.encode())
        except OSError: pass
    del clients[:-900]
    time.sleep(max(0, start + count / 10000 - time.time()))
print(f'{count / (time.time() - start):.0f} requests/s were attempted')"""


def unix(event):
    return datetime.fromisoformat(event["at"]).timestamp()


def schema(run):
    """schemathesis finds no server error, and no answer that differs from the OpenAPI file"""
    detector = HTTPDetector(run, "--state=state", tokens={"admin": "*,*/*"})
    (run.folder / "roles/pings").write_text(run.output("keygen", "--ping", "jobs/example", "--secret=728b3763-ea80-4113-9fc0-f49b3adf226a"))
    for name in ("edge/edge-1", "edge/edge-2"):
        detector.beat(name, "--every=100ms", "--label=zone=a")
    until("the nodes", lambda: detector.get("overview")["states"]["trusted"] == 2)
    print(call(
        Path(sys.executable).with_name("schemathesis"), "run", f"http://{detector.address}/api/v1/openapi.yaml", "--exclude-path=/events",
        "--checks=not_a_server_error,content_type_conformance,response_schema_conformance", f"--seed={run.seed}",
        f"--header=Authorization: Bearer {detector.tokens['admin']}", f"--max-examples={3 if run.short else 300}",
        f"--phases=examples,fuzzing{'' if run.short else ',coverage'}", "--suppress-health-check=all", "--request-timeout=60",
        cwd=run.folder).split("Test cases:")[-1])
    run.expect(detector.program.poll() is None, "the detector runs")


def idle(run):
    """how soon the page shows a death and a broken connection, and what it requests in five idle minutes"""
    detector = HTTPDetector(run)
    detector.swarm(400)
    nodes, page = [detector.beat(f"edge/n{number}", "--every=1s") for number in range(10)], open_page(run, detector.address)
    page.wait_for_selector("text=All 410 nodes are up")
    events, delays = run.transitions(detector.at["events"]), []

    def shown(place, text):
        return page.evaluate("""([id, text]) => new Promise(done => { const look = () => document.getElementById(id).textContent.includes(text)
            ? done(Date.now() / 1000) : requestAnimationFrame(look); look(); })""", [place, text])

    for number, node in enumerate(nodes):
        time.sleep(2 + run.random.random())
        node.send_signal(signal.SIGKILL if number % 2 else signal.SIGSTOP)
        delays.append(shown("verdict", f"{number + 1} of 410") - next(unix(e) for e in events if (e["node"], e["to"]) == (f"n{number}", "suspected")))
    detector.program.send_signal(signal.SIGSTOP)
    broken = -time.time() + shown("banners", "No connection")
    detector.program.send_signal(signal.SIGCONT)
    shown("banners", "paused")
    before = len(page.requested)
    page.wait_for_timeout(300_000)
    print(f"  suspicions shown after {min(delays):.2f} to {max(delays):.2f} s; a stopped detector after {broken:.1f} s; {len(page.requested) - before} requests")
    run.expect(max(delays) < 1 and broken < 3 and len(page.requested) - before <= 15 and not page.errors, f"the goals are met: {page.errors}")


def record(run):
    """The files of the page, and half a minute of its stream for 100,000 nodes. Measures the first paint on the way."""
    detector = HTTPDetector(run, **UNLIMITED)
    swarm = detector.swarm(100_000, "--every=2s", "--begin-within=20s", "--for=120s", "--pause=6000", "--pause-for=10s", "--seed", run.seed)
    until("the nodes", lambda: detector.get("overview")["states"]["trusted"] > 98_000)
    page = open_page(run, detector.address)
    for _ in range(3):
        page.goto("about:blank")
        time.sleep(4)  # the detector drops its view
        page.goto(f"http://{detector.address}/")
        seconds = page.evaluate("""new Promise(done => { const look = () => document.getElementById('found').textContent.startsWith('100,000')
            ? requestAnimationFrame(() => done(performance.now() / 1000)) : requestAnimationFrame(look); look(); })""")
        print(f"  first paint of all cells after {seconds:.2f} s")
        run.expect(seconds < 2, "less than 2 s")
    page.goto("about:blank")
    files = {path: get(detector.address, path)[1].encode() for path in ["/", *(f"/page/{file.name}" for file in (ROOT / "Sources/Services/DetectorHTTP/Page").iterdir())]}
    files["/availability"] = json.dumps(detector.get("availability", buckets=60, seconds=3600, limit=0)).encode()
    messages, end = {}, time.time() + 30
    for kind, data in Listener(detector, "view=fleet&tail=0"):
        messages.setdefault(kind, []).append(data)
        if time.time() > end:
            break
    swarm.kill()
    detector.kill()
    return page, files, messages


def large(run):
    """100,000 nodes, and 1,000 events a second from a recorded feed, for ten minutes"""
    page, files, messages = record(run)

    class Replay(http.server.BaseHTTPRequestHandler):
        def log_message(self, *_):
            pass

        def do_GET(self):
            if self.path.startswith("/api/v1/availability"):
                self.path = "/availability"
            self.send_response(200)
            self.send_header("Content-Type", {".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}.get(Path(self.path).suffix, "text/html"))
            self.end_headers()
            if self.path in files:
                return self.wfile.write(files[self.path])
            start, nth = time.time(), lambda kind, index: messages[kind][index % len(messages[kind])]
            with contextlib.suppress(ConnectionError):
                for tenth in range(7000):
                    kinds = ["hello", "snapshot", "names"] * (tenth == 0) + ["beacon", "overview", "cells"] * (tenth % 5 == 0)
                    batch = [(kind, nth(kind, tenth // 5)) for kind in kinds]
                    batch += [("message", {**nth("message", number), "sequence": number}) for number in range(100 * tenth, 100 * tenth + 100)]
                    self.wfile.write("".join(f"event: {kind}\ndata: {json.dumps(data)}\n\n" for kind, data in batch).encode())
                    time.sleep(max(0, start + (tenth + 1) / 10 - time.time()))

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Replay)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    page.goto(f"http://127.0.0.1:{server.server_port}/")
    page.evaluate("{ const parse = JSON.parse; JSON.parse = text => { const value = parse(text); if (value?.kind) window.newest = value.sequence; return value; }; }")
    tools, heaps = page.context.new_cdp_session(page), []
    for minute in range(1, 11):
        page.locator("#legend").scroll_into_view_if_needed()
        frames = page.evaluate("""new Promise(done => { const times = [], frame = () => (times.push(performance.now()), times.at(-1) - times[0] < 60000)
            ? requestAnimationFrame(frame) : done(times.slice(1).map((time, index) => time - times[index])); frame(); })""")
        tools.send("HeapProfiler.collectGarbage")
        heaps.append(tools.send("Runtime.getHeapUsage")["usedSize"] / 1e6)
        newest = page.evaluate("newest")
        print(f"  minute {minute}: frames", *(f"{quantile(frames, p / 100):.0f} ms (p{p})," for p in (50, 95, 99, 100)),
              f"{heaps[-1]:.1f} MB of heap, {tools.send('Memory.getDOMCounters')['nodes']} elements and texts, event {newest}")
        run.expect(quantile(frames, 0.95) < 100 and newest > 57_000 * minute, "the page keeps up")
    run.expect(heaps[-1] < heaps[1] + 5 and not page.errors, f"memory is bounded: {page.errors}")


@contextlib.contextmanager
def listening(detector, count, query, reads=True):
    """In another process, with a low priority: real listeners have other machines."""
    clients = [detector.connect(query) for _ in range(count)]
    descriptors = [client.fileno() for client in clients * reads]
    reader = detector.run.start("chrt", "--idle", 0, sys.executable, "-c", READER, *descriptors, pass_fds=descriptors)
    yield
    detector.run.expect(detector.metric("phi_http_listeners") == count * reads, "those that read stay, and the others are disconnected")
    reader.kill()
    reader.wait()
    for client in clients:
        client.close()
    until("the listeners to end", lambda: not detector.metric("phi_http_listeners"))


@contextlib.contextmanager
def flooding(detector):
    client = detector.run.start("chrt", "--idle", 0, sys.executable, "-c", FLOOD, detector.address.split(":")[1], 11)
    yield
    print("   ", client.line("requests/s"))


def latency(run):
    """the time from a deadline until a subscriber has its event, with and without clients of HTTP, in turn"""
    detector = HTTPDetector(run, "--detector=fixed,timeout=1500ms", PHI_HOLD="off")
    detector.swarm(2000, "--group=healthy")
    detector.swarm(200, "--every=2s", "--jitter=100ms", "--seed", run.seed)  # each heartbeat ends a suspicion
    time.sleep(10)
    gc.disable()  # it would stop the subscriber for tens of milliseconds
    events = run.transitions(detector.at["events"])

    def measure(seconds):
        time.sleep(0.5)
        start, cpu = len(events), detector.program.cpu_seconds
        time.sleep(seconds)
        late = [1000 * (e["received"] - unix(e)) for e in events[start:] if e["to"] == "suspected"]
        return quantile(late, 0.5), quantile(late, 0.99), 100 * (detector.program.cpu_seconds - cpu) / seconds, detector.program.megabytes()

    for name, rounds, seconds, load in [
        ("100 listeners", 5, 10, lambda: listening(detector, 100, "tail=0")), ("1,000 idle listeners", 3, 10, lambda: listening(detector, 1000, "tail=0&group=none")),
        ("100 slow listeners", 1, 25, lambda: listening(detector, 100, "tail=0", reads=False)), ("a flood", 3, 10, lambda: flooding(detector)),
    ]:
        pairs = []
        for _ in range(rounds):
            without = measure(seconds)
            with load():
                pairs.append((without, measure(seconds)))
        ratios = [loaded[1] / without[1] for without, loaded in pairs]
        print(f"  {name}: ratios of p99", *(f"{ratio:.2f}" for ratio in ratios), f"(median {statistics.median(ratios):.2f})")
        for label, runs in zip(("without", "with"), zip(*pairs)):
            print("    {}: {:.2f} ms (p50), {:.2f} ms (p99), {:.1f} % of a core, {:.0f} MB".format(label, *map(statistics.median, zip(*runs))))
        run.expect(name != "100 listeners" or statistics.median(ratios) <= 1.1, "listeners delay no event")
    run.expect(not any(e["group"] == "healthy" for e in events), "no healthy node is suspected")


run = Run(__doc__)
run.main(schema, *[] if run.short else [idle, large, latency])
