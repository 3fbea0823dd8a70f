"""A timeout that cannot work is named as the cause of its suspicions."""
from harness import Detector, until


def test_the_log_and_the_advice_blame_the_timeout_and_not_the_node(run):
    (run.folder / "phi.yaml").write_text("groups: {api: {levels: {suspect: timeout=100ms}}}")
    watcher = Detector(run, "--config=phi.yaml")
    run.start(run.phi, "beat", "--group=api", "--node=one", "--every=500ms", "--to", watcher.endpoints["heartbeats"])
    assert "must send more often" in watcher.program.line("node=api/one count=", "count=1 node=api/one")
    until("ten suspicions", lambda: watcher.phi("history", "--level=suspect", "--json").count('"to":"suspected"') >= 10, watcher.program)
    answer = " ".join(watcher.phi("explain", "api/one").split())
    assert "must send more often" in answer
    assert "repair the node" not in answer
