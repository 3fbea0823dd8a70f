import Foundation
import PhiAccrual
import PhiEvents
import Testing

@testable import PhiConfiguration

@Suite struct `The configuration documentation` {
    private static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent()
    private func text(_ path: String) throws -> String {
        try String(contentsOf: Self.root.appendingPathComponent(path), encoding: .utf8)
    }

    @Test func `has a row for each key, as its declaration says`() throws {
        let declared = ConfigurationKey.all.flatMap(\.documentation)
        let rows = try rows(ofSection: "Keys")
        for row in declared where !rows.contains(row) {
            Issue.record("docs/reference/configuration.md needs this row:\n\(row)")
        }
        #expect(rows == declared)
    }

    private func rows(ofSection title: String) throws -> [String] {
        let page = try text("docs/reference/configuration.md")
        let start = try #require(page.firstRange(of: "\n## \(title)\n")).upperBound
        let end = page[start...].firstRange(of: "\n## ")?.lowerBound ?? page.endIndex
        return page[start..<end].split(separator: "\n").map(String.init).filter { $0.hasPrefix("| `") }
    }

    @Test(arguments: ["docs/reference/configuration.md", "examples/phi.yaml"])
    func `has an example that parses as intended`(path: String) throws {
        var example = try text(path)
        if path.hasSuffix(".md") {
            let start = try #require(example.firstRange(of: "```yaml\n"))
            let end = try #require(example[start.upperBound...].firstRange(of: "```"))
            example = String(example[start.upperBound..<end.lowerBound])
        }
        let configuration = try read(example).configuration
        if path.hasSuffix(".md") {
            #expect(configuration.security.listen?.host == "192.0.2.1")
        } else {
            #expect(configuration.heartbeats == ["tcp://*:7710"])
        }
        #expect(configuration.levels.map(\.name) == ["suspect", "evict"])
        #expect(configuration.expected.map(\.description) == ["edge/edge-1", "edge/edge-2"])
        #expect(configuration.suspicion.hold == HoldRule())
        #expect(configuration.suspicion.recovery == RecoveryRule(flaps: 5))
        #expect(configuration.limits.nodes == 10_000)
    }
}
