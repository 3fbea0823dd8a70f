"""Probes by name. Each test has its own network, its own name servers, and its own /etc/resolv.conf."""
import contextlib
import socket
import struct
import threading

import pytest
from etcd import Etcd
from harness import JUDGES_REAL_TIME, until
from programs import need
from sites import ProbingDetector, Site

pytestmark = pytest.mark.usefixtures("own_network")
SERVER_FAILURE, NO_SUCH_NAME = 2, 3


def start_name_server(run, address, zone, delays=None):
    """`zone` maps a name to its address and the seconds for which that is valid, or to an error.

    `delays` has the seconds that the answers about a name take. Returns the names that were asked for so far.
    """
    asked = []
    link = run.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    link.bind((address, 53))

    def answer(query, client):
        with contextlib.suppress(OSError):
            link.sendto(reply(query, zone), client)

    def serve():
        with contextlib.suppress(OSError):
            while True:
                query, client = link.recvfrom(512)
                asked.append(question(query)[0])
                timer = threading.Timer((delays or {}).get(asked[-1], 0), answer, (query, client))
                timer.daemon = True
                timer.start()

    threading.Thread(target=serve, daemon=True).start()
    return asked


def question(query):
    """The name, and the index of its end."""
    end, labels = 12, []
    while query[end]:
        labels.append(query[end + 1:end + 1 + query[end]].decode())
        end += query[end] + 1
    return ".".join(labels), end


def reply(query, zone):
    name, end = question(query)
    found = zone.get(name, NO_SUCH_NAME)
    error = found if isinstance(found, int) else 0
    has_record = not error and query[end + 1:end + 3] == b"\0\1"
    record = struct.pack(">HHHIH", 0xC00C, 1, 1, found[1], 4) + socket.inet_aton(found[0]) if has_record else b""
    return query[:2] + struct.pack(">5H", 0x8180 | error, 1, has_record, 0, 0) + query[12:end + 5] + record


def start_detector(run, urls, *options, hosts="", name="detector", settings=""):
    (run.folder / "resolv.conf").write_text(f"nameserver 127.0.0.2\n{settings}")
    (run.folder / "hosts").write_text(hosts)
    script = 'mount --bind resolv.conf /etc/resolv.conf && mount --bind hosts /etc/hosts && exec "$@"'
    targets = [{"node": node, "url": url, "every": "200ms", "timeout": "1h"} for node, url in urls.items()]
    return ProbingDetector(run, targets, *options, name=name, launcher=[need("unshare"), "--mount", "sh", "-c", script, "sh", run.phi])


def await_error(detector, node, text):
    until(text, lambda: text in (detector.explain(f"probes/{node}").get("failure") or ""), detector.program)


def test_a_site_is_followed_to_www_and_to_another_name_server(run):
    def page(request):
        return 200 if "visit=1" in request.headers.get("Cookie", "") else 403, [], b""

    Site(run, lambda _: (301, [("Location", "http://www.shop.test/"), ("Set-Cookie", "visit=1; Domain=shop.test")], b""), "127.0.0.10", port=80)
    Site(run, page, "127.0.0.11", port=80)
    Site(run, lambda _: (503, [], b""), "127.0.0.12", port=80)
    start_name_server(run, "127.0.0.2", {"shop.test": ("127.0.0.10", 86400), "www.shop.test": ("127.0.0.11", 86400)})
    start_name_server(run, "127.0.0.3", {"shop.test": ("127.0.0.10", 86400), "www.shop.test": ("127.0.0.12", 86400)})
    detector = start_detector(run, {"shop": "http://shop.test/", "books": "http://bücher.test/"})
    until("the verdicts", lambda: detector.verdicts(2) == {"shop": True, "books": False}, detector.program)
    await_error(detector, "books", "write it in ASCII, as xn--bcher-kva.test")
    (run.folder / "resolv.conf").write_text("nameserver 127.0.0.3\n")
    await_error(detector, "shop", "status 503; the last redirect led to www.shop.test")


def test_a_redirect_may_name_its_own_host_in_unicode(run):
    def page(request):
        location = "http://Bücher.test/home".encode().decode("latin-1")  # the server writes headers in Latin-1
        return (503, [], b"") if request.path == "/home" else (301, [("Location", location)], b"")

    Site(run, page, port=80)
    start_name_server(run, "127.0.0.2", {"xn--bcher-kva.test": ("127.0.0.1", 86400)})
    detector = start_detector(run, {"books": "http://xn--bcher-kva.test/"})
    await_error(detector, "books", "status 503")


