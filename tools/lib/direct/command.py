"""The options of tools/bench --direct, and its rounds."""
import argparse
import resource
import shutil
import signal
import sys
import tempfile
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TypeVar

from harness import Failure

from direct import costs, receivers, results, verdicts
from direct.kit import Kit
from direct.results import BEFORE

Item = TypeVar("Item")
SPARE_DESCRIPTORS = 1000  # for a receiver's own files, and for the nodes that --verdicts adds
ROWS = """\
rows of --direct:
  phi          'phi detect' with its defaults
  libzmq-1ms   a SUB socket that is read once a millisecond, and nothing else
  redis        SET with an expiry, without an answer
  libzmq       a SUB socket that wakes for each message
  nats         a publication without a subscriber
  sockets      plain sockets that are read once a millisecond
  phi-keys     'phi detect' with a CURVE key and a line of permissions for each node
  libzmq-keys  libzmq-1ms with the same keys
  relay        'phi relay', and the detector behind it
"""


def at_least(minimum: int) -> Callable[[str], int]:
    def number(text: str) -> int:
        if not text.isdecimal() or int(text) < minimum:
            raise argparse.ArgumentTypeError(f"must be a whole number of at least {minimum}, found '{text}'")
        return int(text)
    return number


def row_names(text: str) -> list[str]:
    names = list(dict.fromkeys(text.split(",")))
    for name in names:
        if name not in receivers.NAMES:
            raise argparse.ArgumentTypeError(f"there is no row '{name}': choose from {','.join(receivers.NAMES)}")
    return names


def add_options(parser: argparse.ArgumentParser, program_file: Callable[[str], Path]) -> None:
    parser.epilog = ROWS
    group = parser.add_argument_group("one connection per node")
    group.add_argument("--direct", "--connections", action="store_true", help="measure CPU and memory")
    group.add_argument("--verdicts", action="store_true", help="measure the delay of suspicions, and the verdicts on nodes at 50 Hz")
    group.add_argument("--nodes", metavar="N", type=at_least(10), default=9000, help="each sends once a second (default 9000)")
    group.add_argument("--rows", metavar="A,B", type=row_names, default=receivers.NAMES, help="default: all")
    group.add_argument("--before", metavar="FILE", type=program_file, help="another phi to compare with")
    group.add_argument("--warm-up", metavar="SECONDS", type=at_least(4), default=10, help="from the first heartbeat (default 10)")
    group.add_argument("--seconds", metavar="SECONDS", type=at_least(1), default=10, help="the measured time; memory is read at its end (default 10)")
    group.add_argument("--pings", action="store_true", help="nodes of ZeroMQ also ping every seven seconds, as Phi's own do")
    group.add_argument("--together", action="store_true", help="run all rows at once: good for memory after a long time, and bad for CPU")


def alternating(items: Sequence[Item], rounds: int) -> list[Item]:
    """Every other round is reversed, so that a machine that becomes slower favours no item."""
    return [item for number in range(rounds) for item in (items[::-1] if number % 2 else items)]


def note(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def compare_costs(kit: Kit, rows: Sequence[receivers.Row], rounds: int, is_together: bool) -> tuple[list[str], bool]:
    """The table, and whether every round counted. One that fails does not cost the results of the others."""
    found: dict[str, list[results.Cost]] = defaultdict(list)
    is_complete = True
    for group in alternating([rows] if is_together else [[row] for row in rows], rounds):
        try:
            for name, cost in costs.measure(kit, group).items():
                note(f"{name}: {cost.microseconds:.1f} µs, {cost.memory:,.0f} bytes")
                found[name].append(cost)
        except Failure as failure:
            note(f"tools/bench: a round does not count: {failure}")
            is_complete = False
    return results.cost_table(found), is_complete


def compare_verdicts(kit: Kit, programs: Mapping[str, Path], rounds: int) -> list[str]:
    found: dict[str, list[results.Verdicts]] = defaultdict(list)
    for end, phi in alternating(list(programs.items()), rounds):
        found["phi" + end].append(run := verdicts.measure(kit, phi))
        note(f"phi{end}: p99 {results.percentile(run.delays, 99):.2f} ms, {run.fast_mistakes + run.other_mistakes} false suspicions")
    return results.verdict_table(found)


def installed(names: Sequence[str]) -> list[str]:
    absent = [name for name in names if name in receivers.SERVERS and not receivers.server_of(name)]
    for name in absent:
        note(f"skipped {name}: {name}-server is not installed; 'tools/setup --benchmarks' installs it")
    return [name for name in names if name not in absent]


def prepare(nodes: int) -> None:
    if sys.platform != "linux" or not shutil.which("cc"):
        raise Failure("this benchmark needs Linux and 'tools/setup --benchmarks'")
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if nodes + SPARE_DESCRIPTORS > limit:
        raise Failure(f"{nodes} nodes need {nodes + SPARE_DESCRIPTORS} open files, but the limit is {limit}: lower --nodes, or raise 'ulimit -Hn'")
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    # An exception ends the processes that were started.
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _: sys.exit(128 + received))


def main(options: argparse.Namespace, phi: Callable[[], Path]) -> int:
    """`phi` builds the program if none was named. Returns the exit status."""
    rounds = options.rounds or 3
    try:
        prepare(options.nodes)
        needs_phi = options.verdicts or receivers.OF_PHI.keys() & set(options.rows)
        programs = {"": phi()} | ({BEFORE: options.before} if options.before else {}) if needs_phi else {}
        with tempfile.TemporaryDirectory() as folder:
            kit = Kit(Path(folder), options.nodes, options.warm_up, options.seconds, options.pings)
            if options.verdicts:
                table, is_complete = compare_verdicts(kit, programs, rounds), True
            else:
                rows = [row for name in installed(options.rows) for row in receivers.rows(name, programs)]
                table, is_complete = compare_costs(kit, rows, rounds, options.together)
    except Failure as failure:
        note(f"tools/bench: {failure}")
        return 2
    pings = ", with pings" if options.pings else ""
    print(f"{kit.nodes:,} connections at 1 Hz{pings}; {kit.seconds} s after a warm-up of {kit.warm_up} s; rounds: {rounds}", "", *table, sep="\n")
    return 0 if is_complete else 2
