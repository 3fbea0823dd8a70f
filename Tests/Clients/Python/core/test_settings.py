"""Bad arguments and files raise at once, before any connection."""
import math
import os

import phi_detector as phi
import pytest
import zmq
from phi_detector._endpoints import addresses, feed_addresses, secured
from phi_detector._feeds.cursor_file import CursorFile

LOCAL = ["tcp://127.0.0.1:1"]


@pytest.fixture
def nowhere(tmp_path):
    return f"ipc://{tmp_path}/x"


@pytest.fixture
def keys(tmp_path):
    public, secret = (key.decode() for key in zmq.curve_keypair())
    (tmp_path / "a.pub").write_text(f"# Phi public key of a\n{public}\n")
    (tmp_path / "a.key").write_text(f"# Phi secret key of a. Do not share this file.\n{secret}\n")
    for file in tmp_path.iterdir():
        file.chmod(0o600)
    return public, secret


@pytest.mark.parametrize(("name", "cause"), [
    ("", "empty"), ("/arm/left", "separates"), ("-", "reserved"), ("é" * 33, "66 bytes"), ("a\n", "control"), ("\x85", "control"), ("\udc80", "Unicode")])
def test_a_bad_name_raises(name, cause, nowhere):
    for call in (lambda: phi.heartbeat("g", name, to=nowhere), lambda: phi.Node(name, "n", to=nowhere, process=True),
                 lambda: phi.events(group=name, endpoint=nowhere, control=nowhere)):
        with pytest.raises(ValueError, match=cause):
            call()


@pytest.mark.parametrize(("options", "error", "cause"), [
    ({"every": 0}, ValueError, "every must be"), ({"every": math.nan}, ValueError, "found nan"), ({"every": "1s"}, TypeError, "number of seconds"),
    ({"labels": {"rack": 2}}, TypeError, "'rack': 2"), ({"labels": {"a": "x" * 1000}}, ValueError, "too long"), ({"to": []}, ValueError, "no endpoint")])
def test_a_bad_option_raises(options, error, cause, nowhere):
    with pytest.raises(error, match=cause):
        phi.heartbeat("g", "n", **{"to": nowhere} | options)


@pytest.mark.parametrize("address", ["", "localhost:x", "tcp://localhost", "tcp://::1:1", "tcp://[x]:1", "tcp://*:1", "tcp://a:99999", "http://a:1", "ipc://"])
def test_a_bad_endpoint_raises(address):
    with pytest.raises(ValueError, match="invalid endpoint"):
        addresses(address, "PHI_HEARTBEATS")


def test_arguments_override_variables_and_these_the_defaults(monkeypatch):
    assert addresses(None, "PHI_HEARTBEATS") == ["tcp://127.0.0.1:7710"]
    monkeypatch.setenv("PHI_EVENTS", " tcp://*:1, tcp://[::]:2 ipc:///a b\n")
    assert addresses(None, "PHI_EVENTS") == ["tcp://127.0.0.1:1", "tcp://[::1]:2", "ipc:///a b"]
    assert (feed_addresses(None, None)[0][0], feed_addresses("ipc://c", None)[0][0]) == ("tcp://127.0.0.1:1", "ipc://c")


@pytest.mark.parametrize("address", ["tcp://192.0.2.1:1", "tcp://detector.example:1", "tcp://[2001:db8::5]:1"])
def test_another_machine_needs_keys_or_consent(address, monkeypatch):
    with pytest.raises(ValueError, match="needs keys"):
        secured([address], None, None, None)
    monkeypatch.setenv("PHI_INSECURE", "True")
    assert secured([address], None, None, None)[0].address == address


def test_keys_come_from_files_or_text_and_stay_out_of_descriptions(keys, tmp_path, monkeypatch):
    monkeypatch.setenv("PHI_KEY", str(tmp_path / "a.key"))
    monkeypatch.setenv("PHI_SERVER_KEY", str(tmp_path / "a.pub"))
    [endpoint] = secured(LOCAL, None, None, None)
    assert (endpoint.server_key, endpoint.secret_key) == keys and keys[1] not in repr(endpoint)
    assert secured(LOCAL, None, keys[0], None) == [endpoint]
    monkeypatch.setenv("PHI_KEY", "off")
    assert not secured(LOCAL, None, None, None)[0].secret_key


def test_a_key_that_cannot_be_used_raises_without_showing_it(keys, tmp_path):
    secret, public = tmp_path / "a.key", tmp_path / "a.pub"
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "open.key").write_text(keys[1])
    (tmp_path / "open.key").chmod(0o644)
    (tmp_path / "short.pub").write_text(keys[0][:39])
    for key, server, cause in [
        (secret, None, "needs server_key"), (None, public, "needs key"), (public, public, "is a public key"), (keys[1], public, "looks like a key"),
        (tmp_path / "open.key", public, "chmod 600"), (tmp_path / "pipe", public, "device"), (secret, tmp_path / "short.pub", "40 characters"),
        (secret, [public, public], "2 server keys"), (secret, "0" * 35 + "0002S", "is a secret key"),
    ]:
        with pytest.raises(ValueError, match=cause) as raised:
            secured(LOCAL, key, server, None)
        assert keys[1] not in str(raised.value)


def test_a_cursor_file_keeps_the_last_position_and_has_one_user(tmp_path):
    file = CursorFile(tmp_path / "cursor")
    assert file.cursor is None
    file.save(phi.Cursor(2**64 - 1, 2**64 - 1))
    file.save(phi.Cursor(8, 1))
    with pytest.raises(phi.CursorError, match="another subscriber"):
        CursorFile(tmp_path / "cursor")
    file.close()
    file = CursorFile(tmp_path / "cursor")
    assert file.cursor == (8, 1)
    file.close()


@pytest.mark.parametrize("text", ["", "[]", '{"epoch":7}', '{"epoch":7,"through":-1}', '{"epoch":7,"through":"1"}'])
def test_a_damaged_cursor_file_raises(text, tmp_path):
    (tmp_path / "cursor").write_text(text)
    with pytest.raises(phi.CursorError, match="damaged"):
        CursorFile(tmp_path / "cursor")
