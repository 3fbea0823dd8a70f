"""One short configuration watches real servers, and each alert says what failed."""
import glob
import json
import os
import signal
import socket

import pytest
from harness import Detector, Service, free_port, until
from programs import check, need

NGINX = """
daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {{}}
http {{
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    server {{
        listen 127.0.0.1:{port} ssl;
        ssl_certificate {folder}/site.crt;
        ssl_certificate_key {folder}/site.key;
        location = /health {{ return 200 '{{"status":"UP"}}'; }}
        location = /moved {{ return 302 /health; }}
        location = /private {{ if ($http_x_key != sesame) {{ return 403; }} return 200; }}
    }}
}}
"""
QUICKLY = "every: 300ms"


def nginx(run, port):
    check("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
          "-keyout", run.folder / "site.key", "-out", run.folder / "site.crt")
    (run.folder / "nginx.conf").write_text(NGINX.format(port=port, folder=run.folder))
    return Service(run, need("nginx"), "-p", run.folder, "-e", "stderr", "-c", "nginx.conf")


def redis(run, port):
    return Service(run, need("redis-server"), "--port", port, "--bind", "127.0.0.1", "--save", "")


def postgresql(run, port):
    """It refuses to run as root, so it gets another user's number in a namespace."""
    folder = max(glob.glob("/usr/lib/postgresql/*/bin"), default=None) or pytest.skip("needs postgresql: run tools/setup --all-tests")
    as_user = [need("unshare"), "--map-user=nobody"] if os.getuid() == 0 else []
    if run.start(*as_user, "true").wait() != 0:
        pytest.skip("needs user namespaces, or a user other than root")
    assert run.start(*as_user, f"{folder}/initdb", "--no-sync", "data").wait() == 0
    return Service(run, *as_user, f"{folder}/postgres", "-D", "data", "-p", port, "-h", "127.0.0.1", "-k", "")


def configure(run, *items):
    lines = ["levels: {suspect: timeout=1h}", "incidents: {after: 500ms}", "notify: [{exec: 'cat >> alerts'}]"]
    lines += ["probe:" if items else "", *(f"  - {item}" for item in items)]
    (run.folder / "phi.yaml").write_text("\n".join(lines))


