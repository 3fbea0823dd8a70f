"""Reads the settings of the Dockerfile's last stage, for tests that build no image."""
import json
import re
import shlex
from pathlib import Path

from live import ROOT


class Image:
    """An instruction that it does not know is an error, so the test cannot fall behind the Dockerfile."""

    def __init__(self, folder: Path) -> None:
        text = (ROOT / "examples/containers/Dockerfile").read_text().replace("\\\n", "")
        self.root, self.user, self.volumes, self.ports = folder, "0:0", list[str](), list[str]()
        self.variables = ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/"]
        self.directory = "/"
        self.programs: dict[str, Path] = {}
        for instruction, rest in re.findall(r"^([^#\s]+) +(.*)", text[text.rindex("\nFROM "):], re.MULTILINE):
            if instruction == "FROM" and (base := re.fullmatch(r"debian:(\w+)-slim", rest)):
                self.release = base[1]
            elif instruction == "RUN" and (step := re.fullmatch(r"--mount=from=packages,source=/dist,target=/dist +(.*)", rest)):
                self.installation = step[1]
            elif instruction == "COPY" and (copy := re.fullmatch(r"--chmod=755 (\S+) /(\S+)", rest)):
                self.programs[copy[2]] = ROOT / copy[1]
            elif instruction == "USER":
                self.user = rest
            elif instruction == "WORKDIR":
                self.directory = rest
            elif instruction == "ENV":
                self.variables += shlex.split(rest)
            elif instruction == "VOLUME":
                self.volumes += rest.split()
            elif instruction == "EXPOSE":
                self.ports += rest.split()
            elif instruction == "HEALTHCHECK":
                self.health_check: list[str] = json.loads(rest.partition(" CMD ")[2])
            elif instruction == "CMD":
                self.command: list[str] = json.loads(rest)
            else:
                raise ValueError(f"the test of the image does not know this line of the Dockerfile: {instruction} {rest}")
