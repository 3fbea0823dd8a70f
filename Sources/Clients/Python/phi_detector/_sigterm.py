"""Says goodbye at SIGTERM in a program that has no handler for it. The process then ends by the signal, as it would have."""
import os
import signal
import threading
from collections.abc import Callable
from types import FrameType

#: Each entry begins a goodbye, and returns what waits for it.
Farewell = Callable[[], Callable[[], None]]

_farewells: list[Farewell] = []


def add(farewell: Farewell) -> None:
    """Only the main thread can set a handler."""
    _farewells.append(farewell)
    if _is_main_thread() and signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
        signal.signal(signal.SIGTERM, _handle)


def remove(farewell: Farewell) -> None:
    if farewell in _farewells:
        _farewells.remove(farewell)
    if not _farewells:
        _restore()


def _is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


def _restore() -> None:
    if _is_main_thread() and signal.getsignal(signal.SIGTERM) is _handle:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _handle(number: int, _frame: FrameType | None) -> None:
    # A later handler that calls the one before it has taken over the shutdown.
    if signal.getsignal(signal.SIGTERM) is not _handle:
        return
    _restore()
    try:
        for wait in [farewell() for farewell in list(_farewells)]:
            wait()
    finally:
        signal.raise_signal(number)
        os._exit(128 + number)  # process 1 of a container ignores a signal without a handler


def _forget() -> None:
    _farewells.clear()
    _restore()


os.register_at_fork(after_in_child=_forget)
