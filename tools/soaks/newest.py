"""Runs Phi with the newest libcurl, c-ares, Python, and pyzmq that conda-forge and PyPI have. It needs root and micromamba.

Users run the program with the libraries of their own system, which may be years newer than those that it was built with. So the
soak builds nothing anew. It runs the project's own tests of probes, receivers, and the Python package with a copy of the
program that loads the new libraries. Each run installs them again, into a temporary folder.
"""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import plain_environment
from live import ROOT, Run, call  # type: ignore[attr-defined, unused-ignore]

LIBRARIES = {"libcurl": "libcurl.so.4", "c-ares": "libcares.so.2"}
RECEIVERS = ROOT / "Tests/Programs/SystemTests/Scripts/receivers"
VERSIONS = """
import ctypes, platform, sys, zmq
curl, ares = (ctypes.CDLL(path) for path in sys.argv[1:])
curl.curl_version.restype = ares.ares_version.restype = ctypes.c_char_p
print(curl.curl_version().split()[0].decode(), "c-ares/" + ares.ares_version(None).decode(),
      f"Python/{platform.python_version()} pyzmq/{zmq.__version__} libzmq/{zmq.zmq_version()}")
"""


class Newest:
    """The newest versions, and the program that uses them."""

    def __init__(self, folder: Path, program: str) -> None:
        # In one environment, the needs of one package could hold another one back.
        for package in (*LIBRARIES, "python"):
            call("micromamba", "create", "--yes", "--quiet", "--prefix", folder / package, "--override-channels", "--channel=conda-forge", package)
        self.python = folder / "python/bin/python"
        call(self.python, "-m", "pip", "install", "--quiet", "--upgrade", "pyzmq", "pytest", "aiosmtpd")
        self.phi = folder / "phi"
        libraries = {name: folder / package / "lib" / name for package, name in LIBRARIES.items()}
        self.copy_program(program, libraries)
        print(call(self.python, "-c", VERSIONS, *libraries.values()), end="")

    def copy_program(self, program: str, libraries: dict[str, Path]) -> None:
        """A search path would also replace the libraries of the commands that Phi starts."""
        shutil.copy(program, self.phi)
        # Only Debian's libcurl has versions on its symbols, and the loader would warn of that at each start.
        symbols = [line.split()[-1].partition("@")[0] for line in call("nm", "--dynamic", "--undefined-only", program).splitlines()]
        call("patchelf", *(word for symbol in symbols if symbol.startswith("curl_") for word in ("--clear-symbol-version", symbol)), self.phi)
        for name, path in libraries.items():
            call("patchelf", "--replace-needed", name, path, self.phi)
        loaded = call("ldd", self.phi)
        if not all(str(path) in loaded for path in libraries.values()):
            sys.exit(f"the copy of the program does not load the new libraries:\n{loaded}")

    def check(self, run: Run, what: str, *arguments: object) -> None:
        """Runs the new Python."""
        variables = {"PHI_PROGRAM": str(self.phi), "PYTHONPATH": str(ROOT / "Sources/Clients/Python"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        variables["PHI_ALL_TESTS"] = "1"
        done = subprocess.run([self.python, *map(str, arguments)], cwd=ROOT, env=plain_environment() | variables, check=False)
        run.expect(done.returncode == 0, what)

    def test(self, run: Run, *paths: str) -> None:
        results = run.folder / "results.xml"
        options = ["-q", "-rsf", "--tb=short", "-p", "no:cacheprovider", f"--junitxml={results}"]
        for path in paths:
            self.check(run, f"the tests in {path} pass", "-m", "pytest", *options, ROOT / path)
            cases = ElementTree.parse(results).iter("testcase")
            run.expect(any(case.find("skipped") is None for case in cases), f"not all tests in {path} are skipped")


def names(run: Run) -> None:
    """probes by name, with name servers that are slow, fail, or change"""
    newest.test(run, "Tests/Programs/System/probes/test_probe_dns.py")


def probes(run: Run) -> None:
    """probes of sites, with redirects, cookies, compression, and certificates"""
    newest.test(run, "Tests/Programs/System/probes/test_probes.py", "Tests/Programs/System/probes/test_probe_visits.py")


def receivers(run: Run) -> None:
    """mails with each kind of TLS and login, and webhooks that fail"""
    newest.check(run, "mails are delivered", RECEIVERS / "mail.py", "--phi", newest.phi, "--short")
    newest.check(run, "webhooks are delivered", RECEIVERS / "delivery.py", "--phi", newest.phi, "--short", "failures")


def python(run: Run) -> None:
    """the Python package"""
    newest.test(run, "Tests/Clients/Python")


if __name__ == "__main__":
    soak = Run(__doc__)
    if os.geteuid() != 0:
        sys.exit("this soak needs root, for the namespaces of its name servers")
    if not shutil.which("micromamba"):
        sys.exit("micromamba is missing: install it as https://mamba.readthedocs.io describes")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as installed:
        newest = Newest(Path(installed), soak.phi)
        soak.main(names, probes, receivers, python)
