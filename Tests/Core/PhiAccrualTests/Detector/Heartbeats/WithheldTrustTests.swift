import PhiAccrual
import PhiTestSupport
import Testing

/// The node sends a heartbeat every second, and its timeout is about 3 s.
@Suite struct `A suspected node that is heard again` {
    private static let others = (1..<12).map(String.init)
    private static let rules = [
        RecoveryRule(minConsecutive: 1000), RecoveryRule(flaps: 1, quietPeriod: .seconds(1000)),
    ]

    /// The node `0` has been silent for 10 s.
    private func suspecting(
        _ rule: RecoveryRule = rules[0], onClose: TimeoutBound = .time(.seconds(1)), hold: HoldRule? = nil
    ) -> ConnectedNodes {
        var nodes = ConnectedNodes(["0"] + Self.others, floor: 0.4, onClose: onClose, recovery: rule, hold: hold)
        nodes.live(seconds: 10, Self.others)
        #expect(nodes.watch.verdict("0") == .suspected)
        return nodes
    }

    /// The node `0` has been heard for a minute since, so its model has forgotten that silence.
    private func hearing(
        _ rule: RecoveryRule = rules[0], onClose: TimeoutBound = .time(.seconds(1)), hold: HoldRule? = nil
    ) -> ConnectedNodes {
        var nodes = suspecting(rule, onClose: onClose, hold: hold)
        nodes.live(seconds: 60, ["0"] + Self.others)
        return nodes
    }

    private func notices(_ nodes: ConnectedNodes) -> [Notice] {
        nodes.watch.events.compactMap { if case .notice(let notice) = $0 { notice } else { nil } }
    }

    @Test(arguments: rules) func `gets a notice that holds for a minute beyond its timeout`(rule: RecoveryRule) throws {
        var nodes = suspecting(rule)
        #expect(nodes.receive("0", at: nodes.now) == [.notice(.heardAgain, at: nodes.now)])
        let timeout = try #require(nodes.watch.status("0")?.levels[0].timeout)
        #expect(notices(nodes).first?.validity == .seconds(60) + timeout)
    }

    @Test func `gets none if it is trusted at once`() {
        var nodes = suspecting(RecoveryRule())
        #expect(nodes.receive("0", at: nodes.now) == [.change("0", .suspected, .trusted, at: nodes.now)])
    }

    @Test func `gets none for a goodbye, or for a heartbeat that has waited too long`() {
        var nodes = suspecting()
        #expect(nodes.watch.receive("0", 21, isLeaving: true, at: nodes.now).count == 1)
        var watch = Watch(recovery: Self.rules[0])
        watch.announce("a", at: 0)
        for number in 0..<20 as Range<Int64> {
            watch.receive("a", UInt32(number), sent: .seconds(number), announcing: .seconds(1), at: .seconds(number))
        }
        watch.advance(to: .seconds(100))
        #expect(watch.receive("a", 20, sent: .seconds(20), announcing: .seconds(1), at: .seconds(100)).isEmpty)
    }

    @Test func `gets none if it is a job`() {
        var watch = Watch(recovery: Self.rules[0])
        watch.announce("job", at: 0)
        var events: [Event] = []
        for (hour, report) in [JobPing.Report.succeeded, .failed, .succeeded, .succeeded].enumerated() {
            let now = Instant(nanoseconds: .hours(Int64(hour)))
            watch.detector.receive(JobPing(report, of: .named("job")), at: now, into: &events)
        }
        #expect(watch.verdict("job") == .suspected)
        #expect(!events.emitted.contains { if case .notice(.heardAgain, _) = $0 { true } else { false } })
    }

    @Test(arguments: rules) func `gets it again twice a minute`(rule: RecoveryRule) {
        var nodes = hearing(rule)
        let emitted = nodes.live(seconds: 300, ["0"] + Self.others)
        let instants = emitted.compactMap { if case .notice(.heardAgain, let at) = $0 { at } else { nil } }
        #expect(instants.count == emitted.count && (9...10).contains(instants.count))
        #expect(zip(instants, instants.dropFirst()).allSatisfy { (.seconds(30) ... .seconds(31)).contains($1 - $0) })
    }

