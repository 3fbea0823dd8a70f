"""Scripts for invitations, suggestions, filters, and exit statuses, under the rules of `of_detector.py`."""
import json
import signal
import time
from typing import Any

from harness import until

from ..peers import FAILURE, GOODBYE, LONG, Node, StagedDetector, introduce
from ..stage import PATIENCE, Stage
from ..web import see_route
from .invitations import (
    free_address,
    home,
    invite,
    join_all,
    rights,
    users,
    with_address,
)
from .of_detector import levels, token


def see_problem(detector: StagedDetector, kind: str) -> None:
    problems = until(f"the problem {kind}", lambda: [
        problem for problem in detector.ask("status").get("problems", []) if problem["kind"] == kind])
    detector.stage.see(f"problem {kind}", problems[0])


def invitations(stage: Stage) -> None:
    """Each kind of invitation, the ways in which a client finds its detector, and a revocation."""
    address = free_address()
    detector = StagedDetector(stage, f"detect {levels()} --state state --listen {address}")
    tokens = join_all(stage)
    for thing, value in rights(detector).items():
        stage.facts["invitations", thing] = json.dumps(value)
    stage.facts["invitations", "the token has the address"] = json.dumps(with_address(tokens["node"], address) == tokens["node"])

    explain = f"explain web/one --timeout {PATIENCE}s"
    file = "credentials/phi-invitation"
    stage.see_status("join --output", f"join {tokens['subscriber']} --output {file}")
    stage.see_status("explain with a token in PHI_INVITATION", explain, PHI_INVITATION=tokens["subscriber"])
    stage.see_status("explain with a path in PHI_INVITATION", explain, PHI_INVITATION=file)
    stage.see_status("explain with a credential of systemd", explain, CREDENTIALS_DIRECTORY="credentials", **home(stage, "unit"))
    stage.see_status("explain with PHI_CONTROL", explain, PHI_CONTROL=detector.control)
    stage.see_status("beat --once with PHI_HEARTBEATS", "beat --once --group jobs --node local", PHI_HEARTBEATS=detector.heartbeats)
    watch = stage.start("watch --json --start beginning", PHI_EVENTS=detector.events, PHI_CONTROL=detector.control)
    watch.json_line(node="local")

    stage.see_status("beat --once of an invited job", "beat --once --group jobs --node logs", **home(stage, "node"))
    stage.start("beat --group db --node uninvited", **home(stage, "node"))
    see_problem(detector, "refused-sender")
    stage.see_status("status with a refused sender", f"status {detector.asking}")
    invite(stage, "guests --expires 1d")
    see_problem(detector, "expiring-key")

    stage.see_status("invite --list", "invite --list --state state")
    stage.see_status("invite --revoke", "invite --revoke laptop --state state")
    stage.see_status("invite --revoke of an unknown name", "invite --revoke unknown --state state")
    join = f"join {tokens['operator']} --output revoked"
    until("the refusal of a revoked token", lambda: stage.attempt(join).returncode)
    stage.see_status("join with a revoked token", join)
    stage.see_status("join with a token that is cut off", f"join {tokens['node'][:-5]} --output damaged")
    until("a user of an invitation", lambda: users(stage))
    stage.see_command("invite --list", "--state state")
    stage.see_status("backup --include-key", f"backup backup --include-key state/keys/detector.key {detector.asking}")
    several_roles(stage, tokens)


def several_roles(stage: Stage, tokens: dict[str, str]) -> None:
    """A machine is a node and a subscriber, by two invitations or by one."""
    ways = {"two": [tokens["node"], tokens["subscriber"]], "one": [invite(stage, "jobs --subscriber --name both")]}
    for count, needed in ways.items():
        for each in needed:
            stage.run(f"join {each}", **home(stage, count))
        stage.see_status(f"beat --once with roles from {count}", f"beat --once --group jobs --node {count}", **home(stage, count))
        stage.see_status(f"explain with roles from {count}", f"explain web/one --timeout {PATIENCE}s", **home(stage, count))


