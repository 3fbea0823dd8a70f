import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `A node that says goodbye` {
    @Test func `has left at every level, and is never suspected`() {
        var watch = Watch.trusting("a", levels: .three)
        let emitted = watch.receive("a", 100, isLeaving: true, at: .seconds(10))
        #expect(emitted == (0..<3).map { .change("a", level: $0, .trusted, .left, at: .seconds(10)) })
        #expect(watch.deadline("a") == nil)
        for instant in [Int64.seconds(11), .hours(1), .days(36_500), .max] {
            #expect(watch.advance(to: instant).isEmpty)
        }
        #expect(watch.verdict("a") == .left)
    }
    @Test func `has left at every level, suspected or not`() {
        var watch = Watch.trusting("a", levels: .three)
        watch.advance(to: watch.deadline("a", level: 1) ?? 0)
        let emitted = watch.receive("a", 100, isLeaving: true, at: .seconds(10))
        #expect(
            emitted == [
                .change("a", level: 0, .suspected, .left, at: .seconds(10)),
                .change("a", level: 1, .suspected, .left, at: .seconds(10)),
                .change("a", level: 2, .trusted, .left, at: .seconds(10)),
            ])
    }
    @Test func `no longer has a φ`() {
        var watch = Watch.trusting("a")
        watch.receive("a", 100, isLeaving: true, at: .seconds(10))
        #expect(watch.phi("a", at: .hours(1)) == nil)
        #expect(watch.status("a", at: .hours(1))?.phi == nil)
        #expect(watch.status("a", at: .hours(1))?.levels[0].timeout == nil)
    }
    @Test func `emits the change once`() {
        var watch = Watch.trusting("a")
        #expect(watch.receive("a", 100, isLeaving: true, at: .seconds(10)).count == 1)
        #expect(watch.receive("a", 101, isLeaving: true, at: .seconds(10)).isEmpty)
    }
    @Test func `without an earlier heartbeat is not watched`() {
        var watch = Watch()
        #expect(watch.receive("a", 0, isLeaving: true, at: 0).isEmpty)
        #expect(watch.outcome == .unknownGoodbye)
        #expect(watch.detector.nodeCount == 0)
    }
    @Test func `has left even if only its name was known`() {
        var watch = Watch()
        watch.announce("a", at: 0)
        #expect(watch.receive("a", 0, isLeaving: true, at: 5) == [.change("a", .new, .left, at: 5)])
    }
    @Test func `is trusted again at its next heartbeat`() {
        var watch = Watch.trusting("a")
        watch.receive("a", 100, isLeaving: true, at: .seconds(10))
        #expect(
            watch.receive("a", 0, incarnation: 2, at: .hours(2)) == [
                .notice(.restarted, at: .hours(2)), .change("a", .left, .trusted, at: .hours(2)),
            ])
        #expect(watch.status("a")?.samples == 100)
    }
    @Test func `and returns was not late in the meantime`() {
        var watch = Watch.trusting("a")
        watch.receive("a", 100, isLeaving: true, at: .seconds(10))
        watch.receive("a", 101, at: .hours(2))
        #expect(watch.status("a")?.samples == 100)
        #expect((watch.status("a")?.expected).map { abs($0 - .milliseconds(100)) < .milliseconds(1) } == true)
    }
    @Test func `and returns is learning if it had too few heartbeats`() {
        var watch = Watch()
        watch.announce("a", at: 0)
        watch.receive("a", 0, announcing: .seconds(1), at: 0)
        #expect(watch.receive("a", 1, isLeaving: true, at: 1) == [.change("a", .learning, .left, at: 1)])
        #expect(
            watch.receive("a", 0, incarnation: 2, at: 2) == [
                .notice(.restarted, at: 2), .change("a", .left, .learning, at: 2),
            ])
    }
}

