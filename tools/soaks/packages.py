"""Installs the Debian packages into an empty root, inspects them, and purges them. machine.py runs their units. Installs and
runs the wheel. With --dist FOLDER, it tests the packages there, and builds none.

The short form uses 'dpkg --root' and this machine's libraries. The full form uses new systems from mmdebstrap, and needs root.
It also runs lintian, and builds and starts the container image.
Programs of a debug build use Swift's libraries where the toolchain has them. tools/release checks that those of a release do not.
"""
import argparse
import functools
import gzip
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from debian_root import DebianRoot
from live import ROOT, Run, call, require
from packaged.certificates import check_certificates
from packaged.container import check_image
from packaged.wheel import Installation, check_contents, check_demo, check_process, check_removal, check_time_zones


@functools.cache
def dist(run: Run) -> Path:
    """The folder with the packages."""
    if not options.dist:
        built = call(ROOT / "tools/package", "--programs", Path(run.phi).parent, "--output", scratch, *["--no-compression"] * run.short)
        print(re.sub(r"dpkg-shlibdeps: warning: can't extract name.*\n", "", built), end="")  # for each of Swift's libraries
    call("sha256sum", "--check", "SHA256SUMS", cwd=options.dist or scratch)
    return Path(options.dist or scratch).resolve()


def files(run: Run, pattern: str) -> list[Path]:
    """Of the last build: the folder may have older packages, too."""
    paths = [dist(run) / line.split()[1] for line in (dist(run) / "SHA256SUMS").read_text().splitlines()]
    return [path for path in paths if path.match(pattern)]


class Machine:
    """A root with the packages in /packages."""

    def __init__(self, run):
        self.run, self.root = run, run.folder / "root"
        self.system = None if run.short else DebianRoot(self.root)
        (self.root / "var/lib/dpkg").mkdir(parents=True, exist_ok=True)
        (self.root / "packages").mkdir()
        for file in files(run, "*.deb"):
            shutil.copy(file, self.root / "packages")
        self.packages = sorted(f"/packages/{file.name}" for file in self.root.glob("packages/*.deb"))

    def local(self, text):
        """With the paths by which programs find the files of the root."""
        return text if self.system else re.sub(r"(?<!/root)/(usr/bin/phi|usr/share/phi|etc/phi|var/lib/phi|packages/)", lambda path: f"{self.root}{path[0]}", text)

    def command(self, *arguments):
        return self.system.command(*arguments) if self.system else ["env", *map(self.local, arguments)]

    def change(self, action, *packages):
        """Without standard input, so a question would fail."""
        if self.system:
            return call(*self.command("apt-get", action, "-y", "-oDpkg::Options::=--force-confold", "--no-install-recommends", *packages))
        return call(*self.command(f"PATH={os.environ['PATH']}:/usr/sbin:/sbin", "dpkg", f"--root={self.root}", "--log=/dev/null",
                                  "--force-confold,depends,script-chrootless,not-root", f"--{action}", *packages))


def dead_links(root: Path) -> list[str]:
    """Links of the installed pages, and paths to them in units, configuration, alerts, and man pages, that lead nowhere."""
    dead = []
    for page in root.glob("usr/share/doc/phi/**/*.md"):
        links = re.findall(r"\]\((?![a-z]+:)([^)#\s]+)", page.read_text())
        dead += [f"{page.name}: {link}" for link in links if not (page.parent / link).exists()]
    for pattern in ("lib/systemd/system/phi*", "etc/default/phi*", "etc/phi/*", "usr/share/phi/*.*", "usr/share/man/man1/phi*"):
        for file in root.glob(pattern):
            text = gzip.decompress(file.read_bytes()).decode().replace("\\-", "-") if file.suffix == ".gz" else file.read_text()
            for path, anchor in re.findall(r"/(usr/share/doc/phi/[\w./-]*\w)(?:#(\w+))?", text):
                if not (root / path).exists() or anchor and f"\n## {anchor}\n" not in (root / path).read_text().lower():
                    dead.append(f"{file.name}: /{path} {anchor}")
    return dead


def verify_units(run: Run, root: Path) -> None:
    copies = []
    for unit in sorted(root.glob("lib/systemd/system/phi*.service")):
        copies.append(run.folder / unit.name.replace("@", "@web"))
        copies[-1].write_text(re.sub(r"(?<=[=+])/usr/", f"{root}/usr/", unit.read_text()))
        print(" ", call("systemd-analyze", "security", "--offline=true", "--threshold=25", copies[-1]).splitlines()[-1])
    findings = call("systemd-analyze", "verify", "--man=no", *copies)
    run.expect(len(copies) == 5 and not any(copy.name in findings for copy in copies), findings)


