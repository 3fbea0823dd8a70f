"""Scripts for the commands that work on files. Their results do not depend on chance."""
import json
import shlex
from pathlib import Path

from ..fixtures import FIXTURES, unpack, write_trace
from ..peers import see_event
from ..stage import Stage

SCENARIO = "nodes 6 group=web every=1s\nlearn 30s\nrun 40s\nat 5s crash 1 group=web\nat 20s cut all for=10s\n"


def analyses(stage: Stage) -> None:
    write_trace(stage, "long.csv", 1500)
    stage.see_command("replay", "long.csv --timing --profile lan")
    unpack(FIXTURES / "0.1.0/recording", stage.folder / "recording")
    (stage.folder / "table.csv").write_text("id,host,at_ms\n" + "".join(f"{row},web,{row * 500}\n" for row in range(20)))
    stage.see_command("replay", "table.csv --node-column host", "replay of a table")
    stage.see_command("replay", "recording --events events", "replay of a recording")
    for event in map(json.loads, (stage.folder / "events").read_text().splitlines()):
        if event["kind"] == "transition" and event["to"] in ("learning", "suspected"):
            see_event(stage, event, "replayed event")
    stage.run("replay long.csv --policy mistakes=1/1d,within=1200ms --events notices")
    for event in map(json.loads, (stage.folder / "notices").read_text().splitlines()):
        if event.get("code") == "budget-infeasible":
            stage.see("replayed notice budget-infeasible", event)
    (stage.folder / "scenario").write_text(SCENARIO)
    stage.see_command("simulate", "scenario")
    stage.see_command("plan", "--no-timing --warm-up 100 --heartbeats 100 --every 1s")
    # Every ten minutes, the node stalls for 20 s, which exceeds the default maximum.
    rows = [f"train/n,{number},{(number + number // 600 * 20) * 10**9}\n" for number in range(4000)]
    (stage.folder / "stalls.csv").write_text("node,seq,arrival_ns\n" + "".join(rows))
    report = json.loads(stage.run("replay --suggest --json stalls.csv"))
    stage.see("phi replay --suggest --json", {key: report[key] for key in ("suggestions", "suggestion_notes")})
    stage.see_command("replay", "stalls.csv --policy after=25s --group train --node 'n*'", "replay with a setting")
    # The node lab/dead sends only for the first 100 s.
    rows = [f"lab/{node},{number},{number * 10**9}\n" for number in range(400) for node in ("up", "dead") if node == "up" or number < 100]
    (stage.folder / "death.csv").write_text("node,seq,arrival_ns\n" + "".join(rows))
    report = json.loads(stage.run("replay --json death.csv --policy phi=12,within=20s"))
    stage.see("phi replay with a death --json", {key: report[key] for key in ("deaths", "warnings")})
    stage.facts["phi replay --deadlines -", "columns"] = stage.run("replay death.csv --deadlines -").splitlines()[0]
    stage.see_command("replay", "death.csv --threshold 4", "replay with a threshold")
    logs(stage)


def logs(stage: Stage) -> None:
    """A log in which two nodes send 200 heartbeats each, among other messages."""
    lines = []
    for second in range(200):
        time = f"2026-01-05T10:{second // 60:02}:{second % 60:02}Z"
        lines += [f"{time} INFO heartbeat from {node}\n" for node in ("web-1", "web-2")]
        if second in (3, 10, 11, 47, 120, 122, 180):
            lines.append(f"{time} INFO cache was flushed\n")
    (stage.folder / "app.log").write_text("".join(lines))
    selections = {
        "replay of a log": "", "replay of a log with a pattern": "--pattern 'heartbeat from (web-1)'",
        "replay of every line of a log": "--pattern ."}
    for name, options in selections.items():
        report = json.loads(stage.run(f"replay --json app.log {options}"))
        stage.see(f"phi {name} --json", {"inputs": report["inputs"]})
        stage.facts[f"phi {name}", "rows used"] = str(report["inputs"][0]["rows_used"])


def comparisons(stage: Stage) -> None:
    write_trace(stage, "long.csv", 1500)
    for name in ("one.csv", "two.csv"):
        write_trace(stage, name, 400)
    stage.see_command("compare", "long.csv")
    stage.see_command("compare", "long.csv --policy price=3")
    for option, traces in (("--hold-out", "long.csv"), ("--check-budgets", "long.csv"), ("--cold-start", "one.csv two.csv")):
        stage.see_command(f"compare {option}", traces)
    stage.run("fit long.csv --name mine --output profile.json")
    stage.see("profile of phi fit", json.loads((stage.folder / "profile.json").read_text()))


def synthetic(stage: Stage) -> None:
    stage.see_command("compare --synthetic")


def variables(stage: Stage) -> None:
    """Variables that name a file: a program that reads one complains that the file is missing. Each command ends without it, too."""
    def see(program: Path, command: str, **needs: str) -> None:
        for variable, options in needs.items():
            process = stage.launch([program, *shlex.split(f"{command} {options}")], **{variable: "missing-file"})
            if "missing-file" in process.whole_log():
                name = f"phi {command.split()[0]}" if program == stage.build.phi else program.name
                stage.facts[f"variables of {name}", variable] = "read"

    phi, socket = stage.build.phi, f"ipc://{stage.folder}/socket"
    see(phi, "detect --check-config", PHI_CONFIG="")
    stage.run("keygen --init keys")
    key, server, roles = "--key keys/detector.key", "--server-key keys/detector.pub", "--roles keys/roles"
    see(phi, "detect --check-config", PHI_KEY=roles, PHI_ROLES=key)
    see(phi, f"relay --from {socket} --to {socket}-2", PHI_ROLES=f"{key} {server}")
    see(phi, f"record recording --heartbeats {socket}", PHI_ROLES=key)
    see(phi, f"status --control {socket}", PHI_KEY=server, PHI_SERVER_KEY=key)
    see(stage.build.phi_beat, f"--group g --node n --to {socket}", PHI_KEY=server, PHI_SERVER_KEY=key)
