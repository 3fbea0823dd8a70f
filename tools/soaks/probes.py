"""One prober with thousands of targets, and real servers that are killed and stopped."""
import collections
import json
import signal
import struct
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import free_port, until
from live import ROOT, Run, quantile, require


def target(node, check, **fields):
    return {"node": str(node), "livenessProbe": {**check, "periodSeconds": 1, "timeoutSeconds": 1, "failureThreshold": 3}, **fields}


def probe(run, name, targets, detector, *options):
    (run.folder / f"{name}.yaml").write_text(json.dumps({"targets": targets}, indent=1))
    return run.start(run.phi, "probe", "--file", f"{name}.yaml", "--to", detector.ready()["heartbeats"], *options)


def lateness(run):
    """By how many milliseconds each probe began later than the most punctual one of its target. A heartbeat says when it began."""
    offsets = collections.defaultdict(list)
    for path in (run.folder / "recording").glob("*.phirec"):  # docs/reference/recordings.md has the layout
        data, place = path.read_bytes(), 12
        while place < len(data):
            size, kind = struct.unpack_from("<IB", data, place)
            if kind == 18:
                for key, _, sequence, sent, _, _ in struct.iter_unpack("<QIIqqB", data[place + 13:place + 4 + size]):
                    offsets[key].append(sent - sequence * 10**9)
            place += size + 8
    return sorted((offset - first) / 1e6 for own in offsets.values() for first in [min(own)] for offset in own)


def load(run, targets, seconds):
    detector = run.start(run.phi, "detect", *run.endpoints("detector"), "--http=off", "--record=recording",
                         "--level=default=mistakes=1/1d", "--level=advised=mistakes=1/1d,after=2x")
    events = run.transitions(detector.ready()["events"])
    prober = probe(run, "load", targets, detector)
    until("all targets to be trusted", lambda: len({e["node"] for e in events if e["to"] == "trusted"}) == len(targets), prober)
    status = ["status", "--json", "--timeout=60s", "--control", detector.ready()["control"]]
    until("three heartbeats for each target", lambda: json.loads(run.output(*status))["service"]["heartbeats"]["fresh"] >= 3 * len(targets), prober)
    cpu, descriptors, start = prober.cpu_seconds, 0, time.time()
    for _ in range(seconds * 10):
        time.sleep(0.1)
        descriptors = max(descriptors, prober.descriptors)
    print(f"  prober: {(prober.cpu_seconds - cpu) / (time.time() - start):.1%} of a core, {prober.megabytes():.0f} MB, at most {descriptors} descriptors")
    default, advised = ([e for e in events if (e["to"], e["level"]) == ("suspected", level)] for level in ("default", "advised"))
    detector.terminate()
    detector.wait()
    prober.kill()
    late = lateness(run)
    print(f"  {len(late)} probes of {len(targets)} targets began late by", *(f"{quantile(late, p / 100):.2f} ms (p{p})," for p in (50, 99, 99.9, 100)),
          f"{sum('probe fails' in line for _, line in prober.lines)} failures")
    print(f"  false suspicions: {len(advised)} with after=2x; {len(default)} by default, in {len({int(e['received']) for e in default})} different seconds,",
          f"after a timeout of {quantile([e['threshold']['seconds'] for e in default], 0.5):.3f} s")
    run.expect(len(late) >= 3 * len(targets), "the recording has the heartbeats")
    run.expect(run.short or quantile(late, 0.99) <= 10 and not advised, "99 % begin within 10 ms, and after=2x suspects no target")


def sockets(run):
    """TCP and HTTP targets, four to one, at 1 Hz"""
    port = int(run.start(sys.executable, ROOT / "tools/lib/answer_probes.py").line("port").split()[1])
    targets = [target(number, {"tcpSocket" if number % 5 else "httpGet": {"port": port}}, host=f"127.0.{1 + number // 250}.{1 + number % 250}")
               for number in range(50 if run.short else 5000)]
    load(run, targets, 1 if run.short else 600)


def programs(run):
    """programs at 1 Hz"""
    load(run, [target(number, {"exec": {"command": ["true"]}}) for number in range(5 if run.short else 50)], 1 if run.short else 600)


def server_commands(run):
    """For each server, its command and its probe."""
    redis, etcd, peer, keeper = (free_port() for _ in range(4))
    yield "Redis", [require("/usr/bin/redis-server", "redis-server"), "--port", redis, "--bind", "127.0.0.1", "--save", ""], {
        "tcpSocket": {"port": redis, "send": "PING\r\n", "expect": "+PONG"}}
    yield "etcd", [
        require("/usr/bin/etcd", "etcd-server"), f"--listen-client-urls=http://127.0.0.1:{etcd}",
        f"--advertise-client-urls=http://127.0.0.1:{etcd}", f"--listen-peer-urls=http://127.0.0.1:{peer}",
    ], {"httpGet": {"port": etcd, "path": "/health"}}
    (run.folder / "zoo.cfg").write_text(
        f"clientPort={keeper}\nclientPortAddress=127.0.0.1\ndataDir={run.folder}/zoo\n4lw.commands.whitelist=ruok\nadmin.enableServer=false\n")
    yield "ZooKeeper", [
        "java", "-cp", require("/usr/share/java/zookeeper.jar", "zookeeper"), "org.apache.zookeeper.server.ZooKeeperServerMain", "./zoo.cfg",
    ], {"tcpSocket": {"port": keeper, "send": "ruok", "expect": "imok"}}


def servers(run):
    """seconds until a server is suspected, with failureThreshold × periodSeconds = 3 s"""
    known = list(server_commands(run))
    running = {name: run.start(*command) for name, command, _ in known}
    for trial in range(10):
        number = signal.SIGKILL if trial % 2 else signal.SIGSTOP
        # A new detector for each trial, which has not learned that the server is often away.
        detector = run.start(run.phi, "detect", *run.endpoints(trial), "--http=off")
        events = run.transitions(detector.ready()["events"])
        probers = [probe(run, mode, [target(name, check, group=mode) for name, _, check in known], detector, *options)
                   for mode, options in [("default", []), ("fixed", ["--fixed"])]]

        def first(name, mode, verdict, since):
            return until(f"{mode}/{name} to be {verdict}", lambda: next((
                e["received"] - since for e in events
                if (e["node"], e["group"], e["to"]) == (name, mode, verdict) and e["received"] > since), None), detector)

        for name in running:
            first(name, "default", "trusted", 0)
            first(name, "fixed", "trusted", 0)
        time.sleep(15)
        for name, command, _ in known:
            time.sleep(run.random.random())
            start = time.time()
            running[name].send_signal(number)
            print(f"  {name} {number.name}", *(f"{mode} {first(name, mode, 'suspected', start):.2f}" for mode in ("default", "fixed")))
            if number == signal.SIGKILL:
                running[name] = run.start(*command)
            running[name].send_signal(signal.SIGCONT)
            first(name, "default", "trusted", start)
        for program in [detector, *probers]:
            program.kill()


run = Run(__doc__)
run.main(sockets, programs, *[] if run.short else [servers])
