"""The scene of tools/screenshots."""
import signal
import time

from live import ROOT, Run, get
from served import HTTPDetector, open_page

RACKS = {"db/db-1": 1, "db/db-2": 3, "web/web-1": 1, "web/web-2": 1, "web/web-3": 2, "web/web-4": 2, "web/web-5": 2, "web/web-6": 3, "web/web-7": 3, "web/web-8": 3}


def pictures(run):
    """the fleet, and one node"""
    detector = HTTPDetector(run, "--state=state", PHI_NOTIFY="[{exec: 'true', name: on-call}]")
    detector.swarm(2, "--group=edge", "--loss=0.15", "--seed=1")
    nodes = {name: detector.beat(name, "--every=1s", f"--label=rack={rack}") for name, rack in RACKS.items()}
    start = time.monotonic()

    def at(second):
        time.sleep(max(0, start + second / (6 if run.short else 1) - time.monotonic()))

    def freeze(name, first, last):
        at(first)
        nodes[name].send_signal(signal.SIGSTOP)
        at(last)
        nodes[name].send_signal(signal.SIGCONT)

    get(detector.address, "/beat/jobs/backup?every=1d")
    freeze("db/db-2", 110, 150)
    at(200)
    run.output("pause", "web/web-7", "--for=80s", "--reason=new disk", "--control", detector.at["control"])
    freeze("db/db-2", 330, 340)
    at(460)
    for name in (name for name, rack in RACKS.items() if rack == 2):
        nodes[name].send_signal(signal.SIGSTOP)
    at(585)
    page = open_page(run, detector.address, reduced_motion="reduce", timezone_id="Europe/Berlin", color_scheme="light")
    page.set_viewport_size({"width": 1280, "height": 1600})

    def take(view, last):
        """The page down to the element `last`."""
        page.wait_for_selector("#banners:empty", state="attached")  # a busy machine pauses the detector
        page.evaluate("scrollTo(0, 0)")
        box = page.locator(last).bounding_box()
        page.screenshot(path=ROOT / f"docs/images/{view}-light.png", clip={"x": 0, "y": 0, "width": 1280, "height": box["y"] + box["height"] + 6})

    page.wait_for_selector("#open-incidents .down .told .up")
    page.wait_for_selector("#rows .bar .suspected")
    take("fleet", "#bar-legend")
    page.goto(f"http://{detector.address}/#node?name=edge/node-1")
    page.wait_for_selector("#arrivals svg")
    page.wait_for_selector("#node-bar svg")
    take("node", "#node-body > .panel")
    run.expect(not page.errors, page.errors)


Run(__doc__).main(pictures)
