"""The scene of tools/screenshots."""
import signal
import time
from datetime import datetime, timezone

from live import ROOT, Run
from served import Detector, open_page

# Media, colours, and width.
LOOKS = {"light": ("screen", "light", 1280), "dark": ("screen", "dark", 1280), "narrow": ("screen", "light", 390), "print": ("print", "light", 720)}


def pictures(run):
    """fleet, node, and history, in each look"""
    start, detector = f"{datetime.now(timezone.utc):%FT%TZ}", Detector(run, "--state=state")
    detector.swarm(240, "--group=web", "--jitter=60ms")
    detector.swarm(70, "--group=edge", "--every=500ms", "--jitter=200ms", "--loss=0.01")
    databases = [detector.beat(f"db/db-{number}", "--every=1s", "--label=zone=eu-1") for number in range(1, 7)]
    time.sleep(12)
    detector.program.terminate()
    time.sleep(4)
    detector.start()
    time.sleep(12 if run.short else 75)
    run.output("pause", "db/db-6", "--for=2h", "--reason=new disk", "--control", detector.at["control"])
    databases[1].kill()
    databases[3].send_signal(signal.SIGSTOP)
    page = open_page(run, detector.address, reduced_motion="reduce", timezone_id="Europe/Berlin")
    page.wait_for_selector("#problems .suspected >> nth=1")
    for view, query, content in [("fleet", "", "#problems .missing"), ("node", "name=edge/node-7", "#charts svg"), ("history", f"from={start}", "#past li")]:
        page.goto(f"http://{detector.address}/#{view}?{query}")
        if view == "node":
            page.locator("[name=slider]").fill("1")
            page.locator("[name=slider]").blur()
        for look, (media, colours, width) in LOOKS.items():
            page.emulate_media(media=media, color_scheme=colours)
            page.set_viewport_size({"width": width, "height": 1400 if view == "node" or look == "narrow" else 900})
            page.evaluate("scrollTo(0, 0)")
            page.wait_for_timeout(500)
            page.wait_for_selector(content)
            page.screenshot(path=ROOT / f"docs/images/{view}-{look}.png")
        page.emulate_media(media="screen")
    run.expect(not page.errors, page.errors)


Run(__doc__).main(pictures)
