"""The scene of tools/screenshots."""
import signal
import time

from live import ROOT, Run
from served import Detector, open_page


def pictures(run):
    """the fleet, and one node"""
    detector = Detector(run, "--state=state")
    # Groups this large outgrow the provisional budget within the scene, so the page reads as it does for an older fleet.
    detector.swarm(129, "--group=web", "--jitter=60ms")
    detector.swarm(90, "--group=edge", "--jitter=300ms", "--loss=0.01")
    servers = [detector.beat(f"web/api-{number}", "--every=1s") for number in range(1, 7)]
    time.sleep(12 if run.short else 110)
    page = open_page(run, detector.address, reduced_motion="reduce", timezone_id="Europe/Berlin", color_scheme="light")
    page.set_viewport_size({"width": 1280, "height": 1400})
    run.output("pause", "web/api-6", "--for=2h", "--reason=new disk", "--control", detector.at["control"])
    servers[1].kill()
    servers[3].send_signal(signal.SIGSTOP)

    def take(view, last):
        """The page down to the element `last`."""
        page.evaluate("scrollTo(0, 0)")
        box = page.locator(last).bounding_box()
        page.screenshot(path=ROOT / f"docs/images/{view}-light.png", clip={"x": 0, "y": 0, "width": 1280, "height": box["y"] + box["height"] + 12})

    page.wait_for_selector("#problems .suspected >> nth=1")
    take("fleet", "#legend")
    page.goto(f"http://{detector.address}/#node?name=edge/node-7")
    page.wait_for_selector("#charts svg")
    page.locator("[name=slider]").fill("1")
    page.locator("[name=slider]").blur()
    page.wait_for_selector("#outcome:has-text('false suspicion')")
    take("node", "#outcome")
    run.expect(not page.errors, page.errors)


Run(__doc__).main(pictures)
