"""Real threads, also in a program whose threads gevent or eventlet has replaced by green ones.

Heartbeats need a real thread, because libzmq waits without letting other green threads run. The program may patch the standard library
at any time, so that thread uses only what this module gives it, and the C module _socket, which no one patches.
"""
import importlib
import signal
import sys
import time
import types
from collections.abc import Callable
from typing import Any


def original(module: str, name: str) -> Any:
    """A function of the standard library as it was before any patching."""
    if monkey := sys.modules.get("gevent.monkey"):
        return monkey.get_original(module, name)
    if (patcher := sys.modules.get("eventlet.patcher")) and patcher.already_patched:
        return getattr(patcher.original(module), name)
    return getattr(__import__(module), name)


#: Stops the whole thread, with all its green threads.
real_sleep: Callable[[float], None] = original("time", "sleep")
_start_new_thread = original("_thread", "start_new_thread")
#: The identity of the real thread that calls it.
real_ident: Callable[[], int] = original("_thread", "get_ident")
#: The function of the module signal turns each number into a member of an enum, which would take half of the start of a node.
_set_mask = importlib.import_module("_signal").pthread_sigmask
_SIGNALS_OF_THE_PROGRAM = signal.valid_signals() - {signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGABRT}


def is_green() -> bool:
    """Whether the program has green threads, so that a wait must let the others run."""
    return not isinstance(time.sleep, types.BuiltinFunctionType)


def start_real_thread(work: Callable[[], None]) -> None:
    """The thread does not keep the process from ending, and receives none of its signals."""
    # The thread inherits the mask. If it blocked signals itself, it could catch one first, while the main thread runs on unaware.
    mask = _set_mask(signal.SIG_BLOCK, ())
    try:
        leave_signals_to_the_program()
        _start_new_thread(work, ())
    finally:
        _set_mask(signal.SIG_SETMASK, mask)


def leave_signals_to_the_program() -> None:
    """A signal that this thread received would not interrupt a call in which the main thread waits. It concerns all green threads too."""
    _set_mask(signal.SIG_BLOCK, _SIGNALS_OF_THE_PROGRAM)
