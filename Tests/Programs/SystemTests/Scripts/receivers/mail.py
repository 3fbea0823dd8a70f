"""E-mail from a real detector to a real SMTP server, aiosmtpd."""
import email
import email.policy
import hmac
import json
import logging
import ssl
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from harness import free_port, until
from live import Run, call
from sites import Site

PASSWORD = "pässword T0PSECRET"
logging.getLogger("mail.log").setLevel(logging.CRITICAL)


class MailServer:
    """Keeps the mails that it accepts. Each of `answers` is given to one mail instead, and `refused` has such answers by recipient."""

    def __init__(self, run, tls, without=()):
        """`tls` is "starttls", "smtps", or None. With TLS, it requires a login, by a mechanism that is not among `without`."""
        self.mails, self.answers, self.refused, self.logins, port = [], [], {}, [], free_port()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        if not (run.folder / "ca.pem").exists():
            call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=mail", "-days", "2",
                 "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key.pem", "-out", "ca.pem", cwd=run.folder)
        context.load_cert_chain(run.folder / "ca.pem", run.folder / "key.pem")
        (run.folder / "password").write_text(PASSWORD + "\n")
        options = {"starttls": {"tls_context": context, "require_starttls": True, "auth_required": True},
                   "smtps": {"ssl_context": context, "auth_require_tls": False}, None: {"auth_require_tls": False}}[tls]
        controller = Controller(self, hostname="127.0.0.1", port=port, authenticator=self.authenticate, ready_timeout=60,
                                auth_exclude_mechanism=without, **options)
        controller.start()
        run.callback(controller.stop)
        self.item = {"email": f"{'smtps' if tls == 'smtps' else 'smtp'}://127.0.0.1:{port}", "from": "Phi <phi@example.org>",
                     "to": ["ops@example.org", "db@example.org"]}
        if tls:
            self.item |= {"user": "phi", "password_file": "password", "ca_file": "ca.pem"}

    def authenticate(self, _server, _session, _envelope, _mechanism, login):
        self.logins.append(login.password.decode())
        return AuthResult(success=(login.login, login.password.decode()) == (b"phi", PASSWORD), handled=False)

    async def handle_RCPT(self, _server, _session, envelope, address, _options):
        if self.refused.get(address):
            return self.refused[address].pop(0)
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server, _session, envelope):
        if self.answers:
            return self.answers.pop(0)
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        mail.recipients = envelope.rcpt_tos
        self.mails.append(mail)
        return "250 OK"

    def wait(self, count):
        return until(f"{count} mails", lambda: len(self.mails) >= count and self.mails[count - 1])


def configuration(*items):
    return ["incidents: {after: 0s, scope: berlin}", "external_url: https://ops.example.org/phi", f"notify: {json.dumps(items)}"]


def thread(run):
    """opening, change, and end are one thread: with TLS and a login, after a 4xx, and whatever a label says"""
    servers = [MailServer(run, tls) for tls in ("starttls", "smtps", None)]
    for number, server in enumerate(servers):
        server.answers = ["451 4.3.0 try again later"]
        server.item["to"][1] = f"db{number}@example.org"
    site = Site(run, *configuration(*(server.item for server in servers)))
    labels = json.dumps({"room": "Zürich\r\nBcc: evil@example.org\r\n.\r\n"}).encode()
    site.up("db/größe", labels=labels)
    site.end("db/größe", labels=labels)
    for server in servers:
        server.wait(1)
    site.phi("pause", "db/größe", "--for=1h", "--reason=new disk", "--by=ops")
    for server in servers:
        server.wait(2)
    site.up("db/größe", labels=labels)
    for server in servers:
        server.wait(3)
        opening, change, end = server.mails
        assert opening["Subject"] == "[berlin] db/größe is down", opening["Subject"]
        assert change["Subject"] == "Re: [silenced] " + opening["Subject"], change["Subject"]
        assert end["Subject"].startswith("Re: [resolved] [berlin] db/größe is back after "), end["Subject"]
        assert {mail[name] for mail in (change, end) for name in ("References", "In-Reply-To")} == {opening["Message-ID"]}
        assert len({mail["Message-ID"] for mail in server.mails}) == 3
        for mail in server.mails:
            assert mail.recipients == server.item["to"] and "Bcc" not in mail and not mail.defects and mail["Date"].datetime
            assert "Labels: room=Zürich" in mail.get_content() and "https://ops.example.org/phi/#incident?id=node-" in mail.get_content()
        assert "new disk, by ops" in change.get_content() and "The alert was: db/größe is down" in end.get_content()
    assert [set(server.logins) for server in servers] == [{PASSWORD}, {PASSWORD}, set()]


