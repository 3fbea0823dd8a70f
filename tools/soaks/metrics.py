"""The HTTP server of a detector: with a real Prometheus, with hostile clients, with a loop that hangs, and with many nodes."""
import contextlib
import ctypes
import json
import resource
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import free_port, until
from live import ROOT, Notifications, Run, call, get, quantile
from served import HTTPDetector

RULES = ROOT / "tools/prometheus"


def swarm(detector, nodes, *options):
    detector.swarm(nodes, *options or ["--every=1s", "--for=10m"])
    until("all nodes", lambda: detector.metric('phi_transitions_total{level="suspect",to="trusted"}') >= nodes, detector.program)


def expect_no_suspicion(run, detector):
    run.expect(run.short or detector.metric('phi_transitions_total{level="suspect",to="suspected"}') == 0, "no node is suspected")


def connect(detector, request=b""):
    host, port = detector.address.split(":")
    connection = detector.run.enter_context(socket.socket())
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
    connection.settimeout(60)
    connection.connect((host, int(port)))
    with contextlib.suppress(ConnectionError):
        connection.sendall(request)
    return connection


def prometheus(run):
    """Prometheus scrapes a detector with a dying node until its alert fires"""
    if not shutil.which("promtool"):
        return print("  skipped: apt-get install prometheus")
    detector, address = HTTPDetector(run, "--state=state"), f"127.0.0.1:{free_port()}"
    group, name = 'a"b\\c{d}', "ü" * 32
    node = run.start(run.phi, "beat", "--to", detector.endpoints["heartbeats"], "--group", group, "--node", name, "--every=200ms")
    (run.folder / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "1s", "evaluation_interval": "500ms"}, "rule_files": [str(RULES / "alerts.yml")],
        "scrape_configs": [{"job_name": "phi", "static_configs": [{"targets": [detector.address]}]}]}))
    server = run.start("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={address}")

    def query(expression):
        status, text = get(address, "/api/v1/query?query=" + urllib.parse.quote(expression))
        return json.loads(text)["data"]["result"] if status == 200 else []

    call("promtool", "check", "rules", RULES / "alerts.yml")
    call("promtool", "test", "rules", RULES / "alerts.test.yml")
    labels = until("the node in Prometheus", lambda: query('phi_node_state{state="trusted"} == 1'), server)[0]["metric"]
    run.expect((labels["group"], labels["node"]) == (group, name), "names arrive unchanged")
    subprocess.run(["promtool", "check", "metrics"], input=get(detector.address, "/metrics")[1], text=True, check=True)
    node.kill()
    start = time.time()
    until("the alert", lambda: query('ALERTS{alertname="PhiNodesSuspected", alertstate="firing"}'), server)
    print(f"  the alert fired {time.time() - start:.1f} s after SIGKILL")
    until("readiness in spite of the suspicion", lambda: get(detector.address, "/readyz")[0] == 200, detector.program)
    run.output("forget", f"{group}/{name}", "--control", detector.endpoints["control"], "--timeout=60s")
    run.expect(name not in get(detector.address, "/metrics")[1], "a forgotten node is absent from the next scrape")


def ports(run):
    """three detectors share the default port, and a configured one is taken"""
    def start(name, *options):
        return run.start(run.phi, "detect", *run.endpoints(name), *options)

    ready = [start(number).ready() for number in range(3)]
    reports = sum("no HTTP: " in run.output("status", "--control", fields["control"], "--timeout=60s") for fields in ready)
    # Another program of this machine may have the port.
    run.expect(reports >= 2 and reports == sum(fields["http"] == "off" for fields in ready), "status says which have no HTTP")
    for address, reason in [(HTTPDetector(run).address, "the port is in use"), ("*:7780", "--insecure")]:
        refused = start("refused", "--http", address)
        refused.line(reason)
        run.expect(refused.wait() == 2, "status 2")


def probes(run):
    """the program of a probe gets no socket of the server, which would keep the port after a crash"""
    check = {"exec": {"command": ["sh", "-c", "ls -l /proc/$$/fd >list; mv list files"]}, "periodSeconds": 0.2}
    (run.folder / "probes.yaml").write_text(json.dumps({"targets": [{"node": "a", "livenessProbe": check}]}))
    detector, files = HTTPDetector(run, "--probe=probes.yaml"), run.folder / "files"
    files.unlink(missing_ok=True)
    until("a probe", files.exists, detector.program)
    run.expect("socket" not in files.read_text(), "no socket is inherited")


