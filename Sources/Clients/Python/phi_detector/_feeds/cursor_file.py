"""Keeps a cursor over restarts, in the format of 'phi watch --cursor'."""
import contextlib
import fcntl
import json
import os
import stat
from collections.abc import Iterator

from .._core.event import Cursor
from .._core.messages import is_count, parse_object
from .._errors import CursorError
from .._host.descriptors import Uninherited

_MAX_SIZE = 64 << 20  # bytes
_LINE_SIZE = 128  # bytes: more than any cursor has, and less than a sector


class CursorFile:
    """The first write replaces the file. Later ones overwrite its one line, which takes microseconds and survives a crash of the
    process. They do not wait for the disk, so after a power failure some events may be repeated.
    """

    def __init__(self, path: str | os.PathLike[str]) -> None:
        """Locks the file until `close`."""
        self._path = os.path.abspath(path)
        self._file: int | None = None
        self._is_closed = False
        self._uninherited: Uninherited | None = None
        with self._explained():
            self._take_lock()
            try:
                self.cursor = self._read()
            except BaseException:
                os.close(self._lock)
                raise

    def save(self, cursor: Cursor) -> None:
        if cursor == self.cursor:
            return
        if self._is_closed:
            self._save_after_close(cursor)
            return
        fields = {"epoch": cursor.epoch, "finished": [], "started": [], "through": cursor.sequence}
        line = json.dumps(fields, separators=(",", ":")).encode().ljust(_LINE_SIZE - 1) + b"\n"
        with self._explained():
            if self._process != os.getpid():  # a forked child goes on, which works only if its parent has stopped
                inherited = self._lock
                self._take_lock()
                os.close(inherited)
            if self._file is None:
                self._replace(line)
            else:
                os.pwrite(self._file, line, 0)
        self.cursor = cursor

    def close(self) -> None:
        self._is_closed = True
        self._uninherited = None
        if self._process == os.getpid():
            fcntl.flock(self._lock, fcntl.LOCK_UN)  # a child that a library has forked has the descriptor too
        os.close(self._lock)
        if self._file is not None:
            os.close(self._file)

    def _take_lock(self) -> None:
        lock = os.open(self._path + ".lock", os.O_RDWR | os.O_CREAT, 0o644)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BaseException:
            os.close(lock)
            raise
        self._lock = lock
        self._process = os.getpid()
        self._uninherited = Uninherited(lock)

    def _save_after_close(self, cursor: Cursor) -> None:
        """For the event that was being handled at `close`. If another subscriber has taken the file since, the position is its own."""
        try:
            file = CursorFile(self._path)
        except CursorError:
            return
        with contextlib.closing(file):
            if file.cursor == self.cursor:
                file.save(cursor)
        self.cursor = cursor

    def _read(self) -> Cursor | None:
        try:
            if not stat.S_ISREG(os.stat(self._path).st_mode):
                raise self._error("it is not a regular file")
        except FileNotFoundError:
            return None
        with open(self._path, "rb") as file:
            fields = parse_object(file.read(_MAX_SIZE))
        epoch, through = fields.get("epoch"), fields.get("through")
        if not (is_count(epoch) and is_count(through)):
            raise self._error("its contents are damaged; remove it to begin at `start`, and expect repeated events")
        return Cursor(epoch, through)

    def _replace(self, line: bytes) -> None:
        new = self._path + ".new"
        with open(new, "wb") as file:
            file.write(line)
            file.flush()
            os.fsync(file.fileno())
            os.replace(new, self._path)
            self._file = os.dup(file.fileno())

    def _error(self, reason: str) -> CursorError:
        return CursorError(f"cannot use the cursor file {self._path}: {reason}")

    @contextlib.contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except BlockingIOError:
            raise self._error("another subscriber uses it; give each its own file") from None
        except OSError as error:
            raise self._error(error.strerror or str(error)) from error