def is_listening(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


def explain(detector, node):
    return json.loads(detector.phi("explain", node, "--json", statuses=(0, 1, 2)) or "{}")


def await_state(detector, node, state):
    until(f"{node} to be {state}", lambda: explain(detector, node).get("node", {}).get("state") == state, detector.program)


def await_alert(detector, *parts):
    def is_told():
        alerts = detector.run.folder / "alerts"
        return alerts.exists() and any(all(part in line for part in parts) for line in alerts.read_text().replace("\\/", "/").splitlines())

    until(f"an alert with {parts}", is_told, detector.program)


def test_three_servers_stop_and_return(run):
    web, db, cache = free_port(), free_port(), free_port()
    servers = {"web/shop": nginx(run, web), "db/main": postgresql(run, db), "db/cache": redis(run, cache)}
    urls = {"web/shop": f"https://localhost:{web}/health", "db/main": f"tcp://127.0.0.1:{db}", "db/cache": f"tcp://127.0.0.1:{cache}"}
    settings = {"web/shop": "ca_file: site.crt, expect: UP", "db/main": "", "db/cache": r'send: "PING\r\n", expect: +PONG'}
    configure(run, *(f"{{node: {node}, url: '{url}', {QUICKLY}, {settings[node]}}}" for node, url in urls.items()))
    until("the servers", lambda: all(map(is_listening, (web, db, cache))))
    detector = Detector(run, "--config=phi.yaml")
    for node, server in servers.items():
        await_state(detector, node, "trusted")
        (run.folder / "alerts").write_text("")
        server.program.stop()
        await_alert(detector, f"{node} is down", urls[node])
        assert explain(detector, node)["probes"]["failed"] >= 1
        server.start()
        await_state(detector, node, "trusted")


def test_certificates_bodies_and_headers_count(run):
    port = free_port()
    nginx(run, port)
    site = f"https://localhost:{port}"
    working = {"unverified": f"url: '{site}/health', verify: false",
               "redirected": f"url: '{site}/moved', ca_file: site.crt, expect: UP",
               "admitted": f"url: '{site}/private', ca_file: site.crt, headers: {{X-Key: sesame}}"}
    failing = {"unknown": (f"url: '{site}/health'", "certificate"),
               "misnamed": (f"url: 'https://127.0.0.1:{port}/health', ca_file: site.crt", "subject name"),
               "changed": (f"url: '{site}/health', ca_file: site.crt, expect: DOWN", 'the body lacks "DOWN"'),
               "refused": (f"url: '{site}/private', ca_file: site.crt", "status 403")}
    items = working | {name: item for name, (item, _) in failing.items()}
    configure(run, *(f"{{node: {name}, {item}, {QUICKLY}}}" for name, item in items.items()))
    detector = Detector(run, "--config=phi.yaml")
    for name in working:
        await_state(detector, f"probes/{name}", "trusted")
    for name, (_, error) in failing.items():
        await_state(detector, f"probes/{name}", "suspected")
        until(error, lambda name=name, error=error: error in explain(detector, f"probes/{name}")["probes"]["last_error"], detector.program)


def test_a_reload_adds_the_first_target_and_removes_the_last(run):
    port = free_port()
    redis(run, port)
    configure(run)
    detector = Detector(run, "--config=phi.yaml")
    item = f"{{node: db/cache, url: 'tcp://127.0.0.1:{port}', {QUICKLY}}}"
    for items, state in [([item], "trusted"), ([], "left"), ([item], "trusted")]:
        configure(run, *items)
        detector.program.send_signal(signal.SIGHUP)
        await_state(detector, "db/cache", state)
    assert detector.program.stop() == 0


def test_a_reload_reads_a_file_of_probes_again(run):
    port = free_port()
    redis(run, port)
    file = run.folder / "probes.yaml"
    file.write_text(f"- {{node: db/old, url: 'tcp://127.0.0.1:{port}', {QUICKLY}}}")
    detector = Detector(run, "--probe=probes.yaml")
    await_state(detector, "db/old", "trusted")
    file.write_text(file.read_text().replace("old", "new"))
    detector.program.send_signal(signal.SIGHUP)
    await_state(detector, "db/old", "left")
    await_state(detector, "db/new", "trusted")


@pytest.mark.parametrize("kept", [[], ["kept"]])
def test_a_target_that_is_removed_during_a_restart_says_goodbye(run, kept):
    port = free_port()
    redis(run, port)
    items = {name: f"{{node: {name}, url: 'tcp://127.0.0.1:{port}', {QUICKLY}}}" for name in ["kept", "removed"]}
    configure(run, *items.values())
    detector = Detector(run, "--config=phi.yaml", "--state=state")
    await_state(detector, "probes/removed", "trusted")
    assert detector.program.stop() == 0
    configure(run, *(items[name] for name in kept))
    detector.start()
    await_state(detector, "probes/removed", "left")
    await_state(detector, "probes/kept", "trusted" if kept else "left")


def test_an_option_needs_no_file(run):
    port = free_port()
    redis(run, port).program.line("Ready to accept")
    detector = Detector(run, f"--probe=tcp://127.0.0.1:{port}", f"--probe=tcp://localhost:{port}")
    for host in "127.0.0.1", "localhost":
        until("its first probe", lambda host=host: explain(detector, f"probes/{host}:{port}").get("target") == f"tcp://{host}:{port}")


@pytest.mark.parametrize(("values", "status"), [(["a.yaml", "b.yaml"], 64), (["tcp://127.0.0.1:1", "tcp://127.0.0.1:2"], 0)])
def test_a_file_that_another_option_would_replace_is_refused(run, values, status):
    (run.folder / "b.yaml").write_text("- tcp://127.0.0.1:1")
    program = run.start(run.phi, "detect", "--check-config", *(f"--probe={value}" for value in values))
    assert program.wait() == status
    assert ("only one file" in program.whole_log()) == (status == 64)
