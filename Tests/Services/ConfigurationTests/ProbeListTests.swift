import PhiAccrual
import PhiProbes
import Testing

@testable import PhiConfiguration

struct `A list of URLs to probe` {
    private static let items = """
          - https://shop.example.org/health
          - {node: db/main, url: 'tcp://db-1:5432', every: 5s, labels: {zone: eu}}
          - {node: web/api, url: 'https://api.example.org/', expect: '"status":"UP"', headers: {Authorization: secret}}
          - {url: 'https://me:secret@shop.example.org/cart?key=secret', verify: false, timeout: 2s, failure_threshold: 6}

        """

    private func targets(_ configuration: String) throws -> [ProbeTarget] {
        guard case .list(let list) = try read(configuration).configuration.probe else { return [] }
        return list.plan.targets.sorted { $0.identity.description < $1.identity.description }
    }

    private func http(_ target: ProbeTarget) -> HTTPCheck? {
        if case .http(let check) = target.probe.check { check } else { nil }
    }

    @Test func `has the defaults of a web site, and a name for each target`() throws {
        let targets = try targets("probe:\n" + Self.items)
        #expect(
            targets.map(\.identity.description) == [
                "db/main", "probes/shop.example.org:443", "probes/shop.example.org:443.cart", "web/api",
            ])
        #expect(targets.map(\.probe.period) == [5, 10, 10, 10].map { .seconds($0) })
        #expect(targets.map(\.probe.timeout) == [10, 10, 2, 10].map { .seconds($0) })
        #expect(targets.map(\.probe.failureThreshold) == [3, 3, 6, 3])
        #expect(targets.map { http($0)?.verifies } == [nil, true, false, true])
        #expect(targets[0].labels == ["zone": "eu"])
        #expect(http(targets[3])?.expect == #""status":"UP""#)
        #expect(http(targets[3])?.headers == [.init(name: "Authorization", value: "secret")])
    }

    @Test(arguments: ["", "targets:\n", "probe:\n"]) func `means the same in a file of probes`(key: String) throws {
        let file = try ProbeFile(parsing: Array((key + Self.items).utf8), named: "f")
        #expect(try Set(file.plan.targets) == Set(targets("probe:\n" + Self.items)))
    }

    @Test func `may be one URL, and may have probes of Kubernetes`() throws {
        #expect(try targets("probe: https://h/a,b") == targets("probe: ['https://h/a,b']"))
        let mixed = try targets("probe: ['tcp://h:1', {node: z, livenessProbe: {tcpSocket: {port: 2}}}]")
        #expect(mixed.map(\.probe.timeout) == [.seconds(10), .seconds(1)])
    }

    @Test func `is printed without secrets`() throws {
        let printed = try read("probe:\n" + Self.items).yaml.joined(separator: "\n")
        #expect(printed.contains("tcp://db-1:5432") && !printed.contains("secret"))
    }

    @Test(arguments: [
        ("shop.example.org", "it has no scheme"),
        ("postgres://me:secret@h/db", "the scheme is not"),
        ("{url: 'http://h', evry: 1s}", "did you mean \"every\""),
        ("{url: 'http://h', every: soon}", "\"every\" must be a duration"),
        ("{url: 'tcp://h:1', verify: false}", "\"verify\" has no effect on a probe by tcp"),
        ("{url: 'https://h', ca_file: /no/such/file}", "cannot read the ca_file"),
        ("{url: 'http://h', headers: 'Authorization: secret'}", "headers must be a mapping"),
        ("{url: ['http://h', 'http://i']}", "\"url\" must be one URL"),
        ("http://h every 5s", "a URL has no spaces"),
    ])
    func `says what is wrong, and where`(item: String, expected: String) throws {
        let error = try #require(throws: InvalidConfiguration.self) { try read("probe:\n  - \(item)\n") }
        let problem = try #require(error.problems.first).description
        #expect(problem.hasPrefix("phi.yaml:2: ") && problem.contains(expected) && !problem.contains("secret"))
    }
}
