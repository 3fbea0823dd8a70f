import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `A node whose connection closed` {
    private func suspicion(_ name: String = "0", level: Int = 0, at instant: Int64) -> Emitted {
        .change(name, level: level, .trusted, .suspected, at: instant)
    }

    // MARK: The grace

    @Test func `is suspected two intervals after the closing, and not a nanosecond before`() {
        var nodes = ConnectedNodes(1)
        let due = nodes.now + .milliseconds(2300)
        nodes.close("0", at: nodes.now + .milliseconds(300))
        #expect(nodes.watch.deadline("0") == due)
        #expect(nodes.watch.advance(to: due - 1).isEmpty)
        #expect(nodes.watch.advance(to: due) == [suspicion(at: due)])
        #expect(nodes.watch.evidence?.cause == .connectionClosed)
        #expect(nodes.watch.evidence?.disconnected == .seconds(2))
    }
    @Test(
        arguments: [
            (.intervals(0.5), .seconds(1)), (.time(.milliseconds(10)), .milliseconds(10)),
            (.time(.seconds(3)), .seconds(3)),
            (.intervals(7), .seconds(7)),
        ] as [(TimeoutBound, Int64)])
    func `has as long as is stated, and at least a second under a multiple`(onClose: TimeoutBound, grace: Int64) {
        var nodes = ConnectedNodes(["0"], onClose: onClose)
        nodes.close("0", at: nodes.now)
        #expect(nodes.watch.deadline("0") == nodes.now + grace)
    }
    @Test func `keeps its timeout if closings have no consequences`() {
        var nodes = ConnectedNodes(["0"], onClose: .never)
        nodes.close("0", at: nodes.now)
        #expect(nodes.suspected.isEmpty)
        #expect(nodes.watch.advance(to: .hours(1)).count == 1)
        #expect(nodes.watch.evidence?.cause == .timeout)
    }
    @Test func `is suspected after its timeout if that ends first`() throws {
        var nodes = ConnectedNodes(1, floor: 0.1)
        let due = try #require(nodes.watch.deadline("0"))
        nodes.close("0", at: nodes.now + 1)
        #expect(nodes.watch.advance(to: .hours(1)) == [suspicion(at: due)])
        #expect(nodes.watch.evidence?.cause == .timeout)
        #expect(nodes.watch.evidence?.disconnected == due - nodes.now - 1)
    }
    @Test func `is trusted if it is heard again, and not if it only connects again`() {
        var nodes = ConnectedNodes(1)
        nodes.close("0", at: nodes.now)
        nodes.watch.announce("0", at: nodes.now + 1)
        #expect(nodes.suspected == ["0"])
        #expect(nodes.receive("0", at: nodes.now + .seconds(2)).isEmpty)
        #expect(nodes.suspected.isEmpty)
        // Later suspicions do not name a closing that is over.
        _ = nodes.watch.advance(to: .hours(1))
        #expect(nodes.watch.evidence.map { $0.disconnected == nil } == true)
    }
    @Test func `has the same time if the detector pauses meanwhile`() {
        var nodes = ConnectedNodes(1)
        nodes.close("0", at: nodes.now)
        let start = Instant(nanoseconds: nodes.now + .seconds(1))
        nodes.apply(.ignoredSilence(from: start, to: start + .seconds(5)))
        #expect(nodes.watch.deadline("0") == nodes.now + .seconds(7))
    }

    // MARK: What groups learn

    @Test func `has longer if it came back later before, which does not slow the others`() {
        var nodes = ConnectedNodes(["0", "1"], onClose: .time(.seconds(2)))
        for _ in 0..<3 {
            nodes.close("0", at: nodes.now)
            _ = nodes.receive("0", at: nodes.now + .seconds(4))
        }
        for (name, grace) in [("0", .seconds(6)), ("1", .seconds(2))] as [(String, Int64)] {
            nodes.close(name, at: nodes.now)
            #expect(nodes.watch.deadline(name) == nodes.now + grace)
            _ = nodes.receive(name, at: nodes.now)
        }
    }
    @Test func `has longer where two nodes of its group came back later`() {
        var nodes = ConnectedNodes(["0", "1", "2", "other"], groups: ["other": "other"], onClose: .time(.seconds(2)))
        for name in ["0", "2"] {
            nodes.close(name, at: nodes.now)
            _ = nodes.receive(name, at: nodes.now + .seconds(4))
        }
        for (name, grace) in [("1", .seconds(6)), ("other", .seconds(2))] as [(String, Int64)] {
            nodes.close(name, at: nodes.now)
            #expect(nodes.watch.deadline(name) == nodes.now + grace)
            _ = nodes.receive(name, at: nodes.now)
        }
        // Only the last 64 times count.
        for _ in 0..<64 {
            nodes.close("0", at: nodes.now)
            _ = nodes.receive("0", at: nodes.now + .milliseconds(100))
        }
        nodes.close("1", at: nodes.now)
        #expect(nodes.watch.deadline("1") == nodes.now + .seconds(2))
    }
    @Test func `teaches its group nothing if it was started anew`() {
        var nodes = ConnectedNodes(2)
        nodes.close("0", at: nodes.now)
        _ = nodes.receive("0", incarnation: 2, at: nodes.now + .seconds(4))
        nodes.close("1", at: nodes.now)
        #expect(nodes.watch.deadline("1") == nodes.now + .seconds(2))
    }
    @Test func `has what its group learned before a restart of the detector`() throws {
        var nodes = ConnectedNodes(1)
        nodes.close("0", at: nodes.now)
        _ = nodes.receive("0", at: nodes.now + .seconds(4))
        var later = ConnectedNodes(1)
        for group in nodes.watch.detector.persistedGroups {
            try later.watch.detector.restore(group: group.group, bytes: group.bytes)
        }
        later.close("0", at: later.now)
        #expect(later.watch.deadline("0") == later.now + .seconds(6))
    }

    // MARK: Without a known interval

    @Test func `is suspected after five seconds if its interval is unknown, in each of its lives`() {
        var nodes = ConnectedNodes([])
        nodes.watch.announce("new", at: 0)
        for life in 1...5 as ClosedRange<UInt32> {
            let start = Int64.seconds(100 * Int64(life))
            nodes.watch.receive("new", 0, incarnation: life, at: start)
            #expect(nodes.watch.verdict("new") == .learning)
            nodes.close("new", at: start + .seconds(20))
            let emitted = nodes.watch.advanceIdeally(before: start + .seconds(90))
            #expect(emitted == [.change("new", .learning, .suspected, at: start + .seconds(25))])
        }
    }
    @Test func `is not suspected if its interval is unknown, and it repeats its heartbeat on a new connection`() {
        var nodes = ConnectedNodes([])
        nodes.watch.announce("new", at: nodes.now)
        for _ in 0..<2 {
            nodes.watch.receive("new", 0, sent: 1, at: nodes.now)
            #expect(nodes.suspected.isEmpty)
            nodes.close("new", at: nodes.now)
            #expect(nodes.suspected == ["new"])
        }
    }
    @Test func `does not get its grace from the interval of its group`() throws {
        var configuration = Detector.Configuration(levels: [.suspect(.phi(8))], model: .adaptive())
        configuration.rules.all.onClose = .intervals(2)
        var (detector, events) = (Detector(configuration), [Event]())
        for name in ["old", "new"] {
            let identity = try NodeIdentity(group: "lab", name: name)
            detector.announce(identity, key: .named(name), at: Instant(nanoseconds: 0), into: &events)
        }
        for second in 0...100 as ClosedRange<Int64> {
            let heartbeat = Heartbeat(key: .named("old"), sequence: UInt32(second), announcedInterval: .seconds(1))
            detector.receive(heartbeat, at: Instant(nanoseconds: .seconds(second)), into: &events)
        }
        let now = Instant(nanoseconds: .seconds(101))
        detector.receive(Heartbeat(key: .named("new"), sequence: 0), at: now, into: &events)
        detector.close(ClosedConnection(nodes: [.named("new")]), at: now, into: &events)
        detector.advance(to: now + .seconds(60), into: &events)
        let suspicions = events.compactMap { event -> Instant? in
            guard case .transition(let change) = event, change.node.name == "new" else { return nil }
            return change.to == .suspected ? change.at : nil
        }
        #expect(suspicions == [now + .seconds(5)])
    }

    // MARK: No evidence

    @Test func `keeps its timeout if the connection ever carried a second node`() {
        var nodes = ConnectedNodes(9)
        nodes.close("0", "1", at: nodes.now, isShared: true)
        nodes.close("2", at: nodes.now, isShared: true)
        #expect(nodes.suspected.isEmpty)
    }
    @Test func `keeps its timeout if three connections of one address closed within a fifth of a second`() {
        func suspected(_ closings: (Int64, UInt64)...) -> Set<String> {
            var nodes = ConnectedNodes(9)
            for (number, (time, peer)) in closings.enumerated() {
                nodes.close("\(number)", at: nodes.now + .milliseconds(time), peer: peer)
            }
            return nodes.suspected
        }
        #expect(suspected((0, 7), (200, 7)) == ["0", "1"])
        #expect(suspected((0, 7), (100, 7), (200, 7)) == [])
        #expect(suspected((0, 7), (100, 8), (200, 7)) == ["0", "1", "2"])
        #expect(suspected((0, 7), (100, 7), (201, 7)) == ["0", "1", "2"])
        #expect(suspected((0, 7), (150, 7), (250, 7), (300, 7)) == ["0"])
    }
    @Test func `keeps its timeout if half of its group closed within a second, from three nodes on`() {
        func suspected(_ times: [Int64], of count: Int) -> Int {
            var nodes = ConnectedNodes(count)
            for (number, time) in times.enumerated() {
                nodes.close("\(number)", at: nodes.now + .milliseconds(time))
            }
            return nodes.suspected.count
        }
        #expect(suspected([0, 0], of: 2) == 2)
        #expect(suspected([0, 500, 999], of: 6) == 0, "the first one is covered as well")
        #expect(suspected([0, 500, 999], of: 7) == 3)
        #expect(suspected([0, 500, 1001], of: 6) == 3)
        #expect(suspected([0, 900, 1100, 1300], of: 6) == 1)
    }
    @Test func `keeps its timeout if half of all nodes closed within a second, whatever their groups`() {
        let names = (0..<8).map(String.init)
        for (count, expected) in [(3, 3), (4, 0)] {
            var nodes = ConnectedNodes(names, groups: Dictionary(uniqueKeysWithValues: names.map { ($0, "g\($0)") }))
            for name in names.prefix(count) { nodes.close(name, at: nodes.now) }
            #expect(nodes.suspected.count == expected)
        }
    }
    @Test func `is compared with the nodes that are connected, not with those that died before`() {
        var nodes = ConnectedNodes(9)
        nodes.live(seconds: 60, ["0", "1", "2", "3", "4"])  // the others are suspected by now
        for name in ["0", "1", "2"] { nodes.close(name, at: nodes.now) }
        #expect(nodes.suspected.isEmpty)
    }
    @Test func `counts once, however often it connects`() {
        var nodes = ConnectedNodes(6)
        for _ in 0..<5 {
            nodes.close("0", at: nodes.now)
            _ = nodes.receive("0", at: nodes.now + .milliseconds(900))
        }
        nodes.close("1", at: nodes.now)
        #expect(nodes.suspected == ["1"])
    }
    @Test func `keeps its timeout if the detector did not receive normally`() {
        var nodes = ConnectedNodes(1)
        nodes.close("0", at: nodes.now, isReliable: false)
        #expect(nodes.suspected.isEmpty)
        #expect(nodes.watch.status("0")?.disconnectedAt == Instant(nanoseconds: nodes.now))
    }
    @Test func `keeps its timeout if it is paused, before the closing or after it`() {
        for isPausedFirst in [true, false] {
            var nodes = ConnectedNodes(1)
            let (now, end) = (Instant(nanoseconds: nodes.now), Instant(nanoseconds: nodes.now + .seconds(9)))
            if !isPausedFirst { nodes.close("0", at: nodes.now) }
            nodes.apply(.pause(.named("0"), until: end, reason: "", at: now))
            if isPausedFirst { nodes.close("0", at: nodes.now) }
            #expect(nodes.suspected.isEmpty)
        }
    }
    @Test func `is not suspected if it left, or was only expected`() throws {
        var nodes = ConnectedNodes(1)
        nodes.watch.receive("0", 1000, isLeaving: true, at: nodes.now)
        let expected = try NodeIdentity(group: "lab", name: "expected")
        let now = Instant(nanoseconds: nodes.now)
        nodes.apply(.expectation(expected, .named("expected"), until: now + .seconds(60), at: now))
        nodes.close("0", at: nodes.now)
        nodes.close("expected", at: nodes.now)
        #expect(nodes.suspected.isEmpty)
    }
    @Test func `keeps the timeouts of its later levels if it was suspected before`() throws {
        let levels = [Level.suspect(.phi(0.5)), try Level(name: "evict", policy: .phi(1))]
        var nodes = ConnectedNodes(["0"], levels: levels)
        let (first, second) = (
            try #require(nodes.watch.deadline("0")), try #require(nodes.watch.deadline("0", level: 1))
        )
        #expect(nodes.watch.advance(to: first).count == 1)
        nodes.close("0", at: second - 1)
        #expect(nodes.watch.advance(to: .hours(1)) == [suspicion(level: 1, at: second)])
    }
    @Test func `keeps its timeout after a restart of the detector`() throws {
        var nodes = ConnectedNodes(1)
        nodes.close("0", at: nodes.now)
        let persisted = try #require(
            nodes.watch.detector.inspector.persistedNode(
                of: .named("0"), at: Instant(nanoseconds: nodes.watch.lastArrival)))
        var (later, events) = (ConnectedNodes([]), [Event]())
        let now = Instant(nanoseconds: later.now)
        later.watch.detector.restore(
            persisted.identity, key: persisted.key, bytes: persisted.bytes, verdicts: [.trusted], incarnation: 1,
            soonest: now, latest: now + .seconds(60), at: now, into: &events)
        #expect(later.suspected.isEmpty)
    }

    // MARK: Later levels

    @Test func `is suspected at later levels twice the grace after the closing, or after their timeouts`() throws {
        let levels = [Level.suspect(.phi(8)), try Level(name: "evict", policy: .phi(9))]
        for (floor, isShort) in [(0.1, true), (10, false)] {
            var nodes = ConnectedNodes(["0"], levels: levels, floor: floor)
            let timeout = try #require(nodes.watch.deadline("0", level: 1))
            nodes.close("0", at: nodes.now)
            #expect(nodes.watch.deadline("0", level: 1) == (isShort ? nodes.now + .seconds(4) : timeout))
            let last = nodes.watch.advance(to: .hours(1)).last
            #expect(last == suspicion(level: 1, at: isShort ? nodes.now + .seconds(4) : timeout))
            #expect(nodes.watch.evidence?.cause == .timeout)
        }
    }
    @Test func `is suspected at later levels soon, although it once came back after hours`() throws {
        let levels = [Level.suspect(.phi(8)), try Level(name: "evict", policy: .phi(9))]
        var nodes = ConnectedNodes(["0"], levels: levels, floor: 0.1)
        nodes.close("0", at: nodes.now)
        _ = nodes.watch.advance(to: nodes.now + .hours(3))
        _ = nodes.receive("0", at: nodes.now + .hours(3))
        nodes.live(seconds: 60, ["0"])
        nodes.close("0", at: nodes.now)
        #expect(nodes.watch.deadline("0", level: 1) == nodes.now + .seconds(4))
    }
    @Test func `is suspected at later levels after their maximum timeouts at the latest`() throws {
        let levels = [
            try Level(name: "suspect", policy: Policy(parsing: "phi=0.5,within=1500ms")),
            try Level(name: "evict", policy: Policy(parsing: "phi=0.6,within=3500ms")),
        ]
        var configuration = Detector.Configuration(levels: levels, model: .adaptive())
        configuration.rules.all.onClose = .intervals(2)
        var (detector, events) = (Detector(configuration), [Event]())
        for second in 0...500 as ClosedRange<Int64> {
            let heartbeat = Heartbeat(key: .named("a"), sequence: UInt32(second), announcedInterval: .seconds(1))
            detector.receive(heartbeat, at: Instant(nanoseconds: .seconds(second)), into: &events)
        }
        let now = Instant(nanoseconds: .seconds(500))
        #expect(try #require(detector.deadline(of: .named("a"), level: 1)) < now + .seconds(3))
        detector.close(ClosedConnection(nodes: [.named("a")]), at: now, into: &events)
        #expect(detector.deadline(of: .named("a"), level: 1) == now + .milliseconds(3500))
    }

    // MARK: Holds

    @Test func `is not suspected while a hold covers it`() {
        var nodes = ConnectedNodes(10, hold: HoldRule(), floor: 0.1)
        let start = nodes.now
        #expect(nodes.watch.advanceIdeally(before: start + .seconds(3)).count == 1, "a hold begins")
        nodes.close("0", at: start + .seconds(3))
        #expect(nodes.watch.advanceIdeally(before: start + .seconds(20)).isEmpty)
        let emitted = nodes.watch.advanceIdeally(before: start + .seconds(60))
        let ends = emitted.compactMap { if case .hold(.expired, _, let end) = $0 { end } else { nil } }
        let suspicions = emitted.compactMap { if case .change(_, _, _, .suspected, let at) = $0 { at } else { nil } }
        #expect(suspicions.count == 10 && ends.count == 1 && suspicions.allSatisfy { $0 >= ends[0] })
    }
    @Test(arguments: [true, false])
    func `is no evidence of mass silence, because the closing explains its silence`(isClosed: Bool) {
        let names = ["0", "1", "2", "frozen"]
        var nodes = ConnectedNodes(names, onClose: .time(.seconds(100)), hold: HoldRule())
        // After the last heartbeat of the frozen node the others die, one after the other.
        for count in [3, 2, 1] {
            nodes.live(seconds: 2, Array(names.prefix(count)))
            if isClosed { nodes.close(names[count - 1], at: nodes.now) }
        }
        let emitted = nodes.watch.advanceIdeally(before: nodes.now + .seconds(52))
        let isHeld = emitted.contains { if case .hold(.begins, _, _) = $0 { true } else { false } }
        #expect(isHeld == !isClosed)
        #expect(emitted.count == 1)
    }

    // MARK: After the suspicion

    @Test func `is trusted again by the same rules as after a timeout`() {
        let rule = RecoveryRule(minConsecutive: 2, flaps: 2, within: .hours(1), quietPeriod: .seconds(30))
        var nodes = ConnectedNodes(["0"], recovery: rule)
        nodes.close("0", at: nodes.now)
        #expect(nodes.watch.advance(to: nodes.now + .seconds(2)).count == 1)
        #expect(nodes.receive("0", at: nodes.now + .seconds(3)) == [.notice(.heardAgain, at: nodes.now)])
        #expect(nodes.receive("0", at: nodes.now + .seconds(1)).count == 1)
        nodes.close("0", at: nodes.now)
        #expect(nodes.watch.advance(to: nodes.now + .seconds(9)).contains { $0.isFlapping })
    }
    @Test func `has a gap that is learned like any other`() throws {
        var nodes = ConnectedNodes(1)
        let samples = try #require(nodes.watch.status("0")?.samples)
        nodes.close("0", at: nodes.now)
        #expect(nodes.watch.advance(to: nodes.now + .seconds(2)).count == 1)
        #expect(nodes.receive("0", at: nodes.now + .seconds(5)).count == 1)
        #expect(nodes.watch.status("0")?.samples == samples + 1)
    }
    @Test func `stays suspected when its policy changes`() {
        var nodes = ConnectedNodes(1)
        nodes.close("0", at: nodes.now)
        #expect(nodes.watch.advance(to: nodes.now + .seconds(2)).count == 1)
        var policies = nodes.watch.detector.policies
        policies.set(.phi(9), level: 0, from: Origin(.tune))
        nodes.apply(.policies(policies, at: Instant(nanoseconds: nodes.now + .seconds(3))))
        #expect(nodes.watch.verdict("0") == .suspected)
    }
}

extension Emitted {
    fileprivate var isFlapping: Bool { if case .notice(.flapping, _) = self { true } else { false } }
}
