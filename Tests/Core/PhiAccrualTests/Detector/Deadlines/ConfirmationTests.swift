import PhiAccrual
import PhiBinaryCoding
import PhiTestSupport
import Testing

struct `A suspicion that two peers must confirm` {
    private var watch: Watch
    private let deadline, timeout: Int64
    private var unused: [Event] = []

    init() throws {
        watch = Watch.trusting("a", levels: [.suspect(), try Level(name: "evict", policy: .phi(12))])
        deadline = try #require(watch.deadline("a"))
        timeout = deadline - watch.lastArrival
        var rules = RuleTable()
        rules.all.confirmations = 2
        watch.detector.apply(.rules(rules, at: Instant(nanoseconds: watch.lastArrival)), into: &unused)
    }

    @discardableResult
    private mutating func answer(_ peer: String, silence: Int64, sequence: UInt32 = 99, at now: Int64) -> [Emitted] {
        let answer = PeerAnswer(
            peer: .named(peer), node: .named("a"), incarnation: 1, sequence: sequence, silence: silence)
        watch.detector.apply(.peerAnswer(answer, at: Instant(nanoseconds: now)), into: &unused)
        return watch.advance(to: now)
    }

    @Test mutating func `comes with the second peer that was silent for the timeout`() throws {
        #expect(watch.advance(to: deadline).isEmpty)
        #expect(answer("b", silence: timeout + 9, at: deadline + 1).isEmpty)
        #expect(answer("b", silence: timeout + 9, at: deadline + 2).isEmpty)
        #expect(answer("later", silence: timeout - 1, at: deadline + 3).isEmpty)
        #expect(answer("behind", silence: timeout + 9, sequence: 98, at: deadline + 4).isEmpty)
        #expect(
            answer("c", silence: timeout + 9, at: deadline + 5) == [
                .change("a", .trusted, .suspected, at: deadline + 5)
            ])
        let peers = try #require(watch.evidence?.peers)
        #expect((peers.answered, peers.later, peers.agreed, peers.delay) == (3, 1, 2, 5))
    }

    @Test mutating func `comes one timeout later without them, and the next level an interval after that`() {
        #expect(watch.advance(to: deadline + timeout - 1).isEmpty)
        #expect(
            watch.advance(to: deadline + timeout).first == .change("a", .trusted, .suspected, at: deadline + timeout))
        #expect(watch.evidence?.peers?.agreed == 0)
        #expect(
            watch.advance(to: .hours(1)) == [
                .change("a", level: 1, .trusted, .suspected, at: deadline + timeout + .milliseconds(100))
            ])
    }

    @Test mutating func `does not come if the node is heard meanwhile, and its answers count no more`() throws {
        answer("b", silence: .hours(1), at: deadline + 1)
        #expect(watch.receive("a", 100, at: deadline + 2).isEmpty)
        #expect(answer("c", silence: .hours(1), sequence: 100, at: try #require(watch.deadline("a")) + 1).isEmpty)
    }

    @Test mutating func `waits longer by a pause of the detector`() {
        watch.advance(to: deadline)
        watch.detector.ignoreSilence(
            from: Instant(nanoseconds: deadline + 1), to: Instant(nanoseconds: deadline + 1 + .seconds(9)))
        #expect(
            watch.advance(to: .hours(1)).first
                == .change("a", .trusted, .suspected, at: deadline + timeout + .seconds(9)))
    }

    @Test mutating func `goes on from a checkpoint`() throws {
        answer("b", silence: timeout, at: deadline + 1)
        var writer = BinaryWriter()
        watch.detector.write(to: &writer)
        var reader = BinaryReader(writer.bytes[...])
        watch.detector = try Detector(model: .normal(), from: &reader)
        #expect(
            answer("c", silence: timeout, at: deadline + 5) == [.change("a", .trusted, .suspected, at: deadline + 5)])
    }
}
