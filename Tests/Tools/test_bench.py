"""The parts of tools/bench --direct that need no clock."""
import argparse
import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/lib"))
from direct import command, receivers, results, schedule
from direct.results import Cost

SECOND = schedule.SECOND
START = 1_700_000_000 * SECOND  # 2023-11-14T22:13:20Z


def event(node, deadline, late, to="suspected"):
    """A line of subscriber.c. Times are nanoseconds after START."""
    at = f"2023-11-14T22:13:{20 + deadline // SECOND}.{deadline % SECOND:09}Z"
    fields = {"at": at, "group": "g", "node": node, "threshold": {"seconds": 0.064}, "to": to}
    return f"{START + deadline + late} {json.dumps(fields, separators=(',', ':'))}\n"


def cells(lines):
    return {title: others for title, *others in ([cell.strip() for cell in line.split("  ") if cell] for line in lines if line)}


class Schedules(unittest.TestCase):
    def test_senders_share_all_nodes_and_each_covers_the_interval(self):
        nodes = schedule.spread(9000)
        shares = schedule.shares(nodes, 4000)
        self.assertEqual([len(share) for share in shares], [3000] * 3)
        self.assertEqual(len({node.identity for share in shares for node in share}), 9000)
        for share in shares:
            phases = [node.phase for node in share]
            self.assertEqual(phases, sorted(phases))
            self.assertTrue(phases[0] < SECOND / 1000 and 0.999 * SECOND < phases[-1] < SECOND)

    def test_as_many_nodes_fall_silent_in_each_round(self):
        self.assertEqual([node.last for node in schedule.falling_silent(schedule.spread(6), 10, 3)], [10, 11, 12] * 2)

    def test_every_other_round_is_reversed(self):
        self.assertEqual("".join(command.alternating("abc", 3)), "abccbaabc")


class Costs(unittest.TestCase):
    def test_ratios_compare_the_medians_of_what_was_measured(self):
        table = cells(results.cost_table({
            "phi": [Cost(12, 31_000), Cost(90, 50_000), Cost(13, 30_000)], "phi, before": [Cost(52, 33_000)],
            "libzmq-1ms": [Cost(10, 29_000)], "redis": [Cost(26, 6000)]}))
        self.assertEqual(table["phi"], ["13.0", "31,000", "12.0 90.0 13.0"])
        self.assertEqual({title: row for title, row in table.items() if " of " in title}, {
            "CPU of phi ÷ libzmq-1ms": ["1.30"], "CPU of phi ÷ redis": ["0.50"], "CPU of phi ÷ phi, before": ["0.25"],
            "bytes per node of phi above libzmq-1ms": ["2,000"],
            "CPU of phi, before ÷ libzmq-1ms": ["5.20"], "CPU of phi, before ÷ redis": ["2.00"],
            "bytes per node of phi, before above libzmq-1ms": ["4,000"]})

    def test_a_metric_is_summed_over_the_samples_with_the_labels(self):
        text = '# HELP n 7\nn{group="a",state="trusted"} 2\nn{group="b",state="trusted"} 3\nn{state="left"} 5\nn_more 9\n'
        self.assertEqual((receivers.total(text, "n", 'state="trusted"'), receivers.total(text, "n")), (5, 10))

    def test_only_rows_of_phi_are_repeated_for_the_other_program(self):
        programs = {"": Path("new"), results.BEFORE: Path("old")}
        names = [row.name for name in command.row_names("relay,redis,relay") for row in receivers.rows(name, programs)]
        self.assertEqual(names, ["relay", "relay, before", "redis"])

    def test_each_row_has_help_and_an_unknown_one_is_refused(self):
        self.assertEqual([line.split()[0] for line in command.ROWS.splitlines()[1:]], receivers.NAMES)
        self.assertEqual(set(receivers.NAMES), {*receivers.OF_PHI, *receivers.FLOORS, *receivers.SERVERS})
        with self.assertRaisesRegex(argparse.ArgumentTypeError, "no row 'rediss'"):
            command.row_names("phi,rediss")


class Verdicts(unittest.TestCase):
    def test_a_suspicion_is_false_unless_it_follows_the_last_heartbeat(self):
        lines = [
            event("fast", 1 * SECOND, 1), event("fast", 1 * SECOND + 5, 1, to="trusted"), event("healthy", 2 * SECOND, 1),
            event("slow", 5 * SECOND + 1, 250_000), event("fast", 6 * SECOND + 64_000_000, 500_000), event("cut", 0, 0)[:-2]]
        run = results.judge(results.suspicions("".join(lines)), {"g/slow": START + 2 * SECOND}, {"g/fast": START + 6 * SECOND}, 13)
        self.assertEqual(run, results.Verdicts([0.25], [64], [64.5], fast_mistakes=1, other_mistakes=1, microseconds=13))
        table = cells(results.verdict_table({"phi": [run, run], "phi, before": [run]}))
        self.assertEqual((table["false suspicions"], table["deadline to subscriber, p99, ms"]), (["2", "1"], ["0.25", "0.25"]))

    def test_percentiles_have_the_nearest_rank(self):
        self.assertEqual([results.percentile(range(500, 0, -1), percent) for percent in (50, 99, 100)], [250, 495, 500])