def access(stage: Stage) -> None:
    """The incidents about keys, a request through a proxy, and the status of nodes that a problem does not affect."""
    options = f"detect {levels()} --hold off --state state"
    detector = StagedDetector(stage, f"{options} --listen {free_address()}", serves=True)
    see_route(detector, "/api/v1/status", variant="through a proxy", Via="1.1 proxy")
    invitation = invite(stage, "web --expires 1d")
    stage.run(f"join {invitation}", **home(stage, "node"))
    for group in ("web", "db"):
        stage.start(f"beat --group {group} --node one --every 200ms", **home(stage, "node"))
    see_incident(detector, "access/expiring/web")
    see_incident(detector, "access/refused/db")
    introduce(detector, Node("lab/up", detector))
    status = f"status --group lab {detector.asking}"
    until("status 0 for another group", lambda: stage.see_status("status of a group that no problem affects", status) == 0)
    detector.program.stop()
    see_incident(StagedDetector(stage, options), "access/lockout")


def see_incident(detector: StagedDetector, subject: str) -> None:
    incidents = until(f"the incident {subject}", lambda: [
        incident for incident in detector.ask("incidents")["open"] if incident["subject"] == subject])
    detector.stage.facts["incidents", f"kind of {subject}"] = incidents[0]["kind"]


def suggestions(stage: Stage) -> None:
    """A node that works most of the time, and has short stalls of one length. Only the keys of the advice are promised, and no values.

    The timeout is fixed, so that the detector cannot learn the stalls.
    """
    header = token(stage)
    detector = StagedDetector(stage, "detect --level suspect=timeout=300ms --hold off --roles roles", serves=True)
    node = stage.start(f"beat --to {detector.heartbeats} --group lab --node stalling --label zone=a --every 50ms")
    detector.logged(node="stalling", to="trusted")

    def wait_for(state: str) -> None:
        until(f"a {state} node", lambda: detector.ask("nodes")["nodes"][0]["state"] == state)

    def stall() -> Any:
        time.sleep(6)
        node.send_signal(signal.SIGSTOP)
        wait_for("suspected")
        time.sleep(0.2)
        node.send_signal(signal.SIGCONT)
        wait_for("trusted")
        return detector.ask("suggest")["suggestions"]
    until("a suggestion", stall)
    selection = {"group": "lab", "nodes": "lab/*", "labels": ["zone=a"]}
    stage.see("request suggest", detector.ask("suggest", **selection))
    stage.see_command("tune --suggest", detector.asking)
    explanation = json.loads(stage.run(f"explain lab/stalling --json {detector.asking}"))
    stage.see("phi explain with a suggestion --json", {key: explanation[key] for key in ("suggestions", "suggestion_notes")})
    for path in ("suggest", "suggest?group=lab&node=lab/*&label=zone"):
        see_route(detector, f"/api/v1/{path}")
    see_route(detector, "/api/v1/what-if", {"policy": "timeout=1h", **selection}, "of a selection", **header)
    stage.see_command("tune", f"timeout=1h --node 'lab/*' --label zone=a {detector.asking}", "tune of a selection")


def filters(stage: Stage) -> None:
    """Which nodes a filter for states selects. Only reports change a verdict here."""
    detector = StagedDetector(stage, f"detect {levels()} --hold off")
    up, failed, gone = (Node(f"lab/{name}", detector) for name in ("up", "failed", "gone"))
    introduce(detector, up, failed, gone)
    failed.send(LONG | FAILURE)
    gone.send(LONG | GOODBYE)
    for name, state in (("up", "trusted"), ("failed", "suspected"), ("gone", "left")):
        detector.logged(node=name, to=state, level="suspect")
    for states in ("suspected", "suspected,left"):
        for do in ("events", "snapshot"):
            events = detector.ask(do, state=states, prefix="e1/suspect/")["events"]
            stage.facts[f"request {do}", f"nodes for the state {states}"] = ",".join(sorted({event["node"] for event in events}))
    for state in ("suspected", "forgotten"):
        answer = detector.see("wait", state=state, prefix="e1/suspect/", since=0)
        stage.facts["request wait", f"more for the state {state}"] = json.dumps(answer["more"])
    until("an incident", lambda: detector.ask("incidents")["open"])
    see_problem(detector, "incident")
    for state in ("suspected", "down", "left"):
        nodes = json.loads(stage.run(f"status --json --state {state} {detector.asking}"))["nodes"]
        stage.facts["phi status", f"nodes for --state {state}"] = ",".join(sorted(node["node"] for node in nodes))