def hostile(run):
    """clients that send garbage, too much, or nothing, or that do not read"""
    detector = HTTPDetector(run)
    if not run.short:
        swarm(detector, 1000)
    before = detector.program.megabytes()
    for request, reason in [
        (b"\0" + run.random.randbytes(1000), "malformed"), (b"GET /" + b"a" * 10**6 + b" HTTP/1.1\r\n\r\n", "malformed"),
        (b"BREW /livez HTTP/1.1\r\n\r\n", "malformed"), (b"DELETE /livez HTTP/1.1\r\n\r\n", "unknown-method"),
        (b"GET /none HTTP/1.1\r\n\r\n", "unknown-path"), (b"GET /livez HTTP/1.1\r\n\r\n" * 100 + b"\0", "malformed"),
        (b"GET /metrics HTTP/1.1\r\nContent-Length: 1000000\r\n\r\n" + bytes(10**6), "too-large"),
    ]:
        name = f'phi_http_refusals_total{{reason="{reason}"}}'
        count = detector.metric(name)
        with connect(detector, request):
            until(f"{request[:20]} to count as {reason}", lambda: detector.metric(name) > count, detector.program)
    for _ in range(200 if run.short else 5000):
        request = bytearray(run.random.choice([b"GET", b"HEAD", b"CONNECT", b"OPTIONS"]) + b" /livez HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\n"
                            b"Upgrade: b\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nA: b\r\n\r\n")
        for _ in range(run.random.randrange(3)):
            request[run.random.randrange(len(request))] = run.random.randrange(256)
        connect(detector, request * run.random.randint(1, 2)).close()
    if run.short:  # so that a few hundred connections reach the limit
        resource.prlimit(detector.program.pid, resource.RLIMIT_NOFILE, (1024, 1024))
    for _ in range(600 if run.short else 10_000):
        connect(detector)
    run.expect(get(detector.address, "/livez")[0] == 200, "idle connections do not lock out a health check")
    run.expect(detector.metric("phi_http_connections") <= (320 if run.short else 4096) + 8, "connections are bounded")
    with ThreadPoolExecutor(100) as pool:
        statuses = set(pool.map(lambda path: get(detector.address, path)[0], ["/metrics", "/api/v1/status"] * (20 if run.short else 500)))
    run.expect(statuses == {200}, f"many requests at once are answered, not {statuses}")
    if run.short:
        return
    slow = [connect(detector, request) for request in [b"GET /metrics HTTP/1.1\r\n\r\n", b"GET /metrics HTTP/1.1\r\nA: "] * 50]
    for _ in range(17):
        time.sleep(1)
        for reader, writer in zip(slow[::2], slow[1::2]):
            with contextlib.suppress(ConnectionError):
                reader.recv(1)
                writer.send(b"a")
    run.expect(detector.metric("phi_http_connections") == 1, "slow clients are closed")
    print(f"  memory: {before:.0f} MB before, {detector.program.megabytes():.0f} MB after")
    expect_no_suspicion(run, detector)


def hang(run):
    """the thread of the detection loop is stopped, and then the whole process"""
    systemd = Notifications()
    detector = HTTPDetector(run, **systemd.environment)
    swarm(detector, 100)
    systemd.expect("STATUS=100 nodes, 0 suspected", detector.program)
    thread = next(int(task.name) for task in Path(f"/proc/{detector.program.pid}/task").iterdir() if "phi-ingest" in (task / "comm").read_text())
    ptrace, (seize, interrupt, detach) = ctypes.CDLL(None).ptrace, (0x4206, 0x4207, 17)
    run.expect(ptrace(seize, thread, None, None) == ptrace(interrupt, thread, None, None) == 0, "the thread can be stopped")
    start = time.time()
    time.sleep(2)
    systemd.lines.clear()
    for path, limit in [("/readyz", 10), ("/livez", 30)]:
        until(f"503 from {path}", lambda: get(detector.address, path)[0] == 503)
        print(f"  {path}: 503 after {time.time() - start:.1f} s")
        run.expect(limit <= detector.metric("phi_detector_loop_age_seconds") < limit + 2, "the metrics show the stall")
    run.expect("WATCHDOG=1" not in systemd.lines, "the watchdog is not fed")
    ptrace(detach, thread, None, None)
    for number, seconds in [(signal.SIGCONT, 10), (signal.SIGSTOP, 20), (signal.SIGCONT, 20)]:
        systemd.lines.clear()
        detector.program.send_signal(number)
        time.sleep(seconds)
    run.expect("WATCHDOG=1" in systemd.lines and get(detector.address, "/readyz")[0] == 200, "the detector recovers")
    expect_no_suspicion(run, detector)


def scale(run):
    """100,000 nodes at 1 Hz, of which some crash: ten seconds without a scraper, and ten with one at 1 Hz, in turn"""
    detector = HTTPDetector(run, PHI_LIMITS="{new_nodes: off}")
    swarm(detector, 100_000, "--every=1s", "--for=240s", "--crash=4000", "--begin-within=15s", "--seed", run.seed)
    time.sleep(30)
    events = run.transitions(detector.endpoints["events"])

    def usage():
        return time.time(), detector.program.cpu_seconds, json.loads(get(detector.address, "/api/v1/status")[1])["heartbeats"]["fresh"]

    periods, durations = {False: [], True: []}, []
    for scrapes in [False, True, True, False] * 4:
        before = usage()
        for _ in range(10):
            start = time.time()
            if scrapes:
                run.expect(detector.metric("phi_node_state") == 200, "a hundred nodes have their own series")
                durations.append(time.time() - start)
            time.sleep(max(0, start + 1 - time.time()))
        periods[scrapes].append((before, usage()))
    for scrapes, own in periods.items():
        seconds, cpu, heartbeats = (sum(end[index] - start[index] for start, end in own) for index in range(3))
        late = [1000 * (e["received"] - datetime.fromisoformat(e["at"]).timestamp()) for e in events
                if e["to"] == "suspected" and any(start[0] <= e["received"] < end[0] for start, end in own)]
        print(f"  {'with' if scrapes else 'without'}: {heartbeats / seconds:.0f} heartbeats/s, {1000 * cpu / seconds:.0f} ms of CPU per second, "
              f"{len(late)} suspicions received after", *(f"{quantile(late, p / 100):.2f} ms (p{p})" for p in (50, 90, 99)))
    print(f"  a scrape took {1000 * quantile(durations, 0.5):.0f} ms, at most {1000 * max(durations):.0f} ms; {detector.program.megabytes():.0f} MB")
    run.expect(quantile(durations, 0.5) < 0.1, "a scrape takes less than 100 ms")


run = Run(__doc__)
run.main(prometheus, ports, probes, hostile, *[] if run.short else [hang, scale])
