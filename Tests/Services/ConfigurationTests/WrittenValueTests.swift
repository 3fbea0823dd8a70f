import Foundation
import PhiAccrual
import Testing

@testable import PhiConfiguration

@Suite struct `A value as people write it` {
    @Test(arguments: [
        ("groups: {g: {expect: 'a, b,'}}", "groups: {g: {expect: [a, b]}}"),
        ("groups: {g: {expect: 'hall 1,hall 2'}}", "groups: {g: {expect: [hall 1, hall 2]}}"),
        ("incidents: {domains: 'zone, rack'}", "incidents: {domains: zone rack}"),
        ("events: ipc://a,b, ipc://c,ipc://d", "events: ['ipc://a,b', 'ipc://c', 'ipc://d']"),
        ("levels: a=phi=1, within=5s, b=phi=2", "levels: {a: 'phi=1,within=5s', b: phi=2}"),
        ("levels: {a: phi=1,within=5s, b: phi=2}", "levels: {a: 'phi=1,within=5s', b: phi=2}"),
        ("levels: [my a=phi=1,within=5s]", "levels: {my a: 'phi=1,within=5s'}"),
        ("insecure: True", "insecure: true"), ("insecure: 1", "insecure: yes"), ("damping: ON", "damping: {}"),
        ("log: JSON\nlog_level: WARN", "log: json\nlog_level: warning"), ("retention: Auto", ""),
        ("detector: Akka, threshold=12", "detector: akka,threshold=12"), ("hold: 25%", "hold: 0.25"),
        ("limits: {memory: 512Mi, history_size: 2 gb}", "limits: {memory: 512MiB, history_size: 2GB}"),
        ("limits: {nodes: '10,000', events: 1e+06}", "limits: {nodes: 10000, events: 1000000}"),
        ("state: |\n  directory\n", "state: directory"), ("---\nlog: json\n---\n", "log: json"),
        ("state: 'a &b'  # &c", "state: a &b"),
    ]) func `means the same as a plain one`(written: String, plain: String) throws {
        #expect(try read(written).configuration == read(plain).configuration)
    }

    /// A key that can be absent is documented with `none` or `off`.
    @Test(arguments: ["none", "Off", "FALSE", "no"]) func `switches each key off with any word for no`(word: String)
        throws
    {
        let names = ["cluster.name", "cluster.user"]
        let keys = ConfigurationKey.all.flatMap(\.family).filter { key in
            key.documentation[0].contains(/`none`|`off`|\| none \|/) && key.path != "cluster.presence"
                && !(word == "no" && names.contains(key.path))
        }
        #expect(keys.count > 20)
        for key in keys {
            func file(_ word: String) -> String {
                key.path.split(separator: ".").reversed().reduce(word) { "{\($1): \($0)}" }
            }
            let effective = try read(file(word))
            #expect(try effective.configuration == read(file("none")).configuration, "\(key.path)")
            #expect(word == "none" || !effective.yaml.contains { $0.contains(": \(word)  #") }, "\(key.path)")
        }
    }

    @Test func `finds the home folder`() throws {
        let home = ProcessInfo.processInfo.environment["HOME"] ?? NSHomeDirectory()
        let configuration = try read("state: ~/a", options: [.init("--record", "record", text: "~/b")]).configuration
        #expect(configuration.state == home + "/a" && configuration.record?.folder == home + "/b")
        #expect(try read("state: ./~").configuration.state == "./~")
    }

    @Test(arguments: [
        ("state: true", "state must be a directory or none"), ("record: yes", "record needs a directory"),
        ("state: ''", "state must be a directory or none"), ("state: 0", "a switch or a path"),
        ("record: $HOME/r", "begins with a variable"), ("state: ~no-such-user/a", "unknown home directory"),
        ("limits: {nodes: 10.000}", "must be a whole number"), ("http: [::1]:7780", "put the address in quotes"),
        ("events: tcp://localhost:1,localhost:2", "each endpoint begins with its transport"),
        ("hold:\n\tshare: 1", "not with tabs"), ("log:\u{A0}json\nstate: a", "no-break space in line 1"),
        ("```yaml\nlog: json\n```", "Markdown"),
        ("# ours\ra: &a [x]\rb: *a", "phi.yaml:2: anchors"),
    ]) func `is refused with its cause if it is ambiguous`(file: String, cause: String) {
        #expect(problems(file).count == 1 && problems(file)[0].contains(cause), "\(problems(file))")
    }

    @Test(arguments: ["[::1]:7780", "*:7780", "'[::1]:1'", "[::1]:1\r"])
    func `needs no quotes in a variable`(address: String) throws {
        let http = try read("insecure: true", environment: ["PHI_HTTP": address]).configuration.http
        #expect(http == HTTPAddress(address.filter { !"'\r".contains($0) }))
    }

    @Test func `is a list in an option too`() throws {
        let option = try #require(ConfigurationOption.all.first { $0.name == "--expect" })
        let settings =
            try option.settings(["g/a, b,h/c", "g/hall 2"]) + [.init("--events", "events", list: ["ipc://a,ipc://b"])]
        let configuration = try read(options: settings).configuration
        #expect(configuration.expected.map(\.description) == ["g/a", "g/b", "h/c", "g/hall 2"])
        #expect(configuration.events == ["ipc://a", "ipc://b"])
    }

    private func state(in text: String, _ encoding: String.Encoding) throws -> String? {
        let contents = Array(try #require(text.data(using: encoding)))
        return try ConfigurationSources(file: ("f", contents)).read { _ in nil }.configuration.state
    }

    @Test(arguments: [String.Encoding.utf8, .utf16BigEndian, .utf16LittleEndian])
    func `is read in UTF-8, and in UTF-16 with a byte order mark`(encoding: String.Encoding) throws {
        #expect(try state(in: "\u{FEFF}# Büro\r\nstate: Büro\u{FFFD}\r\n", encoding) == "Büro\u{FFFD}")
    }

    @Test func `is not harmed by other bytes in a comment`() throws {
        #expect(try state(in: "# Büro\r\nstate: office  # 20 °C\r\n", .isoLatin1) == "office")
    }

    @Test(arguments: [(String.Encoding.isoLatin1, 2), (.utf16LittleEndian, 1), (.utf16BigEndian, 1)])
    func `is refused in another encoding, with the line and the remedy`(encoding: String.Encoding, line: Int) {
        let error = #expect(throws: InvalidConfiguration.self) { try state(in: "# Büro\nstate: Büro\n", encoding) }
        let message = error?.description ?? ""
        #expect(message.hasPrefix("f:\(line): ") && message.hasSuffix("save the file as UTF-8"), "\(message)")
    }
}
