import PhiAccrual
import PhiTestSupport
import Testing

struct `A report that a node failed` {
    private static let levels = [Level.suspect()] + [try? Level(name: "evict", policy: .phi(12))].compactMap(\.self)

    private func report(_ name: String, _ sequence: UInt32, incarnation: UInt32 = 1) -> Heartbeat {
        var report = Heartbeat(key: .named(name), incarnation: incarnation, sequence: sequence)
        report.report = .failed
        return report
    }

    @Test func `makes the first level suspect the node at once`() {
        var watch = Watch.trusting("a", levels: Self.levels)
        let (suspect, evict) = (watch.deadline("a") ?? 0, watch.deadline("a", level: 1))
        let now = watch.lastArrival + .milliseconds(100)
        #expect(now < suspect)
        #expect(watch.receive(report("a", 100), at: now) == [.change("a", .trusted, .suspected, at: now)])
        #expect(watch.evidence?.cause == .failureReported && watch.evidence?.silence == .milliseconds(100))
        #expect(watch.outcome == .failureReport)
        #expect(watch.deadline("a", level: 1) == evict)
        #expect(watch.receive(report("a", 101), at: now + 1).isEmpty)
        // The node is heard again, and the reported slots count as missing.
        let back = now + .milliseconds(200)
        #expect(watch.receive("a", 102, at: back) == [.change("a", .suspected, .trusted, at: back)])
        #expect(watch.evidence?.missing == 2)
    }

    @Test func `makes all levels suspect a node that was never heard`() {
        var watch = Watch(levels: Self.levels)
        watch.announce("a", at: 5)
        let expected: [Emitted] = [
            .change("a", .new, .suspected, at: 5), .change("a", level: 1, .new, .suspected, at: 5),
        ]
        #expect(watch.receive(report("a", 3), at: 5) == expected)
        #expect(watch.evidence?.silence == 0)
        #expect(watch.receive("a", 4, at: 9).first == .change("a", .suspected, .learning, at: 9))
    }

    @Test(arguments: [false, true], [1, 10, 300] as [Int64])
    func `of a prober lets each later level wait for its timeout`(hasLeft: Bool, period: Int64) throws {
        let interval = Int64.seconds(period)
        var watch = Watch(levels: Self.levels, retention: .seconds(1))
        watch.announce("a", at: 0)
        if hasLeft {
            watch.receive("a", 1, incarnation: 0, announcing: interval, at: 1)
            watch.receive("a", 2, incarnation: 0, announcing: interval, isLeaving: true, at: 2)
        }
        let before: Verdict = hasLeft ? .left : .new
        let start = Int64.milliseconds(500)
        var failure = Heartbeat(key: .named("a"), incarnation: 0, sequence: 3, announcedInterval: interval)
        failure.report = .failed
        #expect(watch.receive(failure, at: start) == [.change("a", before, .suspected, at: start)])
        failure.sequence += 1
        #expect(watch.receive(failure, at: start + interval).isEmpty)

        var returning = watch
        returning.receive("a", 5, incarnation: 0, announcing: interval, at: start + interval + 1)
        #expect(returning.verdict("a") != .suspected && returning.verdict("a", level: 1) != .suspected)
        let later = watch.advanceIdeally(before: .days(1))
        let timeout = try #require(watch.evidence?.timeout)
        #expect(later.first == .change("a", level: 1, before, .suspected, at: start + timeout) && timeout > interval)
    }

    @Test func `is discarded if the node was heard since, and ignored if it is paused`() {
        var watch = Watch.trusting("a")
        let now = watch.lastArrival
        #expect(watch.receive(report("a", 99), at: now).isEmpty && watch.outcome == .duplicate)
        #expect(watch.receive(report("a", 50), at: now).isEmpty && watch.outcome == .outOfOrder)
        #expect(watch.receive(report("a", 100, incarnation: 0), at: now).isEmpty && watch.outcome == .staleIncarnation)
        #expect(watch.verdict("a") == .trusted)

        var events: [Event] = []
        let pause = Pause(until: Instant(nanoseconds: now + .hours(1)), reason: "")
        watch.detector.pause(.named("a"), pause, at: Instant(nanoseconds: now), into: &events)
        #expect(watch.receive(report("a", 100), at: now + 1).isEmpty)
    }

    @Test(arguments: [100, 101, 10_000_000] as [UInt32])
    func `makes all levels suspect a node that left, and begins its retention`(sequence: UInt32) {
        var watch = Watch.trusting("a", levels: Self.levels, retention: .hours(1))
        let goodbye = watch.lastArrival + 1
        watch.receive("a", 100, isLeaving: true, at: goodbye)
        #expect(watch.receive(report("a", 99), at: goodbye).isEmpty)
        let now = goodbye + .hours(1) - 1
        let expected: [Emitted] = [
            .change("a", .left, .suspected, at: now), .change("a", level: 1, .left, .suspected, at: now),
        ]
        #expect(watch.receive(report("a", sequence), at: now) == expected)
        #expect(watch.evidence?.cause == .failureReported)
        #expect(watch.advance(to: now + .hours(1) - 1).isEmpty)
        #expect(watch.advance(to: now + .hours(1)).first == .change("a", .suspected, .forgotten, at: now + .hours(1)))
    }
}
