import PhiTestSupport
import Testing

@testable import PhiAccrual

/// A node's lives: consumers fence by them, so they never decrease.
@Suite struct `The life of a node` {
    private func restarts(in watch: Watch) -> [Notice.Restart] {
        watch.events.compactMap { if case .notice(let notice) = $0 { notice.restart } else { nil } }
    }

    @Test func `begins at one and grows with each restart, newer or older`() {
        var watch = Watch.trusting("a", every: .seconds(1))
        #expect(watch.status("a")?.life == 1 && watch.status("a")?.restarts == 0)
        watch.receive("a", 0, incarnation: 9, at: .seconds(101))
        var restart = Notice.Restart(oldIncarnation: 1, silence: .seconds(2), life: 2, count: 1)
        restart.overdue = .seconds(1)
        #expect(restarts(in: watch) == [restart])
        for number in 0..<3 as Range<Int64> {
            watch.receive("a", UInt32(number), incarnation: 5, sent: .seconds(number + 1), at: .seconds(110 + number))
        }
        restart = Notice.Restart(oldIncarnation: 9, silence: .seconds(11), life: 3, count: 2)
        restart.overdue = .seconds(10)
        #expect(restarts(in: watch) == [restart])
        #expect(watch.status("a")?.life == 3 && watch.status("a")?.restarts == 2)
    }

    @Test func `is in every event about it`() {
        var watch = Watch.trusting("a", every: .seconds(1))
        watch.receive("a", 0, incarnation: 9, at: .seconds(101))
        watch.advance(to: .hours(1))
        let lives = watch.events.compactMap { if case .transition(let change) = $0 { change.life } else { nil } }
        #expect(lives == [2])
    }

    @Test func `goes on above the former one when a forgotten node comes back`() {
        var watch = Watch.trusting("a", every: .seconds(1))
        watch.receive("a", 0, incarnation: 9, at: .seconds(101))
        var events: [Event] = []
        watch.detector.forget(.named("a"), at: Instant(nanoseconds: .seconds(102)), into: &events)
        watch.announce("a", at: .seconds(103))
        watch.receive("a", 0, incarnation: 3, at: .seconds(103))
        #expect(watch.status("a")?.life == 3 && watch.status("a")?.restarts == 0)
    }

    @Test func `does not change with a goodbye, or with heartbeats after it`() {
        var watch = Watch.trusting("a", every: .seconds(1))
        watch.receive("a", 100, isLeaving: true, at: .seconds(100))
        watch.receive("a", 101, at: .seconds(200))
        #expect(watch.status("a")?.life == 1)
    }

    @Test func `is never older than the last published one after the detector was killed`() throws {
        var before = Watch.trusting("a", every: .seconds(1))
        let learned = try #require(
            // Restarts after this are not in it.
            before.detector.inspector.persistedNode(of: .named("a"), at: Instant(nanoseconds: before.lastArrival)))
        before.receive("a", 500, incarnation: 9, at: .seconds(101))
        var after = Watch()
        var events: [Event] = []
        let now = Instant(nanoseconds: .seconds(5))
        after.detector.restore(
            learned.identity, key: learned.key, bytes: learned.bytes, verdicts: [.trusted], incarnation: 9,
            life: (2, 1),
            soonest: now, latest: now, at: now, into: &events)
        let status = try #require(after.status("a"))
        #expect(status.life == 2 && status.restarts == 1 && status.incarnation == 9)
        // The same process goes on.
        after.receive("a", 501, incarnation: 9, at: .seconds(6))
        #expect(after.outcome == .fresh && after.status("a")?.life == 2)
    }
}

@Suite struct `A node that restarts often` {
    /// A node with one heartbeat a second, which is down for some seconds after each life of ten seconds.
    private func live(_ lives: UInt32, down: Int64, isLeaving: Bool = false) -> (trusted: Double, flaps: Int) {
        var watch = Watch(levels: [.suspect(.phi(3))], recovery: RecoveryRule(flaps: 5))
        watch.trust("a", every: .seconds(1))
        var (now, trusted, seconds, flaps) = (Int64(100), 0, 0, 0)
        for incarnation in 2..<lives + 2 {
            if isLeaving {
                watch.receive("a", 200, incarnation: incarnation - 1, isLeaving: true, at: .seconds(now - 1))
            }
            now += down
            for number in 0..<10 as Range<UInt32> {
                var events = watch.advanceIdeally(before: .seconds(now))
                events += watch.receive(
                    "a", number, incarnation: incarnation, announcing: .seconds(1), at: .seconds(now))
                flaps += events.count { if case .notice(.flapping, _) = $0 { true } else { false } }
                if incarnation > 7 {
                    (trusted, seconds) = (trusted + (watch.verdict("a") == .trusted ? 1 : 0), seconds + 1)
                }
                now += 1
            }
        }
        return (Double(trusted) / Double(max(1, seconds)), flaps)
    }

