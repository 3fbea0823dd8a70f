import Foundation
import PhiAccrual
import PhiNetworkProfiles
import PhiPlanning
import PhiTestSupport
import Testing

/// The tables of timeouts in `docs/internals/evaluation.md`. Run this test with `PHI_GOLDEN=write` to write them anew.
@Suite struct `The tables of policies` {
    @Test func `have the timeouts and false suspicions that the code gives`() async throws {
        let adaptive = try Row.adaptive
        let all = try adaptive + [Row.fixed]
        let quiet = try await PolicyTable.rows(all, on: .quiet)
        let mobile = try await PolicyTable.rows(all, on: .mobile)
        let newcomer = try await PolicyTable.rows([adaptive[0]], on: .quiet, inGroupOf: 20)

        let guide = Page("docs/internals/evaluation.md")
        try guide.check("quiet", PolicyTable.lines(quiet))
        try guide.check("mobile", PolicyTable.lines(mobile))
        try guide.check("newcomer", PolicyTable.lines(newcomer))
    }
}

/// A detector with the policies of its levels, and the names of their rows in the tables.
private struct Row: Sendable {
    var names: [String]
    var spec: DetectorSpec
    var policies: [Policy]

    static var adaptive: [Row] {
        get throws {
            let spec = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
            let levels = Level.standard(for: spec)
            // Both default levels run, because the second one bounds the first. Only the first has a row.
            var rows = [Row(names: ["`\(levels[0].policy)`"], spec: spec, policies: levels.map(\.policy))]
            for text in ["mistakes=1/1h", "mistakes=1/30d,within=5x"] {
                rows.append(Row(names: ["`\(text)`"], spec: spec, policies: [try Policy(parsing: text)]))
            }
            return rows
        }
    }

    static var fixed: Row {
        get throws {
            let spec = try DetectorSpec(parsing: "fixed,timeout=3s")
            return Row(names: ["fixed, 3 intervals"], spec: spec, policies: [.phi(spec.nativeThreshold ?? 8)])
        }
    }
}

private enum PolicyTable {
    /// Numbers of heartbeats after which the tables show timeouts.
    static let counts = [1, 10, 100, 1000, 10_000]

    struct Result: Sendable {
        var name: String
        /// In intervals; for each of `counts` the mean over the last tenth of the heartbeats until then.
        var timeouts: [Double]
        var mistakes: Int
    }

    /// - Parameter known: Number of nodes of the group that were heard a hundred times each before the node appears.
    static func rows(_ rows: [Row], on link: SimulatedLink, inGroupOf known: Int = 0) async throws -> [Result] {
        try await withThrowingTaskGroup(of: (Int, [Result]).self) { tasks in
            for (index, row) in rows.enumerated() {
                tasks.addTask {
                    let run = Run(link: link, known: known, row: row)
                    return (index, run.run(row.spec.parameters))
                }
            }
            var results = [[Result]](repeating: [], count: rows.count)
            for try await (index, result) in tasks { results[index] = result }
            return results.flatMap(\.self)
        }
    }

    private struct Run {
        let link: SimulatedLink
        let known: Int
        let row: Row

        func run<Parameters: DetectorParameters>(_ parameters: Parameters) -> [Result] {
            typealias Model = Parameters.Model
            let forecast = TimeoutForecast(
                Model.self, parameters, row.policies, on: link, after: PolicyTable.counts, inGroupOf: known)
            return row.names.enumerated().map { level, name in
                Result(name: name, timeouts: forecast.timeouts.map { $0[level] }, mistakes: forecast.mistakes[level])
            }
        }
    }

    // MARK: Markdown

    static func lines(_ results: [Result]) -> [String] {
        table(
            ["policy"] + counts.map(\.inThousands) + ["false suspicions"],
            results.map { [$0.name] + $0.timeouts.map(\.inIntervals) + ["\($0.mistakes)"] })
    }

    private static func table(_ head: [String], _ rows: [[String]]) -> [String] {
        let rule = ["---"] + head.dropFirst().map { _ in "--:" }
        return ([head, rule] + rows).map { "| \($0.joined(separator: " | ")) |" }
    }
}

extension Int {
    /// With a comma between thousands: `10,000`.
    fileprivate var inThousands: String {
        self < 1000 ? "\(self)" : "\(self / 1000),\("\(self % 1000 + 1000)".dropFirst())"
    }
}

extension Double {
    /// With a digit after the point below ten.
    fileprivate var inIntervals: String { String(format: self < 9.95 ? "%.1f" : "%.0f", self) }
}

/// A Markdown page with tables between the comments `<!-- table NAME -->` and `<!-- end -->`.
private struct Page {
    private let path: String

    init(_ name: String) {
        path =
            URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent().appendingPathComponent(name).path
    }

    /// Compares a table with the expected lines, or replaces it.
    func check(_ name: String, _ lines: [String]) throws {
        let text = try String(contentsOfFile: path, encoding: .utf8)
        let mark = try #require(text.firstRange(of: "<!-- table \(name) -->\n"), "\(path) has no table \(name)")
        let start = mark.upperBound
        let end = try #require(text[start...].firstRange(of: "<!-- end -->")).lowerBound
        let table = lines.joined(separator: "\n") + "\n"
        if GoldenBytes.isWriting {
            try text.replacingCharacters(in: start..<end, with: table).write(
                toFile: path, atomically: true, encoding: .utf8)
        } else {
            #expect(
                text[start..<end] == table,
                "the table \(name) of \(path) is not up to date: write it with PHI_GOLDEN=write")
        }
    }
}
