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

    @Test(arguments: ["status: [200, 401], follow_redirects: true", "status: '401, 200', follow_redirects: yes"])
    func `says which statuses count and which redirects are followed, also when it is printed`(settings: String) throws
    {
        let text = "probe: [{url: 'http://h', \(settings)}]"
        for configuration in [text, try #require(read(text).yaml.first { $0.hasPrefix("probe:") })] {
            let check = try #require(targets(configuration).first.flatMap(http))
            #expect(check.statuses == [200, 401] && check.redirects == .all)
        }
    }

    @Test func `says what to write for a host that is not ASCII, and is not refused`() throws {
        let file = try ProbeFile(parsing: Array("- https://bücher.example/".utf8), named: "f")
        #expect(
            file.warnings == ["DNS cannot know the host bücher.example: write it in ASCII, as xn--bcher-kva.example"])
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
        ("{url: 'http://h', status: []}", "\"status\" lists nothing"),
        ("{url: 'http://h', status: [200, 2xx]}", "\"status\" must be a list of numbers from 200 to 599"),
        ("{url: 'http://h', status: 200-299}", "\"status\" must be a list of numbers"),
        ("{url: 'http://h', follow_redirects: 5}", "\"follow_redirects\" must be true or false"),
        ("{url: 'tcp://h:1', status: 200}", "\"status\" has no effect on a probe by tcp"),
        ("http://h every 5s", "a URL has no spaces"),
    ])
    func `says what is wrong, and where`(item: String, expected: String) throws {
        let error = try #require(throws: InvalidConfiguration.self) { try read("probe:\n  - \(item)\n") }
        let problem = try #require(error.problems.first).description
        #expect(problem.hasPrefix("phi.yaml:2: ") && problem.contains(expected) && !problem.contains("secret"))
    }
}

struct `A configuration file without keys` {
    @Test(arguments: ["", "\n", "# notify: []\r\n", "---\n", "{}", "null", "\u{FEFF}"])
    func `starts, and is refused by a reload unless it was empty before`(text: String) throws {
        let empty = try read(text).configuration
        let stated = try read("notify: []").configuration
        #expect(throws: EmptiedConfiguration.self) { try empty.checkReload(from: stated) }
        try empty.checkReload(from: empty)
        try stated.checkReload(from: empty)
        let filled = stated.changes(from: empty).configuration
        #expect(throws: EmptiedConfiguration.self) { try empty.checkReload(from: filled) }
    }
}
