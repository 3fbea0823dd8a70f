"""Each way in which a program ends or hangs, in each kind of host, and the verdict that a real detector comes to."""
import importlib.util
import signal
import subprocess
import textwrap
from typing import NamedTuple

import pytest
from harness import prioritise, until
from marks import real_time
from support import BOUND, read, wait_until_reading

# Each host runs BODY within a block of the node NAME, and can make another of its tasks fail. `ready` waits for the detector.
HOSTS = {
    "plain": """
        with phi.heartbeat("lab", NAME, every=0.1) as node:
            ready(node)
            BODY
        """,
    "process": """
        with phi.heartbeat("lab", NAME, every=0.1, process=True) as node:
            ready(node)
            BODY
        """,
    "asyncio": """
        async def main():
            async with phi.heartbeat("lab", NAME, every=0.1) as node:
                await asyncio.to_thread(ready, node)
                BODY
        asyncio.run(main())
        """,
    "gevent": """
        from gevent import monkey
        monkey.patch_all()
        with phi.heartbeat("lab", NAME, every=0.1) as node:
            ready(node)
            BODY
        """,
    "eventlet": """
        import eventlet
        eventlet.monkey_patch()
        with phi.heartbeat("lab", NAME, every=0.1) as node:
            ready(node)
            BODY
        """,
    "forked": """
        import multiprocessing
        def work():
            with phi.heartbeat("lab", NAME, every=0.1) as node:
                ready(node)
                BODY
        with phi.heartbeat("parents", NAME):
            child = multiprocessing.get_context("fork").Process(target=work)
            child.start()
            child.join()
        os.kill(os.getpid(), -child.exitcode) if child.exitcode < 0 else os._exit(child.exitcode)
        """,
}
PRELUDE = """
def until_known(meanwhile=lambda: None):
    while not any(known.get("node") == NAME for known in phi.Client(timeout=60).nodes(group="lab")):
        meanwhile()
        time.sleep(0.05)

def ready(node):
    while not node.is_subscribed:
        time.sleep(0.01)
    until_known()

def stuck(library=ctypes.CDLL):
    # The signal comes from within a call into C, which returns only when the test closes standard input.
    while phi._sigterm._c_handler() != phi._sigterm._noticing_handler():
        time.sleep(0.01)
    library(None).system(b"exec >&- 2>&-; kill %d; read line" % os.getpid())

async def fail_soon():
    await asyncio.to_thread(until_known)
    raise ConnectionError

async def serve():
    async with phi.heartbeat("lab", NAME, every=0.1):
        await asyncio.sleep(3600)

async def time_out():
    task = asyncio.create_task(serve())
    await asyncio.to_thread(until_known)
    await asyncio.wait_for(task, 0.01)
"""


class Case(NamedTuple):
    code: str
    verdict: str
    #: The exit status; None if the program goes on.
    status: int | None
    #: What a failure report quotes; None if there must be none.
    failure: str | None = None
    #: The time limit of the package that has to end the program.
    kept_limit: str = ""


