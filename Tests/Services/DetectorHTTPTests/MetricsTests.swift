import Foundation
import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Synchronization
import Testing

@testable import PhiDetectorHTTP
@testable import PhiDetectorService

@Suite struct `The metrics` {
    private static let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
    private static let process = ProcessUsage(
        start: .seconds(7), processorTime: .seconds(2), residentBytes: 9, descriptors: 3, maxDescriptors: 4)

    /// Has a sample of each family.
    private func metrics(node: String = "a", labels: [String: String] = ["team": "db"]) -> Metrics {
        let watch = Watch.trusting(node)
        let census = watch.census(at: watch.lastArrival + .milliseconds(100))
        let labelsByNode = Dictionary(uniqueKeysWithValues: census.nodes.compactMap(\.identity).map { ($0, labels) })
        let probes = RecentProbes(ProbeTally(count: 4, failed: 1, stability: nil, lastError: "status 503"))
        var feed = FeedStatistics(levels: [
            .init(transitions: [.suspected: 5], suspicions: .init(mistakes: 2, closingMistakes: 1, outages: 4))
        ])
        for lag in [.milliseconds(1), .milliseconds(2), .seconds(40)] as [Int64] { feed.lag.add(lag) }
        feed.store = .init(isLost: false, bytes: 4096, pendingRows: 1, pendingPages: 2)
        let status = DetectorStatus(
            nodes: 1, heartbeats: ["fresh": 100], malformed: [:], timestampUncertaintySeconds: 0.001,
            policies: watch.detector.policies,
            gossip: GossipStatus(
                cluster: "c", agents: 1, configuredIntervalSeconds: 1, intervalSeconds: 2, refused: [:]))
        var rack = Incident()
        (rack.id, rack.kind, rack.subject) = ("domain-1", .domain, "rack=2")
        (rack.summary, rack.count) = ("3 of 3 nodes with rack=2 are down", 3)
        let service = ServiceMeasurements(
            levels: ["suspect"], listening: .yes, sinceLastTurn: .milliseconds(50), holds: 0,
            limits: [.init(name: "limits.nodes", limit: 10, used: 1, refused: 0, isRefusing: false)], subscribers: 1,
            feed: feed,
            detector: .init(
                status: status, census: census, pendingRequests: 0,
                wallOffset: .seconds(1000), labels: labelsByNode, probes: labelsByNode.mapValues { _ in probes }),
            cluster: ClusterStatus(name: "c", detector: "d"),
            incidents: IncidentStatistics(
                open: [rack], receivers: [.init(name: "ops", kind: "slack")]), alertScope: "site")
        return Metrics(process: Self.process, http: .init(), service: service)
    }

    /// Dashboards and alerts rely on them. `PHI_GOLDEN=write` writes the file and the page anew.
    @Test func `are those of the golden file and of the reference`() throws {
        let text = metrics().text(in: .text)
        let (golden, page) = (
            Self.folder.appending(path: "Golden/metrics.txt"),
            Self.folder.appending(path: "../../../docs/reference/metrics.md")
        )
        let head = "| metric | type | labels | meaning |\n|---|---|---|---|\n"
        let prose = try String(contentsOf: page, encoding: .utf8).components(separatedBy: head)[0]
        for (file, expected) in [(golden, text), (page, prose + head + Self.rows(of: text))] {
            if GoldenBytes.isWriting { try expected.write(to: file, atomically: true, encoding: .utf8) }
            #expect(try String(contentsOf: file, encoding: .utf8) == expected)
        }
    }

    private static func rows(of text: String) -> String {
        text.matches(of: /# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n(\w.*)/).map { family in
            let labels = family.4.matches(of: /(\w+)=\x22/).filter { $0.1 != "le" }.map { "`\($0.1)`" }
            return "| `\(family.1)` | \(family.3) | \(labels.joined(separator: ", ")) | \(family.2) |\n"
        }.joined()
    }

