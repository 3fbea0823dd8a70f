"""Each way to select nodes, with each command and each part of the configuration that selects."""
import json
import re
import subprocess

import pytest
from harness import free_port, until
from marks import cases
from support import BOUND, RawNode, read

NODES = {"web/n1": {"zone": "eu-1"}, "web/n2": {"zone": "us-1"}, "db/n3": {"zone": "eu-2"}, "test/n4": {}}
# The options, and the numbers of the nodes that they select.
FORMS = {
    "n1": "1", "db/n3": "3", "n1 web/n2": "12", "--node=web/n1 --node=db/n3": "13", "--node=n1,db/n3": "13", "--node=web/*": "12", "--node=!n1": "234",
    "web/* !n2": "1", "--group=web --group=db": "123", "--group=web,test": "124", "--group=*b": "123", "--group=!web": "34", "--group=web n2": "2",
    "--label=zone=eu-1": "1", "--label=zone=eu-*": "13", "--label=zone=eu-2,us-1": "23", "--label=zone": "123", "--label=!zone": "4",
    "--label=zone!=eu-1": "234",
}


def numbers(text):
    return "".join(sorted(set(re.findall(r"\bn([1-4])\b", str(text)))))


class Site:
    def __init__(self, bed, monkeypatch, **settings):
        settings |= {"levels": {"suspect": "timeout=1h"}, "hold": "off", "incidents": {"after": "0s"}}
        (bed.folder / "phi.yaml").write_text(json.dumps(settings))
        self.bed = bed
        self.detector = bed.detector("--config=phi.yaml")
        self.client = self.detector.client
        self.sender = RawNode(bed, self.detector)
        for name, value in self.detector.variables.items():
            monkeypatch.setenv(name, value)
        self.feed = self.detector.feed()
        self.start_nodes()

    def start_nodes(self):
        """Returns when the event log has each node."""
        known = {node["node"] for node in self.client.nodes()}
        for name, labels in NODES.items():
            group, node = name.split("/")
            self.sender.beat(1, node, group, **labels)
            if node not in known:
                read(self.feed, node=node, from_="new", to="learning")

    def phi(self, line):
        return subprocess.run([self.bed.program, *line.split(), "--timeout=60s"], capture_output=True, text=True, timeout=2 * BOUND, check=False)

    def status(self, form):
        """A detector that was kept from the CPU reports that as a problem, which is no problem of the selected nodes."""
        def answer():
            done = self.phi(f"status {form}")
            return not re.search("detector is (stalled|overloaded)", done.stdout) and done

        return until("a detector that listens", answer)

    def nodes(self, **options):
        return numbers([node["node"] for node in self.client.nodes(**options)])

    def watch(self, form):
        watcher = self.bed.stack.start(self.bed.program, "watch", *form.split())
        watcher.line("up to date", '"live"')
        watcher.kill()
        return numbers([line for _, line in watcher.lines if line.startswith("{")])


def test_all_commands_select_alike(bed, monkeypatch):
    site = Site(bed, monkeypatch)
    for form, selected in cases(FORMS.items(), quickly_one_in=6):  # each form takes a dozen commands
        for command in ("status --all", "top --once", "history --availability", "explain"):
            assert numbers(site.phi(f"{command} {form}").stdout) == selected, (command, form)
        assert site.watch(form) == site.watch(f"--members {form}") == selected, form
        assert "no node matches" not in site.phi(f"tune --what-if=timeout=2h {form}").stderr, form
        site.phi(f"tune timeout=2h {form}")
        assert numbers([name for name in NODES if site.client.tune(node=name)["levels"][0]["policy"] == "timeout=2h"]) == selected, form
        assert site.phi(f"tune --json {form}").returncode == site.phi(f"tune --unset suspect {form}").returncode == 0, form
        site.phi(f"pause --for=1h {form}")
        assert site.nodes(state="paused") == selected, form
        assert numbers(site.phi(f"history {form}").stdout) == selected, form
        site.phi(f"resume {form}")
        assert not site.nodes(state="paused"), form
        site.phi(f"forget {form}")
        assert set(site.nodes()) == set("1234") - set(selected), form
        site.start_nodes()


