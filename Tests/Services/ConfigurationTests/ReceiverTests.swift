import Foundation
import PhiConfiguration
import PhiNotifications
import PhiPlatform
import Testing

@Suite struct `Receivers in a configuration` {
    @Test func `get names of their own, and are printed without secrets`() throws {
        let effective = try read(
            """
            notify:
              - {alertmanager: 'http://user:SECRET@localhost:9093', alert_labels: {site: a}}
              - {slack: 'https://SECRET.invalid/SECRET', labels: {team: storage}}
              - {slack: 'https://[::1]/SECRET?a=1&b=2', group: db}
              - {pagerduty: SECRET}
              - {exec: apprise SECRET, name: mail}
              - {alive: 'https://a.invalid/SECRET', every: 5m}
            """)
        let receivers = effective.configuration.notify
        #expect(receivers.map(\.name) == ["alertmanager", "slack", "slack-2", "pagerduty", "mail", "alive"])
        #expect(receivers[1].labels == ["team": "storage"] && receivers[5].every == .seconds(300))
        let reload = effective.configuration.changes(from: try read().configuration)
        #expect(!"\(effective.yaml) \(reload.applied) \(effective.configuration)".contains("SECRET"))
    }

    @Test(arguments: [
        ("https://a.invalid/SECRET", "each receiver must be a mapping"),
        ("{slak: 'https://a.invalid/SECRET'}", "did you mean \"slack\"?"),
        ("{slack: 'https://a.invalid/SECRET', ntfy: 'https://a.invalid/t'}", "are in one receiver"),
        ("{slack: a.invalid/SECRET}", "must be a URL that begins with http"),
        ("{slack: 'ftp://a.invalid/SECRET'}", "must be a URL that begins with http"),
        ("{slack: 'http://a.invalid:99999/SECRET'}", "must be a URL that begins with http"),
        ("{slack: }", "must be a URL"),
        ("{slack: https://a.invalid/a,b/SECRET}", "unknown key of slack"),
        ("{slack: 'https://a.invalid/SECRET', lables: {a: b}}", "did you mean \"labels\"?"),
        ("{slack: 'https://a.invalid/SECRET', labels: team}", "labels must be a mapping"),
        ("{slack: 'file:/nowhere/SECRET'}", "cannot read the file of slack"),
        ("{ntfy: 'https://SECRET.invalid/'}", "the URL of a topic"),
        ("{pagerduty: 'https://a.invalid/SECRET'}", "the routing key"),
        ("{webhook: 'https://a.invalid', secret_file: whsec_SECRET}", "cannot read the file of secret_file"),
        ("{webhook: 'https://a.invalid', secret_file: }", "the path of a file"),
        ("{alive: 'https://a.invalid', every: 0s}", "every must be from 100ms"),
        ("{alertmanager: 'http://a.invalid', alert_labels: {node: a}}", "cannot set node"),
        ("{alertmanager: 'http://a.invalid', alert_labels: {a.b: a}}", "refuses the label"),
        ("{exec: cat, name: 'https://a.invalid/SECRET'}", "name is invalid"),
        ("{exec: cat, group: 'https://a.invalid/SECRET'}", "group is invalid"),
        ("{alive: 'https://a.invalid', every: 'https://a.invalid/SECRET'}", "every must be a duration"),
        ("{email: 'https://a.invalid/SECRET', from: a@b, to: c@d}", "the URL of a mail server"),
        ("{email: 'smtp://me:SECRET@a.invalid', from: a@b, to: c@d}", "use user and password_file"),
        ("{email: 'smtp://a.invalid', from: a@b}", "email needs 'to'"),
        ("{email: 'smtp://a.invalid', from: a@b, to: []}", "to must be an address"),
        ("{email: 'smtp://a.invalid', from: a@b, to: 'c@d, e@f'}", "to must be an address, or a list"),
        (#"{email: 'smtp://a.invalid', from: "a@b\r\nBcc: SECRET@d", to: c@d}"#, "from must be an address"),
        ("{email: 'smtp://a.invalid', from: a@b, to: c@d, user: me}", "user needs password_file"),
        ("{email: 'smtp://a.invalid', from: a@b, to: c@d, password: SECRET}", "password_file"),
        ("{exec: SECRET, name: first}", "two receivers are called first"),
    ])
    func `are refused with their line, and without their secret`(item: String, sentence: String) throws {
        let error = #expect(throws: InvalidConfiguration.self) {
            try NotifyFile([
                .file(name: "phi.yaml", contents: Array("notify:\n  - {exec: cat, name: first}\n  - \(item)".utf8))
            ])
        }
        let text = error?.description ?? ""
        #expect(text.hasPrefix("phi.yaml:3: ") && text.contains(sentence) && !text.contains("SECRET"), "\(text)")
    }

