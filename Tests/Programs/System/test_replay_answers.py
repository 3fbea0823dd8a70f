"""phi replay on generated files whose truth is known: it says what the file says, always answers, and its advice does no harm."""
import html
import json
import random
import re
import shlex
import subprocess
from datetime import UTC, datetime, timedelta, timezone

import pytest
from marks import HAS_FULL_COUNTS, HAS_SLOW_TESTS, cases, seeds, slow

START = datetime(2025, 3, 17, tzinfo=UTC)
NAMES = ["attic", "cellar", "garage", "garden", "porch"]


def stamp(seconds, hours=0):
    return (START + timedelta(seconds=seconds)).astimezone(timezone(timedelta(hours=hours))).isoformat(timespec="milliseconds")


def seeds_of_cases(full, different):
    """All seeds in a soak, one for each different case with 'tools/test --all', and else the first of these."""
    return range(full) if HAS_FULL_COUNTS else cases(different, quickly_one_in=len(different))


def call(run, lines, *options):
    if lines:
        (run.folder / "input").write_text("\n".join(lines) + "\n")
    done = subprocess.run([run.phi, "replay", "input", *options], cwd=run.folder, env=run.environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done


def replay(run, lines, *options):
    """The JSON of a replay, and all that the plain command prints. It also writes page.html."""
    plain = call(run, lines, *options)
    return json.loads(call(run, None, *options, "--json", "--html", "page.html").stdout), plain.stderr + plain.stdout


def report_of(run, lines, *options):
    """Only the JSON, at half the cost. A soak also asks for the other answers, which must not fail."""
    if HAS_FULL_COUNTS:
        return replay(run, lines, *options)[0]
    return json.loads(call(run, lines, *options, "--json").stdout)


def words_of(run, lines, *options):
    """The same for what the plain command prints. It also writes page.html."""
    if HAS_FULL_COUNTS:
        return replay(run, lines, *options)[1]
    done = call(run, lines, *options, "--html", "page.html")
    return done.stderr + done.stdout


def commands(said):
    return [shlex.split(options) for options in set(re.findall(r"phi replay input (--.*)", said))]


def heartbeats(report):
    return {node["node"]: node["heartbeats"] for node in report["gaps"]}


def page(run):
    return html.unescape((run.folder / "page.html").read_text())


# Each layout has a header, and writes a check from its time, its node, and whether it has succeeded.
CHECKS = {
    "table": ("time,site,status", lambda time, node, ok: f"{time},{node},{'UP' if ok else 'DOWN'}"),
    "codes": ("time;host;status", lambda time, node, ok: f"{time};{node};{200 if ok else 503}"),
    "json": (None, lambda time, node, ok: json.dumps({"time": time, "host": node, "success": ok})),
    "log": (None, lambda time, node, ok: f"{time} INFO check of {node} {'passed' if ok else 'failed'}"),
    "timeouts": ("time,site,status,response_ms", lambda time, node, ok: f"{time},{node},{'ok,80' if ok else 'timeout,'}"),
}
PINGS = {
    "negative": ("time,host,rtt", lambda time, node, ok: f"{time},{node},{12.5 if ok else -1}"),
    "word": ("time,host,rtt_ms", lambda time, node, ok: f"{time},{node},{12.5 if ok else 'timeout'}"),
    "status": ("time,host,status,rtt_ms", lambda time, node, ok: f"{time},{node},{'ok,12.5' if ok else 'timed out,'}"),
    "loss": ("time,host,packet_loss", lambda time, node, ok: f"{time},{node},{0 if ok else 100}"),
}


def checks(layout, failures, hours=0, is_reversed=False):
    """A round of checks each minute. `failures` has the failed rounds of each node."""
    header, line = layout
    rows = [line(stamp(60 * number + index, hours), node, number not in failed)
            for number in range(900) for index, (node, failed) in enumerate(failures.items())]
    return ([header] if header else []) + (rows[::-1] if is_reversed else rows)


# With the seed 2, the newest row comes first.
@pytest.mark.parametrize("seed", seeds_of_cases(3, [0, 2]))
@pytest.mark.parametrize("layout", cases(CHECKS, quickly_one_in=5))
def test_each_silence_with_a_failed_check_is_an_outage_and_teaches_nothing(run, layout, seed):
    chance = random.Random(f"{layout} {seed}")
    failures, outages = {}, set()
    for index, node in enumerate(NAMES[:chance.randint(1, 3)]):
        spans = [(start, chance.choice([1, 2, 6, 6, 20])) for start in chance.sample(range(30, 850, 40), 5)]
        if chance.random() < 0.4:
            spans.append((chance.choice([890, 899]), 10))
        failures[node] = {start + step for start, length in spans for step in range(length)}
        outages |= {(60 * (start - 1) + index, start + length < 900) for start, length in spans}
    lines = checks(CHECKS[layout], failures, chance.randint(-11, 11), is_reversed=seed == 2)
    report, said = replay(run, lines)
    assert {(round(each["from_seconds"]), each["ended"]) for each in report["outage_list"]} == outages
    assert (report["outages"], report["mistakes"]) == (len(outages), 0)
    assert report["timeout_median_seconds"] < 3.3 * 60
    assert "The default suits this file" in said
    for text in said, page(run):
        assert f"Phi found {len(outages)} outages" in text
        assert not re.search(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?! UTC)", text)
    assert f"Outages: {len(outages)}<" in page(run)
    # A setting that sleeps through the outages spares no false suspicion, and hides none of them from the report.
    if HAS_SLOW_TESTS:
        sleepy, said = replay(run, None, "--policy", "after=30m")
        assert sleepy["outage_list"] == report["outage_list"] and "as many false suspicions" in said
        assert "with the setting after=30m</h1>" in page(run)


@pytest.mark.parametrize("layout", cases(PINGS, quickly_one_in=4))
def test_a_lost_ping_is_no_outage(run, layout):
    lost = set(random.Random(layout).sample(range(10, 890, 3), 60))
    report = report_of(run, checks(PINGS[layout], {"attic": lost}))
    assert (report["gaps"][0]["failed_checks"], report["outages"]) == (60, 0)


def test_failed_checks_show_that_the_recorder_ran_through_a_long_outage(run):
    rows = [f"{stamp(10 * number)},{'DOWN' if 500 <= number < 4000 else 'UP'}" for number in range(4500)]
    report = report_of(run, ["time,status", *rows])
    assert (report["outages"], report["periods_left_out"]) == (1, [])


@pytest.mark.parametrize("options", [[], ["--pattern", "round done"]])
@pytest.mark.parametrize("error", cases(["query failed for report {}", "timeout after {} seconds", "poller round aborted in {} ms"], quickly_one_in=3))
def test_other_errors_in_a_log_are_no_failed_checks(run, error, options):
    chance = random.Random(error)
    rows = [(60 * number + chance.random(), "INFO poller round done in 7 ms") for number in range(300)]
    rows += [(chance.uniform(0, 17_900), "ERROR " + error.format(chance.randrange(99))) for _ in range(500)]
    report = report_of(run, [f"{stamp(time)} {text}" for time, text in sorted(rows)], *options)
    assert report["inputs"][0]["rows_dropped"]["other_kind"] == 500
    assert (report["samples"], report["outages"], report["never_answered"]) == (300, 0, [])


def test_failed_checks_in_other_words_count_if_the_pattern_selects_them(run):
    layout = (None, lambda time, node, ok: f"{time} site {node} is {'UP' if ok else 'DOWN because the connection was refused'}")
    report = report_of(run, checks(layout, {"attic": range(100, 106), "porch": range(300, 302)}), "--pattern", "is UP|is DOWN")
    assert (report["nodes"], report["outages"], report["mistakes"]) == (2, 2, 0)


# Each layout writes a report from its time and its node.
REPORTS = {
    "table": ("time,device,rssi", lambda time, node, chance: f"{time},{node},{-chance.randint(60, 120)}"),
    "unnamed": (None, lambda time, node, chance: f"{time}\t{node}\t{chance.uniform(5, 25):.1f}"),
    "json": (None, lambda time, node, chance: json.dumps({"time": time, "id": node, f"{node}_level": chance.randint(1, 3)})),
    "log": (None, lambda time, node, chance: f"{time} INFO report from {node}"),
}


def reports(layout, times, chance):
    header, line = REPORTS[layout]
    rows = sorted((time, node) for node, own in times.items() for time in own)
    return ([header] if header else []) + [line(stamp(time), node, chance) for time, node in rows]


@pytest.mark.parametrize("distance", [0, 0.1])
@pytest.mark.parametrize("layout", cases(REPORTS, quickly_one_in=4))
def test_copies_of_a_heartbeat_are_one_heartbeat(run, layout, distance):
    chance = random.Random(f"{layout} {distance}")
    interval = chance.choice([16, 60, 300])
    phases = {node: chance.uniform(0, interval) for node in NAMES[:chance.randint(2, 5)]}
    times = {node: [phase + interval * number + distance * copy for number in range(150) for copy in range(chance.randint(2, 4))]
             for node, phase in phases.items()}
    report = report_of(run, reports(layout, times, chance))
    assert heartbeats(report) == dict.fromkeys(times, 150)
    assert report["suspicions"] == 0 and not report["inputs"][0]["doubtful"]


def test_copies_with_one_sequence_number_raise_no_doubt(run):
    rows = [f"{stamp(300 * number + 20 * index + gateway / 10)},{node},{number}"
            for number in range(100) for index, node in enumerate(NAMES) for gateway in range(3)]
    report = report_of(run, ["time,device,fcnt", *rows])
    assert heartbeats(report) == dict.fromkeys(NAMES, 100) and not report["inputs"][0]["doubtful"]


def test_close_heartbeats_of_a_fast_or_irregular_node_are_no_copies(run):
    chance = random.Random(1)
    times = {"attic": [number / 2 for number in range(900) if number % 100 > 30],
             "cellar": [time for number in range(60) for time in [7.0 * number] + [7.0 * number + 0.5] * (number % 20 == 0)]}
    report = report_of(run, reports("table", times, chance))
    assert heartbeats(report) == {node: len(own) for node, own in times.items()}


# These seeds give each layout with several nodes, most layouts with one node, and readings with and without a doubt.
@pytest.mark.parametrize("seed", seeds_of_cases(40, [26, 0, 1, 3, 8, 13, 14, 19, 20, 31, 32]))
def test_no_printed_command_makes_a_reading_worse_and_no_doubt_withholds_the_answer(run, seed):
    """Nodes are steady, lossy, or checked on demand. Some files hide them in a column that Phi does not take for nodes."""
    chance = random.Random(seed)
    times = {}
    for node in NAMES[:chance.randint(1, 5)]:
        share, is_on_demand = chance.choice([(1, False), (0.5, False), (1, True), (1, True)])
        time, times[node] = chance.uniform(0, 60), []
        while time < 20_000:
            time += chance.choice([20, 60, 300, 600]) * chance.uniform(0.8, 1.2) if is_on_demand else 60
            times[node] += [time] * (chance.random() < share)
    layout = chance.choice([*REPORTS, "hidden", "hidden"])
    if layout == "hidden":
        rows = sorted((time, node) for node, own in times.items() for time in own)
        lines = ["time,type,rtt,temperature"] + [
            f"{stamp(time)},{node},{chance.choice(['0s', '12ms', '31ms'])},{int(time / 3000)}" for time, node in rows]
    else:
        lines = reports(layout, times, chance)
    truth = {node: len(own) for node, own in times.items()}

    def errors(report):
        """The heartbeats that are missing or with a wrong node. A single node may have any name."""
        found = heartbeats(report)
        if len(truth) == len(found) == 1:
            return sum(truth.values()) - report["samples"]
        return sum(abs(count - found.get(node, 0)) for node, count in truth.items())

    report, said = replay(run, lines)
    assert "Phi found " in said and "would have raised" in said and "alert" in said
    for options in commands(said):
        after = report_of(run, None, *options)
        assert errors(after) < errors(report) and after["nodes"] >= report["nodes"], options
    column = {"table": "device", "json": "id", "hidden": "type"}.get(layout)
    if column:
        named = report_of(run, None, "--node-column", column)
        assert heartbeats(named) == truth and not named["inputs"][0]["doubtful"]
        assert not any("--" in warning for warning in named["inputs"][0]["warnings"])


@pytest.mark.parametrize("seed", seeds_of_cases(12, [0, 1, 2]))
def test_a_printed_command_mends_a_misreading_and_keeps_each_lasting_node(run, seed):
    """Steady nodes hide in a column, or among visitors. An irregular node may write the same keys as the visitors."""
    chance = random.Random(seed)
    interval = chance.choice([20, 60])
    nodes = NAMES[:chance.randint(2, 5)]
    has_visitors, has_irregular_node = seed % 3 > 0, seed % 3 == 2
    truth = dict.fromkeys(nodes, 200)
    if has_visitors:
        records = [(interval * number + index, {"host": node, "uptime": number}) for index, node in enumerate(nodes) for number in range(200)]
        others = [f"guest{chance.randrange(300)}" for _ in range(1500)] + ["shed"] * (150 * has_irregular_node)
        records += [(chance.uniform(0, 200 * interval), {"host": name, "clicks": 1}) for name in others]
        lines = [json.dumps({"time": stamp(time), **record}) for time, record in sorted(records, key=lambda each: each[0])]
    else:
        lines = ["time,type"] + [f"{stamp(interval * number)},{node}" for number in range(200) for node in nodes]
    said = words_of(run, lines)
    if not has_visitors:
        assert heartbeats(report_of(run, None, *re.search(r"use (--node-column \w+)", said)[1].split())) == truth
    assert not (commands(said) and has_irregular_node)
    for options in commands(said):
        assert heartbeats(report_of(run, None, *options)) == truth


# With the seed 2, one poller writes all rows, and with 4, each node has its own phase.
@slow
@pytest.mark.parametrize("seed", seeds_of_cases(6, [2, 4]))
def test_a_silence_of_all_nodes_counts_once_and_hides_no_outage_of_one_node(run, seed):
    chance = random.Random(seed)
    pauses = [range(start, start + chance.randint(40, 60)) for start in (200, 500, 800)]
    # One node fails by itself, one stays away long after a pause, and one dies in a pause.
    own = {"n0": range(350, 400), "n1": range(500, 700), "n2": range(810, 1000)}
    is_poller = chance.random() < 0.5
    times = {}
    for node in [f"n{index}" for index in range(chance.randint(5, 30))]:
        phase = 0 if is_poller else chance.uniform(0, 30)
        times[node] = [30 * number + phase for number in range(1000) if not any(number in span for span in [*pauses, own.get(node, [])])]
    report, said = replay(run, reports("table", times, chance))
    assert sorted(each["node"] or "all" for each in report["outage_list"]) == ["all"] * 3 + ["n0", "n1", "n2"]
    assert [report[key] for key in ("outages", "suspicions", "alerts", "mistakes", "silences_of_all_nodes")] == [6, 6, 6, 0, 3]
    assert len(report["alerted"]) == 6 and "All nodes were silent 3 times" in said


@slow
@pytest.mark.parametrize("seed", seeds(6, quickly=1))
def test_an_advised_wait_spares_false_alerts_and_no_outage(run, seed):
    """Each node of a slow fleet is late once, so that no node has a habit. One node has a real outage."""
    chance = random.Random(seed)
    silences = {f"n{index}": (60 + 30 * index, chance.randint(4, 6)) for index in range(8)} | {"gone": (320, chance.randint(30, 60))}
    times = {node: [60 * number + index for number in range(400) if not start < number < start + length]
             for index, (node, (start, length)) in enumerate(silences.items())}
    report, said = replay(run, reports("table", times, chance), "--events", "events")
    assert report["mistakes"] >= 3 and "suits" not in said
    amount, unit = re.search(r"To spare them, set 'incidents.after: (\d+)([sm])'", said).groups()
    wait = timedelta(seconds=int(amount) * (60 if unit == "m" else 1))
    began, outlasting = {}, set()
    for event in map(json.loads, (run.folder / "events").read_text().splitlines()):
        if event["kind"] == "transition" and event["level"] == "suspect":
            time = datetime.fromisoformat(event["at"][:26])
            if event["from"] == "suspected" and time - began[event["node"]] >= wait:
                outlasting.add(event["node"])
            began[event["node"]] = time
    assert outlasting == {"gone"}


# The seed is also the number of silences.
@slow
@pytest.mark.parametrize("seed", seeds_of_cases(8, [0, 1, 2, 7]))
def test_the_advice_counts_the_false_alerts_of_the_report(run, seed):
    """Nodes behind one link are silent together, long enough to alert and too briefly for an outage."""
    chance = random.Random(seed)
    starts = chance.sample(range(300, 3000, 300), seed)
    silent = {start + step for start in starts for step in range(6)}
    times = {node: [5 * number + index / 10 for number in range(3000) if number not in silent]
             for index, node in enumerate(NAMES[:chance.randint(2, 5)])}
    report, said = replay(run, reports("table", times, chance))
    assert report["outages"] == 0 and (report["alerts"] > 0) == (seed > 0)
    advised = re.search(r"(\d+) (?:false alerts? may be chance|alerts would have been false)", said)
    assert ("no node would have caused a false alert" in said) == (report["alerts"] == 0)
    assert not advised or int(advised[1]) == report["alerts"]


@pytest.mark.parametrize("header", cases([None, "time,host,estado", "time,host,status"], quickly_one_in=3))
@pytest.mark.parametrize("usual", cases(["Activo", "UP"], quickly_one_in=2))
def test_an_unknown_status_is_in_the_answer_in_place_of_no_outages(run, header, usual):
    layout = (header, lambda time, node, ok: f"{time},{node},{usual if ok else 'Parado'}")
    said = words_of(run, checks(layout, {"attic": range(100, 130), "porch": []}))
    for text in said, page(run):
        assert "no outages" not in text and re.search(r'The outages are unknown, because .*"Parado"', text)
        assert "set nothing" not in text
    said = words_of(run, None, "--success-values", usual)
    assert "Phi found 1 outage." in said and "does not know" not in said


@pytest.mark.parametrize("returns", cases([False, True], quickly_one_in=2))
def test_the_chart_shows_phi_rising_while_all_nodes_are_silent(run, returns):
    checks = [f"{stamp(second)},attic,{'DOWN' if 600 <= second < 1200 else 'UP'}" for second in range(1800 if returns else 1200)]
    words_of(run, ["time,site,status", *checks])
    chart = page(run).partition("φ over time")[2].partition("</figure>")[0]
    heights = {float(x): float(bottom) - float(top) for x, bottom, top in re.findall(r'class="[^"]*stroke[^>]* d="M([\d.]+) ([\d.]+)L\1 ([\d.]+)', chart)}
    first, last = min(heights), max(heights)
    silence = [heights[x] for x in sorted(heights) if 660 < (x - first) / (last - first) * len(checks) < 1140]
    assert len(silence) > 20 and silence == sorted(silence) and silence[-1] > silence[0] > 0
