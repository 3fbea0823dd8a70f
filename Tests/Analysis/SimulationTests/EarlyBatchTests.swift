import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `A new node whose first heartbeats are delayed twice` {
    /// Three heartbeats arrive every six seconds, but their send times show that the node keeps its announced interval.
    @Test func `keeps the maximum timeout of its announced interval`() throws {
        var watch = try DefaultDetector()
        let arrivals: [Int64] = [149, 6790, 6796, 6810, 12_000, 12_000, 12_000]  // ms
        for (sequence, arrival) in zip(Int64(0)..., arrivals) {
            watch.hear("a", sequence, sent: .seconds(1 + sequence), announcing: .seconds(1), at: .milliseconds(arrival))
        }
        #expect(watch.timeout("a") <= .seconds(15))
    }
}
