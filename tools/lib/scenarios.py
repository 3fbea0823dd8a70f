"""Runs the scenarios of a benchmark in alternating rounds, on detectors that have a state directory and keys."""
import statistics
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

from direct.command import alternating, note
from harness import SOCKETS, Detector, Workspace, free_port, plain_environment

Figures = dict[str, float]


def with_keys(run: Workspace, state: str, *options: object, variables: Mapping[str, str] | None = None) -> Detector:
    """A detector that admits `client_keys` for heartbeats and events."""
    roles = run.folder / "roles"
    if not roles.exists():
        roles.mkdir(mode=0o700)
        for name in ("detector", "client"):
            run.output("keygen", name)
        key = (run.folder / "client.pub").read_text().split()[-1]
        for role in ("publishers", "watchers"):
            (roles / role).write_text(f"{key} * client\n")
    endpoints = {kind: f"tcp://127.0.0.1:{free_port()}" for kind in SOCKETS}
    return Detector(
        run, "--state", state, "--key=detector.key", "--roles=roles", *options, endpoints=endpoints,
        variables={"PHI_LIMITS": "{new_nodes: off}", **(variables or {})})


def client_keys(run: Workspace) -> list[str]:
    return [f"--key={run.folder}/client.key", f"--server-key={run.folder}/detector.pub"]


def swarm_for(*detectors: Detector) -> list[object]:
    run = detectors[0].run
    return [run.phi, "swarm", *client_keys(run), *(f"--to={detector.at['heartbeats']}" for detector in detectors)]


def compare(phi: Path, before: Path | None, nodes: int, rounds: int, *scenarios: Callable[[Workspace, int], Figures]) -> None:
    programs = {"phi": phi} | ({"before": before} if before else {})
    for scenario in scenarios:
        found: dict[str, list[Figures]] = {name: [] for name in programs}
        for name, program in alternating(list(programs.items()), rounds):
            with tempfile.TemporaryDirectory() as folder, Workspace(program, Path(folder), plain_environment()) as run:
                found[name].append(scenario(run, nodes))
            note(f"{scenario.__name__}, {name}: " + " ".join(f"{value:.1f}" for value in found[name][-1].values()))
        print(f"{scenario.__doc__}\n{f'medians of {rounds} rounds':44}" + "".join(f"{name:>10}" for name in programs))
        for figure in found["phi"][0]:
            print(f"{figure:44}" + "".join(f"{statistics.median(each[figure] for each in runs):>10.1f}" for runs in found.values()), flush=True)
