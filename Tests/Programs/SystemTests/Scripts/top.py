"""'phi top' in tmux."""
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "tools/lib"))
from harness import until
from live import Run, call
from served import UNUSUAL_NAMES, HTTPDetector


class Terminal:
    def __init__(self, run, detector):
        self.prefix, self.command = ["tmux", "-u", "-f", "/dev/null", "-S", f"{run.folder}/tmux"], f"{run.phi} top --timeout 60s --control {detector.at['control']}"
        self.tmux("new-session", "-d", "-x", "80", "-y", "24", "env -u NO_COLOR LC_ALL=C.UTF-8 PS1=ready: sh")
        run.callback(subprocess.run, [*self.prefix, "kill-server"], capture_output=True)
        run.push(lambda failure, *_: failure and print(self.screen()))
        self.type(sees="ready:")
        self.usual = self.settings()

    def tmux(self, *arguments):
        return call(*self.prefix, *arguments)

    def screen(self, *options):
        return self.tmux("capture-pane", "-p", *options)

    def settings(self):
        device, modes = self.tmux("display", "-p", "#{pane_tty} #{alternate_on}#{cursor_flag}#{wrap_flag}").split()
        return modes, call("stty", "-g", "-F", device)

    def type(self, *keys, sees):
        if keys:
            self.tmux("send-keys", *keys)
        until(sees, lambda: re.search(sees, self.screen(), re.M))

    def start(self, environment=""):
        """Returns the ID of the process."""
        self.type(f"{environment} {self.command}", "Enter", sees="q quit$")
        shell = self.tmux("display", "-p", "#{pane_pid}").strip()
        return int(Path(f"/proc/{shell}/stat").read_text().split()[7])  # the group in the foreground

    def resize(self, columns, rows, sees):
        self.tmux("resize-window", "-x", str(columns), "-y", str(rows))
        self.type(sees=sees)

    def expect_restored(self):
        until("the terminal to be restored", lambda: self.settings() == self.usual)


def keys(run):
    """a death, the keys, and other sizes"""
    detector = HTTPDetector(run, "--level=suspect=mistakes=1/1d,after=10m,within=20m", "--on-close=off", PHI_INCIDENTS="{after: 1s}")
    detector.announce_with_gaps("edge/y")
    nodes, terminal = [detector.beat(f"edge/{name}") for name in "xz"], Terminal(run, detector)
    terminal.start()
    terminal.type(sees=r"^✓ All 3 nodes are up\n3 nodes trusted[\s\S]*φ THRESH SILENCE +TIMEOUT  REASON[\s\S]*edge/x .* in ")
    nodes[1].kill()
    detector.phi("tune", "edge/z", "suspect=timeout=1s")
    terminal.type(sees=r"^>edge/z .* (suspected|down)  timeout exceeded, \d+ heartbeats missing")
    terminal.type(sees=r"^✕ . of 3 nodes .* down[\s\S]*^  for \d.*: edge/z is down")
    assert "\x1b[31m" in terminal.screen("-e")
    terminal.type("Enter", sees="It was last heard")
    terminal.type("Escape", sees="SILENCE")
    terminal.type("Down", sees="^>edge/[xy]")
    terminal.type("/", "y", "Enter", sees=r"1 node matching \*y\*")
    terminal.type("w", "phi=-1", "Enter", sees="invalid policy")
    terminal.type("w", "phi=3", "Enter", sees="proposed policy phi=3")
    terminal.type("p", "5m", "Enter", sees="^>edge/y .* paused")
    terminal.resize(200, 60, sees="paused for another .* from phi top")
    terminal.type("r", sees="^>edge/y .* in .*[⠁-⣿]")
    for key, text in [("s", "sorted by share"), ("?", "median deviation"), ("e", "edge/z suspected"), ("Space", "frozen"), ("Escape", "SILENCE")]:
        terminal.type(key, sees=text)
    terminal.resize(20, 5, sees="needs 80")
    terminal.resize(80, 24, sees="SHARE")
    detector.kill()
    terminal.type(sees="Not up to date")
    detector.start()
    terminal.type(sees="The detector started")
    terminal.type("q", sees="ready:$")
    terminal.type("echo status $?", "Enter", sees="status 0")
    terminal.expect_restored()


def endings(run):
    """pipes, plain terminals, signals, and a terminal that is closed"""
    detector = HTTPDetector(run)
    detector.announce([f"g/{name}" for name in UNUSUAL_NAMES])
    detector.phi("pause", "g/null", "--for=1h")
    text = detector.phi("top")
    assert len({line.split()[0] for line in text.splitlines() if line.startswith("g/")}) == len(UNUSUAL_NAMES) and not {"\x1b", "\u202e"} & set(text), text
    terminal = Terminal(run, detector)
    terminal.start("LC_ALL=C NO_COLOR=1")
    assert terminal.screen().isascii() and "\x1b" not in terminal.screen("-e")
    terminal.type("C-z", sees="Stopped")
    terminal.expect_restored()
    terminal.type("fg", "Enter", sees="q quit$")
    terminal.type("C-c", sees="ready:$")
    terminal.expect_restored()
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1):
        os.kill(terminal.start(), number)
        terminal.type(sees=r"ready:\s*\Z")
        terminal.expect_restored()
    process = terminal.start()
    terminal.tmux("kill-server")
    until("the process to end", lambda: not os.path.exists(f"/proc/{process}/exe"))


Run(__doc__).main(keys, endings)