BODIES = {
    "return": Case("pass", "left", 0),
    "exception": Case("1 / 0", "suspected", 1, "ZeroDivisionError"),
    "exit-3": Case("sys.exit(3)", "suspected", 3, "exit status 3"),
    "sigterm": Case("os.kill(os.getpid(), signal.SIGTERM); time.sleep(60)", "left", -signal.SIGTERM),
    "sigkill": Case("os.kill(os.getpid(), signal.SIGKILL)", "suspected", -signal.SIGKILL),
    "sigterm-in-c": Case("stuck()", "suspected", -signal.SIGTERM, kept_limit="_STUCK_TIME"),
}
PROGRAMS = {
    "gather": Case("async def main(): await asyncio.gather(serve(), fail_soon())\nasyncio.run(main())", "suspected", 1, "ConnectionError"),
    "wait-for": Case("asyncio.run(time_out())", "suspected", 1, "TimeoutError"),
    "caught-timeout": Case("try: asyncio.run(time_out())\nexcept asyncio.TimeoutError: pass", "left", 0),
    "generator": Case("""
        def steps():
            with phi.heartbeat("lab", NAME) as node:
                yield ready(node)
        for step in steps():
            raise KeyError
        """, "suspected", 1, "KeyError"),
    "status-after-block": Case("with phi.heartbeat('lab', NAME) as node: ready(node)\nsys.exit(4)", "suspected", 4, "exit status 4"),
    "caught-exit": Case("with phi.heartbeat('lab', NAME) as node: ready(node)\ntry: sys.exit(4)\nexcept SystemExit: pass", "left", 0),
    "caught-exit-then-success": Case("""
        def main():
            with phi.heartbeat("lab", NAME) as node, __import__("contextlib").suppress(SystemExit):
                ready(node)
                sys.exit(4)
        raise SystemExit(main())
        """, "left", 0),
    "caught-at-the-top": Case("""
        with phi.heartbeat("lab", NAME) as node: ready(node)
        try: sys.exit(2)
        except SystemExit: pass
        raise SystemExit(0)
        """, "left", 0),
    "status-of-main": Case("""
        def main():
            with phi.heartbeat("lab", NAME) as node: ready(node)
            return 1
        try: sys.exit(main())
        finally: print()
        """, "suspected", 1, "exit status 1"),
    "ctrl-c-in-forked-child": Case("""
        import multiprocessing
        def work():
            with phi.heartbeat("lab", NAME) as node:
                ready(node)
                raise KeyboardInterrupt
        multiprocessing.get_context("fork").Process(target=work).start()
        """, "left", 0),
    "sigterm-in-own-pause": Case("""
        with phi.Node("lab", NAME, min_interval=0.05) as node:
            ready(node)
            for step in range(30):
                node.beat()
                time.sleep(0.06)
            phi.Client(timeout=60).pause(f"lab/{NAME}", seconds=600)
            time.sleep(2)
            os.kill(os.getpid(), signal.SIGTERM)
        """, "left", -signal.SIGTERM),
    "sigterm-after-another-handler": Case("""
        with phi.heartbeat("lab", NAME, every=0.1) as node:
            signal.signal(signal.SIGTERM, signal.signal(signal.SIGTERM, print))
            ready(node)
            stuck()
        """, "suspected", -signal.SIGTERM, kept_limit="_STUCK_TIME"),
    "sigterm-in-job": Case("with phi.job('lab', NAME): os.kill(os.getpid(), signal.SIGTERM)", "suspected", -signal.SIGTERM, "SIGTERM"),
    "leave-at-exit": Case("""
        import atexit
        node = phi.heartbeat("lab", NAME)
        atexit.register(node.leave)
        ready(node)
        raise KeyError
        """, "suspected", 1, "KeyError"),
    "thread-remains": Case("""
        import threading
        sys.excepthook = lambda *_: None
        ready(phi.heartbeat("lab", NAME))
        threading.Thread(target=time.sleep, args=(3600,)).start()
        raise KeyError
        """, "suspected", None, "KeyError"),
    "task-in-forked-child": Case("""
        import multiprocessing
        async def main(): await asyncio.gather(serve(), fail_soon())
        multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(main())).start()
        """, "suspected", 0, "exit status 1"),
    "blocked-loop": Case("""
        async def main():
            async with phi.heartbeat("lab", NAME, every=0.1, watch_loop=True) as node:
                await asyncio.to_thread(ready, node)
                time.sleep(3600)
        asyncio.run(main())
        """, "suspected", None),
    "no-pulse": Case("""
        with phi.heartbeat("lab", NAME, every=0.1, pulse_timeout=2) as node:
            until_known(meanwhile=node.pulse)
            time.sleep(3600)
        """, "suspected", None),
    "sigterm-while-hung": Case("""
        start = time.monotonic()
        with phi.Node("lab", NAME, min_interval=0.05) as node:
            ready(node)
            for step in range(1, 4):
                time.sleep(0.06)
                node.beat()
                while phi.Client(timeout=60).explain(f"lab/{NAME}")["node"]["sequence"] < step:
                    time.sleep(0.05)
            time.sleep(time.monotonic() - start)  # longer than the three steps together, however long they took
            os.kill(os.getpid(), signal.SIGTERM)
        """, "suspected", -signal.SIGTERM),
    "sigterm-with-the-lock": Case("""
        with phi.heartbeat("lab", NAME, every=0.1, process=True) as node:
            ready(node)
            stuck(ctypes.PyDLL)
        """, "suspected", -signal.SIGKILL, kept_limit="LATEST_END"),
    "second-block": Case("""
        node = phi.heartbeat("lab", NAME)
        for attempt in range(2):
            with node:
                ready(node)
                1 / (1 - attempt)
        """, "suspected", 1, "ZeroDivisionError"),
    "second-sender": Case("""
        ready(phi.heartbeat("lab", NAME, every=0.1))
        phi.heartbeat("lab", NAME, every=0.1).leave()
        time.sleep(2)
        """, "left", 0),
    "failure-in-own-pause": Case("""
        with phi.heartbeat("lab", NAME) as node:
            ready(node)
            phi.Client(timeout=60).pause(f"lab/{NAME}", seconds=600)
            raise OSError
        """, "suspected", 1, "OSError"),
    "decorator": Case("""
        @phi.heartbeat("lab", NAME)
        async def main(): await fail_soon()
        asyncio.run(main())
        """, "suspected", 1, "ConnectionError"),
    "job": Case("with phi.job('lab', NAME, every=3600): pass", "trusted", 0),
    "failed-job": Case("phi.job('lab', NAME)(lambda: sys.exit(2))()", "suspected", 2, "exit status 2"),
}


