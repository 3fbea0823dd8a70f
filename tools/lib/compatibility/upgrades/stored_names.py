"""An upgrade with URLs that have default names. Only the stored names keep the order of a later list from renaming them."""
from harness import until

from ..peers import StagedDetector
from ..scenes.of_senders import Site
from ..stage import Stage

# It is part of each name, so it is the same in every run. No other test listens on that host.
ADDRESS = ("127.0.0.78", 7790)
FIRST_NAME = "127.0.0.78:7790"


def probing(stage: Stage, edition: str, *pages: str) -> dict[str, object]:
    """The settings of a detector that probes these pages. The label `edition` tells its nodes from those of another list."""
    site = Site(stage, 200, address=ADDRESS)
    return {"probe": [
        {"url": f"http://{site.address}/{page}", "every": "200ms", "labels": {"page": page, "edition": edition}} for page in pages]}


def first_list(stage: Stage) -> dict[str, object]:
    return probing(stage, "first", "home", "cart")


def second_list(stage: Stage) -> dict[str, object]:
    return probing(stage, "second", "new", "cart", "home")


def names(detector: StagedDetector, edition: str) -> dict[str, str]:
    """By page, the name of its node."""
    nodes = [node for node in detector.ask("nodes")["nodes"] if node["state"] == "trusted"]
    return {node["labels"]["page"]: node["node"] for node in nodes if node["labels"]["edition"] == edition}


def wait_for_names(detector: StagedDetector) -> None:
    until("the nodes of both URLs", lambda: len(names(detector, "first")) == 2)


def find_names(detector: StagedDetector) -> dict[str, object]:
    """A detector of a cluster may begin with its own names, before it has read those in etcd."""
    def settled() -> dict[str, str] | None:
        found = names(detector, "second")
        return found if len(found) == 3 and found["home"] == FIRST_NAME else None
    return {f"name of /{page}": name for page, name in until("the stored names of the URLs", settled).items()}
