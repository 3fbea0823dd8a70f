"""Keeps the user's own installation of Phi away from the tests: its settings, and each place in which programs search for an invitation."""
import os
from pathlib import Path

from .jobs import CLONE_NEWNS, LIBC, MS_PRIVATE, MS_REC, Log

CLONE_NEWUSER = 0x10000000
MACHINE_INVITATION = Path("/etc/phi/invitation")
# What a user may set for the build, the tests, and the soaks. A detector takes any other PHI_* for a setting.
TEST_VARIABLES = {
    "PHI_BENCHMARKS", "PHI_WARNINGS_AS_ERRORS",
    "PHI_GOLDEN", "PHI_TRACES", "PHI_FULL_COUNTS", "PHI_HISTORIES", "PHI_LIVES",
    "PHI_SOAK", "PHI_SOAK_FULL", "PHI_SOAK_ROUNDS", "PHI_SOAK_SEED", "PHI_BEFORE",
}
# If a systemd unit starts the tests, these variables make Phi's programs act as that unit.
SYSTEMD_VARIABLES = ("CREDENTIALS_DIRECTORY", "JOURNAL_STREAM", "MAINPID", "NOTIFY_SOCKET", "STATE_DIRECTORY", "SYSTEMD_EXEC_PID", "WATCHDOG_USEC")


def drop_settings(log: Log) -> None:
    """Changes the environment of this process, which all jobs inherit."""
    settings = sorted(name for name in os.environ if name.startswith("PHI_") and name not in TEST_VARIABLES)
    if settings:
        log.show(f"The tests ignore your {', '.join(settings)}.")
    for name in (*settings, *SYSTEMD_VARIABLES):
        os.environ.pop(name, None)


def hide_invitations(log: Log) -> None:
    """The variable is not enough, because tests start programs without any PHI_*. Such jobs also need `empty_configuration`."""
    os.environ["PHI_INVITATION"] = "none"
    if os.path.exists(MACHINE_INVITATION) and not cover(MACHINE_INVITATION.parent):
        log.show(f"Cannot hide {MACHINE_INVITATION} without a mount namespace. Tests may use that invitation, or fail: move the file away.")


def empty_configuration(folder: Path) -> dict[str, str]:
    """The variable that replaces ~/.config. It is not for jobs that build, because git, pip, and SwiftPM need their settings."""
    configuration = folder / "config"
    configuration.mkdir(exist_ok=True)
    return {"XDG_CONFIG_HOME": str(configuration)}


def cover(folder: Path) -> bool:
    """Makes a folder look empty to this process and its children. Returns whether the system allows that."""
    if LIBC.unshare(CLONE_NEWNS) != 0 and not enter_user_namespace():
        return False
    # Otherwise the next mount would reach the other processes of the machine.
    if LIBC.mount(b"none", b"/", None, MS_REC | MS_PRIVATE, None) != 0:
        return False
    return bool(LIBC.mount(b"none", bytes(folder), b"tmpfs", 0, b"mode=755") == 0)


def enter_user_namespace() -> bool:
    """Gives an ordinary user private mounts. A child tries first, because some systems allow the namespace and then refuse its ids."""
    child = os.fork()
    if child == 0:
        os._exit(0 if unshare_user() else 1)
    _, status = os.waitpid(child, 0)
    return status == 0 and unshare_user()


def unshare_user() -> bool:
    """The process keeps its user and its group."""
    user = os.geteuid()
    group = os.getegid()
    if LIBC.unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0:
        return False
    try:
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"{user} {user} 1")
        Path("/proc/self/gid_map").write_text(f"{group} {group} 1")
    except OSError:
        return False
    return True
