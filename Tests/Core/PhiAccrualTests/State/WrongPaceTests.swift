import Foundation
import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual

/// `wrong_paces.csv` has two models that version 0.4.0 wrote. One saw 100 gaps of 0.25 s, and the other 100 gaps of 20 s. Each then
/// saw 3,000 irregular gaps at the pace in its row, and kept its first interval.
@Suite struct `A model that version 0.4.0 learned wrongly` {
    @Test(arguments: 1...2) func `finds the pace of its node within 320 heartbeats`(row: Int) throws {
        let tests = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        let table = try String(contentsOfFile: "\(tests.path)/References/wrong_paces.csv", encoding: .utf8)
        let cells = table.split(separator: "\n")[row].split(separator: ",").map(String.init)
        let pace = 1e9 * (try #require(Float(cells[0])))
        var reader = BinaryReader(Array(try #require(Data(base64Encoded: cells[1]))))
        reader.layout = StateLayout.outages
        var model = try AdaptiveModel(.init(), from: &reader)
        #expect(reader.isAtEnd)
        #expect(abs(log(model.pace.interval.nanoseconds / pace)) > 3)

        var group = AdaptiveModel.makeGroupState()
        var random = SplitMix64(seed: 1)
        for number in 1...max(320, Int(3600e9 / pace)) {
            let gap = pace * Float.random(in: 0.33...1.67, using: &random)
            model.observe(Arrival(gap: Int64(gap), step: 1), in: &group)
            if number == 320 { #expect(abs(model.pace.interval.nanoseconds / pace - 1) < 0.2) }
        }
        #expect(abs(model.pace.interval.nanoseconds / pace - 1) < 0.2)
    }
}
