"""Runs a `Sender` on a thread or in a child process, and is its owner's end of the socket that carries commands to it.

The sender shuts that socket down when it has ended. A child sends its reports through a second socket, as lines of JSON, and an ordinary
thread of the program reads and logs them.

Each node has its own socket for commands, so a node that floods its sender takes no room from the commands of another node.
"""
import _socket
import contextlib
import dataclasses
import json
import logging
import math
import os
import socket
import subprocess
import sys
import threading
import time
import weakref
from collections.abc import Callable, Mapping

from . import _sigterm
from ._core.messages import JSONObject, parse_object
from ._errors import Error
from ._host import tasks
from ._host.threads import leave_signals_to_the_program, real_ident
from ._log import Log, log_about
from ._owner import Owner
from ._sender import Ending, Plan, Sender, end_command, labels_command

_FLAGS = socket.MSG_DONTWAIT | getattr(socket, "MSG_NOSIGNAL", 0)
_START_TIMEOUT = 60.0  # s
_RESTART_PAUSE = 0.2  # s; it doubles while children end again and again
_LABELS_TIME = 5.0  # s for a sender to make room for new labels
_LOG_TIME = 1.0  # s for the last messages of a sender that has ended
# A service manager signals all processes of a service, and the child must outlast its parent's shutdown.
_CHILD_PROGRAM = """import sys
sys.path[:] = sys.argv[1:]
import signal
for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2:
    signal.signal(number, signal.SIG_IGN)
from phi_detector._child import main
main()"""