    @Test(
        arguments: [
            ("auto", "0.0.0.0:80", "http://HOST:80/"), ("auto", "[::1]:80", "http://[::1]:80/"),
            ("off", "[::1]:80", nil),
            ("auto", nil, nil), ("'https://ops.invalid/phi'", nil, "https://ops.invalid/phi"),
        ] as [(String, String?, String?)])
    func `link to the page that the configuration names, or to their own`(
        value: String, address: String?, page: String?
    ) throws {
        let found = try read("external_url: \(value)").configuration.externalURL.resolved(servingAt: address)
        #expect(found == page?.replacing("HOST", with: Machine.name))
        #expect(problems("external_url: ops.invalid/phi").count == 1)
    }

    @Test func `take secrets from files as editors save them`() throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        defer { try? FileManager.default.removeItem(at: file) }
        try Data("\u{FEFF}whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\r\n".utf8).write(to: file)
        let text =
            "notify: [{webhook: 'https://a.invalid', secret_file: '\(file.path)'}, {pagerduty: 'file:\(file.path)'}]"
        let receivers = try read(text).configuration.notify
        #expect(receivers[0].secret == Array(0...31) && receivers[1].secret?.count == 50)
    }

    @Test(arguments: [String.Encoding.utf8, .utf16LittleEndian])
    func `refuse a secret that is too large, and do not cut it`(encoding: String.Encoding) throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        defer { try? FileManager.default.removeItem(at: file) }
        try #require(("\u{FEFF}" + String(repeating: "a", count: 9000)).data(using: encoding)).write(to: file)
        let found = problems("notify: {pagerduty: 'file:\(file.path)'}")
        #expect(found.count == 1 && found[0].contains("is too large"), "\(found)")
    }

    @Test func `of a reader may count a level that the file does not have, but must not be missing`() throws {
        let text = "incidents: {level: evict}\n"
        #expect(
            try NotifyFile([.file(name: "a", contents: Array((text + "notify: {exec: cat}").utf8))]).incidents.level
                == "evict")
        #expect(throws: InvalidConfiguration.self) { try NotifyFile([.file(name: "a", contents: Array(text.utf8))]) }
    }

    @Test func `may be given on the command line, beside those of a file`() throws {
        let file = NotifyArgument.file(name: "a", contents: Array("notify: {slack: 'http://a.invalid'}".utf8))
        let more: [NotifyArgument] = [
            .receiver("slack=http://b.invalid/?k=1"), .receiver("{exec: cat, repeat: 4h, timezone: UTC}"),
        ]
        let receivers = try NotifyFile([file] + more).receivers
        #expect(
            receivers.map(\.name) == ["slack", "slack-2", "exec"] && receivers[1].target == "http://b.invalid/?k=1")
        #expect(receivers.map(\.reminderInterval) == [nil, nil, .seconds(14_400)])
    }

    @Test(arguments: [
        "https://a.invalid/SECRET", "slak=https://a.invalid/SECRET", "{slack: SECRET",
        "{pagerduty: SECRET, repeat: 1h}",
    ])
    func `on the command line is not repeated by an error`(text: String) {
        let error = #expect(throws: InvalidConfiguration.self) { try NotifyFile([.receiver(text)]) }
        #expect(NotifyArgument.isReceiver(text) && !"\(error as Any)".contains("SECRET"))
    }

    @Test func `in a file of its own is not repeated by an error`() {
        let file = NotifyArgument.file(name: "url", contents: Array("https://a.invalid/SECRET\n".utf8))
        let error = "\(#expect(throws: InvalidConfiguration.self) { try NotifyFile([file]) } as Any)"
        #expect(error.contains("KIND=file:url") && !error.contains("SECRET"))
    }
}