def inspect(run, machine):
    of_swift = [] if Path(run.phi).parent.name == "debug" else ["swift", "Foundation"]
    for program, foreign in [("phi", of_swift), ("phi-beat", [*of_swift, "sqlite", "curl"])]:
        libraries = call(*machine.command("ldd", f"/usr/bin/{program}"))
        run.expect(not re.search("|".join([*foreign, "not found"]), libraries), f"{program} needs only what it should: {libraries}")
        versions = re.findall(r"GLIBC_2\.(\d+)", call("objdump", "--private-headers", machine.root / "usr/bin" / program))
        run.expect(run.short or max(map(int, versions)) <= 34, f"{program} runs with glibc 2.34")
        print(f"  {program}: {(machine.root / 'usr/bin' / program).stat().st_size / 1e6:.1f} MB")
    verify_units(run, machine.root)
    dead = dead_links(machine.root)
    run.expect(not dead, f"every link in the packages leads somewhere: {dead}")
    licences = (machine.root / "usr/share/doc/phi/copyright").read_text()
    run.expect(all(f"\n{name}\n" in licences for name in ("hummingbird", "swift-nio")), "licences are included")
    every_key = re.sub(r"^( *)#(?=\w)", r"\1", (machine.root / "etc/phi/phi.yaml").read_text(), flags=re.MULTILINE)
    (machine.root / "packages/zone.yaml").write_text("maintenance: [{group: db, cron: '0 3 * * 0', for: 1h, timezone: Europe/Berlin}]")
    call(*machine.command("/usr/bin/phi", "detect", "--check-config", "--config=/packages/zone.yaml"))
    (machine.root / "packages/all.yaml").write_text(re.sub(r"\S*/var/lib/phi", machine.local("/var/lib/phi"), every_key))
    call(*machine.command("/usr/bin/phi", "detect", "--check-config", "--config=/packages/all.yaml"))


def contents(run: Run) -> None:
    """the files of the Debian packages, from the installation to the purge"""
    machine = Machine(run)
    machine.change("install", *machine.packages)
    enabled = machine.root / "etc/systemd/system/multi-user.target.wants"
    run.expect([link.name for link in enabled.glob("phi*")] == ["phi.service"], "only the detector is enabled")
    inspect(run, machine)
    run.expect(run.start(*machine.command("/usr/bin/phi-beat", "--group=a", "--node=b", "--while=exit 7")).wait() == 7, "--while works")
    if not run.short:
        call(*machine.command("/usr/bin/phi", "demo"))
    invitation = machine.root / "etc/phi/invitation"
    invitation.touch()
    if not machine.system:
        # dpkg puts off the triggers of a package whose dependencies are missing.
        status = machine.root / "var/lib/dpkg/status"
        status.write_text(re.sub(r"(?m)^Depends:.*\n", "", status.read_text()))
    machine.change("purge", "phi")
    run.expect((machine.root / "usr/bin/phi").exists() and invitation.exists(), "the agent keeps 'phi join' and its invitation")
    machine.change("purge", "phi-agent")
    left = [*machine.root.glob("etc/**/phi*"), *machine.root.glob("usr/**/phi*")]
    run.expect(not left, f"a purge leaves nothing: {left}")


def lintian(run: Run) -> None:
    """lintian finds no error in the Debian packages"""
    if run.short:
        return print("  only in the full form")
    findings = call(require("/usr/bin/lintian", "lintian"), "--allow-root", "--fail-on", "none", "--show-overrides", *files(run, "*.deb"))
    print(findings, end="")
    # The address is that of whoever builds, and matters only for Debian's archive.
    errors = re.findall(r"^E: \S+ (?!bogus-mail-host|root-in-contact).*", findings, re.MULTILINE)
    run.expect(not errors, errors)


def wheel(run: Run) -> None:
    """pip installs the program and the Python package: here, or in new systems of Debian 12 and 13"""
    [pure], [file] = files(run, "*-any.whl"), files(run, "*-manylinux*.whl")
    check_contents(run, pure, file)
    for release in [None] if run.short else ["bookworm", "trixie"]:
        installation = Installation(run, release)
        check_demo(installation, file)
        check_process(installation)
        check_certificates(installation)
        check_time_zones(installation)
        check_removal(installation)


def image(run: Run) -> None:
    """buildah builds the container image from the packages, and its detector runs as process 1"""
    if run.short:
        return print("  only in the full form")
    check_image(run, files(run, "*.deb"))


parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
parser.add_argument("--dist")
options, sys.argv[1:] = parser.parse_known_args()
if not all(map(shutil.which, ["dpkg-shlibdeps", "systemd-analyze"])):
    NEED = "the packages need dpkg-dev and systemd; run tools/setup --all-tests"
    # Given packages are about to be released, and must not pass untried.
    if options.dist:
        sys.exit(NEED)
    print(f"skipped: {NEED}")
else:
    with tempfile.TemporaryDirectory() as scratch:
        Run(__doc__).main(contents, lintian, wheel, image)
