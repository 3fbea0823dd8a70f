"""Finds out whether the program ends by a failure.

Python does not tell a function of `atexit` why the program ends. It keeps an uncaught exception in `sys.last_value`, but it keeps no
exit status. So `sys.exit` gets a wrapper, which remembers the status. It is set when the package is imported, because
`sys.exit(main())` looks the function up before `main` starts a node.
"""
import atexit
import dis
import functools
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from types import FrameType
from typing import NamedTuple, NoReturn

_STOP_STATUSES = (128 + signal.SIGINT, 128 + signal.SIGTERM)


class _FailingExit(NamedTuple):
    """A call of `sys.exit` with a failing status. It holds no frame of a function, whose variables must be freed as usual."""

    status: str | int | None
    #: The frame of the program's main module, and the instruction in which it was.
    main: FrameType
    instruction: int

    @property
    def has_ended_the_program(self) -> bool:
        """If a caller has caught the exception, the main module has gone on, and has ended elsewhere."""
        operation, argument = self.main.f_code.co_code[self.main.f_lasti:self.main.f_lasti + 2]
        is_raised_again = dis.opname[operation] == "RERAISE" or dis.opname[operation] == "RAISE_VARARGS" and argument == 0
        return self.main.f_lasti == self.instruction or is_raised_again


_last_exit: _FailingExit | None = None
_plain_exit = sys.exit


@functools.wraps(_plain_exit)
def _remembering_exit(status: str | int | None = None, /) -> NoReturn:
    _remember(status)
    _plain_exit(status)


def _remember(status: str | int | None) -> None:
    global _last_exit
    # Another thread has no such frame, and `sys.exit` ends only that thread.
    for frame in _frames():
        if frame.f_code.co_name == "<module>" and frame.f_globals.get("__name__") == "__main__":
            _last_exit = None if status in (None, 0) else _FailingExit(status, frame, frame.f_lasti)


def _release_frame() -> None:
    global _last_exit
    _last_exit = None


def is_clean(error: BaseException | None) -> bool:
    return error is None or isinstance(error, SystemExit) and error.code in (None, 0)


def is_interruption(error: BaseException) -> bool:
    """Whether the work was stopped from outside, which says nothing against it."""
    if isinstance(error, SystemExit):
        return error.code in _STOP_STATUSES
    # Task groups wrap what ended them. Python 3.10 has the class only from a library.
    if type(error).__name__ == "BaseExceptionGroup":
        return all(is_clean(each) or is_interruption(each) for each in getattr(error, "exceptions", ()))
    kinds = [getattr(sys.modules.get(module), name, None) for module, name in (("asyncio", "CancelledError"), ("trio", "Cancelled"), ("greenlet", "GreenletExit"))]
    return isinstance(error, (KeyboardInterrupt, GeneratorExit, *filter(None, kinds)))


def reason(error: BaseException) -> str:
    """What detectors quote. The text of an exception is left out, because it may hold secrets."""
    if isinstance(error, SystemExit):
        return f"exit status {error.code if isinstance(error.code, int) else 1}"
    members = getattr(error, "exceptions", ()) if type(error).__name__.endswith("ExceptionGroup") else ()
    return next((reason(each) for each in members if not is_interruption(each)), type(error).__name__)


@functools.cache
def call_at_failure(report: Callable[[str], None]) -> None:
    """Calls `report` with the reason if the program ends by an uncaught exception or a failing status. It may be called twice."""
    earlier = getattr(sys, "last_value", None)

    def check() -> None:
        if failure := _failure(earlier):
            report(failure)

    atexit.register(check)
    # This hook runs before Python waits for the other threads, and also in a child of multiprocessing, which skips atexit.
    try:
        getattr(threading, "_register_atexit", atexit.register)(check)
    except RuntimeError:
        pass  # the main thread has ended already


def _failure(earlier: BaseException | None) -> str | None:
    """The reason if the main thread has ended by a failure. `earlier` is an exception that had been printed before."""
    error: BaseException | None = getattr(sys, "last_value", None)
    # A prompt, a notebook, and a test runner also keep exceptions there that they have survived.
    if error is earlier or error is not None and not _has_ended_the_program(error):
        error = None
    if (status := _status_of_multiprocessing()) is not None:
        error = SystemExit(status)
    elif error is None and _last_exit and _last_exit.has_ended_the_program:
        error = SystemExit(_last_exit.status)
    return None if error is None or is_clean(error) or is_interruption(error) else reason(error)


def _has_ended_the_program(error: BaseException) -> bool:
    if error.__traceback__ is None or hasattr(sys, "ps1"):
        return False
    frame = error.__traceback__.tb_frame
    is_outermost = frame.f_back is None and frame.f_globals.get("__name__") in ("__main__", "runpy")
    return is_outermost and not dis.opname[frame.f_code.co_code[frame.f_lasti]].startswith("RETURN")


def _frames() -> Iterator[FrameType]:
    """The frames that have called the caller, from the innermost to the outermost."""
    frame: FrameType | None = sys._getframe(1).f_back
    while frame is not None:
        yield frame
        frame = frame.f_back


def _status_of_multiprocessing() -> int | None:
    """The status with which multiprocessing is about to end this process; None if it is not."""
    for frame in _frames():
        if frame.f_code.co_name == "_bootstrap" and frame.f_globals.get("__name__") == "multiprocessing.process":
            status = frame.f_locals.get("exitcode")
            return status if isinstance(status, int) else None
    return None


sys.exit = _remembering_exit
atexit.register(_release_frame)  # it runs after the functions that are registered later