class Runner:
    """It takes no lock, so any thread, a signal handler, or a forked child may call it."""

    def __init__(self, plan: Plan, *, has_child: bool) -> None:
        #: A child that replaces another one has a new incarnation.
        self.plan = plan
        self.is_subscribed = False
        #: When the first heartbeat went to a detector.
        self.known_since = math.inf
        self._process = os.getpid()
        self._is_ending = False
        self._is_running = True
        #: A sender on a thread must not call the program's handlers itself.
        self._log = None if has_child else Log(plan.name)
        self._child: subprocess.Popen[bytes] | None = None
        self._commands, self._commands_of_sender = _socket.socketpair()
        self._commands.setblocking(False)
        # The sockets close only when no one refers to this object, since another thread may be about to write a command.
        for end in (self._commands, self._commands_of_sender):
            weakref.finalize(self, end.close).atexit = False
        if self._log:
            self._start_task(self._log)
        else:
            threading.Thread(target=self._follow, args=(self._start_child(), real_ident()), name="phi-log", daemon=True).start()

    def command(self, line: bytes) -> bool:
        """Never waits. A sender that has ended, or has not read thousands of lines, misses it. The result is then False."""
        with contextlib.suppress(OSError):
            self._commands.send(line, _FLAGS)
            return True
        return False

    def set_labels(self, labels: Mapping[str, str]) -> None:
        """No later command makes up for this one, so it waits if the sender is behind."""
        end = time.monotonic() + _LABELS_TIME
        while not self.command(labels_command(labels)) and not self._has_sender_ended():
            if time.monotonic() > end:
                raise Error(f"the labels of {self.plan.name} are unchanged, because its sender does not respond")
            time.sleep(0.002)
        self.plan = dataclasses.replace(self.plan, labels=labels)

    def end(self, ending: Ending, reason: str, is_stop: bool) -> None:
        self._is_ending = True
        self.command(end_command(ending, reason, is_stop))

    def join(self, seconds: float, sleep: Callable[[float], None] | None) -> None:
        """Waits for the sender to end. With its own `sleep`, the caller is about to end the process, and does not wait for the log."""
        if sys.is_finalizing():
            return  # no other thread runs any more
        end = time.monotonic() + seconds
        while not self._has_sender_ended() and time.monotonic() < end:
            (sleep or time.sleep)(0.002)
        if sleep:
            return
        if self._child and not self._has_sender_ended():
            self._child.kill()
        end = time.monotonic() + _LOG_TIME
        while (self._is_running or self._log and not self._log.is_empty) and time.monotonic() < end:
            time.sleep(0.002)

    def log(self, level: int, text: str) -> None:
        with contextlib.suppress(Exception):  # a handler may raise
            log_about(self.plan.name, level, text)

    def _has_sender_ended(self) -> bool:
        try:
            return not self._commands.recv(1)
        except BlockingIOError:
            return not self._is_running
        except OSError:
            return True

    def _start_task(self, log: Log) -> None:
        sender = Sender(self.plan, self._commands_of_sender, Owner(lambda fields: self._apply(fields, log.add)))

        def clean_up() -> None:
            try:
                sender.close()
            finally:
                log.close()
                self._is_running = False

        tasks.start(sender.live(), clean_up, self.plan.load)

    def _start_child(self) -> int:
        """Returns the descriptor for the reports, once the child has sent the first one."""
        if not sys.executable or getattr(sys, "frozen", False):
            raise Error("process=True needs a Python interpreter in sys.executable, and this program has none")
        descriptors = {"commands": self._commands_of_sender.fileno(), "sigterm": _sigterm.notice_descriptor()}
        reports, other_end = socket.socketpair()
        with reports:
            with other_end:
                # A new interpreter, since a fork would keep a copy of the parent's memory. In its own session, Ctrl-C does not reach it.
                self._child = child = subprocess.Popen(
                    [sys.executable, "-c", _CHILD_PROGRAM, *map(str, sys.path)], stdin=other_end.fileno(), stdout=subprocess.DEVNULL,
                    pass_fds=list(descriptors.values()), start_new_session=True)
            try:
                reports.settimeout(_START_TIMEOUT)
                # Through the socket, since other users can read the arguments of a process, and the plan has the secret key.
                fields = dataclasses.asdict(self.plan) | descriptors | {"parent": os.getpid()}
                reports.sendall(json.dumps(fields).encode() + b"\n", _FLAGS & ~socket.MSG_DONTWAIT)
                if reports.recv(1, socket.MSG_PEEK):
                    return os.dup(reports.fileno())
                problem = "it ended"
            except OSError as error:
                problem = str(error)
        child.kill()
        child.wait()
        raise Error(f"cannot start {sys.executable} to send heartbeats: {problem}; its standard error may have the cause")

    def _follow(self, reports: int, starter: int) -> None:
        """Until the sender has ended. `starter` is the real thread that started this one, which may be a green one."""
        if real_ident() != starter:
            leave_signals_to_the_program()
        try:
            self._read_reports(reports)
            pause = _RESTART_PAUSE
            while self._child and self._process == os.getpid():
                status = self._child.wait()
                if self._is_ending:
                    return
                self.log(logging.ERROR, f"the process that sends the heartbeats ended with status {status}, and is started again")
                time.sleep(pause)
                began = time.monotonic()
                self._restart_child()
                pause = _RESTART_PAUSE if time.monotonic() - began > _START_TIMEOUT else min(2 * pause, _START_TIMEOUT)
        finally:
            self._is_running = False

    def _restart_child(self) -> None:
        """Returns when the new child has ended too."""
        incarnation = max(int(time.time()), self.plan.incarnation + 1)
        self.plan = dataclasses.replace(self.plan, incarnation=incarnation, is_resumed=True)
        try:
            reports = self._start_child()
        except (Error, OSError, TypeError) as error:  # gevent starts no process on a real thread, and raises TypeError
            self.log(logging.ERROR, str(error))
        else:
            self._read_reports(reports)

    def _read_reports(self, descriptor: int) -> None:
        unread = b""
        # The socket is made here, because a green one belongs to the thread that has made it.
        with contextlib.suppress(OSError), socket.socket(fileno=descriptor) as reports:
            reports.settimeout(None)
            # A green thread survives a fork, and must not take the parent's reports.
            while reports.recv(1, socket.MSG_PEEK) and self._process == os.getpid():
                *lines, unread = (unread + reports.recv(65_536)).split(b"\n")
                for fields in map(parse_object, lines):
                    self._apply(fields, self.log)
        self.is_subscribed = False

    def _apply(self, report: JSONObject, log: Callable[[int, str], None]) -> None:
        if "subscribed" in report:
            self.is_subscribed = report["subscribed"]
        elif "known" in report:
            self.known_since = time.monotonic()
        elif report:
            log(report["level"], report["text"])
