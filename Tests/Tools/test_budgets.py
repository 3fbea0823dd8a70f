"""Checks the limits and the budgets of jobs, and what the table of budgets decides."""
import random
import sys
import tempfile
import unittest
from pathlib import Path

from runner_case import HERE, WITH_KEYS, RunnerCase, unit

ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "tools/lib"))
from runner.budgets import BudgetError, Budgets, Cost
from runner.filtered_modules import Modules
from runner.limits import Activity, Limits

LIMITS = Limits(processor_seconds=100, idle_seconds=30)


def is_ended(seconds):
    """Each second of a job is a tuple: whether it wants the processor, the share of a core that it gets, and whether it prints."""
    activity = Activity()
    used = printed = 0
    for wants_processor, share, prints in seconds:
        used += share
        printed += prints
        activity.add_look(1, wants_processor, used, printed)
        if activity.exceeded(LIMITS):
            return True
    return False


def sound_job(chance):
    """It needs less than both limits. A busy machine stretches its computing up to 50 times."""
    seconds = []
    slowness = chance.randint(1, 50)
    for _ in range(chance.randint(1, 9)):
        steps = [(True, 1 / slowness, False)] * chance.randint(0, 10) * slowness + [(False, 0, False)] * chance.randint(0, 30)
        chance.shuffle(steps)
        seconds += [*steps, (True, 0, True)]
    return seconds


class JobLimits(unittest.TestCase):
    def test_a_sound_job_is_never_ended_however_busy_the_machine_is(self):
        for seed in range(200):
            self.assertFalse(is_ended(sound_job(random.Random(seed))), seed)

    def test_a_job_that_begins_to_wait_poll_or_spin_for_ever_is_ended(self):
        for seed in range(200):
            chance = random.Random(seed)
            busy_share = chance.choice([0, 0.2, 1])
            looks = [chance.random() < busy_share for _ in range(1000)]
            prints = busy_share > 0 and chance.random() < 0.5
            self.assertTrue(is_ended(sound_job(chance) + [(is_busy, int(is_busy), prints) for is_busy in looks]), seed)


def table(text, encoding="utf-8"):
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "budgets.txt").write_bytes(text.encode(encoding))
        return Budgets(Path(folder, "budgets.txt"))


class Table(unittest.TestCase):
    def test_a_recorded_cost_is_within_its_budget_and_twice_as_much_is_not(self):
        for seed in range(100):
            chance = random.Random(seed)
            costs = {f"job {number}": Cost(chance.uniform(4, 500), chance.random()) for number in range(5)}
            doubled = {job: Cost(2 * cost.units, cost.busy_share) for job, cost in costs.items()}
            is_all = chance.random() < 0.5
            budgets = table("")
            budgets.record(costs, is_all)
            self.assertEqual(list(budgets.findings(costs, is_all)), [])
            self.assertEqual(len(list(budgets.findings(doubled, is_all))), 5)

    def test_it_reads_as_editors_save_it(self):
        self.assertEqual(table("\ufeff# a\r\n\r\n-\t2 50% a job \r\n").rows, table("- 2 50% a job").rows)

    def test_another_encoding_is_named(self):
        with self.assertRaisesRegex(BudgetError, "not UTF-8"):
            table("- 2 50% a job", encoding="utf-16")

    def test_a_wrong_row_is_named(self):
        for text in ("1 2 a", "1 many 50% a job", "1 2 50%", "1 2 3% a\n1 2 3% a"):
            with self.assertRaisesRegex(BudgetError, r"budgets.txt:\d"):
                table(text)

    def test_the_quick_run_tests_every_module(self):
        budgets = Budgets(ROOT / "Tests/budgets.txt")
        quick = {job.partition("/")[0] for job in budgets.rows if not budgets.is_left_to_all(job)}
        self.assertEqual({*Modules(ROOT).files, "Python"} & {job.partition("/")[0] for job in budgets.rows} - quick, set())


class Runs(RunnerCase):
    def test_a_job_without_a_quick_budget_is_left_to_all(self):
        self.write("Tests/budgets.txt", "- 9 90% UnitTests/A.swift")
        tests = [unit("a"), unit("b", 2), "UnitTests.S/c/B.swift:1:1"]
        self.assertEqual(self.last_line(0, tests), "1 passed, 0 failed, 2 skipped")
        self.assertEqual(self.last_line(0, tests, "--filter", "A.swift"), "2 passed, 0 failed, 0 skipped")
        self.assertIn("passed: UnitTests/A.swift", self.output(0, tests + WITH_KEYS, "--all"))

    def test_the_longest_job_starts_first_and_its_share_chooses_its_lane(self):
        self.write("Tests/budgets.txt", "20 20 99% ATests\n30 30 99% BTests\n9 9 10% CTests")
        log = self.log(self.output(0, [f"{name}Tests.S/a/A.swift:1:1" for name in "ABC"], "--computing", "1", "--waiting", "9"))
        places = [log.index(text) for text in ("started: CTests", "started: BTests", "passed: BTests", "started: ATests")]
        self.assertEqual(places, sorted(places))

    def test_a_job_over_its_budget_is_printed_and_fails_only_a_release(self):
        self.write("Tests/budgets.txt", "0 0 90% UnitTests")
        self.assertIn("over its budget: UnitTests", self.output(0, [unit("a")]))
        self.assertIn("over its budget: UnitTests", self.output(1, [unit("a")], "--enforce-budgets").partition("Failures:")[2])
        self.write("Tests/budgets.txt", "1e9 0 90% UnitTests\n1e9 0 90% build\n1e9 0 90% all jobs")
        self.output(0, [unit("a")], "--enforce-budgets")
        self.assertIn("no budget: OtherTests", self.output(1, ["OtherTests.S/a/A.swift:1:1"], "--enforce-budgets"))

    def test_recording_keeps_the_heading_and_the_other_rows(self):
        self.write("Tests/budgets.txt", "# heading\n0 7 90% UnitTests\n- 3 10% GoneTests")
        self.assertNotIn("over its budget", self.output(0, [unit("a")], "--record-budgets"))
        budgets = Budgets(self.root / "Tests/budgets.txt")
        self.assertEqual((budgets.heading, budgets.rows["UnitTests"].all, budgets.rows["GoneTests"].all), (["# heading"], 7, 3))
        self.assertIn("a budget, but no job: GoneTests", self.output(0, [unit("a"), *WITH_KEYS], "--all"))