    @Test func `gets it again at once if its timeout outgrows the notice`() {
        var configuration = Detector.Configuration(levels: Level.standard, model: .adaptive())
        configuration.rules.all.recovery = Self.rules[0]
        var watch = Watch()
        watch.detector = Detector(configuration)
        watch.trust("a", afterHeartbeats: 20, every: .seconds(1))
        watch.advance(to: .seconds(40))
        #expect(watch.receive("a", 20, announcing: .seconds(1), at: .seconds(40)).count == 1)
        #expect(watch.receive("a", 21, announcing: .seconds(1), at: .seconds(41)).isEmpty)
        let emitted = watch.receive("a", 22, announcing: .seconds(600), at: .seconds(42))
        #expect(emitted == [.notice(.heardAgain, at: .seconds(42))])
    }

    @Test(arguments: rules) func `is silent again at its deadline, and once`(rule: RecoveryRule) throws {
        var nodes = hearing(rule)
        let last = nodes.now
        let deadline = try #require(nodes.watch.deadline("0"))
        nodes.live(seconds: 2, Self.others)
        #expect(nodes.watch.advance(to: deadline - 1).isEmpty)
        #expect(nodes.watch.advance(to: deadline) == [.notice(.silentAgain, at: deadline)])
        #expect(notices(nodes).first?.silence == deadline - last)
        nodes.live(seconds: 1, [])
        #expect(nodes.live(seconds: 100, Self.others).isEmpty)
        #expect(nodes.receive("0", at: nodes.now) == [.notice(.heardAgain, at: nodes.now)])
    }

    @Test func `is suspected without that notice once it has been trusted`() throws {
        var nodes = hearing(RecoveryRule(minConsecutive: 3))
        let deadline = try #require(nodes.watch.deadline("0"))
        #expect(nodes.live(seconds: 10, Self.others) == [.change("0", .trusted, .suspected, at: deadline)])
    }

    @Test func `is silent again when the grace of its closed connection ends`() {
        var nodes = hearing()
        let end = nodes.now + .seconds(1)
        #expect(nodes.close("0", at: nodes.now).isEmpty)
        #expect(nodes.watch.advance(to: end) == [.notice(.silentAgain, at: end), .notice(.connectionClosed, at: end)])
        #expect(notices(nodes).last?.grace == 0)
    }

    @Test func `stays heard if it connects again within the grace`() {
        var nodes = hearing(onClose: .intervals(2))
        #expect(nodes.close("0", at: nodes.now).isEmpty)
        let emitted = nodes.live(seconds: 10, ["0"] + Self.others)
        #expect(emitted.allSatisfy { if case .notice(.heardAgain, _) = $0 { true } else { false } })
    }

    @Test(arguments: [false, true]) func `keeps its timeout after a closing that is not accepted`(isOff: Bool) throws {
        var nodes = hearing(onClose: isOff ? .never : .time(.seconds(1)))
        let deadline = try #require(nodes.watch.deadline("0"))
        nodes.close("0", at: nodes.now, isReliable: isOff)
        let evidence: [Emitted] = isOff ? [] : [.notice(.connectionClosed, at: deadline)]
        #expect(nodes.live(seconds: 10, Self.others) == [.notice(.silentAgain, at: deadline)] + evidence)
    }

