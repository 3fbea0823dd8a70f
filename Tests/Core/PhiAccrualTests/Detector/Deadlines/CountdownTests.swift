import PhiAccrual
import PhiTestSupport
import Testing

extension Watch {
    /// One level with a timeout of twelve seconds, to the millisecond, for regular nodes with this interval in seconds.
    fileprivate static func patient(every interval: Double = 1, hold: HoldRule? = nil) -> Watch {
        // φ is 8 at 5.612 standard deviations.
        var model = NormalModel.Parameters(window: 5)
        model.floor = (12 - interval) / interval / 5.612_001_244
        return Watch(levels: [.suspect(.phi(8))], model: model, hold: hold, joinWithin: .seconds(60))
    }

    fileprivate mutating func apply(_ input: DetectorInput) -> [Emitted] {
        var events: [Event] = []
        detector.apply(input, into: &events)
        return events.emitted
    }
    fileprivate mutating func expect(_ name: String, until: Int64, at now: Int64) throws {
        let node = try NodeIdentity(group: "lab", name: name)
        _ = apply(.expectation(node, .named(name), until: Instant(nanoseconds: until), at: Instant(nanoseconds: now)))
    }
    fileprivate mutating func pause(_ name: String, from now: Int64, until: Int64, endsWhenHeard: Bool = false) {
        advance(to: now)
        _ = apply(
            .pause(
                .named(name), until: Instant(nanoseconds: until), reason: "", endsWhenHeard: endsWhenHeard,
                at: Instant(nanoseconds: now)))
    }

    /// Stops the detector, and starts another from its persisted nodes. Nodes get five seconds to reconnect.
    fileprivate mutating func restart(at stop: Int64, for downtime: Int64 = .seconds(1), expects: Bool = false) {
        advance(to: stop)
        let (before, now) = (detector, Instant(nanoseconds: stop + downtime))
        detector = Detector(before.configuration)
        var events: [Event] = []
        for node in before.inspector.persistedNodes(from: 0, limit: .max, at: Instant(nanoseconds: stop)).page {
            let verdicts = before.status(of: node.key, at: now)?.levels.map { $0.verdict == .new ? nil : $0.verdict }
            detector.restore(
                node.identity, key: node.key, bytes: node.bytes, verdicts: verdicts ?? [], incarnation: 1,
                lastHeard: node.lastArrival, persistedArrival: node.lastArrival, isExpected: expects,
                soonest: now + .seconds(5), latest: now + .seconds(60), at: now, into: &events)
        }
    }

    /// When the node is suspected if it stays silent.
    fileprivate func suspicion(of name: String) -> Int64? {
        var copy = self
        for case .change(name, 0, _, .suspected, let at) in copy.advanceIdeally(before: .days(10)) {
            return (at + .microseconds(500)) / .milliseconds(1) * .milliseconds(1)
        }
        return nil
    }
}

@Suite struct `A node that said goodbye` {
    private var watch: Watch
    private let goodbye = Int64.seconds(20)

    init() {
        watch = Watch.patient()
        watch.trust("a", afterHeartbeats: 20, every: .seconds(1))
    }

    @Test mutating func `is gone for good unless it is expected`() throws {
        watch.receive("a", 20, isLeaving: true, at: goodbye)
        #expect(watch.suspicion(of: "a") == nil)
        try watch.expect("a", until: .hours(2), at: .hours(1))
        #expect(watch.suspicion(of: "a") == .hours(2))
    }

    @Test mutating func `is suspected if it is expected and not back in time, until it is no longer expected`() throws {
        try watch.expect("a", until: .hours(1), at: goodbye)
        watch.receive("a", 20, isLeaving: true, at: goodbye)
        let due = goodbye + .seconds(60)
        #expect(watch.status("a")?.levels[0].deadline?.nanoseconds == due)
        #expect(watch.advance(to: due) == [.change("a", .left, .suspected, at: due)])
        #expect(watch.evidence?.cause == .notBack)
        watch.restart(at: due, expects: true)
        #expect(watch.verdict("a") == .suspected)
        let emitted = watch.apply(.noExpectation(.named("a"), at: Instant(nanoseconds: .hours(1))))
        #expect(emitted == [.change("a", .suspected, .left, at: .hours(1))])
        #expect(watch.suspicion(of: "a") == nil)
    }

    @Test(arguments: [true, false])
    mutating func `keeps its deadline over a restart, if the next run expects it`(expects: Bool) throws {
        try watch.expect("a", until: .hours(1), at: goodbye)
        watch.receive("a", 20, isLeaving: true, at: goodbye)
        watch.restart(at: goodbye + .seconds(50), expects: expects)
        #expect(watch.suspicion(of: "a") == (expects ? goodbye + .seconds(66) : nil))
    }