    @Test func `include all that the alerts and the dashboard use`() throws {
        let known = Set(metrics().text(in: .text).matches(of: /\n(\w+)/).map(\.1))
        for file in ["alerts.yml", "detector.yml", "incidents.yml", "dashboard.json"] {
            let text = try String(
                contentsOf: Self.folder.appending(path: "../../../tools/prometheus/\(file)"), encoding: .utf8)
            let used = Set(text.matches(of: /phi_\w+/).map(\.0))
            #expect(!used.isEmpty && used.subtracting(known) == [])
        }
    }

    @Test func `name a family of counters without its suffix in OpenMetrics`() {
        let text = metrics().text(in: .openMetrics)
        #expect(text.contains("# TYPE phi_heartbeats counter\nphi_heartbeats_total{") && text.hasSuffix("\n# EOF\n"))
    }

    @Test func `escape names`() {
        let text = metrics(node: "\\{\"\u{301}ü}").text(in: .text)
        #expect(text.contains("node=\"\\\\{\\\"\u{301}ü}\""))
    }

    @Test(
        arguments: [
            ([:], ""),
            (["node": "x", "app.kubernetes.io/name": "\""], #",label_app_kubernetes_io_name="\"",label_node="x""#),
            (["a_b": "1", "a.b": "2"], #",label_a_b="1",label_a_b_2e7336="2""#),
            (["a_b": "1", "a.b": "2", "a_b_2e7336": "3"], #",label_a_b="1",label_a_b_2e7336="3""#),
        ] as [([String: String], String)])
    func `give the labels of a node valid and distinct names`(labels: [String: String], expected: String) {
        #expect(metrics(labels: labels).text(in: .text).contains("node=\"a\"\(expected)} 1\n"))
    }

    @Test(arguments: [
        ("*/*", false), ("", false), (";,;", false),
        ("application/openmetrics-text;version=1.0.0,text/plain;q=0.5", true),
        ("application/openmetrics-text; q=0.2, text/plain", false), ("application/openmetrics-text;q=0", false),
    ])
    func `have the format that the client prefers`(header: String, isOpenMetrics: Bool) {
        #expect(ExpositionFormat(accepting: header) == (isOpenMetrics ? .openMetrics : .text))
    }

    @Test func `are never measured before their request, nor twice at once`() async {
        final class Counts: Sendable {
            let begun = Atomic(0)
            let running = Atomic(0)
        }
        let counts = Counts()
        let scrapes = Scrapes {
            let number = counts.begun.add(1, ordering: .sequentiallyConsistent).newValue
            let others = counts.running.add(1, ordering: .sequentiallyConsistent).oldValue
            #expect(others == 0)
            await Task.yield()
            counts.running.subtract(1, ordering: .sequentiallyConsistent)
            return Metrics(process: Self.process, http: .init(open: number))
        }
        await withDiscardingTaskGroup { group in
            for _ in 0..<50 {
                group.addTask {
                    let before = counts.begun.load(ordering: .sequentiallyConsistent)
                    let text = String(buffer: await scrapes.body(in: .text))
                    let number = text.firstMatch(of: /\nphi_http_connections (\d+)/).flatMap { Int($0.1) } ?? 0
                    #expect(number > before)
                }
            }
        }
    }
}

@Suite struct `Health checks` {
    @Test(arguments: [
        (Health.Phase.starting, 0, true, false), (.running, 9, true, true), (.running, 10, true, false),
        (.running, 29, true, false),
        (.running, 30, false, false), (.draining, 0, true, false),
    ])
    func `follow the phase and the loop`(phase: Health.Phase, seconds: Int, isLive: Bool, isReady: Bool) {
        let health = Health(phase: phase, sinceLastTurn: .seconds(seconds))
        #expect((health.livenessFailure == nil, health.readinessFailure == nil) == (isLive, isReady))
    }

    @Test func `are served at an address with a port`() {
        #expect(
            ["[::1]:80", "localhost:*", "127.9.9.9:1", "*:80", "[::]:80"].map { HTTPAddress($0)?.isLoopback } == [
                true, true, true, false, false,
            ])
        #expect(
            [":80", "::1:80", "127.0.0.1", "127.0.0.1:65536", "host:80", "[:", ""].allSatisfy { HTTPAddress($0) == nil }
        )
    }
}
