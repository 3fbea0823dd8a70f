import PhiAccrual
import PhiTestSupport
import Testing

/// After a restart, a detector numbers its nodes in the order in which their heartbeats arrive. If a sample has only neighbours in
/// that order, most nodes may be back from a cut before any node of the sample is.
@Suite struct `A fleet whose heartbeats arrive in the order of its nodes` {
    private static let (count, second, secondsPerCut): (Int64, Int64, Int64) = (210, 1_000_000_000, 10)
    private static let cuts: Int64 = inFull(600, quickly: 60)

    /// Each cut takes between two and three seconds, at the beginning of its period. Two periods without cuts come first.
    private static func isCut(at time: Int64) -> Bool {
        let (period, offset) = time.quotientAndRemainder(dividingBy: secondsPerCut * second)
        return period >= 2 && offset < 2 * second + period % 20 * second / 20
    }

    @Test func `is never suspected for a short cut`() throws {
        var configuration = Detector.Configuration(
            levels: [.suspect(try Policy(parsing: "timeout=3s"))], model: .adaptive())
        configuration.rules.all.hold = HoldRule()
        var detector = Detector(configuration)
        var events: [Event] = []
        for node in 0..<Self.count {
            detector.announce(
                try NodeIdentity(group: "g", name: "n\(node)"), key: NodeKey(rawValue: UInt64(node)),
                at: Instant(nanoseconds: 0), into: &events)
        }
        for number in 0..<Self.cuts * Self.secondsPerCut * Self.count {
            let (sequence, node) = number.quotientAndRemainder(dividingBy: Self.count)
            let now = Instant(nanoseconds: number * Self.second / Self.count)
            guard !Self.isCut(at: now.nanoseconds) else { continue }
            detector.advanceIdeally(before: now, into: &events)
            let heartbeat = Heartbeat(
                key: NodeKey(rawValue: UInt64(node)), incarnation: 1, sequence: UInt32(sequence), sent: nil,
                announcedInterval: Self.second, isLeaving: false)
            _ = detector.receive(heartbeat, at: now, into: &events)
        }
        let holds = events.count { if case .hold(let change) = $0 { change.phase == .begins } else { false } }
        let suspicions = events.count {
            if case .transition(let change) = $0 { change.to == .suspected } else { false }
        }
        #expect(holds > Self.cuts / 2)
        #expect(suspicions == 0)
    }
}
