"""Configuration files and variables that a release accepted. `phi detect --check-config` reads them."""
import re
from pathlib import Path

from .build import Build
from .facts import Facts
from .manual import Manual
from .stage import Stage

ACCEPTED = "accepted"
CHECK = "detect --check-config"
# No setting accepts it, while an unknown variable is no error.
NONSENSE = "[{nonsense: [{}]}]"
# One YAML document for each sample of the manual. The line that begins it has its name.
SAMPLES = "samples.yaml"
# Values by keys such as `hold.share`.
Settings = dict[str, str]


def stage_for(build: Build) -> Stage:
    """With the keys that the examples name."""
    stage = Stage(build)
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


def collect(build: Build, manual: Manual, folder: Path) -> None:
    """Writes the YAML of the manual that the release accepts, and `keys.yaml` with every key that it prints or lists."""
    folder.mkdir()
    page = manual.pages["docs/reference/configuration.md"]
    with stage_for(build) as stage:
        def accepts(text: str) -> bool:
            (stage.folder / "try.yaml").write_text(text)
            return stage.attempt(f"{CHECK} --config try.yaml").returncode == 0
        (folder / SAMPLES).write_text("".join(f"--- # {name}\n{text}" for name, text in manual.yaml().items() if accepts(text)))
        keys = settings(stage.run(f"{CHECK} --record recordings"))
        listed = dict(re.findall(r"^\| `([\w.]+)` \|.*?\| `([^`]+)` \|", page, re.MULTILINE))
        for key, value in [*listed.items(), *((f"groups.any.{key}", value) for key, value in keys.items())]:
            # A mapping replaces a word such as `off`.
            more = {other: old for other, old in keys.items() if not key.startswith(f"{other}.")} | {key: value}
            if not any(f"{other}.".startswith(f"{key}.") for other in keys) and accepts(yaml(more)):
                keys = more
    (folder / "keys.yaml").write_text(yaml(keys))


def files(folder: Path) -> dict[str, str]:
    """The text of each configuration, by its name."""
    _, *parts = re.split(r"^--- # (.*)\n", (folder / SAMPLES).read_text(), flags=re.MULTILINE)
    return dict(zip(parts[::2], parts[1::2], strict=True)) | {"keys.yaml": (folder / "keys.yaml").read_text()}


def observe(build: Build, folder: Path) -> Facts:
    """What the program makes of the files in the folder, and of the variables that belong to their keys."""
    facts: Facts = {}
    with stage_for(build) as stage:
        def outcome(**variables: str) -> str:
            done = stage.attempt(CHECK, **variables)
            errors = [line for line in done.stderr.splitlines() if "warning" not in line.lower()]
            return f"refused: {'; '.join(errors)}" if done.returncode else ACCEPTED
        for name, text in files(folder).items():
            (stage.folder / "try.yaml").write_text(text)
            facts["configuration", name] = outcome(PHI_CONFIG="try.yaml")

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
