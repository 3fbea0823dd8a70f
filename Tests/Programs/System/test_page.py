"""The live page in Chromium: it says who was told, stands still, fits on a screen, and shows how timeouts adapt."""
import re
import signal

import pytest
from harness import free_port, until
from live import get
from programs import need
from served import HTTPDetector, open_page

expect = pytest.importorskip("playwright.sync_api", reason="needs playwright: run tools/setup --all-tests").expect

DESKTOP, PHONE = {"width": 1400, "height": 900}, {"width": 390, "height": 844}
# Notes each position that the last row of the fleet has in any frame.
WATCH_LAST_ROW = """() => {
    window.tops = new Set();
    const look = () => {
        tops.add(Math.round(document.querySelector('#rows tbody tr:last-child').getBoundingClientRect().top - document.getElementById('headline').getBoundingClientRect().top));
        requestAnimationFrame(look);
    };
    look();
}"""


@pytest.fixture(autouse=True)
def chromium():
    need("chromium")


def start_detector(run, *options, **environment):
    return HTTPDetector(run, *options, PHI_HOLD="off", PHI_INCIDENTS="{after: 0s}", **environment)


def fail(detector, *jobs):
    """Each job gets an incident of its own."""
    for job in jobs:
        get(detector.address, f"/beat/{job}?every=1d")
        get(detector.address, f"/beat/{job}/fail")
        until("the incident", lambda job=job: any(each["nodes"] == [job] for each in detector.get("incidents")["open"]), detector.program)


def test_each_open_incident_says_who_was_told(run):
    notify = f"[{{exec: 'true', name: on-call, group: [web, db]}}, {{webhook: 'http://127.0.0.1:{free_port()}', name: storage, group: [db]}}]"
    detector = start_detector(run, PHI_NOTIFY=notify)
    fail(detector, "web/a", "db/a", "api/a")
    page = open_page(run, detector.address)
    lines = {"web/a": "^Alert to on-call ✓ delivered $", "db/a": "on-call ✓ delivered.*storage ✕ failing", "api/a": "No one was told"}
    for place, address in [("#open-incidents", "#fleet"), ("#past-incidents", "#history")]:
        page.goto(f"http://{detector.address}/{address}")
        for name, line in lines.items():
            told = page.locator(f"{place} > li", has_text=name).locator(".told")
            expect(told).to_have_text(re.compile(line))
            expect(told).to_be_visible()
        expect(page.locator(".no-receivers:visible")).to_have_count(0)
    page.goto(f"http://{detector.address}/#node?name=api/a")
    expect(page.locator("#node-incidents .told:visible")).to_contain_text("No one was told")

    texts = page.evaluate("incidents => import('./page/receivers.js').then(({told}) => incidents.map(each => told(each)[0]?.textContent.trim() ?? ''))",
                          [{}, {"receivers": [], "silenced": True}, {"receivers": [{"name": "<b>", "state": "waiting"}]}])
    assert texts == ["", "", "Alert to <b> ▲ waiting"]
    assert not page.errors


def test_a_detector_without_receivers_says_so_once(run):
    detector = start_detector(run)
    fail(detector, "web/a", "db/a")
    page = open_page(run, detector.address)
    expect(page.locator("#open-incidents > li")).to_have_count(2)
    expect(page.locator(".no-receivers:visible")).to_have_count(1)
    expect(page.locator(".told:visible")).to_have_count(0)


@pytest.mark.parametrize("screen", [DESKTOP, PHONE])
def test_a_late_node_moves_nothing_and_its_gauge_fills(run, screen):
    detector = start_detector(run, "--level=suspect=timeout=100s", "--level=evict=timeout=10h")
    fail(detector, "jobs/a")
    node = detector.beat("edge/a", "--every=200ms")
    detector.announce(["web/a"])
    page = open_page(run, detector.address, viewport=screen)
    row = page.locator("#rows [data-key='edge/a']")
    expect(page.locator("#rows .node .bar")).to_have_count(3)
    expect(row.locator(".timeout")).to_contain_text("2 min every 200 ms")
    expect(page.locator("#rows [data-key='jobs/a'] .gauge")).to_have_attribute("aria-label", "the timeout has passed")
    expect(page.locator("#open-incidents > li")).to_have_count(1)
    page.evaluate(WATCH_LAST_ROW)

    node.send_signal(signal.SIGSTOP)
    expect(row.locator(".condition")).to_contain_text("late")
    expect(row.locator(".present-phi")).to_have_text(re.compile(r"^[1-9]"))
    expect(row.locator(".gauge")).to_have_attribute("aria-label", re.compile(r"about \d5 %"))
    expect(page.locator("#problems tbody tr")).to_have_count(0)
    node.send_signal(signal.SIGCONT)
    expect(row.locator(".gauge")).to_have_attribute("aria-label", re.compile("about 5 %"))
    assert len(page.evaluate("[...tops]")) == 1
    assert not page.errors


