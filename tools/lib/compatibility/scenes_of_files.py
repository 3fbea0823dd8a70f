"""Scripts for the commands that work on files. Their results do not depend on chance."""
import json

from .fixtures import FIXTURES, unpack, write_trace
from .peers import see_event
from .stage import Stage

SCENARIO = "nodes 6 group=web every=1s\nlearn 30s\nrun 40s\nat 5s crash 1 group=web\nat 20s cut all for=10s\n"


def analyses(stage: Stage) -> None:
    write_trace(stage, "long.csv", 1500)
    stage.see_command("replay", "long.csv --timing --profile lan")
    unpack(FIXTURES / "0.1.0/recording", stage.folder / "recording")
    stage.see_command("replay", "recording --events events", "replay of a recording")
    for event in map(json.loads, (stage.folder / "events").read_text().splitlines()):
        if event["kind"] == "transition" and event["to"] in ("learning", "suspected"):
            see_event(stage, event, "replayed event")
    if stage.build.since("0.2.0"):
        (stage.folder / "scenario").write_text(SCENARIO)
        stage.see_command("simulate", "scenario --events")
        stage.see_command("plan", "--no-timing --warm-up 100 --heartbeats 100 --every 1s")


def comparisons(stage: Stage) -> None:
    write_trace(stage, "long.csv", 1500)
    for name in ("one.csv", "two.csv"):
        write_trace(stage, name, 400)
    # The first names show that they still work. Only one release refuses them.
    for first, name, traces in (
            ("--halves", "--hold-out", "long.csv"), ("--budgets", "--check-budgets", "long.csv"),
            ("--early", "--cold-start", "one.csv two.csv")):
        stage.see_command(f"compare {name if stage.build.version == '0.2.0' else first}", traces, f"compare {name}")
    stage.run("fit long.csv --name mine --output profile.json")
    stage.see("profile of phi fit", json.loads((stage.folder / "profile.json").read_text()))
