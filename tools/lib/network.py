"""Hosts in network namespaces, around a router that drops or delays their packets without a word. It needs root, ip, nsenter, and nft."""
import collections
import fcntl
import os
import select
import struct
import sys
import time
from collections.abc import Iterable
from pathlib import Path

from harness import Program, until
from live import Run, call, require

TUNSETIFF = 0x400454CA  # linux/if_tun.h
IFF_TUN_WITHOUT_HEADER = 0x1001
# All ends of all cables have one address, so that ARP is not needed: its table is shared by all namespaces, and is small.
HARDWARE_ADDRESS = "02:00:00:00:00:01"


class Namespace:
    """It lasts as long as a process that does nothing, and so ends with the run."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.holder = run.start("unshare", "--net", "sleep", "infinity")
        self.path = f"/proc/{self.holder.pid}/ns/net"
        until("a network namespace", lambda: os.readlink(self.path) != os.readlink("/proc/self/ns/net"), self.holder)
        self.configure("link set lo up")

    def start(self, *command: object) -> Program:
        return self.run.start("nsenter", f"--net={self.path}", *command)

    def call(self, *command: str) -> str:
        output: str = call("nsenter", f"--net={self.path}", *command)
        return output

    def configure(self, *lines: str) -> None:
        """Each line is a command of ip(8)."""
        script = self.run.folder / f"ip-{self.holder.pid}"
        script.write_text("\n".join(lines) + "\n")
        self.call("ip", "-batch", str(script))


class Host(Namespace):
    def __init__(self, run: Run, number: int, router: Namespace, congestion_control: str) -> None:
        super().__init__(run)
        self.address, gateway, port = f"10.61.{number}.2", f"10.61.{number}.1", f"port{number}"
        router.configure(
            f"link add {port} address {HARDWARE_ADDRESS} type veth peer name cable address {HARDWARE_ADDRESS} netns {self.holder.pid}",
            f"address add {gateway}/24 dev {port}", f"link set {port} arp off up")
        self.configure(f"address add {self.address}/24 dev cable", "link set cable arp off up",
                       f"route add default via {gateway} congctl {congestion_control}")

    def connections(self) -> list[tuple[str, str]]:
        """The near and the far end of each TCP connection, as ADDRESS:PORT."""
        rows = [line.split() for line in self.call("ss", "--no-header", "--tcp", "--numeric", "state", "established").splitlines()]
        return [(row[2], row[3]) for row in rows]

    def repeated_share(self) -> float:
        """The share of its TCP segments so far that were repetitions."""
        names, values = (line.split() for line in self.call("cat", "/proc/net/snmp").splitlines() if line.startswith("Tcp:"))
        counts = dict(zip(names, values, strict=True))
        return int(counts["RetransSegs"]) / max(1, int(counts["OutSegs"]))


class Network:
    def __init__(self, run: Run, hosts: int, *, round_trip: float = 0, congestion_control: str = "cubic") -> None:
        require("/usr/sbin/nft", "nftables")
        self.router = Namespace(run)
        self.router.call("sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward; echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter")
        self.hosts = [Host(run, number, self.router, congestion_control) for number in range(hosts)]
        self._change_rules("add table ip faults", *(f"add chain ip faults {name} {{ type filter hook forward priority 0; }}" for name in ("loss", "cuts")))
        if round_trip:
            self.router.start(sys.executable, Path(__file__), round_trip / 2).line("ready")
            self.router.configure("link set delay up", "route add default dev delay table 1",
                                  *(f"rule add iif port{number} table 1" for number in range(hosts)))

    def lose(self, share: float) -> None:
        """Drops this share of the packets in each direction."""
        rule = f'add rule ip faults loss oifname "port*" numgen random mod 1000 < {round(1000 * share)} drop'
        self._change_rules("flush chain ip faults loss", *([rule] if share else []))

    def cut(self, hosts: Iterable[Host]) -> None:
        """The hosts reach no one until `heal`."""
        self._change_rules(*(f"add rule ip faults cuts ip {end} {host.address} drop" for host in hosts for end in ("saddr", "daddr")))

    def cut_towards(self, host: Host) -> None:
        """The host still sends, but receives nothing until `heal`."""
        self._change_rules(f"add rule ip faults cuts ip daddr {host.address} drop")

    def forget(self, host: Host) -> None:
        """Acts as a firewall that no longer knows the present connections of the host. New ones work."""
        ends = [(one.split(":"), other.split(":")) for near, far in host.connections() for one, other in ((near, far), (far, near))]
        self._change_rules(*(f"add rule ip faults cuts ip saddr {source[0]} tcp sport {source[1]} ip daddr {target[0]} tcp dport {target[1]} drop"
                             for source, target in ends))

    def strand_data(self, sender: Host, receiver: Host) -> None:
        """Drops the data that the sender writes to its present connection with the receiver, and waits until it has written some."""
        port = next(far.split(":")[1] for _, far in receiver.connections() if far.startswith(f"{sender.address}:"))
        self._change_rules(f"add rule ip faults cuts ip saddr {sender.address} tcp sport {port} ip daddr {receiver.address} tcp flags psh drop")
        until("data that TCP repeats", lambda: "timer:(on" in sender.call("ss", "--tcp", "--numeric", "--options", "dst", receiver.address))

    def heal(self) -> None:
        self._change_rules("flush chain ip faults cuts")

    def _change_rules(self, *commands: str) -> None:
        self.router.call("/usr/sbin/nft", "; ".join(commands))


def delay_packets(seconds: float) -> None:
    """Gives each packet of the device 'delay' back after this time. Not every kernel has netem."""
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"delay", IFF_TUN_WITHOUT_HEADER))
    print("ready", flush=True)
    waiting: collections.deque[tuple[float, bytes]] = collections.deque()
    while True:
        if select.select([device], [], [], max(0, waiting[0][0] - time.monotonic()) if waiting else None)[0]:
            waiting.append((time.monotonic() + seconds, os.read(device, 65_536)))
        while waiting and waiting[0][0] <= time.monotonic():
            os.write(device, waiting.popleft()[1])


if __name__ == "__main__":
    delay_packets(float(sys.argv[1]))