def refusals(run):
    """phi status quotes a 5xx, a refused recipient costs the others nothing, and TLS is not skipped"""
    servers = {name: MailServer(run, "starttls") for name in ("spam", "recipient", "login", "certificate")} | {"plain": MailServer(run, None)}
    servers["spam"].answers = ["554 5.7.1 looks like spam"] * 1000
    servers["recipient"].refused = {"db@example.org": ["550 5.1.1 no such user"]}
    servers["login"].item["user"] = "other"
    del servers["certificate"].item["ca_file"]
    servers["plain"].item |= {"password_file": "password", "starttls": "required"}
    site = Site(run, *configuration(*(server.item | {"name": name} for name, server in servers.items())))
    site.up("db/a")
    site.end("db/a")
    reasons = {"spam": "554 5.7.1 looks like spam", "recipient": "550 5.1.1 no such user", "login": "535", "certificate": "TLS failed",
               "plain": "does not offer STARTTLS"}
    site.await_failing(*reasons)
    status = site.phi("status")
    assert status.count("receiver ") == len(reasons), status
    for name, reason in reasons.items():
        assert any(f"receiver {name} fails" in line and reason in line for line in status.splitlines()), status
    assert servers["recipient"].wait(1).recipients == ["ops@example.org"]
    assert not servers["certificate"].logins and not servers["plain"].logins and not servers["plain"].mails
    assert "T0PSECRET" not in status + str(site.program.lines) + json.dumps(site.get("configuration"))


def put_off(run):
    """a recipient that gets a 4xx is tried again alone, and no one gets a mail twice"""
    server = MailServer(run, None)
    server.item["to"].append("full@example.org")
    server.refused = {"ops@example.org": ["451 later"], "full@example.org": ["452 mailbox full"] * 1000}
    site = Site(run, *configuration(server.item))
    site.up("db/a")
    site.end("db/a")
    site.await_failing("email")
    assert "refused full@example.org: 452 mailbox full" in site.phi("status")
    site.up("db/a")
    assert server.wait(3)["References"] == server.mails[0]["Message-ID"] == server.mails[1]["Message-ID"]
    assert [mail.recipients for mail in server.mails] == [["db@example.org"], ["ops@example.org"], ["ops@example.org", "db@example.org"]]


class CompanyServer(MailServer):
    """Also offers mechanisms that refuse every password, and demands a full name in the greeting."""

    async def auth_GSSAPI(self, _server, _arguments):
        return AuthResult(success=False, handled=False)

    auth_NTLM = auth_GSSAPI

    async def handle_MAIL(self, _server, session, envelope, address, _options):
        envelope.mail_from = address
        return "250 OK" if "." in session.host_name else "504 5.5.2 need a full name"


def companies(run):
    """a server with further logins that demands a full name gets its mail, and a port that expects TLS is explained"""
    server, secure = CompanyServer(run, "starttls"), MailServer(run, "smtps")
    mistaken = secure.item | {"email": secure.item["email"].replace("smtps", "smtp"), "timeout": "1s"}
    site = Site(run, *configuration(server.item, mistaken))
    site.up("db/a")
    site.end("db/a")
    server.wait(1)
    until("the advice", lambda: "smtps://" in str(site.get("status")["receivers"]))
    assert "smtps://" in site.phi("status")


class ChallengingServer(MailServer):
    """Also offers CRAM-MD5 (RFC 2195)."""

    async def auth_CRAM__MD5(self, server, _arguments):
        challenge = b"<1.2@example.org>"
        expected = "phi " + hmac.new(PASSWORD.encode(), challenge, "md5").hexdigest()
        return AuthResult(success=await server.challenge_auth(challenge) == expected.encode(), handled=False)


def connections(run):
    """a server that offers only CRAM-MD5 gets its mail, and a closed port and a port without TLS are explained"""
    server, plain = ChallengingServer(run, "starttls", without=["PLAIN", "LOGIN"]), MailServer(run, None)
    closed = plain.item | {"email": f"smtp://127.0.0.1:{free_port()}", "name": "closed"}
    mistaken = plain.item | {"email": plain.item["email"].replace("smtp", "smtps"), "name": "mistaken", "to": "db@example.org"}
    site = Site(run, *configuration(server.item | {"name": "challenging", "to": "ops@example.org"}, closed, mistaken))
    site.up("db/a")
    site.end("db/a")
    site.await_failing("closed", "mistaken")
    status = site.phi("status")
    assert "closed fails" in status and "mistaken fails" in status, status
    assert "connect to server" in status and "does not expect TLS" in status, status
    until("the mail", lambda: server.mails or "failure" in site.get("status")["receivers"][0])
    assert len(server.mails) == 1, site.phi("status")


Run(__doc__).main(thread, refusals, put_off, companies, connections)
