"""What becomes of messages that fail, and what an operator finds of incidents afterwards."""
import json
import re
import sys
import urllib.request
from datetime import UTC, datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from harness import free_port, until
from live import ROOT, Notifications, Run, call, get
from sites import SECRET, Receiver, Site

AT_ONCE = "incidents: {after: 0s}"


def failures(run):
    """status and top quote a receiver without its secret, and the dead man's switch stops until the receiver is back"""
    receiver, switch = Receiver(run), Receiver(run)
    receiver.status, receiver.text = 500, f"the hook /{SECRET} is out of order"
    site = Site(run, AT_ONCE, f"notify: [{{webhook: '{receiver.url}/{SECRET}'}}, {{alive: '{switch.url}/alive', every: 100ms}}]")
    site.up("db/a")
    until("calls of the switch", lambda: switch.calls > 2)
    site.end("db/a")
    site.program.line("the calls of alive stop")
    for text in site.phi("status"), site.phi("top", "--once"):
        assert "is out of order" in text and SECRET not in text, text
    assert site.get("overview")["headline"]["text"].endswith("; the receiver webhook fails")

    def failed():
        return site.metric('phi_notifications_failed_total{receiver="webhook"}')

    attempts, calls = failed(), switch.calls
    until("two more attempts", lambda: failed() >= attempts + 2)
    assert switch.calls <= calls + 1  # one call may have been under way
    receiver.status = 200
    receiver.wait("opened", "db/a")
    until("calls again", lambda: switch.calls > calls + 3)
    assert "Receivers: webhook works, alive works" in site.phi("top", "--once")


def command(run):
    """a command gets the scope and the link, and none of systemd's variables"""
    systemd = Notifications()
    site = Site(run, "incidents: {after: 0s, scope: berlin}", "notify: {exec: 'env > new; mv new variables'}", **systemd.environment)
    site.up("db/a")
    site.end("db/a")
    until("the command", (run.folder / "variables").exists)
    variables = (run.folder / "variables").read_text()
    assert not re.search("^(NOTIFY_SOCKET|WATCHDOG_USEC)=", variables, re.MULTILINE), variables
    assert "PHI_INCIDENT_SCOPE=berlin\n" in variables and f"PHI_INCIDENT_URL=http://{site.address}/#incident?id=node-" in variables, variables


def morning(run):
    """phi incidents lists the causes of a period, beyond the last 200 and after a restart"""
    site = Site(run, AT_ONCE, "hold: off")
    site.up(*(f"calm/{number}" for number in range(10)))

    def fail_and_return(number):
        for path in "?every=1d", "/3":
            assert get(site.address, f"/beat/job{number}/backup{path}")[0] == 200
        site.open(1)
        assert get(site.address, f"/beat/job{number}/backup")[0] == 200
        site.open(0)

    def now():
        return datetime.now(UTC).isoformat()

    def subjects(*options):
        answer = json.loads(site.phi("incidents", "--json", *options))
        return [incident["subject"] for incident in answer["closed"] + answer["open"]]

    fail_and_return(0)
    start = now()
    fail_and_return(1)
    end = now()
    for number in range(2, 205):
        fail_and_return(number)
    site.end("calm/0")
    site.open(1)
    site.program.terminate()
    site.program.wait()
    site.start()
    assert subjects(f"--since={start}", f"--until={end}") == ["job1/backup"]
    assert subjects(f"--until={start}") == ["job0/backup"]
    assert subjects("--since=1h") == [f"job{number}/backup" for number in range(205)] + ["calm/0"]
    text = site.phi("incidents", "--since=1h", "--group=job1")
    assert re.search(r"job1/backup is down: exit status 3 .*last success.*\n +ended: job1/backup is back", text), text


def prometheus(run):
    """a rack, a server, and a job are three alerts of the recommended rules, until they are back"""
    rules, address = ROOT / "tools/prometheus", f"127.0.0.1:{free_port()}"
    call("promtool", "test", "rules", rules / "incidents.test.yml")
    site = Site(run, "incidents: {after: 1h}", "hold: off")  # until it has all failures
    (run.folder / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "1s", "evaluation_interval": "200ms"}, "rule_files": [str(rules / "incidents.yml")],
        "scrape_configs": [{"job_name": "phi", "static_configs": [{"targets": [site.address]}]}]}))
    server = run.start("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={address}")

    def summaries():
        """The summaries of all alerts, also of pending ones. The alert about a missing detector is pending until the first scrape."""
        status, text = get(address, "/api/v1/alerts")
        alerts = json.loads(text)["data"]["alerts"] if status == 200 else []
        return sorted(alert["annotations"]["summary"].partition(" (")[0] for alert in alerts)

    rack, labels = [f"{group}/{number}" for group in ("db", "web") for number in range(5)], b'{"rack":"2"}'
    site.up(*(f"{group}/{number}" for group in ("db", "web") for number in range(5, 20)), labels=b'{"rack":"1"}')
    site.up(*rack, labels=labels)
    site.up("shop/server")
    assert get(site.address, "/beat/jobs/backup?every=1d")[0] == 200
    site.end(*rack, labels=labels)
    site.end("shop/server")
    urllib.request.urlopen(f"http://{site.address}/beat/jobs/backup/fail", b'disk "full"').close()
    site.await_suspicion(*rack, "shop/server", "jobs/backup")
    site.reload(AT_ONCE, "hold: off")
    expected = ["10 of 10 nodes with rack=2 are down", 'jobs/backup is down: disk "full"', "shop/server is down: its failure was reported"]
    until("three alerts", lambda: summaries() == expected, server)
    site.up(*rack, labels=labels)
    until("the end of one", lambda: summaries() == expected[1:], server)


Run(__doc__).main(failures, command, morning, prometheus)