    @Test func `is silent again at each reported failure that follows a heartbeat`() {
        var nodes = ConnectedNodes(["0"], recovery: Self.rules[0])
        var report = Heartbeat(key: .named("0"), incarnation: 1, sequence: 500)
        report.report = .failed
        #expect(nodes.watch.receive(report, at: nodes.now) == [.change("0", .trusted, .suspected, at: nodes.now)])
        for _ in 0..<2 {
            #expect(nodes.live(seconds: 1, ["0"]) == [.notice(.heardAgain, at: nodes.now)])
            #expect(
                nodes.watch.receive(report, at: nodes.now)
                    == [.notice(.silentAgain, at: nodes.now), .notice(.failureReported, at: nodes.now)])
            #expect(nodes.watch.receive(report, at: nodes.now).isEmpty)
        }
    }

    @Test func `is not silent again while the detector hears nothing`() throws {
        var nodes = hearing()
        let deadline = try #require(nodes.watch.deadline("0")) + .seconds(20)
        nodes.apply(
            .ignoredSilence(from: Instant(nanoseconds: nodes.now), to: Instant(nanoseconds: nodes.now + .seconds(20))))
        #expect(nodes.watch.advance(to: deadline - 1).isEmpty)
        #expect(nodes.watch.advance(to: deadline).contains(.notice(.silentAgain, at: deadline)))
    }

    @Test func `is not silent again while its heartbeat may wait in a queue`() {
        var nodes = hearing()
        let now = Instant(nanoseconds: nodes.now)
        nodes.apply(.queued(QueuedHeartbeats(of: [.named("0")], since: now, until: now + .seconds(8)), at: now))
        #expect(nodes.live(seconds: 10, Self.others) == [.notice(.silentAgain, at: now.nanoseconds + .seconds(8))])
    }

    @Test func `is silent again only after its pause`() {
        var nodes = hearing()
        let end = Instant(nanoseconds: nodes.now + .seconds(100))
        nodes.apply(
            .pause(.named("0"), until: end, reason: "", endsWhenHeard: false, at: Instant(nanoseconds: nodes.now)))
        #expect(nodes.live(seconds: 100, Self.others).isEmpty)
        #expect(nodes.live(seconds: 10, Self.others).contains { $0.isSilentAgain })
    }

    @Test(arguments: [false, true]) func `waits for the hold of a mass silence`(returns: Bool) {
        var nodes = hearing(hold: HoldRule())
        #expect(!nodes.live(seconds: 15, []).contains { $0.isSilentAgain })
        let emitted = nodes.live(seconds: 15, (returns ? ["0"] : []) + Self.others)
        #expect(emitted.contains { $0.isSilentAgain } == !returns)
    }

    @Test func `waits for no hold if it is silent alone`() throws {
        var nodes = hearing(hold: HoldRule())
        let deadline = try #require(nodes.watch.deadline("0"))
        #expect(nodes.live(seconds: 10, Self.others) == [.notice(.silentAgain, at: deadline)])
    }

    @Test(arguments: [false, true]) func `is followed through a restart of the detector`(returns: Bool) throws {
        let before = hearing()
        let now = Instant(nanoseconds: before.now)
        let node = try #require(before.watch.detector.inspector.persistedNode(of: .named("0"), at: now))
        var watch = Watch(model: .init(window: 50, floor: 0.4), recovery: Self.rules[0])
        var events: [Event] = []
        watch.detector.restore(
            node.identity, key: node.key, bytes: node.bytes, verdicts: [.suspected], incarnation: 1,
            soonest: now + .seconds(5), latest: now + .seconds(60), at: now, into: &events)
        let back = before.now + .seconds(5)
        #expect(watch.advance(to: back).isEmpty)
        if returns {
            #expect(watch.receive("0", 90, announcing: .seconds(1), at: back) == [.notice(.heardAgain, at: back)])
        } else {
            #expect(watch.advance(to: back + .seconds(5)).map(\.isSilentAgain) == [true])
        }
    }

    /// A fixed timeout learns nothing from the verdicts, so both detectors have the same deadlines.
    @Test(arguments: 0..<20 as Range<UInt64>) func `is down exactly while it would be suspected without the rule`(
        seed: UInt64
    ) {
        var random = SplitMix64(seed: seed)
        let levels = [Level.suspect(Policy(.timeout(.time(.seconds(3)))))]
        var both: [Watch] = [RecoveryRule(), RecoveryRule(minConsecutive: 8, flaps: 3, quietPeriod: .seconds(40))].map {
            rule in
            var configuration = Detector.Configuration(levels: levels, model: .adaptive())
            configuration.rules.all.recovery = rule
            var watch = Watch()
            watch.detector = Detector(configuration)
            watch.trust("a", afterHeartbeats: 20, every: .seconds(1))
            return watch
        }
        var changes: [[Int64]] = [[], []]
        var isDown = [false, false]
        var now = Int64.seconds(19)
        for number in 20..<1000 as Range<UInt32> {
            now += random.chance(0.9) ? .seconds(1) : .random(in: .seconds(1) ... .seconds(6), using: &random)
            for index in both.indices {
                var emitted = both[index].advanceIdeally(before: now)
                emitted += both[index].receive("a", number, announcing: .seconds(1), at: now)
                for (saysDown, at) in emitted.compactMap(\.saysDown) where saysDown != isDown[index] {
                    isDown[index] = saysDown
                    changes[index].append(at)
                }
            }
        }
        #expect(changes[0].count > 50)
        #expect(changes[0] == changes[1])
    }
}

extension Emitted {
    fileprivate var isSilentAgain: Bool { if case .notice(.silentAgain, _) = self { true } else { false } }

    fileprivate var saysDown: (Bool, at: Int64)? {
        switch self {
        case .change(_, _, _, let verdict, let at): (verdict == .suspected, at)
        case .notice(.heardAgain, let at): (false, at)
        case .notice(.silentAgain, let at): (true, at)
        default: nil
        }
    }
}
