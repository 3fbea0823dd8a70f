"""tools/bench --alerts gives each alert of a replay one cause, and never misreads the list of known outages."""
import random
import subprocess
import sys

import pytest
from marks import seeds
from programs import ROOT

SECOND = 10**9
HEADER = "node,down_from_ns,down_to_ns"


def write_trace(run, silences, seconds=4000):
    """Each node sends every second, except in its silences. These are pairs of a start and a length, by node."""
    rows = [f"{node},{second},,{second * SECOND}\n" for second in range(seconds) for node, own in silences.items()
            if not any(start < second < start + length for start, length in own)]
    (run.folder / "trace.csv").write_text("node,seq,sent_ns,arrival_ns\n" + "".join(rows))


def count(run, truth):
    (run.folder / "trace.truth.csv").write_bytes(truth)
    return subprocess.run([sys.executable, ROOT / "tools/benchmarks/alerts.py", run.phi, run.folder / "trace.csv"],
                          capture_output=True, text=True, check=False)


def causes(run, truth):
    """The alerts for known outages, at the end of the trace, after long silences, and after short ones."""
    done = count(run, truth)
    assert done.returncode == 0, done.stderr
    return [int(number) for number in done.stdout.split()[-4:]]


@pytest.mark.parametrize("seed", seeds(5, quickly=2))
def test_each_long_outage_is_one_alert_with_its_cause(run, seed):
    chance = random.Random(seed)
    silences = {"a": [], "b": [], "c": []}
    known, unexplained = [], 0
    for start in range(400, 3600, 400):
        node = chance.choice("abc")
        is_outage = chance.random() < 0.6
        length = chance.randrange(100, 300) if is_outage else chance.randrange(2, 10)
        silences[node].append((start, length))
        if is_outage and chance.random() < 0.5:
            known.append(f"{node},{start * SECOND},{(start + length) * SECOND}")
        elif is_outage:
            unexplained += 1
    write_trace(run, silences)
    assert causes(run, "\n".join([HEADER, *known]).encode()) == [len(known), 0, unexplained, 0]


def test_only_the_first_stall_of_a_group_alerts(run):
    write_trace(run, {"a": [(500, 16)], "b": [(1500, 16), (2500, 16)], "c": [(3000, 2000)]})
    assert causes(run, HEADER.encode()) == [0, 1, 0, 1]


@pytest.mark.parametrize("truth", [
    f"{HEADER}\r\na,500000000000,700000000000\r\n".encode("utf-16"),
    f"{HEADER},why\na,500000000000,700000000000,Störung\n".encode("cp1252"),
    b"Node; Down_From_ns; Down_To_ns\n a ; 500000000000 ; 7E+11\n;;\n  \n",
    b"why\tnode\tdown_from_ns\tdown_to_ns\nstopped, then started\ta\t500000000000.0\t700000000000\n",
])
def test_a_list_as_people_save_it_reads_like_a_clean_one(run, truth):
    write_trace(run, {"a": [(500, 200)], "b": []}, seconds=1000)
    assert causes(run, truth) == [1, 0, 0, 0]


@pytest.mark.parametrize(("truth", "message"), [
    ("", "line 1: expected a header with the columns node, down_from_ns, and down_to_ns"),
    (f"Outages\n{HEADER}\n", "line 1: expected a header"),
    (f"{HEADER}\na,NaN,7\n", "line 2: expected nanoseconds, but found 'NaN'"),
    (f"{HEADER}\na,5\n", "line 2: expected nanoseconds, but found ''"),
    (f"{HEADER}\na,7,5\n", "line 2: the outage ends before it begins"),
    (f"{HEADER}\nA,5,7\n", "line 2: the trace has no node 'A'"),
    (f"{HEADER}\nB\udcfcro,5,7\n", "line 2: the name 'B\ufffdro' is not UTF-8: save the file as UTF-8"),
])
def test_a_bad_list_is_refused_with_its_cause(run, truth, message):
    write_trace(run, {"a": [], "b": []}, seconds=100)
    done = count(run, truth.encode(errors="surrogateescape"))
    assert done.returncode == 1 and f"trace.truth.csv, {message}" in done.stderr, done.stderr
