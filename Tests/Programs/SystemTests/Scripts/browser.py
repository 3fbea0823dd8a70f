"""The live page in Chromium."""
import json
import re
import shutil
import signal
import sys
import urllib.parse
import urllib.request
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "tools/lib"))
from harness import free_port, until
from live import Run, get, require
from served import UNUSUAL_NAMES, HTTPDetector, open_page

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


def set_hidden(page, hidden):
    page.evaluate("value => Object.defineProperty(document, 'hidden', {value, configurable: true}).dispatchEvent(new Event('visibilitychange'))", hidden)


def expect_headline(page, severity, sign, text):
    expect(page.locator(f"#headline[data-severity={severity}] h1")).to_have_text(text)
    expect(page).to_have_title(re.compile(f"^{sign} {text} · "))
    return page.get_attribute("#icon", "href")


def operator(run):
    """an operator without a mouse, and with a wrong clock, finds a node and changes it"""
    detector = HTTPDetector(run, "--level=suspect=mistakes=1/1d,after=10m,within=20m", tokens={"admin": "*"})
    page = open_page(run, detector.address, WRONG_CLOCK, timezone_id="Europe/Berlin", reduced_motion="reduce")
    expect(page.locator("#empty")).to_contain_text(f"curl -fsS 'http://{detector.address}/beat/jobs/backup?every=1d'")
    detector.announce_with_gaps("edge/b")
    nodes = [detector.beat(f"edge/{name}", "--every=100ms") for name in "ac"]
    expect(page.locator("h1")).to_have_text("All 3 nodes are up")
    nodes[0].send_signal(signal.SIGSTOP)
    expect(page.locator("#rows [data-key='edge/a']")).to_contain_text("late")
    expect(page.locator("#clock")).not_to_be_empty()
    shown = datetime.fromisoformat(page.inner_text("#clock")[:19]).replace(tzinfo=ZoneInfo("Europe/Berlin"))
    assert abs((shown - datetime.now().astimezone()).total_seconds()) < 3700
    times = page.evaluate("import('./page/clock.js').then(clock => ['2025-10-26T00:30Z', '2025-10-26T01:30Z'].map(at => clock.time(at)))")
    assert times == ["2025-10-26 02:30:00 CEST", "2025-10-26 02:30:00 CET"], times
    check_accessibility(page)

    press(page, "#search", text="edge")
    press(page, "#rows [data-key='edge/b'] a")
    expect(page.locator("#charts svg")).to_have_count(4)
    expect(page.locator("#lead svg:visible")).to_have_count(2)
    expect(page.locator("#charts")).to_be_hidden()
    press(page, "#details summary")
    press(page, "[name=slider]", "ArrowRight")
    expect(page.locator("#outcome")).to_contain_text(re.compile(r"mistakes=1/7d.*: 0 false suspicions, 0 outages, and a median detection time of \d"))
    check_accessibility(page)
    press(page, "#apply")
    press(page, "#secret", text=detector.tokens["admin"])
    expect(page.locator("#access")).to_have_text("Operator")
    page.on("dialog", lambda dialog: dialog.accept())
    for button, place, text in [
        ("#apply", "#levels", re.compile("1/7d.*tune, node edge/b")), ("#unset", "#levels", "option"),
        ("#pause", "#node-title", "paused"), ("#resume", "#node-title", re.compile("trusted|late")), ("#forget", "#maintained", "Forgotten"),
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
    detector = HTTPDetector(run, "--state=state")
    page, node = open_page(run, detector.address), detector.beat("edge/a")
    expect(page.locator("h1")).to_have_text("The only node is up")
    node.kill()
    expect(page.locator("#rows .node .state:is(.suspected, .down)")).to_be_visible()
    page.click("nav [href='#events']")

    def has_each_event_once():
        log = [f"{event['epoch']}-{event['sequence']}" for event in detector.get("log")["events"]]
        return sorted(page.locator("#stream li").evaluate_all("rows => rows.flatMap(row => row.dataset.events.split(' '))")) == sorted(log[-100:])

    until("the events", has_each_event_once)
    for epoch in ("same", "new"):
        detector.kill()
        expect(page.locator("#banners")).to_contain_text("No connection")
        expect(page).to_have_title(re.compile("unknown"))
        if epoch == "new":
            shutil.rmtree(run.folder / "state")
        detector.start()
        detector.announce([f"{epoch}/a"])
        until("the events after a restart", has_each_event_once)
        assert ("new event log" in page.inner_text("#events-note")) == (epoch == "new")
    set_hidden(page, True)
    detector.announce([f"odd/{name}" for name in UNUSUAL_NAMES], labels=json.dumps({"zone": "<i>a</i>"}).encode())
    set_hidden(page, False)
    until("the events of the time in the background", has_each_event_once)
    shown = set(page.locator("#stream [href^='#node?name=odd']").all_text_contents())
    assert len(shown) == len(UNUSUAL_NAMES) and {"odd/<b>bold", "odd/aU+00A0b", "odd/u\u0308not NFC", "odd/aU+0020", "odd/U+202Eabc"} <= shown, shown
    page.locator("#stream li", has_text="<b>bold").locator("a").first.click()
    page.click("#past [aria-current] [href^='#node']")
    expect(page.locator("#node-note")).to_have_text("zone=<i>a</i>")
    expect(page.locator("main :is(b, i, img:not(#sign), script)")).to_have_count(0)
    page.click("#details summary")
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
    page.click("#all-events")
    expect(page.locator("#past")).to_contain_text("No node was watched from")
    assert all("net::ERR" in error or "503" in error for error in page.errors), page.errors

    page.evaluate("location.hash = '#events?level=x'")
    expect(page.locator("#events-note")).to_contain_text("suspect, evict")
    expect(page.locator(".offline")).to_have_count(0)

    remote = HTTPDetector(run, tokens={"reader": "read"}, host="*")
    page.goto(f"http://{remote.address}/")
    press(page, "#secret", text=remote.tokens["reader"])
    expect(page.locator("#empty")).to_be_visible()


def rack(run):
    """a rack fails and returns: headline, title, incident, and bars follow"""
    detector = HTTPDetector(run, "--level=suspect=timeout=4h", "--level=evict=timeout=10h", PHI_HOLD="off", PHI_INCIDENTS="{after: 3s}")
    detector.announce([f"{group}/a{number}" for group in ("web", "db") for number in range(3)], labels=b'{"rack":"1"}')
    nodes = [detector.beat(name, "--every=500ms", "--label=rack=2") for name in ("web/b1", "web/b2", "db/b3", "db/b4")]
    page = open_page(run, detector.address)
    calm = expect_headline(page, "ok", "✓", "All 10 nodes are up")
    expect(page.locator("#rows [data-key='db/a0']")).to_contain_text(re.compile(r"a0 rack=1.*trusted.*4 h every 1 h.*100\s%no suspicion"))

    for node in nodes:
        node.send_signal(signal.SIGSTOP)
    detector.phi("tune", "--node=b?", "suspect=timeout=1s")
    assert expect_headline(page, "outage", "✕", "4 of 10 nodes are down") != calm
    incident = page.locator("#open-incidents > li", has_text="rack=2")
    expect(incident).to_contain_text(re.compile(r"4 of 4 nodes with rack=2 are down.*for \d+ (s|min)"))
    expect(page.locator("#problems tbody tr")).to_have_count(0)
    expect(page.locator("#rows .node .state.down")).to_have_count(4)
    expect(page.locator("#rows .node .bar .suspected")).to_have_count(4)
    detector.phi("tune", "--node=b?", "evict=timeout=2s")
    until("the last level", lambda: all(node["levels"]["evict"]["state"] == "suspected" for node in detector.get("nodes", node="b?")["nodes"]))
    incident.locator("summary").click()
    expect(incident.locator(".names a")).to_have_count(4)
    page.select_option("#by", "rack")
    expect(page.locator("#rows [data-key='/rack=2']")).to_contain_text(re.compile(r"4 down.*\d+ suspicions, longest"))
    expect(page.locator("#rows [data-key='/rack=1']")).to_contain_text("no suspicion")
    check_accessibility(page)

    for text, names in [("rack=2 web/*", "b1 b2"), ("down DB", "b3 b4"), ("a[!01]", "a2 a2"), ("rack=3", ""), ("up db/ 1", "a1")]:
        page.fill("#search", text)
        expect(page.locator("#rows .node a")).to_have_text([re.compile(f"/{name}$") for name in names.split()])
    page.click("#fleet-range [value=month]")
    page.reload()
    assert page.url.endswith("#fleet?q=up+db%2F+1&by=rack&range=month"), page.url
    expect(page.locator("#rows .node a")).to_have_text(["db/a1"])
    expect(page.locator("#rows .node .bar svg")).to_have_attribute("aria-label", re.compile("30 days"))

    set_hidden(page, True)
    detector.phi("tune", "--node=b?", "--unset")
    for node in nodes:
        node.send_signal(signal.SIGCONT)
    assert expect_headline(page, "ok", "✓", "All 10 nodes are up") == calm
    set_hidden(page, False)
    expect(page.locator("#open")).to_be_hidden()
    page.click("nav [href='#history']")
    incident = page.locator("#past-incidents > li", has_text="rack=2 are back").last
    incident.locator("summary").click()
    expect(incident.locator(".events")).to_contain_text(re.compile(r"suspected level suspect.*suspected level evict.*trusted(?! level)"))
    incident.locator(".names a").first.click()
    expect(page.locator("#node-bar .suspected")).to_be_attached()
    expect(page.locator("#outages a").first).to_be_visible()
    assert not page.errors, page.errors


def sizes(run):
    """a job, its failure, and a fleet that is too large for rows"""
    detector = HTTPDetector(run, PHI_INCIDENTS="{after: 1s}")
    page, markup = open_page(run, detector.address), "<img src=x onerror=alert(1)>"
    urllib.request.urlopen(f"http://{detector.address}/beat/jobs/backup").close()
    expect_headline(page, "waiting", "•", "The only node has no timeout yet")
    expect(page.locator("#rows .node")).to_contain_text("no timeout yet")
    urllib.request.urlopen(f"http://{detector.address}/beat/jobs/backup/fail", markup.encode()).close()
    expect(page.locator("#open-incidents .cause")).to_contain_text(markup)
    expect(page.locator("#rows .node")).to_contain_text("down")
    expect(page.locator("#rows .runs")).to_contain_text("last run failed")
    page.click("#open-incidents summary")
    expect(page.locator("#open-incidents .events")).to_contain_text(markup)

    detector.announce([f"<b>/{name}" for name in UNUSUAL_NAMES], labels=json.dumps({"zone": '<i>"a\\'}).encode(), interval=86_400)
    expect(page.locator("#rows .node .label")).to_have_text(['zone=<i>"a\\'] * len(UNUSUAL_NAMES))
    expect(page.locator("#rows [data-key='<b>/null'] .timeout")).to_have_text(re.compile(r"^\d+ d( \d+ h)? every 1 d$"))
    detector.announce([f"many/n{number}" for number in range(400)], labels=b'{"zone":"b"}')
    expect(page.locator("#cells")).to_be_visible()
    expect(page.locator("#rows .section .bar")).to_have_count(3)
    expect(page.locator("#rows .node")).to_have_count(0)
    press(page, "#search", text="zone=b")
    page.keyboard.press("ArrowRight")
    expect(page.locator("#cell")).to_contain_text("many/n1:")
    page.fill("#search", "N39")
    expect(page.locator("#rows .node .bar")).to_have_count(11)
    page.fill("#search", "")
    page.select_option("#by", "zone")
    expect(page.locator("#rows .section th")).to_have_text(["without zone 1 node", 'zone=<i>"a\\ 39 nodes', "zone=b 400 nodes"])  # the job is down
    expect(page.locator("main :is(b, i, img:not(#sign), script)")).to_have_count(0)
    assert not page.errors, page.errors


def start_proxy(run, port, detector):
    folders = "".join(f"{kind}_temp_path temp; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (run.folder / "nginx.conf").write_text(f"""daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log access; {folders}
        server {{ listen 127.0.0.1:{port}; location /phi/ {{ proxy_pass http://{detector.address}/; }} location / {{ default_type text/html; return 200 other; }} }} }}""")
    nginx = run.start(require("/usr/sbin/nginx", "nginx-light"), "-p", run.folder, "-e", "stderr", "-c", "nginx.conf")
    until("nginx", lambda: get(f"127.0.0.1:{port}", "/")[0] == 200, nginx)


def proxy(run):
    """behind nginx without TLS, under another name and a sub-path, the page works, and a page of another site gets nothing"""
    detector, port = HTTPDetector(run, tokens={"admin": "*"}), free_port()
    detector.announce(["edge/a"])
    start_proxy(run, port, detector)
    script = f"if (location.hostname === 'status.test') sessionStorage.setItem('token', '{detector.tokens['admin']}')"
    page = open_page(run, f"status.test:{port}/phi", script, arguments=["--host-resolver-rules=MAP *.test 127.0.0.1", "--no-proxy-server"])
    expect(page.locator("#rows .node .bar")).to_be_visible()
    page.click("#rows .node a")
    expect(page.locator("#access")).to_have_text("Operator")
    page.click("#pause")
    expect(page.locator("#node-title")).to_contain_text("paused")
    assert not page.errors, page.errors

    page.goto(f"http://other.test:{port}/")
    answers = page.evaluate("""address => Promise.allSettled([{}, {headers: {'Phi-Page': '1'}}, {method: 'POST', mode: 'no-cors', headers: {'Phi-Page': '1'}}]
        .map(options => fetch(address, options).then(answer => answer.type))).then(all => all.map(each => each.value ?? 'refused'))""",
        f"http://status.test:{port}/phi/api/v1/status?other")
    assert answers == ["refused", "refused", "opaque"], answers

    def requests():
        return sorted(re.findall(r'"(\w+) \S+\?other \S+ (\d+)', (run.folder / "access").read_text()))

    until("the log of nginx", lambda: len(requests()) == 3)
    assert requests() == [("GET", "403"), ("OPTIONS", "403"), ("POST", "403")], requests()


def links(run):
    """the link in a message opens its incident behind a proxy, and the page shows a receiver that fails"""
    port, name = free_port(), "z/a&b=#ü"
    notify = f"[{{exec: 'echo $PHI_INCIDENT_URL >> links', name: script}}, {{slack: 'http://127.0.0.1:{free_port()}'}}]"
    detector = HTTPDetector(run, PHI_INCIDENTS="{after: 0s}", PHI_NOTIFY=notify, PHI_EXTERNAL_URL=f"http://127.0.0.1:{port}/phi")
    start_proxy(run, port, detector)
    detector.announce(["a/a", "z/a"])
    job = f"http://{detector.address}/beat/z/{urllib.parse.quote(name[2:])}"
    urllib.request.urlopen(f"{job}?every=1d").close()
    urllib.request.urlopen(f"{job}/fail", b"disk full").close()
    link = until("the link", lambda: (run.folder / "links").exists() and (run.folder / "links").read_text().strip())

    page = open_page(run, f"127.0.0.1:{port}/phi")
    expect_headline(page, "outage", "✕", "1 of 3 nodes is down; the receiver slack fails")
    expect(page.locator("#failing-receivers li")).to_have_text(re.compile("slack.*fails.*connect.*1 message waiting"))
    expect(page.locator("#working-receivers li")).to_have_text(re.compile("script.*works"))
    assert page.locator("#rows .node").first.get_attribute("data-key") == name
    check_accessibility(page)

    incident = page.locator("#linked-incident details[open]")
    page.goto("about:blank")
    page.goto(link)
    expect(incident).to_contain_text(f"{name} is down: disk full")
    expect(incident.locator(".events")).to_contain_text("suspected")
    urllib.request.urlopen(job).close()
    expect(incident.locator(".cause")).to_contain_text(re.compile(f"{name} is down: disk full .*Ended: {name} is back"))
    check_accessibility(page)
    page.goto(re.sub("id=node-[0-9a-f]+", "id=node-of-a-subscriber", link))
    expect(incident).to_contain_text("disk full")
    page.goto(link.replace("id=node-", "id=domain-"))
    expect(page.locator("#linked-note")).to_contain_text("does not have that incident")
    assert not page.errors, page.errors


Run(__doc__).main(operator, recovery, rack, sizes, proxy, links)
