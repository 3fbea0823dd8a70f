import PhiAccrual
import Testing

/// Each ignored period moves all deadlines by its length, so an instant in two periods would delay suspicions twice.
struct `A detector whose pauses overlap` {
    private var observation = SelfObservation(at: at(0))
    private var conclusions: [SelfObservation.Conclusion] = []

    private static func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    private var ignoredTime: Duration {
        var total = Duration.zero
        for case .ignoreSilence(let start, let end) in conclusions { total += end - start }
        return total
    }

    private mutating func stall(from start: Int64, to end: Int64) {
        observation.worked(from: Self.at(start), to: Self.at(end), into: &conclusions)
    }

    private mutating func hearSource(until progress: Int64, at now: Int64) {
        observation.heardThrough(Self.at(progress), at: Self.at(now), into: &conclusions)
    }

    @Test mutating func `ignores ten seconds of slow turns, and one recovery`() {
        for start in stride(from: Int64(0), to: 10_000, by: 125) { stall(from: start, to: start + 125) }
        #expect(ignoredTime == .milliseconds(10_100))
    }

    @Test mutating func `ignores a stop once, although it has stopped two threads`() {
        stall(from: 10_000, to: 20_000)
        hearSource(until: 10_000, at: 20_000)
        hearSource(until: 20_050, at: 20_050)
        #expect(ignoredTime == .milliseconds(10_150))
    }

    @Test mutating func `ignores the whole pause of another thread, although its own pause lies within it`() {
        hearSource(until: 10_000, at: 11_000)
        stall(from: 15_000, to: 16_000)
        hearSource(until: 20_000, at: 20_000)
        #expect(ignoredTime == .milliseconds(10_100))
    }

    @Test mutating func `still runs for five seconds in which nodes can reconnect`() {
        observation.disconnectedNodes(at: Self.at(10_000), into: &conclusions)
        stall(from: 11_000, to: 14_000)
        #expect(ignoredTime == .seconds(5) + .milliseconds(3100))
    }
}