def check(bed, cases):
    """Runs the programs side by side."""
    detector = bed.patient_detector()
    programs = {
        name: detector.script(f"NAME = {name!r}\n{PRELUDE}\n{textwrap.dedent(case.code)}", case.kept_limit, stderr=subprocess.PIPE)
        for name, case in cases.items()}
    for name, case in cases.items():
        if case.status is not None:
            assert programs[name].wait(BOUND) == case.status, (name, programs[name].stderr.read())
        until(f"the node {name}", lambda name=name: detector.state(f"lab/{name}"))
        if case.verdict == "suspected" and case.failure is None:
            detector.client.tune("suspect", "timeout=1s", node=f"lab/{name}")

        def outcome(name=name):
            answer = detector.client.explain(f"lab/{name}")
            reasons = [each["failure"] for each in [*answer["verdicts"], answer] if "failure" in each]
            return answer["node"]["state"], reasons[-1] if reasons else None

        try:
            until(f"the verdict on {name}", lambda case=case, outcome=outcome: outcome() == (case.verdict, case.failure))
        finally:
            print(name, outcome())


@pytest.mark.parametrize("host", HOSTS)
def test_each_end_has_the_same_verdict_in_each_host(bed, host):
    if host in ("gevent", "eventlet") and not importlib.util.find_spec(host):
        pytest.skip(f"needs {host}: run tools/setup --all-tests")
    check(bed, {name: case._replace(code=HOSTS[host].replace("BODY", case.code)) for name, case in BODIES.items()})


@pytest.mark.parametrize("names", [list(PROGRAMS)[start::5] for start in range(5)], ids=",".join)
def test_a_goodbye_needs_a_clean_end(bed, names):
    check(bed, {name: PROGRAMS[name] for name in names})


def test_sigterm_interrupts_a_read_for_the_goodbye(detector):
    program = detector.script("""
        with phi.heartbeat("lab", "n"):
            print("reading")
            input()
        """)
    feed = detector.feed()
    read(feed, to="learning")
    assert program.stdout.readline() == "reading\n"
    wait_until_reading(program)
    program.terminate()
    assert program.wait(BOUND) == -signal.SIGTERM
    read(feed, to="left")


@real_time
def test_a_node_that_is_killed_while_it_loads_is_suspected(bed):
    detector = bed.detector()
    prioritise(detector.program.pid)
    until("the end of the start", lambda: detector.client.status()["uptime_seconds"] > 6)  # before that, a closed connection is no evidence
    feed = detector.feed()
    # A detector that has just woken late ignores a closed connection, so a busy machine needs several attempts.
    for attempt in range(6):
        program = detector.script(f"with phi.Node('lab', 'n{attempt}'): input()")
        read(feed, to="learning", node=f"n{attempt}")
        program.kill()
        events = iter(lambda: feed.get(timeout=15), None)
        if suspicion := next((event for event in events if event.to == "suspected"), None):
            break
    assert suspicion and (suspicion.from_, suspicion.cause) == ("learning", "connection-closed")
