import Testing

@testable import PhiDetectorService

@Suite struct `A burst of events` {
    private func ends(_ sequences: [UInt64]) -> [Bool] {
        var bursts = EventBursts()
        return sequences.map { bursts.hasEnded(at: $0) }
    }

    @Test func `ends once, in the first quiet second`() {
        #expect(ends([0, 15_000, 30_000, 30_010, 30_020]) == [false, false, false, true, false])
    }

    @Test func `is not made of many quiet seconds`() {
        #expect(!ends((0..<1000).map { $0 * 100 }).contains(true))
    }
}
