"""Runs the senders of a process on real threads.

A task is a generator that never waits itself: it yields what it waits for. So a task whose peer is stuck costs its neighbours nothing.

A thread for each of 1,000 tasks would spend most of its time handing the interpreter's lock on. One thread for all would be too slow in a
program that computes, where a thread can wait 5 ms for that lock after each system call, and only several threads overlap these waits.
A call of the program into C can make each of these waits far longer. So the first tasks have a thread each. Later ones join the thread
with the least work, and each thread gets only as much work as it can do in a program that computes.
"""
import _socket
import collections
import contextlib
import operator
import os
import time
import traceback
import weakref
from collections.abc import Callable, Collection, Generator, Sequence
from typing import NamedTuple

import zmq

from .threads import start_real_thread
from .waiting import Source, descriptors_of, has_input, milliseconds, wait_for_input

#: The heartbeats per second that tasks may send together on one thread. A faster task has a thread to itself.
MAX_LOAD = 16
#: Tasks share threads only when there are this many.
THREADS_BEFORE_SHARING = 32


class Wait(NamedTuple):
    """The task goes on when a source is ready, or at `until` on the monotonic clock. If it has sources, it may also go on earlier."""

    sources: Sequence[Source]
    until: float


#: Each `yield` returns a collection with the file descriptors that are ready. A forked child may discard its copy of the generator, which
#: would run a `finally` or the end of a `with` there. So a task has neither, and cleans up in a function of its own.
Steps = Generator[Wait, Collection[Source], None]


def run(steps: Steps) -> None:
    """On the caller's thread, until the task has ended."""
    with contextlib.suppress(StopIteration):
        wait = next(steps)
        while True:
            wait = steps.send(wait_for_input(wait.sources, wait.until - time.monotonic()))


def start(steps: Steps, clean_up: Callable[[], None], load: int) -> None:
    """On another thread, which calls `clean_up` when the task has ended or raised. `load` is at least 1."""
    task = _Task(steps, clean_up, load)
    loops = list(_loops)
    if len(loops) < THREADS_BEFORE_SHARING or not min(loops, key=operator.attrgetter("load")).accept(task):
        _Loop(task)


class _Task:
    def __init__(self, steps: Steps, clean_up: Callable[[], None], load: int) -> None:
        self.load = load
        self.steps = steps
        self.clean_up = clean_up
        self.has_begun = False
        self.until = 0.0
        #: The file descriptors for which it waits, with the flags of the poll.
        self.descriptors: dict[int, int] = {}


class _Loop:
    """A thread, which ends with its last task. Only that thread uses the poller and the tasks that have begun.

    It takes no lock: a signal handler may start a node while the main thread starts another, and eventlet makes reentrant locks green.
    """

    def __init__(self, first: _Task) -> None:
        #: Only a hint, since two threads may set it at once.
        self.load = first.load
        self._loads = {first: first.load}
        self._new_tasks = collections.deque([first])
        self._is_retired = False
        self._tasks: list[_Task] = []
        self._owners: dict[int, _Task] = {}  # by file descriptor
        self._reader, self._writer = _socket.socketpair()
        # The sockets close only when no one refers to this object, since another thread may be about to offer a task.
        for end in (self._reader, self._writer):
            end.setblocking(False)
            weakref.finalize(self, end.close).atexit = False
        self._poller = zmq.Poller()
        self._poller.register(self._reader.fileno(), zmq.POLLIN)
        _loops[self] = None
        try:
            start_real_thread(self._run)
        except RuntimeError:
            _loops.pop(self, None)
            raise

    def accept(self, task: _Task) -> bool:
        """On any thread. False if the task must run elsewhere."""
        if sum(self._loads.values()) + task.load > MAX_LOAD:
            return False
        self._loads[task] = task.load
        self.load = sum(self._loads.values())
        self._new_tasks.append(task)
        # The thread retires before its last look at the new tasks. So whichever thread removes this task from there has it.
        if self._is_retired:
            with contextlib.suppress(ValueError):
                self._new_tasks.remove(task)
                return False
        with contextlib.suppress(OSError):  # a full socket wakes the thread too
            self._writer.send(b"\n")
        return True

    def _run(self) -> None:
        while self._has_tasks():
            until = min(task.until for task in self._tasks)
            ready = {descriptor for descriptor, _ in self._poller.poll(milliseconds(until - time.monotonic()))}
            if self._reader.fileno() in ready:
                with contextlib.suppress(OSError):
                    self._reader.recv(65_536)
                self._take_new_tasks()
            now = time.monotonic()
            due = [task for task in self._tasks if task.until <= now]
            signalled = [self._owners[descriptor] for descriptor in ready if descriptor in self._owners]
            # Each task takes one step in a round, however much input it has.
            for task in dict.fromkeys(due + signalled):
                self._step(task, ready)

    def _has_tasks(self) -> bool:
        self._take_new_tasks()
        if not self._tasks:
            self._is_retired = True
            _loops.pop(self, None)
            self._take_new_tasks()
        return bool(self._tasks)

    def _take_new_tasks(self) -> None:
        with contextlib.suppress(IndexError):
            while self._new_tasks:
                self._tasks.append(self._new_tasks.popleft())

    def _step(self, task: _Task, ready: set[int]) -> None:
        try:
            wait = task.steps.send(ready) if task.has_begun else next(task.steps)
            task.has_begun = True
            task.until = time.monotonic() if any(map(has_input, wait.sources)) else wait.until
            self._watch(task, descriptors_of(wait.sources))
        except StopIteration:
            self._end(task)
        except Exception:  # noqa: BLE001 (the other tasks go on)
            self._end(task)
            _print_error()

    def _watch(self, task: _Task, descriptors: dict[int, int]) -> None:
        if descriptors == task.descriptors:
            return
        for descriptor in task.descriptors.keys() - descriptors.keys():
            self._poller.unregister(descriptor)
            del self._owners[descriptor]
        for descriptor, flags in descriptors.items():
            self._poller.register(descriptor, flags)
            self._owners[descriptor] = task
        task.descriptors = descriptors

    def _end(self, task: _Task) -> None:
        self._watch(task, {})
        self._tasks.remove(task)
        del self._loads[task]
        self.load = sum(self._loads.values())
        try:
            task.clean_up()
        except Exception:  # noqa: BLE001
            _print_error()


def _print_error() -> None:
    with contextlib.suppress(Exception):  # the program may have closed its standard error
        traceback.print_exc()


#: The threads that accept tasks. A forked child has none of them.
_loops: dict[_Loop, None] = {}
os.register_at_fork(after_in_child=_loops.clear)