@pytest.mark.parametrize(("settings", "delay"), [("", 2.5), ("nameserver 127.0.0.3\n", 1.2), ("search a.test b.test c.test\noptions ndots:5\n", 1.5)],
                         ids=["one server", "two servers", "search domains"])
def test_quick_answers_do_not_shorten_the_wait_for_a_slow_one(run, settings, delay):
    Site(run, lambda _: (200, [], b""), port=80)
    near = [f"near-{number}" for number in range(5)]
    zone = {f"{name}.test": ("127.0.0.1", 1) for name in [*near, "far"]}
    for address in ("127.0.0.2", "127.0.0.3"):
        start_name_server(run, address, zone, {"far.test": delay, "lost.test": 3600})
    detector = start_detector(run, {name: f"http://{name}.test/" for name in near}, settings=settings)
    until("trust", lambda: all(detector.verdicts(len(near)).values()), detector.program)
    detector.write([{"node": name, "url": f"http://{name}.test/", "every": "200ms"} for name in [*near, "far", "lost"]])
    assert detector.reload()
    await_error(detector, "lost", "cannot resolve lost.test: timeout")
    if JUDGES_REAL_TIME:
        assert "name=far.test" not in detector.program.log()
    until("trust in the slow name", lambda: detector.verdicts(len(near) + 2)["far"], detector.program)


def test_only_a_name_server_can_show_that_dns_works(run):
    Site(run, lambda _: (200, [], b""), port=80)
    zone = {"shop.test": ("127.0.0.1", 1), "blog.test": ("127.0.0.1", 86400)}
    asked = start_name_server(run, "127.0.0.2", zone)
    detector = start_detector(run, {name: f"http://{name}.test/" for name in ("shop", "blog")})
    until("trust", lambda: all(detector.verdicts(2).values()), detector.program)
    asked.clear()
    zone["shop.test"] = SERVER_FAILURE
    until("questions about the other name", lambda: asked.count("blog.test") >= 4 or detector.alerts(), detector.program)
    assert not detector.alerts()


def test_a_failure_of_all_names_is_one_warning(run):
    Site(run, lambda _: (200, [], b""), port=80)
    zone = {"shop.test": ("127.0.0.1", 1), "blog.test": ("127.0.0.1", 86400)}
    start_name_server(run, "127.0.0.2", zone)
    detector = start_detector(run, {name: f"http://{name}.test/" for name in ("shop", "blog", "local")}, hosts="127.0.0.1 local.test\n")
    until("trust", lambda: all(detector.verdicts(3).values()), detector.program)
    working, earlier_log = dict(zone), detector.program.log()
    zone.update(dict.fromkeys(zone, SERVER_FAILURE))

    def messages():
        return [alert for alert in detector.alerts() if alert["subject"] == "dns"]

    assert "DNS resolves no name" in until("the warning", messages, detector.program)[0]["summary"]
    zone.update(working)
    until("its end", lambda: messages()[-1].get("ended"), detector.program)
    assert len({alert["id"] for alert in messages()}) == 1
    assert "probe fails" not in detector.program.log().removeprefix(earlier_log)


def test_a_cluster_warns_once_if_all_detectors_lose_dns(run):
    need("etcd")
    Site(run, lambda _: (200, [], b""), port=80)
    zone = {"shop.test": ("127.0.0.1", 1)}
    start_name_server(run, "127.0.0.2", zone)
    cluster = ["--cluster=shop", Etcd(run, 1).option]
    detectors = [start_detector(run, {"shop": "http://shop.test/"}, *cluster, f"--name={name}", f"--state={name}", name=name) for name in "abc"]
    for detector in detectors:
        until("its first answer", lambda at=detector: at.explain("probes/shop").get("node", {}).get("state") == "trusted", detector.program)
    zone["shop.test"] = SERVER_FAILURE

    def messages():
        return [alert for alert in detectors[0].alerts() if alert["subject"] == "dns"]

    until("the warning", messages, detectors[0].program)
    zone["shop.test"] = ("127.0.0.1", 1)
    for detector in detectors:
        until("the end of its incident", lambda at=detector: "No prober reports" in at.program.log(), detector.program)
    until("the end of the warning", lambda: messages()[-1].get("ended"), detectors[0].program)
    assert len({alert["id"] for alert in messages()}) == 1
