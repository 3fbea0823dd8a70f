import Foundation
import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual

/// `learned_models.csv` has models and the states of their default levels, as version 0.5.0 wrote them after different lives.
@Suite struct `A model that version 0.5.0 learned` {
    /// The first level's timeout as it was stored, and as it is computed now, in seconds.
    private func timeouts(after life: String) throws -> (stored: Double, present: Double) {
        let tests = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        let table = try String(contentsOfFile: "\(tests.path)/References/learned_models.csv", encoding: .utf8)
        let row = try #require(table.split(separator: "\n").first { $0.hasPrefix(life) })
        let cells = row.split(separator: ",").map(String.init)
        var reader = BinaryReader(Array(try #require(Data(base64Encoded: cells[2]))))
        reader.layout = StateLayout.runs
        var model = try AdaptiveModel(.init(), from: &reader)
        var levels: [AdaptiveModel.LevelState] = [try reader.state(), try reader.state()]
        #expect(reader.isAtEnd)
        let stored = try #require(levels[0].timeout)

        model.announce(.seconds(try #require(Int64(cells[1]))))
        let rules = AdaptiveModel.levelRules(for: Level.standard.map(\.policy))
        var states = levels.mutableSpan
        var group = GroupLateness()
        model.updateLevels(rules.span, &states, after: nil, timestampUncertainty: 0, in: &group)
        return (Double(stored) / 1e9, Double(states[0].timeout ?? 0) / 1e9)
    }

    @Test(arguments: ["quiet", "stalls", "phases"])
    func `keeps its timeout`(life: String) throws {
        let found = try timeouts(after: life)
        #expect(abs(found.present / found.stored - 1) < 0.01)
    }

    @Test(arguments: ["outage", "batches", "slowing"])
    func `gets a timeout of the same order from the converted counts`(life: String) throws {
        let found = try timeouts(after: life)
        #expect((0.2...1.25).contains(found.present / found.stored))
    }

    @Test func `gets its announced interval back after a burst`() throws {
        let found = try timeouts(after: "burst")
        #expect(found.stored < 60 && found.present > 60)
    }
}
