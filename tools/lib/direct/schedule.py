"""When each node sends and falls silent. Pure: tools/benchmarks/Direct/nodes.c carries it out."""
import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

SECOND = 1_000_000_000  # ns
GROUPS = 10
NEVER = 2**62  # as a round


@dataclass(frozen=True)
class Node:
    group: str
    name: str
    phase: int  # ns into each round
    last: int = NEVER  # the round of its last heartbeat

    @property
    def identity(self) -> str:
        return f"{self.group}/{self.name}"


def spread(count: int, prefix: str = "node", interval: int = SECOND) -> list[Node]:
    """Nodes at equal distances in the interval, in the order of their phases."""
    return [Node(f"group-{number % GROUPS}", f"{prefix}-{number}", number * interval // count) for number in range(count)]


def falling_silent(nodes: Sequence[Node], begin: int, rounds: int) -> list[Node]:
    """The same nodes, of which an equal share ends in each of these rounds."""
    return [replace(node, last=begin + number % rounds) for number, node in enumerate(nodes)]


def shares(nodes: Sequence[Node], maximum: int) -> list[Sequence[Node]]:
    """The nodes of as few senders as possible. Each sender's are spread over the whole interval."""
    senders = math.ceil(len(nodes) / maximum)
    return [nodes[sender::senders] for sender in range(senders)]
