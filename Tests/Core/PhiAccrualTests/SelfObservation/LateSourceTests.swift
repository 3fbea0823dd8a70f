import PhiAccrual
import Testing

struct `A thread that hears nodes for the detector` {
    private var observation = SelfObservation(at: Instant(nanoseconds: 0))
    private var conclusions: [SelfObservation.Conclusion] = []

    private static func at(_ seconds: Double) -> Instant { Instant(nanoseconds: Int64(seconds * 1e9)) }

    /// - Returns: Whether deadlines may be handled.
    private mutating func turn(progress: Double, now: Double) -> Bool {
        let now = Self.at(now)
        observation.heardThrough(Self.at(progress), at: now, into: &conclusions)
        return observation.mayAdvance(since: now, nextDeadline: nil, at: now)
    }

    @Test mutating func `delays all verdicts while it is late, and its pause is ignored`() {
        #expect(turn(progress: 10, now: 10.05) && conclusions.isEmpty)
        #expect(!turn(progress: 10, now: 10.3))
        #expect(!turn(progress: 10, now: 11.9) && conclusions.isEmpty)
        #expect(!turn(progress: 12, now: 12))
        #expect(conclusions.first == .ignoreSilence(from: Self.at(10), to: Self.at(12.1)))
        #expect(turn(progress: 12.2, now: 12.2))
    }

    @Test mutating func `does not delay them for ever`() {
        #expect(!turn(progress: 10, now: 11))
        #expect(!turn(progress: 10, now: 41))
        #expect(turn(progress: 10, now: 41.2))
    }
}
