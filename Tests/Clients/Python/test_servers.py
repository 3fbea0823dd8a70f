"""The recipes of docs/how-to/python-servers.md, as they are written, in the real servers."""
import contextlib
import importlib.util
import os
import re
import shutil
import signal
import socket
import subprocess
import sys

import pytest
from harness import JUDGES_REAL_TIME, until
from support import BOUND, ROOT, read

RECIPES = dict(re.findall(r"```python file=(\S+)\n(.*?)```", (ROOT / "docs/how-to/python-servers.md").read_text(), re.DOTALL))
WSGI = """import ctypes
def app(environment, start_response):
    while environment["PATH_INFO"] == "/hang":
        open("hangs", "w").close()
        ctypes.CDLL(None).sleep(1)
    start_response("200 OK", [])
    return [b"ok"]
"""
ROUTES = """
@app.get("/hang")
async def hang():
    import time
    time.sleep(3600)
"""
TASKS = """
@app.task
def work(seconds):
    import time
    time.sleep(seconds)

@app.task
def overrun(seconds):
    # Does to its process what Celery does when that many seconds have passed, and the time limit with them.
    import signal
    global deadline
    deadline -= seconds
    os.kill(os.getpid(), signal.SIGTERM)
    time.sleep(3600)
"""


def needs(*modules):
    missing = [module for module in modules if not importlib.util.find_spec(module)]
    return pytest.mark.skipif(bool(missing), reason=f"needs {missing}: run tools/setup --all-tests")


class Server:
    """Its nodes in `group` are named after their processes."""

    def __init__(self, bed, group, files, *command, **variables):
        self.bed, self.group, self.detector = bed, group, bed.patient_detector()
        for name, text in files.items():
            (bed.folder / name).write_text(text)
        self.variables = os.environ | self.detector.variables | variables
        self.process = bed.start(sys.executable, "-m", *command, env=self.variables, stdout=None, start_new_session=True)
        bed.stack.callback(self.kill)

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)

    def workers(self, state):
        return {int(node["node"].rpartition("-")[2]) for node in self.detector.client.nodes(group=self.group, state=state)}

    def trusted_worker(self):
        return until("a trusted worker", lambda: self.workers("trusted")).pop()

    def expect_quiet_replacement(self, replace):
        worker = self.trusted_worker()
        replace()
        until("the goodbye", lambda: worker in self.workers("left"))
        self.trusted_worker()
        assert "failure-reported" not in [event.cause for event in read(self.detector.feed(), kind="live")] and not self.workers("suspected")

    def expect_silence(self, harm):
        worker = self.trusted_worker()
        harm(worker)
        self.detector.expect_silence(f"{self.group}/{socket.gethostname()}-{worker}", timeout="2s")
        return worker

    def expect_failure_report(self, harm):
        worker = self.trusted_worker()
        harm(worker)
        until("the suspicion", lambda: worker in self.workers("suspected"))

    def expect_quiet_end(self):
        worker, suspected = self.trusted_worker(), self.workers("suspected")
        self.process.terminate()
        self.process.wait(BOUND)
        until("the goodbye", lambda: worker in self.workers("left"))
        assert self.workers("suspected") == suspected


def kill(worker):
    os.kill(worker, signal.SIGKILL)


def request(bed, path):
    """It does not wait for the answer."""
    connection = bed.stack.enter_context(socket.socket(socket.AF_UNIX))
    connection.connect(str(bed.folder / "http"))
    connection.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
    connection.shutdown(socket.SHUT_WR)


@needs("gunicorn", "gevent")
@pytest.mark.parametrize("kind", ["sync", "gevent"])
def test_gunicorn(bed, kind):
    files = {"gunicorn.conf.py": RECIPES["gunicorn.conf.py"], "web.py": WSGI}
    timeout = 8 if JUDGES_REAL_TIME else 3600  # gunicorn also aborts a worker that the machine keeps from the CPU
    options = ["--bind=unix:http", f"--worker-class={kind}", f"--timeout={timeout}", "--max-requests=2"]
    server = Server(bed, "web", files, "gunicorn", *options, "web:app", HOME=str(bed.folder))

    def hang(worker):
        request(bed, "/hang")
        until("the hang", (bed.folder / "hangs").exists)
        if not JUDGES_REAL_TIME:
            os.kill(worker, signal.SIGABRT)  # as gunicorn does after its timeout

    server.expect_quiet_replacement(lambda: server.process.send_signal(signal.SIGHUP))
    server.expect_quiet_replacement(lambda: [request(bed, "/") for _ in range(2)])
    server.expect_silence(kill)
    server.expect_failure_report(hang)
    server.expect_quiet_end()
    until("the goodbye of the master", lambda: server.detector.client.nodes(group="web-master", state="left"))


@needs("uvicorn", "fastapi")
def test_uvicorn(bed):
    server = Server(bed, "api", {"api.py": RECIPES["api.py"] + ROUTES}, "uvicorn", "--uds=http", "--reload", "api:app")
    server.expect_quiet_replacement((bed.folder / "api.py").touch)
    hung = server.expect_silence(lambda _: request(bed, "/hang"))
    kill(hung)
    (bed.folder / "api.py").touch()
    server.expect_silence(kill)
    (bed.folder / "api.py").touch()
    server.expect_quiet_end()


@needs("uvicorn", "fastapi")
def test_uvicorn_on_a_port_that_is_taken(bed):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        server = Server(bed, "api", {"api.py": RECIPES["api.py"]}, "uvicorn", f"--port={taken.getsockname()[1]}", "api:app")
        assert server.process.wait(BOUND) != 0
    assert until("the suspicion", lambda: server.workers("suspected")) == {server.process.pid}


@needs("celery", "redis")
@pytest.mark.skipif(not shutil.which("redis-server"), reason="needs redis-server: run tools/setup --all-tests")
def test_celery(bed):
    bed.start("redis-server", "--port", "0", "--unixsocket", "redis", "--save", "", stdout=subprocess.DEVNULL)
    until("Redis", (bed.folder / "redis").exists)
    server = Server(
        bed, "tasks", {"tasks.py": RECIPES["tasks.py"] + TASKS}, "celery", "--app=tasks", "worker", "--concurrency=1", "--max-tasks-per-child=1",
        "--without-mingle", "--without-gossip", CELERY_BROKER_URL=f"redis+socket://{bed.folder}/redis")

    def run_task(name, seconds, limit):
        code = f"import tasks; tasks.{name}.apply_async([{seconds}], time_limit={limit})"
        subprocess.run([sys.executable, "-c", code], cwd=bed.folder, env=server.variables, check=True, timeout=BOUND)

    server.expect_quiet_replacement(lambda: run_task("work", 0, limit=600))
    server.expect_quiet_replacement(lambda: os.kill(server.trusted_worker(), signal.SIGTERM))  # as a scale-down does
    server.expect_silence(kill)
    server.expect_failure_report(lambda _: run_task("overrun", 200, limit=200))
    if JUDGES_REAL_TIME:  # the recipe needs a task to begin within a second, and Celery may kill before the report has left
        server.expect_silence(lambda _: run_task("work", 3600, limit=2))
    server.expect_quiet_end()