    @Test mutating func `is missed after the absence that it announced, and only after that goodbye`() {
        watch.receive("a", 20, isLeaving: true, at: goodbye)
        _ = watch.apply(.absence(.named("a"), for: .seconds(600), at: Instant(nanoseconds: goodbye)))
        #expect(watch.suspicion(of: "a") == goodbye + .seconds(600))
        watch.restart(at: goodbye + .seconds(50))
        #expect(watch.suspicion(of: "a") == goodbye + .seconds(606))
        watch.restart(at: .seconds(700))
        #expect(watch.verdict("a") == .suspected)
        watch.receive("a", 21, at: .seconds(710))
        watch.receive("a", 22, isLeaving: true, at: .seconds(711))
        #expect(watch.suspicion(of: "a") == nil)
    }

    @Test mutating func `is back with a heartbeat that has the number of its goodbye`() {
        watch.receive("a", 20, isLeaving: true, at: goodbye)
        #expect(watch.receive("a", 20, isLeaving: true, at: goodbye + 1).isEmpty)
        #expect(watch.receive("a", 20, at: goodbye + 2) == [.change("a", .left, .trusted, at: goodbye + 2)])
    }
}

@Suite struct `A restart of the detector` {
    @Test(arguments: [1, 2, 5])
    func `excuses only its downtime and the time to reconnect`(restarts: Int64) throws {
        var watch = Watch.patient()
        watch.trust("a", afterHeartbeats: 20, every: .seconds(1))
        let last = watch.lastArrival
        // Each run observes two seconds.
        for run in 0..<restarts { watch.restart(at: last + .seconds(2 + 8 * run)) }
        #expect(watch.suspicion(of: "a") == last + .seconds(12 + 6 * restarts))
    }

    @Test func `loses no silence if it comes before the nodes have reconnected`() throws {
        var watch = Watch.patient()
        watch.trust("a", afterHeartbeats: 20, every: .seconds(1))
        let last = watch.lastArrival
        for stop in [10, 12, 14] as [Int64] { watch.restart(at: last + .seconds(stop)) }
        #expect(watch.suspicion(of: "a") == last + .seconds(15 + 5 + 2))
    }

    @Test func `excuses a heartbeat that was due while it was down, once`() throws {
        var watch = Watch.patient(every: 10)
        watch.trust("a", afterHeartbeats: 20, every: .seconds(10))
        let last = watch.lastArrival
        var early = watch
        early.restart(at: last + .seconds(1))
        #expect(early.suspicion(of: "a") == last + .seconds(12 + 6))
        watch.restart(at: last + .seconds(8))
        #expect(watch.suspicion(of: "a") == last + .seconds(14 + 12))
        watch.restart(at: last + .seconds(22))
        #expect(watch.suspicion(of: "a") == last + .seconds(14 + 12 + 6))
    }

    @Test func `excuses a heartbeat that was late, and not missing yet`() {
        var watch = Watch.patient(every: 10)
        watch.trust("a", afterHeartbeats: 20, every: .seconds(10))
        let stop = watch.lastArrival + .milliseconds(11_500)
        watch.restart(at: stop)
        #expect(watch.suspicion(of: "a") == stop + .seconds(6 + 12))
    }

    @Test(arguments: [8, 20] as [Int64])
    func `and a new policy keep the observed silence`(silence: Int64) throws {
        var watch = Watch.patient()
        watch.trust("a", afterHeartbeats: 20, every: .seconds(1))
        let stop = watch.lastArrival + .seconds(silence)
        watch.restart(at: stop)
        var policies = watch.detector.policies
        policies.set(.phi(8.000_001), level: 0, from: Origin(.tune))
        #expect(watch.apply(.policies(policies, at: Instant(nanoseconds: stop + .seconds(2)))).isEmpty)
        guard silence < 12 else { return #expect(watch.verdict("a") == .suspected) }
        #expect(watch.suspicion(of: "a") == stop + .seconds(6 + 4))
        watch.advance(to: .hours(1))
        #expect(try #require(watch.evidence).silence / .seconds(1) == 18)
    }

    @Test func `does not begin a hold anew`() throws {
        var watch = Watch.patient(hold: HoldRule())
        let names = ["a", "b", "c", "d"]
        for name in names { watch.announce(name, at: 0) }
        for second in 0..<20 as Range<UInt32> {
            for name in names { watch.receive(name, second, announcing: .seconds(1), at: .seconds(Int64(second))) }
        }
        let due = try #require(watch.suspicion(of: "a"))
        #expect(due == .seconds(19 + 12 + 30))
        watch.restart(at: .seconds(40))
        watch.restart(at: .seconds(55))
        #expect(watch.suspicion(of: "a") == due + .seconds(12))
    }

    @Test func `does not give a node that was never heard its time anew`() throws {
        var watch = Watch.patient()
        try watch.expect("a", until: .seconds(60), at: 0)
        watch.restart(at: .seconds(50), expects: true)
        #expect(watch.suspicion(of: "a") == .seconds(66))
        watch.restart(at: .seconds(60))
        #expect(watch.status("a") == nil)
    }

    @Test func `keeps old heartbeats from reviving a node, also if it comes twice`() throws {
        var watch = Watch.patient()
        watch.announce("a", at: 0)
        func send(from start: Int64) {
            for second in 0..<20 as Range<Int64> {
                watch.receive(
                    "a", UInt32(second), sent: .seconds(second), announcing: .seconds(1), at: start + .seconds(second))
            }
        }
        send(from: 0)
        for stop in [40, 50] as [Int64] { watch.restart(at: .seconds(stop)) }
        send(from: .seconds(60))
        #expect(watch.verdict("a") == .suspected)
    }
}

@Suite struct `Pauses of a silent node` {
    private var watch: Watch
    private let last = Int64.seconds(19)

