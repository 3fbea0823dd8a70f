"""A program under 'phi beat' in the terminal of a shell with job control. The argument is the path of 'phi'."""

import os
import pty
import re
import select
import shlex
import sys
import time

BEAT = f"{shlex.quote(sys.argv[1])} beat --bind 'tcp://127.0.0.1:*' --group lab --node n"
CTRL_C, CTRL_Z = "\x03", "\x1a"
PROMPT = r"status=(\d+):"


class Shell:
    def __init__(self) -> None:
        self.unread = ""
        process, self.terminal = pty.fork()
        if process == 0:
            os.execvpe("bash", ["bash", "--norc", "--noediting", "-i"], os.environ | {"PS1": "status=$?:", "HISTFILE": ""})
        self.type("", sees=PROMPT)

    def type(self, keys: str, sees: str) -> re.Match[str]:
        os.write(self.terminal, keys.encode())
        end = time.monotonic() + 60
        while not (found := re.search(sees, self.unread)):
            if not select.select([self.terminal], [], [], max(0, end - time.monotonic()))[0]:
                sys.exit(f"waited in vain for {sees!r} after {keys!r}: {self.unread!r}")
            self.unread += os.read(self.terminal, 4096).decode()
        self.unread = self.unread[found.end() :]
        return found

    def status(self, keys: str) -> int:
        return int(self.type(keys, sees=PROMPT)[1])


shell = Shell()

# A program that does not read: the keys signal 'phi beat'.
shell.type(f"{BEAT} -- sh -c 'echo up-$((1 + 1)); exec sleep 600'\n", sees="up-2")
assert shell.status(CTRL_C) == 0

# A program that reads gets the terminal, also after Ctrl-Z and 'fg'.
shell.type(f"{BEAT} -- sed s/in/out/\nin-1\n", sees="out-1")
assert shell.status(CTRL_Z) == 148
shell.type("fg\nin-2\n", sees="out-2")
assert shell.status(CTRL_C) == 0

# Ctrl-C is a request, also if the program handles it. The end of its input is none.
for keys, is_requested in ((CTRL_C, True), ("\x04", False)):
    shell.type(f"{BEAT} -- sh -c 'trap \"exit 0\" INT; sed s/in/out/'\nin-6\n", sees="out-6")
    ending = shell.type(keys, sees=f"(?s)(.*){PROMPT}")
    assert ending[2] == "0" and ("ended by itself" not in ending[1]) == is_requested, ending[0]

# In the background, reading suspends the whole job.
shell.type(f"set -b; {BEAT} --while 'cd . && sed s/in/out/' &\n", sees="Stopped")
shell.type("fg\nin-3\n", sees="out-3")
assert shell.status("\x04") == 0

# A script around it has the terminal again afterwards.
script = f"{BEAT} -- sed 's/in/out/;q'; sed 's/in/next/;q'"
shell.type(f"sh -c {shlex.quote(script)}\nin-4\n", sees="out-4")
shell.type("in-5\n", sees="next-5")
