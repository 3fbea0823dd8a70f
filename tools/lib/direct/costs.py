"""Measures processor time per heartbeat and memory per node."""
import time
from collections.abc import Sequence

from harness import Failure

from direct.kit import Kit
from direct.processes import new_stage
from direct.receivers import Row
from direct.results import Cost


def measure(kit: Kit, rows: Sequence[Row]) -> dict[str, Cost]:
    """Runs these rows at the same time, each with its own nodes."""
    with new_stage() as stage:
        receivers = [row.start(kit, stage) for row in rows]
        empty = {name: process.memory() for receiver in receivers for name, process in receiver.processes.items()}
        pairs = [(receiver, kit.connect(stage, receiver.port, kit.fleet)) for receiver in receivers]
        measured = {name: (process, senders) for receiver, senders in pairs for name, process in receiver.processes.items()}

        def readings() -> dict[str, tuple[float, int]]:
            return {name: (process.child.cpu_seconds, senders.sent()) for name, (process, senders) in measured.items()}

        stage.sleep_until(max(senders.start() for _, senders in pairs) + kit.warm_up)
        first = readings()
        stage.sleep_until(time.monotonic() + kit.seconds)
        last = readings()
        costs = {}
        for name, (process, _) in measured.items():
            seconds, sent = last[name][0] - first[name][0], last[name][1] - first[name][1]
            due = kit.nodes * kit.seconds
            if abs(sent - due) > 0.1 * due + 1:
                raise Failure(f"the nodes of {name} sent {sent:,} heartbeats instead of {due:,}: the machine is too busy for so many")
            costs[name] = Cost(seconds / max(sent, 1) * 1e6, (process.memory() - empty[name]) / kit.nodes)
        # Only now, since an answer takes time and memory.
        for row, (receiver, senders) in zip(rows, pairs, strict=True):
            is_connected = receiver.port.owner.child.descriptors > kit.nodes
            if fault := receiver.fault(senders.sent()) if is_connected else "lacks connections":
                raise Failure(f"{row.name} {fault}: the machine may be too busy, or --warm-up too short")
        return costs