    @Test func `is not plainly trusted in a crash loop`() {
        let loop = live(30, down: 20)
        #expect(loop.trusted == 0)
        #expect(loop.flaps >= 1)
    }
    @Test func `is not damped if it was never away for long, or said goodbye`() {
        #expect(live(30, down: 0) == (1, 0))
        #expect(live(30, down: 20, isLeaving: true) == (1, 0))
    }
    @Test func `uses the interval that the new process announces`() throws {
        var detector = Detector(
            .init(levels: Level.standard(for: .adaptive(.init())), model: .adaptive()))
        var events: [Event] = []
        func receive(_ number: Int64, _ incarnation: UInt32, every interval: Int64, at now: Int64) {
            let heartbeat = Heartbeat(
                key: .named("a"), incarnation: incarnation, sequence: UInt32(number), announcedInterval: interval)
            detector.receive(heartbeat, at: Instant(nanoseconds: now), into: &events)
        }
        for number in 0..<500 as Range<Int64> { receive(number, 1, every: .seconds(1), at: .seconds(number)) }
        receive(0, 2, every: .seconds(10), at: .seconds(501))
        #expect(try #require(detector.deadline(of: .named("a"))) > Instant(nanoseconds: .seconds(511)))
    }
}

@Suite struct `Discarded heartbeats` {
    @Test func `are counted in the suspicion that they did not prevent`() throws {
        var watch = Watch.trusting("a", every: .seconds(1))
        for number in 0..<5 as Range<Int64> {
            watch.receive("a", 50, at: .seconds(100) + .milliseconds(number))
        }
        #expect(watch.status("a")?.discardedSinceArrival?.count == 5)
        watch.advance(to: .hours(1))
        let discarded = try #require(watch.evidence?.discarded)
        #expect(discarded.count == 5 && discarded.outcome == .outOfOrder)
        watch.receive("a", 100, at: .hours(1))
        #expect(watch.status("a")?.discardedSinceArrival == nil)
    }
}

/// Every mixture of senders under one name is reported within twenty intervals.
@Suite struct `Several senders of one name` {
    struct Mixture: CustomTestStringConvertible {
        var name: String
        /// Per sender: incarnation, first sequence, offset in milliseconds, and start of its clock in seconds.
        var senders: [(incarnation: UInt32, first: UInt32, offset: Int64, clock: Int64)]
        var states = true
        var testDescription: String { name }
    }
    static let mixtures: [Mixture] = [
        .init(name: "two, seconds apart", senders: [(9, 0, 0, 100), (5, 4, 500, 7000)]),
        .init(name: "two, in the same second", senders: [(9, 3, 0, 100), (9, 0, 300, 100)]),
        .init(name: "two, in lockstep", senders: [(9, 0, 0, 100), (9, 0, 1, 7000)]),
        .init(name: "two, in lockstep, on one machine", senders: [(9, 0, 0, 100), (9, 0, 1, 100)]),
        .init(name: "two, in lockstep, without times", senders: [(9, 0, 0, 100), (9, 0, 400, 100)], states: false),
        .init(name: "four, seconds apart", senders: [(9, 0, 0, 1), (8, 1, 250, 2), (7, 2, 500, 3), (6, 3, 750, 4)]),
        .init(name: "four, mixed", senders: [(9, 0, 0, 1), (9, 0, 250, 2), (8, 2, 500, 3), (8, 2, 750, 4)]),
    ]

    private func notices(_ mixture: Mixture, count: Int64) -> [(SharedName, at: Int64)] {
        var watch = Watch()
        watch.announce("a", at: 0)
        var found: [(SharedName, at: Int64)] = []
        for number in 0..<count {
            for sender in mixture.senders {
                let now = Int64.seconds(number) + .milliseconds(sender.offset)
                watch.receive(
                    "a", sender.first + UInt32(number), incarnation: sender.incarnation,
                    sent: mixture.states ? .seconds(sender.clock) + now : nil, announcing: .seconds(1), at: now)
                for case .notice(let notice) in watch.events {
                    if let name = notice.sharedName { found.append((name, now)) }
                }
            }
        }
        return found
    }

    @Test(arguments: mixtures) func `are reported once, with their number`(mixture: Mixture) throws {
        let found = notices(mixture, count: 100)
        let first = try #require(found.first)
        #expect(found.count == 1 && first.at <= .seconds(20))
        #expect(first.0.senders == mixture.senders.count)
        let share = 1 - 1 / Double(mixture.senders.count)
        #expect(abs(first.0.discardedShare - share) < 0.1)
    }

    @Test func `are not found where a path delivers heartbeats twice, or overtaken`() {
        var watch = Watch()
        var random = SplitMix64(seed: 3)
        watch.announce("a", at: 0)
        for number in 1..<2000 as Range<Int64> {
            let sent = Int64.seconds(number) + Int64.random(in: 0..<50_000_000, using: &random)
            let order = Bool.random(using: &random) ? [number, number - 1] : [number, number]
            for sequence in order {
                let sent = sequence == number ? sent : Int64.seconds(sequence)
                watch.receive(
                    "a", UInt32(sequence), incarnation: 9, sent: sent, announcing: .seconds(1),
                    at: .seconds(number) + .milliseconds(60))
                #expect(watch.events.emitted.allSatisfy { if case .notice = $0 { false } else { true } })
            }
        }
    }
}
