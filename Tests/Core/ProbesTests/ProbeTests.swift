import PhiAccrual
import Probes
import Testing

struct `The slots of a target` {
    private func slots(
        _ key: UInt64 = 300_000_000, from start: Int64 = 5_000_000_000, offset: Int64 = 1_000_000_000_000
    ) -> ProbeSlots {
        ProbeSlots(from: start, period: .seconds(1), key: NodeKey(rawValue: key), civilOffset: offset)
    }

    @Test func `are a period apart, in a phase of its own`() {
        let slots = slots()
        #expect(slots.next(at: 0) == 5_300_000_000)
        #expect(slots.next(at: 5_300_000_000) == 5_300_000_000)
        #expect(slots.next(at: 5_300_000_001) == 6_300_000_000)
        #expect(slots.next(at: 99_999_999_999) == 100_300_000_000)
        #expect(self.slots(1_007_000_000).next(at: 0) == 5_006_000_000)
    }

    @Test func `are numbered, and the numbers continue when the prober starts again`() {
        let slots = slots()
        #expect(slots.sequence(at: 5_300_000_000) == 1005 && slots.sequence(at: 6_299_999_999) == 1005)
        #expect(slots.sequence(at: 8_300_000_000) == 1008)
        // Another process, ten seconds later, whose monotonic clock began anew.
        #expect(self.slots(from: 0, offset: 1_015_000_000_000).sequence(at: 300_000_000) == 1015)
    }
}

struct `An answer to an HTTP probe` {
    private func outcome(_ status: Int, to redirect: (String, String)? = nil, after redirects: Int = 0) -> HTTPOutcome {
        HTTPOutcome(status: status, redirect: redirect.map { (url: $0.0, host: $0.1) }, host: "a", redirects: redirects)
    }

    @Test func `is a success from 200 to 399`() {
        for status in [200, 204, 304, 399] { #expect(outcome(status) == .success(warning: nil)) }
        for status in [0, 100, 199, 400, 404, 503] { #expect(outcome(status) == .failure("status \(status)")) }
    }

    @Test func `is followed within the host, at most ten times`() {
        #expect(outcome(302, to: ("http://A:81/x", "A"), after: 9) == .follow("http://A:81/x"))
        #expect(outcome(302, to: ("http://a/x", "a"), after: 10) == .failure("more than 10 redirects"))
        #expect(outcome(301, to: ("http://b/", "b")) == .success(warning: "status 301 leads to another host, b"))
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
        #expect(check.isSecure && check.port == 443 && check.path == "/x?y=1" && !check.verifies)
        #expect(try target("tcp://[::1]:6379").probe.check == .tcp(TCPCheck(port: 6379)))
        #expect(try target("tcp://[::1]:6379").host == "::1")
        #expect(try target("http://h").probe.check.port == 80)
    }

    @Test(arguments: [
        "", "host:80", "ftp://h:1", "tcp://h", "tcp://h:0", "http://h:65536", "http://:80", "tcp://h:1/x", "http://u@h",
    ])
    func `is refused if it names no target`(url: String) {
        #expect(throws: InvalidTarget.self) { try target(url) }
    }

    @Test func `names targets that DNS lists by their host and port`() throws {
        let discovery = ProbeDiscovery(query: .services("_x._tcp"), template: try target("http://h:80/up"))
        #expect(discovery.target(at: "10.0.0.1", port: 81)?.identity.name == "10.0.0.1:81")
        #expect(discovery.target(at: "::1")?.identity.name == "[::1]:80")
        #expect(discovery.target(at: String(repeating: "a", count: 64)) == nil)
    }
}
