"""The live page in Chromium."""
import json
import re
import shutil
import signal
import sys
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "tools/lib"))
from live import Run, until
from served import UNUSUAL_NAMES, Detector, open_page

WRONG_CLOCK = """{ const Right = Date, wrong = () => Right.now() + 36e6;
    Date = class extends Right { constructor(...given) { super(...(given.length ? given : [wrong()])); } static now = wrong; }; }"""


def press(page, selector, key="Enter", text=None):
    """Reaches an element with Tab alone."""
    expect(page.locator(selector).first).to_be_visible()
    for _ in range(200):
        direction = page.evaluate("selector => document.activeElement.compareDocumentPosition(document.querySelector(selector))", selector)
        if not direction:
            if text:
                page.keyboard.insert_text(text)
            return page.keyboard.press(key)
        page.keyboard.press("Shift+Tab" if direction & 2 else "Tab")
    raise AssertionError(f"Tab does not reach {selector}")


def check_accessibility(page):
    for scheme, width in [("dark", 390), ("light", 1280)]:
        page.emulate_media(color_scheme=scheme)
        page.set_viewport_size({"width": width, "height": 800})
        results = Axe().run(page)
        assert results.violations_count == 0, results.generate_report()
        assert page.evaluate("document.documentElement.scrollWidth <= innerWidth"), "the page is too wide"


def operator(run):
    """an operator without a mouse, and with a wrong clock, finds a node and changes it"""
    detector = Detector(run, "--level=suspect=mistakes=1/1d,after=90s,within=200s", tokens={"admin": "*"})
    page = open_page(run, detector.address, WRONG_CLOCK, timezone_id="Europe/Berlin", reduced_motion="reduce")
    expect(page.locator("#empty")).to_be_visible()
    nodes = [detector.beat(f"edge/{name}", "--every=100ms") for name in "abc"]
    expect(page.locator("h1")).to_contain_text("3 nodes trusted, 0 suspected 0 false suspicions")
    nodes[0].send_signal(signal.SIGSTOP)
    expect(page.locator("#problems")).to_contain_text(re.compile(r"edge/a.*missing.*suspected in [3-8]\d\.\d s"))
    shown = datetime.fromisoformat(page.inner_text("#clock")[:19]).replace(tzinfo=ZoneInfo("Europe/Berlin"))
    assert abs((shown - datetime.now().astimezone()).total_seconds()) < 3700
    times = page.evaluate("import('./page/clock.js').then(clock => ['2025-10-26T00:30Z', '2025-10-26T01:30Z'].map(at => clock.time(at)))")
    assert times == ["2025-10-26 02:30:00 CEST", "2025-10-26 02:30:00 CET"], times
    check_accessibility(page)

    press(page, "#search", text="edge")
    page.keyboard.press("ArrowRight")
    expect(page.locator("#cell")).to_contain_text("edge/b")
    page.keyboard.press("Enter")
    expect(page.locator("#charts svg")).to_have_count(5)
    press(page, "[name=slider]", "ArrowRight")
    expect(page.locator("#outcome")).to_contain_text(re.compile(r"mistakes=1/7d.*: 0 false suspicions, 0 outages, and a median detection time of \d"))
    check_accessibility(page)
    press(page, "#apply")
    press(page, "#secret", text=detector.tokens["admin"])
    expect(page.locator("#access")).to_have_text("Operator")
    page.on("dialog", lambda dialog: dialog.accept())
    for button, place, text in [
        ("#apply", "#levels", re.compile("1/7d.*tune, node edge/b")), ("#unset", "#levels", "option"),
        ("#pause", "#node-title", "paused"), ("#resume", "#node-title", "trusted"), ("#forget", "#maintained", "Forgotten"),
    ]:
        press(page, button)
        expect(page.locator(place)).to_contain_text(text)

    press(page, "nav [href='#events']")
    press(page, "[name=kind]", "End")
    press(page, "#filter button")
    expect(page.locator("#stream .state")).to_contain_text(["tune unset", "tune set"])
    expect(page.locator("#stream li")).to_have_count(2)
    press(page, "#freeze")
    press(page, "#stream a")
    expect(page.locator("#past [aria-current]")).to_contain_text("tune unset")
    check_accessibility(page)
    press(page, "#period button")
    expect(page.locator("#past [aria-current]")).to_have_count(0)
    assert not page.errors, page.errors
    assert not page.context.cookies() and not any(detector.tokens["admin"] in address for address in page.requested)


def recovery(run):
    """the page shows a death, outlives its detector, and takes no name for markup"""
    detector = Detector(run, "--state=state")
    page, node = open_page(run, detector.address), detector.beat("edge/a")
    expect(page.locator("h1")).to_contain_text("1 node trusted")
    node.kill()
    expect(page.locator("#problems .suspected")).to_be_visible()
    page.click("nav [href='#events']")

    def has_each_event_once():
        log = [f"{event['epoch']}-{event['sequence']}" for event in detector.get("log")["events"]]
        return page.locator("#stream li").evaluate_all("rows => rows.map(row => row.dataset.key).reverse()") == log[-100:]

    def set_hidden(hidden):
        page.evaluate("value => Object.defineProperty(document, 'hidden', {value, configurable: true}).dispatchEvent(new Event('visibilitychange'))", hidden)

    until("the events", has_each_event_once)
    for epoch in ("same", "new"):
        detector.kill()
        expect(page.locator("#banners")).to_contain_text("No connection")
        if epoch == "new":
            shutil.rmtree(run.folder / "state")
        detector.start()
        detector.announce([f"{epoch}/a"])
        until("the events after a restart", has_each_event_once)
        assert ("new event log" in page.inner_text("#events-note")) == (epoch == "new")
    set_hidden(True)
    detector.announce([f"odd/{name}" for name in UNUSUAL_NAMES], labels=json.dumps({"zone": "<i>a</i>"}).encode())
    set_hidden(False)
    until("the events of the time in the background", has_each_event_once)
    shown = set(page.locator("#stream [href^='#node?name=odd']").all_text_contents())
    assert len(shown) == len(UNUSUAL_NAMES) and {"odd/<b>bold", "odd/aU+00A0b", "odd/u\u0308not NFC", "odd/aU+0020", "odd/U+202Eabc"} <= shown, shown
    page.locator("#stream li", has_text="<b>bold").locator("a").first.click()
    page.click("#past [aria-current] [href^='#node']")
    expect(page.locator("#node-note")).to_have_text("zone=<i>a</i>")
    expect(page.locator("main :is(b, i, img, script)")).to_have_count(0)
    page.select_option("[name=scope]", "all")
    page.evaluate("location.hash = '#node?name=new/a'")
    expect(page.locator("[name=scope]")).to_have_value("node")
    page.click("#apply")
    expect(page.locator("#no-tokens")).to_be_visible()

    page.evaluate("document.documentElement.dataset.version = 'earlier'")
    with page.expect_event("load"):
        detector.kill()
        detector.start()
    page.click("nav [href='#history']")
    expect(page.locator("#past")).to_contain_text("No node was watched from")
    assert all("net::ERR" in error or "503" in error for error in page.errors), page.errors

    page.evaluate("location.hash = '#events?level=x'")
    expect(page.locator("#events-note")).to_contain_text("suspect, evict")
    expect(page.locator(".offline")).to_have_count(0)

    remote = Detector(run, tokens={"reader": "read"}, host="*")
    page.goto(f"http://{remote.address}/")
    press(page, "#secret", text=remote.tokens["reader"])
    expect(page.locator("#empty")).to_be_visible()


Run(__doc__).main(operator, recovery)
