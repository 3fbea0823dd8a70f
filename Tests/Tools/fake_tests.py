"""Stands in for the executable of the tests. The name of each test in FAKE_TESTS says what it does."""
import itertools
import json
import os
import re
import subprocess
import sys
import time
from pathlib import Path

arguments = sys.argv[1:]
filters = [value for option, value in itertools.pairwise(arguments) if option == "--filter"]
tests = [test for test in json.loads(os.environ["FAKE_TESTS"]) if not filters or any(re.search(rule, test) for rule in filters)]
folder = Path(os.environ["FAKE_FOLDER"])
assert "PHI_TEST_MODULES" not in os.environ, "only the build may see it"


def write(kind, /, **payload):
    with open(arguments[arguments.index("--event-stream-output-path") + 1], "a") as stream:
        stream.write(json.dumps({"kind": kind, "payload": payload}) + "\n")


def event(kind, test, text="", **more):
    write("event", kind=kind, testID=test, messages=[{"text": text}], instant={"absolute": time.monotonic()}, **more)


def meet(name):
    """Ends only if the other one runs at the same time."""
    (folder / name).touch()
    for _ in range(6000):
        if (folder / "meets-a").exists() and (folder / "meets-b").exists():
            return
        time.sleep(0.01)
    sys.exit(3)


for test in tests:
    write("test", kind="function", id=test, name=test.split("/")[-2])
for test in [] if "--list-tests" in arguments else tests:
    name = test.split("/")[-2]
    if name == "skips":
        event("testSkipped", test, 'Test "skips" skipped: "a reason"')
    if name in ("skips", "vanishes"):
        continue
    event("testStarted", test)
    print(f"{name} begins", flush=True)
    with (folder / "ran").open("a") as file:
        file.write(f"{test} {'PHI_TEST_KEYS' in os.environ}\n")
    if name.startswith("meets"):
        meet(name)
    if name in ("hangs", "leaves"):
        child = subprocess.Popen(["sh", "-c", "trap '' INT TERM HUP; exec sleep 600"], start_new_session=True)
        (folder / "new").write_text(str(child.pid))
        (folder / "new").rename(folder / "child")
        if name == "hangs":
            child.wait()
    if name == "spins":
        subprocess.run(["sh", "-c", "while :; do :; done"], check=True)
    if name == "crashes":
        os._exit(4)
    if name == "fails":
        event("issueRecorded", test, "1 is not 2", issue={"isKnown": False})
    if name == "loses":
        event("issueRecorded", test, "A timeout is too long.", issue={"isKnown": True})
    print(f"{name} ends", flush=True)
    for _ in range(2 if name == "repeats" else 1):
        event("testEnded", test)
sys.exit(any("/fails/" in test for test in tests) and "--list-tests" not in arguments)
