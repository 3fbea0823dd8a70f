import PhiAccrual
import Testing

@testable import PhiDetectorService

@Suite struct `What the detector loop says about itself` {
    @Test func `is believed for two seconds`() {
        let view = Detection.View(at: Instant(nanoseconds: 5), listening: .overloaded, heldGroups: ["web", nil])
        let turns = [2_000_000_005, 2_000_000_006].map { view.asOf(Instant(nanoseconds: $0)) }
        #expect(turns.map(\.listening) == [.overloaded, .stalled])
        #expect(turns.allSatisfy { $0.heldGroups == ["web", nil] && $0.at == Instant(nanoseconds: 5) })
    }
}

@Suite struct `A beacon after a stop of the whole process` {
    @Test(arguments: [3, 9, 3600]) func `calls the loop stalled only if that does not go on`(stop: Int) {
        let start = Instant(nanoseconds: 0)
        let view = Detection.View(at: start, listening: .yes)
        let resumed = start + .seconds(stop)
        #expect(view.asOf(resumed, forBeaconDueAt: start + .seconds(1)).listening == .recovering)
        let next = resumed + .seconds(1)
        #expect(view.asOf(next, forBeaconDueAt: next).listening == .stalled)
    }
}
