"""The examples that send heartbeats and follow the members by HTTP, against a real detector."""
import signal
import socket

import pytest
from harness import free_port, until
from programs import InvitingDetector, answer, check, need

LANGUAGES = ["nodejs", "go", "java"]
NGINX = """
daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {}
http {
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    server {
        listen 127.0.0.1:PORT ssl;
        ssl_certificate FOLDER/site.crt;
        ssl_certificate_key FOLDER/site.key;
        location / {
            proxy_pass http://DETECTOR;
            proxy_set_header Host phi.example.org;
        }
    }
}
"""


def with_token(detector, *purpose):
    return {**detector.run.environment, "PHI_TOKEN": detector.invite("--http", *purpose)[0]}


def wait_for_members(follower, names):
    def are_last():
        return [line for _, line in follower.lines if line.startswith("members:")][-1:] == [f"members: [{names}]"]
    until(f"the members [{names}]", are_last, follower)


def events(detector):
    return [event for event in answer(detector.address, "/api/v1/log")["events"] if event.get("node") == "web"]


def heartbeats(detector):
    return answer(detector.address, "/api/v1/status")["heartbeats"]["fresh"]


def wait_for_verdict(detector, verdict, life):
    def last():
        found = [event for event in events(detector) if event.get("level") == "suspect"]
        return found and (found[-1]["to"], found[-1]["life"]) == (verdict, life) and found[-1]
    return until(f"{verdict} in life {life}", last, detector.program)


@pytest.mark.parametrize("language", LANGUAGES)
def test_a_follower_sees_a_sender_come_and_go(run, example, language):
    detector = InvitingDetector(run, "state")
    url = f"http://{detector.at['http']}"
    follower = run.start(*example(language, "members"), url, "shop", env=with_token(detector, "--subscriber"))
    wait_for_members(follower, "")
    # The second detector accepts connections, and never answers.
    hanging = run.enter_context(socket.create_server(("127.0.0.1", 0), backlog=1000))
    urls = [f"{base}/heartbeat/shop/web" for base in (url, f"http://127.0.0.1:{hanging.getsockname()[1]}")]
    sender = run.start(*example(language, "heartbeats"), f"{urls[0]}/?label=zone=eu-1", urls[1], env=with_token(detector, "shop"))
    wait_for_members(follower, "web")
    sender.line(f"no heartbeat reaches {urls[1]}")
    assert wait_for_verdict(detector, "trusted", 1)["labels"] == {"zone": "eu-1"}

    follower.lines.clear()
    detector.program.send_signal(signal.SIGSTOP)
    follower.line("the members may be out of date")
    sender.line(f"no heartbeat reaches {urls[0]}")
    detector.kill()
    detector.start()
    wait_for_members(follower, "web")
    until("a heartbeat after the restart", lambda: heartbeats(detector) > 0)

    sender.stop()
    wait_for_verdict(detector, "left", 1)
    wait_for_members(follower, "")


def test_a_service_behind_nginx_is_watched_through_its_life(run, example):
    port = free_port()
    detector = InvitingDetector(run, "state", PHI_EXTERNAL_URL=f"https://localhost:{port}/")
    check("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
          "-keyout", run.folder / "site.key", "-out", run.folder / "site.crt")
    configuration = NGINX.replace("PORT", str(port)).replace("FOLDER", str(run.folder)).replace("DETECTOR", detector.at["http"])
    (run.folder / "nginx.conf").write_text(configuration)
    run.start(need("nginx"), "-p", run.folder, "-e", "stderr", "-c", "nginx.conf")
    trust = {"NODE_EXTRA_CA_CERTS": str(run.folder / "site.crt")}
    token, line = detector.invite("--http", "shop/web")
    url = f"https://localhost:{port}/heartbeat/shop/web"
    assert url in line

    def start(**variables):
        return run.start(*example("nodejs", "heartbeats"), url, env={**run.environment, **trust, **variables})
    stranger = start()
    stranger.line("status 401")
    stranger.kill()

    service = start(PHI_TOKEN=token)
    wait_for_verdict(detector, "trusted", 1)
    service.send_signal(signal.SIGSTOP)
    assert wait_for_verdict(detector, "suspected", 1)["phi"] > 0
    service.send_signal(signal.SIGCONT)
    wait_for_verdict(detector, "trusted", 1)
    service.kill()
    assert wait_for_verdict(detector, "suspected", 1)["cause"] == "timeout"
    service = start(PHI_TOKEN=token)
    wait_for_verdict(detector, "trusted", 2)

    detector.kill()
    service.line("status 502")
    detector.start()
    until("heartbeats after the restart", lambda: heartbeats(detector) > 2)
    assert service.stop() == 0
    wait_for_verdict(detector, "left", 2)
    assert [event.get("code") for event in events(detector)].count("restarted") == 1