@Suite struct `A node that stays silent for the retention time` {
    @Test func `is forgotten when that time has passed since the suspicion at the last level`() throws {
        var watch = Watch.trusting("a", levels: .three, retention: .hours(1))
        let end = try #require(watch.deadline("a", level: 2)) + .hours(1)
        #expect(watch.advance(to: end - 1).count == 3)
        #expect(watch.advance(to: end) == (0..<3).map { .change("a", level: $0, .suspected, .forgotten, at: end) })
        #expect(watch.detector.nodeCount == 0)
        #expect(watch.status("a") == nil)
        #expect(watch.detector.nextDeadline == nil)
    }
    @Test func `has evidence of how late the detector noticed`() throws {
        var watch = Watch.trusting("a", retention: .hours(1))
        let timeout = try #require(watch.deadline("a")) - watch.lastArrival
        watch.advance(to: watch.lastArrival + timeout + .hours(1) + 77)
        #expect(watch.events.count == 2)
        #expect(watch.evidence?.ownLate == 77)
        #expect(watch.evidence?.silence == timeout + .hours(1))
    }
    @Test func `is suspected at every level first, however short the retention time is`() throws {
        var watch = Watch.trusting("a", levels: .three, retention: 1)
        let last = try #require(watch.deadline("a", level: 2))
        let emitted = watch.advance(to: .hours(1))
        #expect(
            emitted.count == 6
                && emitted.suffix(3)
                    == (0..<3).map {
                        .change("a", level: $0, .suspected, .forgotten, at: last + 1)
                    }
        )
    }
    @Test func `is forgotten after a year and the retention time if no level suspects it`() throws {
        let policy = try Policy(parsing: "phi=1000000,within=never")
        let identity = try NodeIdentity(group: "lab", name: "a")
        var detector = Detector(.init(levels: [.suspect(policy)], model: .adaptive(), retention: .hours(1)))
        var events: [Event] = []
        detector.announce(identity, key: .named("a"), at: Instant(nanoseconds: 0), into: &events)
        for sequence in 0..<5 as Range<UInt32> {
            let heartbeat = Heartbeat(key: .named("a"), sequence: sequence)
            detector.receive(heartbeat, at: Instant(nanoseconds: .seconds(Int64(sequence))), into: &events)
        }
        events = []
        let end = Instant(nanoseconds: .seconds(4) + .days(366) + .hours(1))
        detector.advanceIdeally(before: end, into: &events)
        #expect(events.isEmpty)
        detector.advance(to: end, into: &events)
        #expect(events.count == 1 && detector.nodeCount == 0)
    }
    @Test func `is forgotten after its goodbye too`() {
        var watch = Watch.trusting("a", retention: .hours(1))
        watch.receive("a", 100, isLeaving: true, at: .seconds(10))
        let end = Int64.seconds(10) + .hours(1)
        #expect(watch.advance(to: .days(1)) == [.change("a", .left, .forgotten, at: end)])
    }
    @Test func `is kept by a heartbeat at the last moment`() {
        var watch = Watch.trusting("a", retention: .hours(1))
        let end = watch.lastArrival + .hours(1)
        #expect(watch.receive("a", 100, at: end).isEmpty)
        #expect(watch.advance(to: end).isEmpty)
        #expect(watch.detector.nodeCount == 1)
    }
    @Test func `leaves its slot to another node, and starts over when it returns`() throws {
        var watch = Watch.trusting("a", retention: .hours(1))
        watch.receive("a", 200, at: .seconds(10))
        watch.advance(to: .hours(2))
        watch.announce("b", at: .hours(2))
        watch.receive("b", 0, at: .hours(2))
        // `b` reuses the slot of `a` and inherits nothing from it.
        let status = try #require(watch.status("b", at: .hours(2)))
        #expect(status.samples == 0 && status.lost == 0 && status.expected == nil && status.discarded == 0)
        #expect(watch.deadline("b") == nil)
        #expect(watch.detector.inspector.statuses(from: 0, limit: 10, at: Instant(nanoseconds: 0)).page.count == 1)

        watch.announce("a", at: .hours(2))
        #expect(watch.receive("a", 0, at: .hours(2)) == [.change("a", .new, .learning, at: .hours(2))])
        #expect(watch.detector.nodeCount == 2)
        #expect(watch.status("a")?.samples == 0)
    }
    @Test func `makes room for another node`() {
        var watch = Watch(retention: .hours(1), capacity: 1)
        watch.trust("a")
        watch.receive("b", 0, at: .seconds(10))
        #expect(watch.outcome == .tooManyNodes)
        watch.advance(to: .hours(2))
        watch.receive("b", 1, at: .hours(2))
        #expect(watch.outcome == .fresh)
    }
    @Test func `comes and goes a thousand times without a trace`() {
        var watch = Watch(retention: .seconds(10))
        for round in 0..<1000 as Range<Int64> {
            let start = Int64.hours(round)
            watch.trust("\(round)", afterHeartbeats: 3, every: .milliseconds(100), from: start)
            #expect(watch.advance(to: start + .seconds(30)).count == 2)
        }
        #expect(watch.detector.nodeCount == 0)
        #expect(watch.detector.inspector.statuses(from: 0, limit: 10, at: Instant(nanoseconds: 0)).page.isEmpty)
    }
}

