"""Each block that the manual gives for another program, and each such file among the examples, is accepted by that program.

The blocks are found by their language and their contents. A block that belongs to no known program fails, so none goes unchecked.
tools/pages and other tests run the blocks of shell, Python, and Swift.
"""
import json
import re
import textwrap
from pathlib import Path
from typing import NamedTuple

import pytest
from harness import until
from programs import CONTAINERS, ROOT, RULES, check

yaml = pytest.importorskip("yaml", reason="needs PyYAML: run tools/setup --all-tests")

CHECKED_ELSEWHERE = {"sh", "python", "swift"}
PHI_KEYS = {*re.findall(r"^\| `(\w+)[`.]", (ROOT / "docs/reference/configuration.md").read_text(), re.MULTILINE), "targets"}


class Block(NamedTuple):
    place: str
    heading: str
    text: str


def blocks():
    for page in [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]:
        text = page.read_text()
        for found in re.finditer(r"^( *)```(.*)\n((?:.*\n)*?)\1```$", text, re.MULTILINE):
            line = text.count("\n", 0, found.start()) + 1
            yield Block(f"{page.relative_to(ROOT)}:{line}", found[2], textwrap.dedent(found[3]))
    for file in [*sorted(CONTAINERS.glob("**/*.y*ml")), ROOT / "examples/site/prometheus.yml"]:
        yield Block(str(file.relative_to(ROOT)), "yaml", file.read_text())


def prometheus(text, folder, _):
    settings = yaml.safe_load(text)
    assert settings.get("alerting") or not settings.get("rule_files"), "its alerts reach no one"
    settings["rule_files"] = [str(RULES / Path(file).name) for file in settings.get("rule_files", [])]
    (folder / "token").touch()
    for job in settings.get("scrape_configs", []):
        if "credentials_file" in job.get("authorization", {}):
            job["authorization"]["credentials_file"] = "token"
    check("promtool", "check", "config", save(folder, json.dumps(settings)))


def rules(text, folder, _):
    check("promtool", "check", "rules", save(folder, text))


def alertmanager(text, folder, _):
    check("amtool", "check-config", save(folder, text))


def scrape_job(text, folder, request):
    prometheus(json.dumps({"scrape_configs": [{"job_name": "phi", **yaml.safe_load(text)}]}), folder, request)


def receiver(text, folder, request):
    alertmanager(json.dumps({"route": {"receiver": "phi"}, "receivers": [{"name": "phi", **yaml.safe_load(text)}]}), folder, request)


def compose(text, folder, _):
    check("check-jsonschema", "--builtin-schema", "vendor.compose-spec", save(folder, text, "compose.yaml"))


def kubernetes(text, folder, _):
    check("kubernetes-validate", "--strict", save(folder, text, "objects.yaml"))


def service_monitor(text, *_):
    """The schema of the Prometheus Operator is not at hand, so this only checks that the monitor fits the Service."""
    monitor = yaml.safe_load(text)["spec"]
    [service] = [each for each in yaml.safe_load_all((CONTAINERS / "kubernetes.yaml").read_text()) if each["kind"] == "Service"]
    assert monitor["selector"]["matchLabels"].items() <= service["metadata"]["labels"].items()
    assert {each["port"] for each in monitor["endpoints"]} <= {each["name"] for each in service["spec"]["ports"]}


def nginx(text, folder, request):
    # As root, 'nginx -t' binds the ports.
    request.getfixturevalue("own_network")
    if not re.search(r"^server\b", text, re.MULTILINE):
        text = f"server {{\n{text}}}"
    paths = "".join(f"{name}_temp_path {name};" for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    check("nginx", "-t", "-p", folder, "-e", "stderr", "-c", save(folder, f"pid pid; events {{}} http {{ access_log off; {paths}\n{text}}}"))


def caddy(text, folder, _):
    check("caddy", "adapt", "--adapter", "caddyfile", "--config", save(folder, text), env={"HOME": str(folder)})


def systemd(text, folder, _):
    # It also reports programs that this machine lacks, and only warns of an unknown key.
    unit = save(folder, re.sub(r"(?m)^(Exec\w+=)/\S+", r"\1/bin/true", text), "example.service")
    assert unit.name not in check("systemd-analyze", "verify", "--man=no", unit)


def javascript(text, folder, _):
    check("node", "--check", save(folder, text, "example.mjs"))


def json_text(text, *_):
    json.loads(text)


def dockerfile(text, _, request):
    """No engine builds it. Its entry point must reach a detector that has keys, with nothing but an invitation."""
    request.getfixturevalue("own_network")
    run = request.getfixturevalue("run")
    run.start(run.phi, "detect", "--listen=127.0.0.2", "--state=state").ready()
    program, *arguments = json.loads(re.search(r"^ENTRYPOINT (.*)", text, re.MULTILINE)[1])
    invitation = run.output("invite", "web", "--state=state").split()[-1]
    node = run.start(Path(run.phi).with_name(program), *arguments, "sleep", "1000", env={"PHI_INVITATION": invitation})
    until("the node", lambda: "web/" in run.output("status", "--all", "--timeout=60s"), node)
    node.stop()


def save(folder, text, name="block"):
    (folder / name).write_text(text)
    return folder / name


def unknown(*_):
    pytest.fail("no program is known for this block: add its check to this file")


def checker(block):
    """None for a block that is output, or that is for Phi itself."""
    language = block.heading.partition(" ")[0]
    if language in CHECKED_ELSEWHERE:
        return None
    if language in ("text", ""):
        return nginx if "nginx" in block.heading else caddy if "Caddyfile" in block.heading else None
    if language not in ("yaml", "yml"):
        return {"nginx": nginx, "ini": systemd, "dockerfile": dockerfile, "js": javascript, "json": json_text}.get(language, unknown)
    first = next(yaml.safe_load_all(block.text))
    if first.get("kind") == "ServiceMonitor":
        return service_monitor
    if isinstance(first.get("groups"), list):
        return rules
    marks = {
        "apiVersion": kubernetes, "services": compose, "route": alertmanager, "scrape_configs": prometheus, "alerting": prometheus,
        "authorization": scrape_job, "webhook_configs": receiver}
    return next((marks[key] for key in first if key in marks), None if set(first) <= PHI_KEYS else unknown)


@pytest.mark.parametrize("block", [block for block in blocks() if checker(block)], ids=lambda block: f"{checker(block).__name__} {block.place}")
def test_its_program_accepts(block, tmp_path, request):
    checker(block)(block.text, tmp_path, request)