    init() {
        watch = Watch.patient()
        watch.trust("a", afterHeartbeats: 20, every: .seconds(1))
    }

    @Test mutating func `renew its timeout once, and then only stop its clock`() {
        // Each pause begins two seconds before the deadline.
        watch.pause("a", from: last + .seconds(10), until: last + .seconds(15))
        #expect(watch.suspicion(of: "a") == last + .seconds(27))
        watch.pause("a", from: last + .seconds(25), until: last + .seconds(30))
        #expect(watch.suspicion(of: "a") == last + .seconds(32))
    }

    @Test mutating func `do not end because its prober is restarted`() {
        watch.pause("a", from: last, until: .days(1), endsWhenHeard: true)
        watch.receive("a", 20, isLeaving: true, at: last + 1)
        for second in 24...30 as ClosedRange<UInt32> { watch.receive("a", second, at: .seconds(Int64(second))) }
        #expect(watch.status("a")?.pause != nil)
    }

    @Test(arguments: [(20, 1), (4, 4)] as [(Int64, UInt32)])
    mutating func `end when it is heard again, without a new incarnation`(gap: Int64, step: UInt32) {
        watch.pause("a", from: last, until: .days(1), endsWhenHeard: true)
        // Neither heartbeats before the absence nor late ones end it.
        for number in 1...5 as ClosedRange<UInt32> {
            watch.receive("a", 19 + number, at: last + .seconds(4 * Int64(number)))
        }
        let back = watch.lastArrival + .seconds(gap)
        #expect(watch.receive("a", 24 + step, at: back).isEmpty)
        #expect(watch.receive("a", 25 + step, at: back + .seconds(1)).isEmpty)
        #expect(watch.receive("a", 26 + step, at: back + .seconds(2)) == [.notice(.resumed, at: back + .seconds(2))])
    }
}

@Suite struct `Heartbeats that were refused` {
    @Test func `are named by the suspicion, and delay nothing`() throws {
        var watch = Watch.patient()
        watch.trust("a", afterHeartbeats: 20, every: .seconds(1))
        func refuse(_ count: UInt32, at now: Int64) {
            let refused = DiscardedHeartbeats(count: count, outcome: .keyNotValid)
            _ = watch.apply(.refusal(refused, of: .named("a"), at: Instant(nanoseconds: now)))
        }
        refuse(7, at: .seconds(19))
        watch.receive("a", 20, announcing: .seconds(1), at: .seconds(20))
        refuse(1, at: .seconds(21))
        refuse(2, at: .seconds(23))
        #expect(watch.suspicion(of: "a") == .seconds(32))
        watch.advance(to: .seconds(33))
        #expect(watch.evidence?.discarded == DiscardedHeartbeats(count: 3, outcome: .keyNotValid))
    }
}

@Suite struct `A copy of the newest heartbeat` {
    @Test(arguments: [false, true]) func `is no sign of another sender`(isRestarted: Bool) {
        var watch = Watch.patient()
        watch.announce("a", at: 0)
        watch.receive("a", 7, sent: 5, announcing: .seconds(1), at: 0)
        if isRestarted { watch.restart(at: 1) }
        watch.receive("a", 7, sent: 5, announcing: .seconds(1), at: .seconds(2))
        #expect(watch.outcome == .duplicate && watch.status("a")?.discardedSinceArrival == nil)
    }
}
