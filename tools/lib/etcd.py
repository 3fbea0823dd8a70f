"""Members of etcd on free ports."""
import base64
import contextlib
import json
import urllib.request

from harness import MAX_WAIT, free_port, until
from live import get, require


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def below(prefix):
    return {"key": encoded(prefix), "range_end": encoded(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


class Etcd:
    def __init__(self, run, size, *options, scheme="http"):
        self.run, self.options, self.members = run, options, [None] * size
        self.ports, self.peers = [free_port() for _ in range(size)], [f"http://127.0.0.1:{free_port()}" for _ in range(size)]
        self.urls = [f"{scheme}://127.0.0.1:{port}" for port in self.ports]
        self.option = "--etcd=" + ",".join(self.urls)
        self.start(*range(size))

    def start(self, *numbers):
        for number in numbers:
            url, peer = self.urls[number], self.peers[number]
            self.members[number] = self.run.start(
                require("/usr/bin/etcd", "etcd-server"), f"--name=m{number}", f"--data-dir=etcd-{self.ports[number]}", f"--listen-client-urls={url}",
                f"--advertise-client-urls={url}", f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                "--initial-cluster=" + ",".join(f"m{other}={address}" for other, address in enumerate(self.peers)), *self.options)
        for number in numbers:
            self.members[number].line("ready to serve client requests")

    def kill(self, *numbers):
        for number in numbers:
            self.members[number].kill()
            self.members[number].wait()

    def call(self, path, **body):
        """The answer of the first member that gives one."""
        # A request that is repeated may be applied twice, so it is given up only if another member can answer.
        seconds = 5 if len(self.urls) > 1 else MAX_WAIT

        def answer():
            for url in self.urls:
                with contextlib.suppress(OSError):
                    return json.load(urllib.request.urlopen(f"{url}/v3/{path}", json.dumps(body).encode(), timeout=seconds))
        return until(f"etcd to answer {path}", answer)

    def leader(self):
        return until("a leader of etcd", lambda: [number for number in range(len(self.ports)) if self.metric(number, "etcd_server_is_leader")])[0]

    def metric(self, number, name):
        lines = get(f"127.0.0.1:{self.ports[number]}", "/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(name))

    def requests(self):
        """How many all members have received, as they count them."""
        return sum(self.metric(number, "grpc_server_started_total") for number in range(len(self.ports)))

    def values(self, prefix, revision=0):
        """The revision 0 is the present one."""
        pairs = self.call("kv/range", **below(prefix), revision=revision).get("kvs", [])
        return {base64.b64decode(pair["key"]).decode().removeprefix(prefix): json.loads(base64.b64decode(pair["value"])) for pair in pairs}

    def count(self, prefix):
        return int(self.call("kv/range", **below(prefix), count_only=True).get("count", 0))

    def compact(self):
        self.call("kv/compaction", revision=self.call("kv/put", key=encoded("/other"))["header"]["revision"])
