import PhiAccrual
import PhiTestSupport
import Testing

/// The promise: under an `on_close` below a second, a killed node is suspected exactly that long after its connection closed.
/// The converse: no node is suspected that is heard again in that time, or whose proxy has closed many connections at once.
@Suite struct `A grace below a second` {
    private enum Fault: CaseIterable { case reset, slowReturn, proxy, kill }

    /// Twelve nodes with one interval, whose faults come one after the other.
    private struct Fleet {
        var watch = Watch(levels: [.suspect()], model: .init(window: 50, floor: 100), hold: HoldRule())
        var living = (0..<12).map(String.init)
        var now: Int64 = 0
        private let interval: Int64
        private var sequence: UInt32 = 0
        private var sent: Int64 = 0
        private var emitted: [Emitted] = []

        init(interval: Int64, onClose: TimeoutBound) {
            self.interval = interval
            var rules = watch.detector.configuration.rules
            rules.all.onClose = onClose
            var events: [Event] = []
            watch.detector.apply(.rules(rules, at: Instant(nanoseconds: 0)), into: &events)
            for name in living { watch.announce(name, at: 0) }
            for _ in 0..<20 { beat() }
        }

        mutating func wait(_ time: Int64) {
            now += time
            emitted += watch.advanceIdeally(before: now)
        }
        mutating func beat() {
            sent += interval
            sequence += 1
            wait(sent - now)
            for name in living { repeatHeartbeat(of: name) }
        }
        mutating func repeatHeartbeat(of name: String) {
            emitted += watch.receive(name, sequence, sent: sent, announcing: interval, at: now)
        }
        mutating func close(_ name: String, peer: UInt64) {
            var events: [Event] = []
            let connection = ClosedConnection(nodes: [.named(name)], peer: peer)
            watch.detector.apply(.closing(connection, at: Instant(nanoseconds: now)), into: &events)
            emitted += events.emitted
        }
        mutating func takeSuspicions() -> [Emitted] {
            defer { emitted = [] }
            return emitted.filter { if case .change(_, _, _, .suspected, _) = $0 { true } else { false } }
        }
    }

    @Test(arguments: 0..<100 as Range<UInt64>) func `finds each kill at that time, and blames no living node`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        let grace = Int64.random(in: .milliseconds(250) ..< .seconds(1), using: &random)
        var fleet = Fleet(interval: .random(in: .seconds(3) ... .seconds(20), using: &random), onClose: .time(grace))
        while fleet.living.count > 6 {
            fleet.wait(.random(in: 1 ... .seconds(1), using: &random))
            let name = try #require(fleet.living.randomElement(using: &random))
            let suspicion = Emitted.change(name, .trusted, .suspected, at: fleet.now + grace)
            var expected: [Emitted] = []
            switch try #require(Fault.allCases.randomElement(using: &random)) {
            case .reset:
                fleet.close(name, peer: 1)
                fleet.wait(.random(in: 0..<grace, using: &random))
                fleet.repeatHeartbeat(of: name)
            case .slowReturn:
                // It is heard only with its next heartbeat. That must lengthen no later grace.
                fleet.close(name, peer: 1)
                expected = [suspicion]
            case .proxy:
                let count = Int.random(in: 3...fleet.living.count, using: &random)
                for behind in fleet.living.shuffled(using: &random).prefix(count) {
                    fleet.close(behind, peer: 2)
                    fleet.wait(.random(in: 0 ... .milliseconds(100), using: &random))
                }
            case .kill:
                fleet.close(name, peer: 1)
                fleet.living.removeAll { $0 == name }
                expected = [suspicion]
            }
            fleet.beat()
            try #require(fleet.takeSuspicions() == expected)
        }
    }

    @Test func `leaves its timeout to a node that connects again, and then hangs`() {
        var fleet = Fleet(interval: .seconds(5), onClose: .time(.milliseconds(300)))
        let deadline = fleet.watch.deadline("0")
        fleet.close("0", peer: 1)
        fleet.wait(.milliseconds(150))
        fleet.repeatHeartbeat(of: "0")
        #expect(deadline != nil && fleet.watch.deadline("0") == deadline)
    }

    @Test(arguments: [.time(.seconds(1)), .intervals(0.05)] as [TimeoutBound])
    func `is the only one that a repetition ends, if the interval is known`(onClose: TimeoutBound) {
        var fleet = Fleet(interval: .seconds(5), onClose: onClose)
        let end = fleet.now + .seconds(1)
        fleet.close("0", peer: 1)
        fleet.wait(.milliseconds(150))
        fleet.repeatHeartbeat(of: "0")
        #expect(fleet.watch.deadline("0") == end)
    }
}
