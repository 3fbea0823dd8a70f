"""What a detector has acknowledged is on the disk, and only its owner can read it."""
import concurrent.futures
import json
import os
import random
import re
import shutil
import signal
import subprocess

import pytest
from harness import Detector, free_port, until
from live import get
from marks import real_time
from programs import InvitingDetector, need


def traced_detector(run, *options):
    """Its system calls go to the file `trace`."""
    launcher = [need("strace"), "-D", "-f", "-y", "-s", "20", "-o", "trace", *options, run.phi]
    return Detector(run, "--state=state", launcher=launcher, endpoints={"http": f"127.0.0.1:{free_port()}"})


def stop_and_read_trace(run, detector):
    assert detector.program.stop() == 0
    until("the end of the trace", lambda: re.search(rf"^{detector.program.pid} +\+\+\+ exited", (run.folder / "trace").read_text(), re.MULTILINE))
    return (run.folder / "trace").read_text().splitlines()


def test_each_ping_is_flushed_between_its_request_and_its_answer(run):
    detector = traced_detector(run, "-e", "trace=read,write,writev,sendto,sendmsg,pwrite64,fsync,fdatasync")
    chance = random.Random(1)
    for _ in range(20):
        path = f"/beat/jobs/job-{chance.randrange(4)}/{chance.choice(['0', '3', 'start'])}?every={chance.randrange(1, 9)}d"
        assert get(detector.at["http"], path)[0] == 200
    steps = ""
    for line in stop_and_read_trace(run, detector):
        is_of_log = "phi.sqlite-wal>" in line
        steps += "q" * ("GET /beat" in line) + "w" * (is_of_log and "pwrite64(" in line) + "f" * (is_of_log and "sync(" in line) + "a" * ("HTTP/1.1 200" in line)
    assert len(re.findall("q[wf]*?w+f[wf]*a", steps)) == 20, steps


@real_time
def test_pings_share_a_slow_flush(run):
    detector = traced_detector(run, "--seccomp-bpf", "-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=200ms")
    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        statuses = list(pool.map(lambda number: get(detector.at["http"], f"/beat/jobs/job-{number}")[0], range(200)))
    assert statuses == [200] * 200
    assert sum("fdatasync(" in line for line in stop_and_read_trace(run, detector)) < 100


def test_a_ping_counts_if_the_flush_fails(run):
    detector = Detector(run, "--state=state", endpoints={"http": f"127.0.0.1:{free_port()}"})
    tracer = run.start(need("strace"), "-f", "-o", "trace", "-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EIO", "-p", detector.program.pid)
    if "attached" not in tracer.line("attached", "not permitted"):
        pytest.skip("needs the right to trace a running process")
    status, text = get(detector.at["http"], "/beat/jobs/backup/3")
    assert (status, text.strip()) == (202, "OK (not persisted)")
    assert "suspected" in detector.phi("status", "--node=jobs/backup")
    tracer.send_signal(signal.SIGINT)


def test_no_other_user_can_read_state_recordings_or_backups(run):
    run.callback(os.umask, os.umask(0))
    (run.folder / "detector").mkdir(0o755)
    (run.folder / "phi.yaml").write_text("incidents: {after: 200ms}\nnotify: [{exec: 'true'}]\nprobe: ['tcp://127.0.0.1:1']\n")
    detector = InvitingDetector(run, "detector", "--record=recording", "--config=phi.yaml")
    assert get(detector.address, "/beat/jobs/backup/3")[0] == 200
    detector.invite("web")
    detector.invite("--revoke=web")
    detector.phi("backup", "backup", statuses=(0,))
    with (run.folder / "redirected").open("wb") as file:
        line = [run.phi, "backup", "-", f"--control={detector.at['control']}", "--timeout=60s"]
        subprocess.run(line, stdout=file, env=run.environment, check=True)
    run.output("restore", "redirected", "--state=restored", statuses=(0,))
    paths = [run.folder / name for name in ("backup", "redirected", "recording", "restored")]
    paths += [path for name in ("detector", "recording", "restored") for path in (run.folder / name).iterdir()]
    assert {path.name: oct(path.stat().st_mode) for path in paths if path.stat().st_mode & 0o077} == {}
    assert {"phi.sqlite", "phi.sqlite-wal", "revoked", "scope"} <= {path.name for path in paths}


@pytest.mark.parametrize("target", ["backup", "-"])
def test_a_backup_has_the_key_if_the_command_can_read_it(run, target):
    def back_up():
        with (run.folder / "output").open("wb") as output:
            line = [run.phi, "backup", target, f"--control={detector.at['control']}", "--timeout=60s"]
            done = subprocess.run(line, stdout=output, stderr=subprocess.PIPE, cwd=run.folder, env=run.environment, check=True)
        if target == "-":
            shutil.move(run.folder / "output", run.folder / "backup")
            return done.stderr.decode()
        return (run.folder / "output").read_text()

    detector = InvitingDetector(run, "detector")
    key = run.folder / "detector/keys/detector.key"
    assert "has the detector's secret key" in back_up()
    run.output("restore", "backup", "--state=moved", statuses=(0,))
    assert InvitingDetector(run, "moved").at["key"] == detector.at["key"]

    secret = json.dumps(key.read_text().split()[-1])[1:9].encode()
    key.unlink()
    assert "lacks the detector's secret key" in back_up()
    assert secret not in (run.folder / "backup").read_bytes()