@Suite struct `Nodes beyond the capacity` {
    @Test func `are refused and do not affect known nodes`() throws {
        var watch = Watch(capacity: 2)
        watch.trust("a")
        watch.trust("b")
        let known = ["a", "b"].map { watch.status($0) }
        for number in 0..<100 {
            #expect(watch.receive("c\(number)", 0, announcing: .seconds(1), at: .seconds(10)).isEmpty)
            #expect(watch.outcome == .tooManyNodes)
        }
        #expect(watch.detector.heartbeatCounts[.tooManyNodes] == 100)
        #expect(["a", "b"].map { watch.status($0) } == known)
        #expect(watch.receive("a", 100, at: .seconds(10)).isEmpty)
        #expect(watch.outcome == .fresh)
        let deadline = try #require(watch.deadline("b"))
        #expect(watch.advance(to: deadline) == [.change("b", .trusted, .suspected, at: deadline)])
    }
    @Test func `take the places of nodes that left, and then of those that were suspected first`() {
        var watch = Watch(capacity: 4)
        for (number, name) in ["silent", "later", "gone", "alive"].enumerated() {
            watch.trust(name, from: .seconds(Int64(number)))
        }
        watch.receive("gone", 100, isLeaving: true, at: .seconds(30))
        watch.advance(to: .seconds(50))
        watch.receive("alive", 1000, at: .seconds(50))
        watch.advance(to: .seconds(100))
        watch.receive("alive", 1001, at: .seconds(100))
        let forgotten = ["x", "y", "z"].map { name in
            watch.receive(name, 0, announcing: .seconds(1), at: .seconds(100)).compactMap { event in
                if case .change(let name, _, _, .forgotten, _) = event { name } else { nil }
            }
        }
        #expect(forgotten == [["gone"], ["silent"], ["later"]])
        watch.receive("w", 0, announcing: .seconds(1), at: .seconds(102))
        #expect(watch.outcome == .tooManyNodes && watch.verdict("alive") == .trusted)
    }
    @Test func `take the places of nodes that were heard once only when those are suspected`() {
        var watch = Watch(capacity: 10)
        for number in 0..<10 { watch.receive("slow \(number)", 0, at: .seconds(0)) }
        let outcomes = [299, 700].map { (seconds: Int64) -> HeartbeatOutcome? in
            watch.advance(to: .seconds(seconds))
            watch.receive("node", 0, announcing: .seconds(1), at: .seconds(seconds))
            return watch.outcome
        }
        #expect(outcomes == [.tooManyNodes, .fresh])
    }
    @Test func `all find a place at once, if as many nodes have left`() {
        var watch = Watch(capacity: 3000)
        for number in 0..<3000 { watch.receive("old \(number)", 0, isLeaving: false, at: 0) }
        for number in 0..<3000 { watch.receive("old \(number)", 1, isLeaving: true, at: 1) }
        for number in 0..<3001 { watch.receive("new \(number)", 0, announcing: .seconds(1), at: .seconds(3)) }
        #expect(watch.detector.heartbeatCounts[.tooManyNodes] == 1)
    }
    @Test func `have their reason in the event`() {
        var watch = Watch(capacity: 1)
        watch.trust("a")
        watch.advance(to: .seconds(90))
        watch.receive("b", 0, announcing: .seconds(1), at: .seconds(90))
        #expect(watch.evidence?.cause == .displaced)
    }
    @Test func `cannot be announced either`() throws {
        var watch = Watch(capacity: 1)
        watch.trust("a")
        let (now, stranger) = (Instant(nanoseconds: 0), try NodeIdentity(group: "lab", name: "b"))
        var events: [Event] = []
        let isIn = watch.detector.announce(stranger, key: .named("b"), at: now, into: &events)
        #expect(!isIn)
        #expect(watch.detector.nodeCount == 1)
        let known = try NodeIdentity(group: "lab", name: "a")
        let isKnown = watch.detector.announce(known, key: .named("a"), at: now, into: &events)
        #expect(isKnown)
        #expect(events.isEmpty)
    }
}
