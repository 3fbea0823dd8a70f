"""The rules by which tools/compat records the behaviour of a release, and compares a later program with it."""
import importlib.util
import sys
import tempfile
import unittest
from pathlib import Path

if not importlib.util.find_spec("zmq"):
    raise unittest.SkipTest("pyzmq is missing: run 'tools/setup --all-tests'")
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/lib"))
from compatibility.behaviour import promises
from compatibility.behaviour.of_leaders import REPORTED, RUNS, STOPPED
from compatibility.facts import IN_REAL_TIME
from compatibility.release import Interfaces
from compatibility.scripts import Outcome
from harness import Failure

SCENES = {scene.name: scene for scene in promises.SCENES}
KEY = ("section", "thing")


class Rules(unittest.TestCase):
    def test_an_event_may_come_earlier_but_not_later(self):
        keeps = SCENES["own-program"].keeps
        self.assertTrue(keeps("2 intervals", "0 intervals"))
        self.assertTrue(keeps("2 intervals", "3 intervals"))
        self.assertFalse(keeps("2 intervals", "4 intervals"))
        self.assertFalse(keeps("2 intervals", "10 intervals"))

    def test_virtual_time_has_the_smaller_tolerance(self):
        keeps = SCENES["timeouts"].keeps
        self.assertTrue(keeps("3.2 intervals", "3.6 intervals"))
        self.assertFalse(keeps("3.2 intervals", "3.8 intervals"))

    def test_the_events_must_stay_the_same(self):
        keeps = SCENES["one-node"].keeps
        self.assertTrue(keeps("left", "left"))
        self.assertFalse(keeps("left", "left, suspected"))

    def test_a_second_job_may_wait_only_if_a_receiver_is_told(self):
        keeps = SCENES["two-commands"].keeps
        self.assertTrue(keeps(RUNS, REPORTED))
        self.assertTrue(keeps(STOPPED, RUNS))
        self.assertFalse(keeps(RUNS, STOPPED))
        self.assertFalse(keeps(REPORTED, STOPPED))

    def test_a_job_must_run_again_after_an_absence(self):
        keeps = SCENES["absence"].keeps
        self.assertTrue(keeps(STOPPED, RUNS))
        self.assertFalse(keeps(RUNS, STOPPED))

    def test_the_job_of_a_follower_or_a_twin_must_not_begin_to_run(self):
        for name in ("failover", "twins"):
            self.assertFalse(SCENES[name].keeps(STOPPED, RUNS))


class Recording(unittest.TestCase):
    def agreed(self, *values):
        return promises.agreed(SCENES["one-node"], [{KEY: value} if value else {} for value in values])

    def test_the_longest_time_is_the_promise(self):
        self.assertEqual(self.agreed("9 intervals", "10 intervals", "9 intervals"), {KEY: "10 intervals"})

    def test_runs_that_differ_give_no_promise(self):
        for values in (("left", "suspected"), ("0 intervals", "30 intervals"), ("2 intervals", None)):
            with self.subTest(values), self.assertRaises(Failure):
                self.agreed(*values)


class SealedRelease(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.release = Interfaces("0.9.0", Path(folder.name))
        self.release.write({"behaviour/absence": {KEY: RUNS}})

    def changed_files(self):
        return [Path(finding.thing).name for finding in self.release.changed_files()]

    def test_a_snapshot_is_sealed(self):
        self.assertEqual(self.changed_files(), [])
        self.release.snapshot("behaviour/absence").write_text("changed\n")
        self.assertEqual(self.changed_files(), ["absence.txt"])

    def test_a_scene_that_stops_is_a_finding_even_if_its_facts_agree(self):
        scene = SCENES["absence"]
        self.assertEqual(promises.compare(scene, Outcome({KEY: RUNS}), self.release, is_timed=False), [])
        (finding,) = promises.compare(scene, Outcome({KEY: RUNS}, "waited in vain"), self.release, is_timed=False)
        self.assertIn("waited in vain", finding.problem)

    def test_a_fact_in_real_time_counts_only_in_a_timed_run(self):
        self.release.write({"behaviour/twins": {KEY: RUNS, (f"section{IN_REAL_TIME}", "timed thing"): STOPPED}})
        for is_timed, things in ((False, ["thing"]), (True, ["thing", "timed thing"])):
            findings = promises.compare(SCENES["twins"], Outcome({}), self.release, is_timed)
            self.assertEqual([finding.thing for finding in findings], things)
