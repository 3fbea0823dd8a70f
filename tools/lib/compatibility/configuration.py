"""Configuration files and variables that a release accepted. `phi detect --check-config` reads them."""
import re
import shutil
from pathlib import Path

from .build import Build
from .facts import Facts
from .stage import Stage

ACCEPTED = "accepted"
CHECK = "detect --check-config"
# No setting accepts it, while an unknown variable causes only a warning.
NONSENSE = "[{nonsense: [{}]}]"
# Values by keys such as `hold.share`.
Settings = dict[str, str]


def stage_for(build: Build) -> Stage:
    """With the keys that the examples name."""
    stage = Stage(build)
    if build.since("0.2.0"):
        stage.run("keygen --init keys")
    return stage


def settings(text: str) -> Settings:
    """Of YAML as --check-config prints it."""
    found: Settings = {}
    path: list[str] = []
    for indent, key, value in re.findall(r"^( *)([\w/-]+):(.*?)(?:  # .*)?$", text, re.MULTILINE):
        path[len(indent) // 2:] = [key]
        if value:
            found[".".join(path)] = value.strip()
    return found


def yaml(values: Settings) -> str:
    lines: list[str] = []
    last: list[str] = []
    for path in sorted(key.split(".") for key in values):
        lines += [f"{'  ' * depth}{key}:" for depth, key in enumerate(path) if path[:depth + 1] != last[:depth + 1]]
        lines[-1] += f" {values['.'.join(path)]}"
        last = path
    return "\n".join(lines) + "\n"


def collect(build: Build, folder: Path) -> None:
    """Writes the release's example, the samples of its reference, and `keys.yaml` with every key that it prints or lists."""
    folder.mkdir()
    shutil.copy(build.source / "examples/phi.yaml", folder / "example.yaml")
    page = build.page("configuration.md")
    with stage_for(build) as stage:
        def accepts(text: str) -> bool:
            (stage.folder / "try.yaml").write_text(text)
            return stage.attempt(f"{CHECK} --config try.yaml").returncode == 0
        for number, sample in enumerate(filter(accepts, re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)), 1):
            (folder / f"sample-{number}.yaml").write_text(sample)
        keys = settings(stage.run(f"{CHECK} --record recordings"))
        listed = dict(re.findall(r"^\| `([\w.]+)` \|.*?\| `([^`]+)` \|", page, re.MULTILINE))
        for key, value in [*listed.items(), *((f"groups.any.{key}", value) for key, value in keys.items())]:
            # A mapping replaces a word such as `off`.
            more = {other: old for other, old in keys.items() if not key.startswith(f"{other}.")} | {key: value}
            if not any(f"{other}.".startswith(f"{key}.") for other in keys) and accepts(yaml(more)):
                keys = more
    (folder / "keys.yaml").write_text(yaml(keys))


#: Settings that a release accepted together, although none of its sealed files has both.
COMBINATIONS = {"cluster and notify": ("0.3.0", "cluster: {name: shop, etcd: 'http://127.0.0.1:2379'}\nnotify: [{exec: cat}]\n")}


def combinations(version: str) -> Facts:
    return {("combination", name): ACCEPTED for name, (release, _) in COMBINATIONS.items() if release == version}


def observe(build: Build, folder: Path) -> Facts:
    """What the program makes of the files in the folder, and of the variables that belong to their keys."""
    facts: Facts = {}
    with stage_for(build) as stage:
        def outcome(**variables: str) -> str:
            done = stage.attempt(CHECK, **variables)
            errors = [line for line in done.stderr.splitlines() if "warning" not in line.lower()]
            return f"refused: {'; '.join(errors)}" if done.returncode else ACCEPTED
        for file in sorted(folder.glob("*.yaml")):
            shutil.copy(file, stage.folder)
            plain = facts["configuration", file.name] = outcome(PHI_CONFIG=file.name)
            # A file that is excepted for its open ports must be accepted in all else.
            insecure = plain if plain == ACCEPTED else outcome(PHI_CONFIG=file.name, PHI_INSECURE="true")
            facts["configuration", f"{file.name} with PHI_INSECURE"] = insecure

        for name, (_, text) in COMBINATIONS.items():
            (stage.folder / "combination.yaml").write_text(text)
            facts["combination", name] = outcome(PHI_CONFIG="combination.yaml")

        values = settings((folder / "keys.yaml").read_text())
        variables = {}
        for top in {key.partition(".")[0] for key in values}:
            below = {key.partition(".")[2]: value for key, value in values.items() if key.startswith(f"{top}.")}
            variables[f"PHI_{top.upper()}"] = values.get(top) or yaml(below)
        facts["variables", "with the values of keys.yaml"] = outcome(**variables)
        origins = re.findall(r"# (PHI_\w+)$", stage.attempt(CHECK, **variables).stdout, re.MULTILINE)
        for name in (*variables, "PHI_NODES"):
            if name in origins or outcome(**{name: NONSENSE}) != ACCEPTED:
                facts["variables", name] = "read"
    return facts