def statuses(stage: Stage) -> None:
    """The exit statuses on which scripts rely."""
    detector = StagedDetector(stage, f"detect {levels()} --hold off --state state")
    up, failing = Node("web/up", detector), Node("db/failing", detector)
    introduce(detector, up, failing)
    status = f"status {detector.asking}"
    # On a busy machine, the detector may report an overload for a moment.
    until("status 0 for a healthy fleet", lambda: stage.see_status("status of a healthy fleet", status) == 0)
    stage.see_status("status of an unknown group", f"{status} --group unknown")
    failing.send(LONG | FAILURE)
    detector.logged(node="failing", to="suspected")
    stage.see_status("status with a suspected node", status)
    stage.see_status("status of the group of a suspected node", f"{status} --group db")
    until("status 0 for a healthy group", lambda: stage.see_status("status of a healthy group", f"{status} --group web") == 0)
    for command in ("explain", "pause --for 1h", "resume", "forget", "tune after=90m --node"):
        stage.see_status(f"{command.split()[0]} of an unknown node", f"{command} web/unknown {detector.asking}")
    stage.see_status("status with an unknown option", f"{status} --unknown")
    stage.see_status("status without a detector", f"status --control ipc://{stage.folder}/nobody --timeout 100ms")
    stage.see_status("replay of a missing file", "replay missing.csv")
    stage.see_status("detect --check-config with an error", "detect --check-config", PHI_RETENTION="nonsense")

    once = f"beat --once --to {detector.heartbeats} --group jobs --node nightly"
    stage.see_status("beat --once of a program that succeeds", f"{once} -- true")
    stage.see_status("beat --once of a program that exits with 3", f"{once} -- sh -c 'exit 3'")
    stage.see_status("beat --once of a missing program", f"{once} -- ./missing")
    stage.see_status("beat --once with an invalid schedule", f"{once} --schedule nonsense -- true")

    stage.see_status("backup", f"backup backup {detector.asking}")
    stage.see_status("restore", "restore backup --state restored")
    content = bytearray((stage.folder / "backup").read_bytes())
    content[len(content) // 2] ^= 1
    (stage.folder / "backup").write_bytes(content)
    stage.see_status("restore of a damaged backup", "restore backup --state damaged")
    stage.facts["exit status", "phi detect after SIGTERM"] = str(detector.program.stop())
    lost_state(stage)
    unwritable_state(stage)


def lost_state(stage: Stage) -> None:
    """A detector starts again with a ruined database. It reports the loss until its operator deletes the file `lost`."""
    detector = StagedDetector(stage, f"detect {levels()} --hold off --state ruined", "ruined")
    introduce(detector, Node("lab/up", detector))
    detector.program.stop()
    (stage.folder / "ruined/phi.sqlite").write_bytes(b"no database" * 1000)
    detector.start()
    see_incident(detector, "lost-state")
    see_problem(detector, "store")
    status = f"status {detector.asking}"
    stage.see_status("status after a loss of state", status)
    (stage.folder / "ruined/lost").unlink()
    until("status 0 without the file", lambda: stage.see_status("status after the file lost was deleted", status) == 0)


def unwritable_state(stage: Stage) -> None:
    """A limit on the size of files stands in for a full disk. The detector applies each change, and says that it is not stored."""
    limited = ["sh", "-c", 'trap "" XFSZ; ulimit -f 1; exec "$0" "$@"', stage.build.phi]
    detector = StagedDetector(stage, f"detect {levels()} --hold off --state full", "limited", launcher=limited)
    introduce(detector, Node("lab/up", detector))
    until("the loss of the state store", lambda: detector.ask("status")["state_store"].get("lost"))
    for command in ("tune after=90m --node", "pause --for 1h", "resume", "forget"):
        answer = json.loads(stage.run(f"{command} lab/up --json {detector.asking}"))
        stage.facts[f"phi {command.split()[0]} without a state store --json", "persisted"] = json.dumps(answer["persisted"])