def test_a_list_and_a_repeated_option_undo_each_other_and_show_a_typo(bed, monkeypatch):
    site = Site(bed, monkeypatch)
    site.phi("pause --group=web --group=db --for=1h")
    site.phi("resume --group=web,db")
    site.sender.beat(1, "new", "web")
    until("the new node", lambda: len(site.client.nodes()) > len(NODES))
    assert not site.client.nodes(state="paused")
    status = site.phi("status --group=web,dbb")
    assert "group dbb" in status.stdout + status.stderr
    assert site.phi("pause --group=web,dbb --for=1h").returncode == 1


@pytest.mark.parametrize("dead", ["13", "24"])  # three dead nodes would share one incident
def test_incidents_and_receivers_select_alike(bed, monkeypatch, dead):
    def dead_among(selected):
        return "".join(number for number in selected if number in dead)

    filters = {"123": {"group": "web, db"}, "124": {"group": ["w*", "test"]}, "34": {"group": "!web"}, "13": {"labels": {"zone": "eu-*"}},
               "23": {"node": ["web/*", "n3", "!n1"]}}
    site = Site(bed, monkeypatch, notify=[{"exec": f"cat >> {name}", "name": f"r{name}", **keys} for name, keys in filters.items()])
    site.phi(f"tune timeout=10ms n{dead[0]} n{dead[1]}")
    until("two incidents", lambda: len(site.client.incidents()["open"]) == 2)
    for form, selected in cases(FORMS.items(), quickly_one_in=3):
        assert numbers(site.phi(f"incidents {form}").stdout) == dead_among(selected), form
    for file in (bed.folder / name for name in filters):
        until(f"the alerts for {file.name}", lambda file=file: numbers(file.read_text() if file.exists() else "") == dead_among(file.name))


def test_a_window_takes_lists_and_a_dead_filter_gets_a_warning(bed, monkeypatch):
    windows = [{"group": ["web", "d*", "cache"], "node": "!n2", "cron": "* * * * *", "for": "1h"}]
    site = Site(bed, monkeypatch, maintenance=windows, notify=[{"exec": "true", "name": "team", "group": "wbe"}])
    until("the window", lambda: site.nodes(state="paused") == "13")
    status = site.status("--json")
    assert status.returncode == 0
    assert json.loads(status.stdout)["warnings"] == [
        "the receiver team names group wbe, which matches no node", "a maintenance window names group cache, which matches no node"]


def test_only_problems_of_the_selected_nodes_fail_the_status(bed, monkeypatch):
    site = Site(bed, monkeypatch, notify=[{"webhook": f"http://127.0.0.1:{free_port()}", "group": "db,test"}])
    site.phi("tune timeout=10ms n4")
    until("the failing receiver", lambda: site.client.status()["receivers"][0].get("failure"))
    assert [site.status(form).returncode for form in ("", "--group=db", "--group=web")] == [1, 1, 0]
    assert site.phi("forget --state=down --group=web").returncode == 1
    assert site.phi("forget --state=down").returncode == 0 and site.nodes() == "123"


@pytest.mark.parametrize(("options", "status"), [("--for=1h --for 2h", 64), ("--for=1h --node=n2 --node=n3", 0)])
def test_a_repeated_option_that_cannot_add_up_is_refused(bed, monkeypatch, options, status):
    assert Site(bed, monkeypatch).phi(f"pause n1 {options}").returncode == status


def test_a_replay_names_its_dead_and_shows_dropped_rows(bed):
    rows = [f"{1_700_000_000 + time},{node},{int(node != 'low' or time < 250)}" for time in range(300) for node in ("up", "dead", "low")
            if node != "dead" or time < 100]
    (bed.folder / "trace.csv").write_text("\n".join(["time,id,success", *rows]))
    assert "50 failed checks, like 1700000250,low,0" in bed.stack.start(bed.program, "replay", "trace.csv").whole_log()
    line = ["replay", "trace.csv", "--status-column=none"]
    assert [death["node"] for death in json.loads(bed.run(*line, "--json"))["deaths"]] == ["dead"]
    page = bed.run(*line, "--report=-")
    assert "still silent at the end: dead" in page and page.rstrip().endswith("</html>") and not (bed.folder / "-").exists()
