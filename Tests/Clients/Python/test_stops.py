"""A goodbye after SIGTERM is a stop, whoever handles the signal. Any other goodbye says that the work has finished."""
import signal
import textwrap

import pytest
from support import BOUND, read, wait_until_reading

EXIT = "signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))"
# Each program says that it is ready, and then waits for its end. A handler that is set late is noticed within a moment.
PROGRAMS = {
    "no handler": "with phi.heartbeat('lab', 'a', every=0.1) as node:\n    work(node)",
    "an earlier handler": f"{EXIT}\nwith phi.heartbeat('lab', 'a', every=0.1) as node:\n    work(node)",
    "a later handler": f"with phi.heartbeat('lab', 'a', every=0.1) as node:\n    {EXIT}\n    work(node)",
    "a child that sends": f"{EXIT}\nwith phi.heartbeat('lab', 'a', every=0.1, process=True) as node:\n    work(node)",
    "no block": f"{EXIT}\nnode = phi.heartbeat('lab', 'a', every=0.1)\ntry:\n    work(node)\nfinally:\n    node.leave()",
    "gevent": """
        import gevent
        with phi.heartbeat('lab', 'a', every=0.1) as node:
            gevent.signal_handler(signal.SIGTERM, gevent.getcurrent().throw, SystemExit(0))
            ready(node)
            gevent.sleep(600)
        """,
    "asyncio": """
        async def main():
            async with phi.heartbeat('lab', 'a', every=0.1) as node:
                asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, asyncio.current_task().cancel)
                await asyncio.to_thread(ready, node)
                await asyncio.sleep(600)
        asyncio.run(main())
        """,
}
PRELUDE = """
signal.signal(signal.SIGINT, signal.default_int_handler)

def ready(node):
    node.wait_until_known(60)
    while phi._sigterm._c_handler() != phi._sigterm._noticing_handler() or not phi._sigterm._is_noticing:
        time.sleep(0.01)
    print("ready")

def work(node):
    ready(node)
    os.read(0, 1)
"""


def cause_of_goodbye(detector):
    return read(detector.feed(), node="a", to="left")[-1].cause


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
@pytest.mark.parametrize("program", PROGRAMS)
def test_only_sigterm_makes_a_stop(detector, program, number):
    if program == "gevent":
        pytest.importorskip("gevent")
    process = detector.script(PRELUDE + textwrap.dedent(PROGRAMS[program]))
    assert process.stdout.readline() == "ready\n"
    if "work(node)" in PROGRAMS[program]:
        wait_until_reading(process)
    process.send_signal(number)
    process.wait(BOUND)
    assert cause_of_goodbye(detector) == ("stopped" if number == signal.SIGTERM else None)


@pytest.mark.parametrize("stopped", [True, False])
def test_a_program_can_say_it_itself(detector, stopped):
    detector.script(f"node = phi.heartbeat('lab', 'a')\nnode.wait_until_known(60)\nnode.leave(stopped={stopped})")
    assert cause_of_goodbye(detector) == ("stopped" if stopped else None)


def test_the_signal_of_a_child_or_of_an_earlier_life_is_no_stop(detector):
    process = detector.script("""
        handler = lambda *_: None
        signal.signal(signal.SIGTERM, handler)
        with phi.heartbeat('lab', 'earlier'):
            signal.raise_signal(signal.SIGTERM)
        with phi.heartbeat('lab', 'a') as node:
            node.wait_until_known(60)
            if os.fork() == 0:
                signal.raise_signal(signal.SIGTERM)
                os._exit(0)
            os.wait()
            assert signal.getsignal(signal.SIGTERM) is handler
        """)
    assert process.wait(BOUND) == 0
    assert cause_of_goodbye(detector) is None


@pytest.mark.parametrize("handler, verdict", [("sys.exit(0)", "suspected"), ("print('stopping')", "trusted")])
def test_a_job_fails_if_sigterm_ends_it_and_succeeds_if_it_finishes(detector, handler, verdict):
    program = detector.script(f"""
        signal.signal(signal.SIGTERM, lambda *_: {handler})
        with phi.job("nightly", "backup", every=3600):
            print("working")
            sys.stdin.readline()
        """)
    assert program.stdout.readline() == "working\n"
    wait_until_reading(program)
    program.send_signal(signal.SIGTERM)
    program.stdout.readline()
    program.stdin.close()
    assert program.wait(BOUND) == 0
    events = read(detector.feed(), node="backup", to=verdict)
    assert ("suspected" in [event.to for event in events]) == (verdict == "suspected")
