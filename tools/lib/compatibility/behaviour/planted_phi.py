"""For the self-test: `planted_phi.py PHI ARGUMENTS` is that program with all its names and data, but with another behaviour.

A replay waits longer before a suspicion, the detector ignores closed connections, and `phi lead` runs its job without a claim.
"""
import os
import sys

MORE_OPTIONS = {"replay": ["--policy", "after=10s"], "detect": ["--on-close", "off"]}


def main(phi: str, command: str, *options: str) -> None:
    arguments = [*options, *MORE_OPTIONS.get(command, [])]
    if command == "lead":
        place = arguments.index("--node")
        del arguments[place:place + 2]
    os.execv(phi, [phi, command, *arguments])


if __name__ == "__main__":
    main(*sys.argv[1:])
