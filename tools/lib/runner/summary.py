"""Counts what became of the tests of a run, and compares the costs of its jobs with their budgets."""
import argparse
import re
from collections.abc import Sequence
from xml.etree import ElementTree

from . import swift_tests
from .budgets import TOTAL, Budgets, Cost, measure_unit
from .jobs import Log, Outcome
from .planning import BUILD, CHECKS, PythonJob, TestJob, is_whole_run
from .swift_tests import Report


def summarise(built: Sequence[Outcome], tested: Sequence[Outcome], report: Report, log: Log) -> bool:
    """Repeats the failures, because CI may keep only the end of the output. Returns whether all passed."""
    for outcome in [*(step for step in built if step.status), *tested]:
        count(outcome, report)
    log.show("")
    write_times("Build", built, log)
    write_times("Tests", tested, log)
    log.write("The ten slowest tests, in seconds:")
    for seconds, name in sorted(report.durations, reverse=True)[:10]:
        log.write(f"{seconds:7.1f}  {name}")
    if report.known_issues:
        log.show(f"{len(report.known_issues):7} known issues: the log lists them")
    for name, comment in sorted(report.known_issues):
        log.write(f"         {name}: {comment}")
    for reason, number in report.skipped.most_common():
        log.show(f"{number:7} skipped: {reason}")
    if report.failures:
        log.show("\nFailures:")
    for failure in report.failures:
        log.show("\n    ".join(failure.splitlines()[:21]))
    log.show(f"Log: {log.path}")
    log.show(f"{report.passed} passed, {report.failed} failed, {report.skipped.total()} skipped")
    return not report.failed


def read_pytest(job: PythonJob, report: Report) -> None:
    try:
        cases = list(ElementTree.parse(job.results).iter("testcase"))
    except (FileNotFoundError, ElementTree.ParseError) as error:
        report.failed += 1
        report.failures.append(f"{job.name}\nleft no results: {error}")
        return
    if not cases:
        report.failed += 1
        report.failures.append(f"{job.name}\nhas no test")
    for case in cases:
        name = f"{job.name}: {case.get('name')}"
        report.durations.append((float(case.get("time", 0)), name))
        if findings := case.findall("failure") + case.findall("error"):
            report.failed += 1
            report.failures.append(f"{name}\n{findings[0].get('message')}")
        elif (skip := case.find("skipped")) is not None:
            reason_of_file = re.search(r"Skipped: (.*).\)$", skip.text or "")
            report.skipped[reason_of_file[1] if reason_of_file else skip.get("message") or "without a reason"] += 1
        else:
            report.passed += 1


def count(outcome: Outcome, report: Report) -> None:
    """A job that runs a tool counts as one test. So does a job that fails although none of its tests did."""
    earlier = len(report.failures)
    if isinstance(outcome.job, TestJob):
        swift_tests.read(outcome.job.stream, outcome.job.tests, report)
    elif isinstance(outcome.job, PythonJob):
        read_pytest(outcome.job, report)
    elif not outcome.status:
        report.passed += 1
    if outcome.status:
        lines = [f"The job '{outcome.job.name}' ended with status {outcome.status}."]
        if len(report.failures) == earlier:
            report.failed += 1
            lines += outcome.output.splitlines()[-20:]
        report.failures.insert(earlier, "\n".join(lines))


def write_times(title: str, outcomes: Sequence[Outcome], log: Log) -> None:
    if not outcomes:
        return
    seconds = max(outcome.start + outcome.seconds for outcome in outcomes)
    log.show(f"{title}: {seconds:.0f} s, and {sum(outcome.processor_seconds for outcome in outcomes):.0f} s of processor time.")
    log.write("The longest jobs:\n  start   time  processor")
    for outcome in sorted(outcomes, key=lambda outcome: -outcome.seconds)[:20]:
        log.write(f"{outcome.start:7.0f}{outcome.seconds:7.0f}{outcome.processor_seconds:11.0f}  {outcome.job.name} ({outcome.job.kind.value})")


def review_costs(outcomes: Sequence[Outcome], budgets: Budgets, options: argparse.Namespace, report: Report, log: Log) -> None:
    """Compares the jobs that have passed with their budgets, or makes their costs the new budgets."""
    unit = measure_unit()
    log.write(f"The unit of the budgets is {unit:.2f} s.")
    costs = {outcome.job.name: Cost(outcome.processor_seconds / unit, outcome.busy_share) for outcome in outcomes if not outcome.status}
    findings = []
    if is_whole_run(options):
        costs[TOTAL] = Cost(sum(cost.units for name, cost in costs.items() if name != BUILD and name not in CHECKS), busy_share=1)
    if is_whole_run(options) and options.all:
        gone = budgets.rows.keys() - {outcome.job.name for outcome in outcomes} - {TOTAL, BUILD, *CHECKS}
        findings += [f"a budget, but no job: {name}" for name in sorted(gone)]
    if options.record_budgets:
        costs.pop(BUILD, None)  # it may have compiled only a part
        budgets.record(costs, options.all)
        budgets.save()
    findings += budgets.findings(costs, options.all)
    for finding in findings:
        log.show(finding)
    if findings and options.enforce_budgets:
        report.failed += 1
        report.failures.append("\n".join([f"The run does not agree with {budgets.path.name}.", *findings]))
