"""The everyday answers fit on a screen, and say who was told."""
import json
import re
import subprocess

from harness import Detector, until

SETTINGS = """
incidents: {after: 0s}
notify: [{exec: 'true', name: on-call, group: [web, db]}, {exec: 'false', name: chat, group: db}]
"""


def help_of(run, *words):
    return subprocess.check_output([run.phi, *words], env=run.environment | {"COLUMNS": "80"}, text=True)


def test_the_short_help_has_examples_in_forty_lines(run):
    commands = json.loads(run.output("--experimental-dump-help"))["command"]["subcommands"]
    for command in commands:
        name = command["commandName"]
        if name == "help" or not command["shouldDisplay"]:
            continue
        short, whole = help_of(run, name, "-h"), help_of(run, name, "--help")
        assert len(short.splitlines()) <= 40, name
        if short != whole:
            assert f"\n  phi {name} " in short, name
            assert len(re.findall(r"^  [-<]", short, re.MULTILINE)) >= 4, name
        options = [each["preferredName"]["name"] for each in command["arguments"] if each["shouldDisplay"] and "preferredName" in each]
        assert [option for option in options if f"-{option}" not in whole] == []


def test_the_short_help_finds_an_option_with_two_names(run):
    assert "--html" in help_of(run, "replay", "-h")


def test_an_incident_says_who_was_told(run):
    (run.folder / "phi.yaml").write_text(SETTINGS)
    detector = Detector(run, "--config=phi.yaml")
    for group in ("api", "db"):
        run.start(run.phi, "beat", f"--to={detector.at['heartbeats']}", f"--group={group}", "--node=one", "--once", "--every=1d", "--", "false").wait()

    def receivers():
        incidents = json.loads(detector.phi("incidents", "--json"))["open"]
        return {each["subject"]: [(receiver["name"], receiver["state"]) for receiver in each.get("receivers", [])] for each in incidents}

    wanted = {"api/one": [], "db/one": [("on-call", "delivered"), ("chat", "failing")]}
    until(f"the receivers {wanted}", lambda: receivers() == wanted, detector.program)
    assert "receivers: on-call (delivered), chat (failing)" in detector.phi("incidents")
    untold = [line for line in detector.phi("status").splitlines() if "no one is told" in line]
    assert len(untold) == 1 and "api/one" in untold[0]


def test_explain_leaves_the_levels_to_verbose(run):
    detector = Detector(run)
    run.start(run.phi, "beat", f"--to={detector.at['heartbeats']}", "--node=web/one", "--every=100ms")
    until("a trusted node", lambda: "one" in detector.phi("status", "--state=trusted"), detector.program)
    assert "At level" not in detector.phi("explain", "web/one")
    assert "At level evict" in detector.phi("explain", "web/one", "--verbose")
