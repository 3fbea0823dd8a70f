import PhiPlatform
import Testing

@Suite struct `The wait before a lost heartbeat is repeated` {
    /// In milliseconds: the interval, the round trip, and the limit.
    @Test(arguments: [(1000, 1, 1000), (10, 0, 1000), (1000, 600, 1800), (1000, 2000, 6000), (3_600_000, 1, 120_000)])
    func `is limited to the interval, unless the path needs longer`(interval: Int, roundTrip: Int, limit: Int) {
        #expect(
            Retransmission.limit(interval: .milliseconds(interval), roundTrip: .milliseconds(roundTrip))
                == .milliseconds(limit))
    }
}
