import PhiAccrual
import PhiProbes
import Testing

struct `The slots of a target` {
    private func slots(
        _ key: UInt64 = 300_000_000, from start: Int64 = 5_000_000_000, offset: Int64 = 1_000_000_000_000
    ) -> ProbeSlots {
        ProbeSlots(from: start, period: .seconds(1), key: NodeKey(rawValue: key), civilOffset: offset)
    }

    @Test func `are a period apart, in a phase of its own`() {
        let slots = slots()
        #expect(slots.next(after: 5_000_000_000) == 5_300_000_000)
        #expect(slots.next(after: 5_300_000_000) == 6_300_000_000)
        #expect(slots.next(after: 99_999_999_999) == 100_300_000_000)
        #expect(self.slots(1_007_000_000).next(after: 5_000_000_000) == 5_006_000_000)
    }

    @Test func `continue with their numbers when the prober starts again`() {
        let slots = slots()
        #expect(slots.sequence(at: 5_300_000_000) == 1005 && slots.sequence(at: 6_299_999_999) == 1005)
        #expect(slots.sequence(at: 8_300_000_000) == 1008)
        // Another process, 10.1 s later, whose monotonic clock began anew.
        let later = self.slots(from: 0, offset: 1_015_100_000_000)
        #expect(later.next(after: 0) == 200_000_000 && later.sequence(at: 200_000_000) == 1015)
    }
}

struct `An answer of a name server` {
    /// A response to a question for `a.b`, with two records that point to that name.
    private static let message: [UInt8] =
        [0, 1, 0x81, 0x80, 0, 1, 0, 2, 0, 0, 0, 0] + [1, 97, 1, 98, 0, 0, 1, 0, 1]
        + [0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 10, 0, 0, 1] + [
            0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 7, 0, 4, 10, 0, 0, 2,
        ]

    @Test func `is valid as long as its first record to expire`() {
        #expect(Self.message.withUnsafeBytes { DNSAnswer.shortestTTL(in: $0) } == 7)
    }

    @Test func `says nothing if it is cut or foreign`() {
        for length in 0..<Self.message.count {
            #expect(Self.message[..<length].withUnsafeBytes { DNSAnswer.shortestTTL(in: $0) } == nil)
        }
        let full = [UInt8](repeating: 0xFF, count: 500)
        #expect(full.withUnsafeBytes { DNSAnswer.shortestTTL(in: $0) } == nil)
    }
}

struct `A URL` {
    private func target(_ url: String) throws -> ProbeTarget { try ProbeTarget(url: url, group: "g") }

    @Test func `says what to probe`() throws {
        let page = try target("https://a.example/x?y=1")
        #expect(page.identity.description == "g/a.example:443" && page.host == "a.example")
        guard case .http(let check) = page.probe.check else {
            Issue.record("no HTTP: \(page)")
            return
        }
        #expect(check.isSecure && check.port == 443 && check.path == "/x?y=1" && check.verifies)
        #expect(try target("tcp://[::1]:6379").probe.check == .tcp(TCPCheck(port: 6379)))
        #expect(try target("tcp://[::1]:6379").host == "::1")
        #expect(try target("HTTPS://h") == target("https://h"))
        #expect(try target("http://h").probe.check.port == 80)
    }

    @Test(arguments: [
        "", "host:80", "ftp://h:1", "tcp://h", "tcp://h:0", "http://h:65536", "http://:80", "tcp://h:1/x", "grpc://h",
        "http://h:80:90/", "http://a b/", "http://h#x",
    ])
    func `is refused if it names no target`(url: String) {
        #expect(throws: InvalidTarget.self) { try target(url) }
    }

    @Test func `may name a gRPC service`() throws {
        let target = try target("grpc://[::1]:50051/shop.Cart")
        #expect(target.description(of: target.probe.check) == "grpc://[::1]:50051/shop.Cart")
    }

    @Test func `has its path encoded`() {
        var check = HTTPCheck(port: 80)
        check.path = "a b/é%20\n?x=1 2"
        #expect(check.url(at: "::1") == "http://[::1]:80/a%20b/%C3%A9%20%0A?x=1%202")
    }

    @Test func `loses a standard header that is given no value`() {
        var check = HTTPCheck(port: 80)
        check.headers =
            ["Accept", "user-agent", "Host", "X"].map { .init(name: $0, value: "") } + [.init(name: "Y", value: "1")]
        #expect(check.headerLines == ["Accept:", "user-agent:", "X;", "Y: 1"])
    }

    @Test func `may have a password, which nothing shows`() throws {
        let target = try target("http://me:sec@ret%2F@h:81/up?token=1")
        guard case .http(let check) = target.probe.check else { throw CancellationError() }
        #expect(check.credentials == .init(user: "me", password: "sec@ret/"))
        #expect(target.identity.name == "h:81" && target.description(of: target.probe.check) == "http://h:81/up")
        #expect(!String(reflecting: target).contains("sec@"))
        #expect(target.description(of: .exec(["env", "KEY=secret", "check -p secret"])) == "exec check")
    }

    @Test(arguments: [
        "me:secret@h", "ftp://me:secret@h", "tcp://me:secret@h:1", "http://me:secret@", "http://me:secret@h:0",
        "http://me:secret/1@h", "http://me:secret?1@h", "http://me:1@secret/1@h", "http:/me:secret@h", "secret:a://b@h",
        "http://h:0/?password=secret", "http://h:0/?password=a@secret", "http://me:secret@\u{301}h:0",
    ])
    func `is refused without its password`(url: String) {
        let error = #expect(throws: InvalidTarget.self) { try target(url) }
        #expect(error?.description.contains("secret") == false)
    }

    @Test func `names targets that DNS lists by their host and port`() throws {
        let discovery = ProbeDiscovery(query: .services("_x._tcp"), template: try target("http://h:80/up"))
        #expect(discovery.target(at: "10.0.0.1", port: 81)?.identity.name == "10.0.0.1:81")
        #expect(discovery.target(at: "::1")?.identity.name == "[::1]:80")
        #expect(discovery.target(at: String(repeating: "a", count: 64)) == nil)
    }
}
