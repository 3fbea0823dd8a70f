"""Says goodbye at SIGTERM in a program that has no handler for it. The process then ends by the signal, as it would have."""
import os
import signal
import threading
from collections.abc import Callable
from types import FrameType

#: Each entry begins a goodbye, and returns what waits for it.
Farewell = Callable[[], Callable[[], None]]

_farewells: list[Farewell] = []
_forking = threading.local()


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


def _hold_signal() -> None:
    """Python discards a signal that a new child catches before it runs, so `terminate` right after `start` would not end it."""
    is_handled = signal.getsignal(signal.SIGTERM) is _handle
    _forking.holds_signal = is_handled and signal.SIGTERM not in signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})


def _release_signal() -> None:
    if getattr(_forking, "holds_signal", False):
        _forking.holds_signal = False
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})


def _forget() -> None:
    _farewells.clear()
    _restore()
    _release_signal()


os.register_at_fork(before=_hold_signal, after_in_parent=_release_signal, after_in_child=_forget)