def test_the_end_of_a_suspicion_leaves_the_fleet_in_place(run):
    detector = HTTPDetector(run, "--level=suspect=timeout=5x", "--level=evict=timeout=10h", PHI_HOLD="off", PHI_INCIDENTS="{after: 1h}")
    node = detector.beat("edge/a", "--every=200ms")
    detector.announce(["web/a"])
    page = open_page(run, detector.address, viewport=PHONE)
    expect(page.locator("#rows .node .bar")).to_have_count(2)
    node.send_signal(signal.SIGSTOP)
    expect(page.locator("#problems")).to_contain_text(re.compile("edge/a.*suspected"))
    page.evaluate(WATCH_LAST_ROW)
    node.send_signal(signal.SIGCONT)
    expect(page.locator("#problems-note")).to_have_text("No node needs attention now.")
    expect(page.locator("h1")).to_contain_text("All 2 nodes are up")
    assert len(page.evaluate("[...tops]")) == 1


def test_a_screenful_of_incidents_is_shown_with_one_control_for_the_rest(run):
    detector = start_detector(run)
    detector.announce([f"web/n{number}" for number in range(200)])
    page = open_page(run, detector.address, viewport=DESKTOP)
    incidents, controls = page.locator("#open-incidents > li"), page.locator("#open .more > :visible")
    jobs = [f"group-{number}/a" for number in range(22)]
    fail(detector, *jobs[:7])
    expect(incidents).to_have_count(7)
    expect(controls).to_have_count(0)

    fail(detector, *jobs[7:12])
    expect(controls).to_have_text(["Show all 12 open incidents"])
    expect(incidents.last).to_be_in_viewport()
    controls.click()
    expect(incidents).to_have_count(12)

    fail(detector, *jobs[12:])  # more than the overview lists
    expect(controls).to_have_text(["Show all 22 open incidents"])
    controls.click()
    expect(page.locator("#past-incidents > .down")).to_have_count(22)


def test_a_phone_folds_the_nodes_that_are_not_down(run):
    detector = start_detector(run)
    detector.announce([f"{group}/n{number}" for group in ("db", "web") for number in range(4)])
    fail(detector, "web/job")
    page = open_page(run, detector.address, viewport=PHONE)
    names, fold = page.locator("#rows .node:visible a"), page.get_by_role("button", name="Nodes of db")
    expect(names).to_have_text(["job"])
    expect(page.locator("#rows .section .state")).to_contain_text(["1 down", "4 trusted"])
    fold.press("Enter")
    expect(names).to_have_text(["job", "n0", "n1", "n2", "n3"])
    expect(fold).to_have_attribute("aria-expanded", "true")
    page.keyboard.press("Enter")  # the button has kept the focus
    expect(names).to_have_count(1)
    page.fill("#search", "n")
    expect(names).to_have_count(8)
    page.fill("#search", "")
    page.set_viewport_size(DESKTOP)
    expect(names).to_have_count(9)
    expect(fold).to_be_hidden()


def test_a_node_begins_with_its_arrivals_beside_its_timeout(run):
    detector = HTTPDetector(run, "--level=suspect=mistakes=1/1d,after=50s,within=50s", "--level=evict=timeout=10h")
    detector.beat("edge/a", "--every=100ms")
    page = open_page(run, detector.address, viewport=DESKTOP)
    expect(page.locator("#rows .node .present-phi")).to_have_text(re.compile(r"^\d+\.\d$"))
    page.click("#rows .node a")
    expect(page.locator("#arrivals figcaption")).to_have_text("Last arrivals")
    expect(page.locator("#timeout")).to_have_text("50 s")
    expect(page.locator("#timeout-reason")).not_to_be_empty()
    for part in ("#arrivals svg", "#timeout", "#curve svg", "#phi-meaning"):
        expect(page.locator(part)).to_be_in_viewport()
    chart, timeout = page.locator("#arrivals").bounding_box(), page.locator("#learned").bounding_box()
    assert chart["y"] == timeout["y"] and chart["x"] < timeout["x"]
    expect(page.locator("#node-alert")).to_have_text(re.compile(r"^If the node falls silent, an alert comes \S+\s\w+ after its last heartbeat\.$"))
    expect(page.locator("#node-facts")).not_to_contain_text("alert")
    assert not page.errors
