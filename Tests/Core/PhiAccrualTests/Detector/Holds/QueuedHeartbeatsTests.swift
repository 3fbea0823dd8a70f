import PhiAccrual
import Testing

@Suite struct `Heartbeats of a fleet that wait in one queue` {
    private static let (count, second, warmUp): (Int, Int64, Int) = (300, 1_000_000_000, 20)
    private var detector: Detector
    private var events: [Event] = []

    init() throws {
        var configuration = Detector.Configuration(
            levels: [.suspect(try Policy(parsing: "timeout=1200ms"))], model: .adaptive())
        configuration.rules.all.hold = HoldRule()
        detector = Detector(configuration)
        for node in 0..<Self.count {
            detector.announce(
                try NodeIdentity(group: "g", name: "n\(node)"), key: NodeKey(rawValue: UInt64(node)),
                at: Instant(nanoseconds: 0), into: &events)
        }
        live(seconds: 0..<Self.warmUp) { $0 }
    }

    /// - Parameter arrival: When a heartbeat arrives that is sent at an instant.
    private mutating func live(seconds: Range<Int>, without crashed: Int? = nil, arrival: (Int64) -> Int64) {
        for number in seconds.lowerBound * Self.count..<seconds.upperBound * Self.count {
            let (sequence, node) = number.quotientAndRemainder(dividingBy: Self.count)
            let now = Instant(nanoseconds: arrival(Int64(number) * Self.second / Int64(Self.count)))
            detector.advanceIdeally(before: now, into: &events)
            guard node != crashed else { continue }
            let heartbeat = Heartbeat(
                key: NodeKey(rawValue: UInt64(node)), incarnation: 1, sequence: UInt32(sequence), sent: nil,
                announcedInterval: Self.second, isLeaving: false)
            _ = detector.receive(heartbeat, at: now, into: &events)
        }
    }

    /// The queue stands still, and then delivers `speed` times as fast as the fleet sends.
    private mutating func stall(milliseconds: Int64, speed: Double, without crashed: Int? = nil) {
        let start = Int64(Self.warmUp) * Self.second
        live(seconds: Self.warmUp..<Self.warmUp + 6, without: crashed) { sent in
            max(sent, start + milliseconds * 1_000_000 + Int64(Double(sent - start) / speed))
        }
    }

    private var suspected: [String] {
        events.compactMap {
            if case .transition(let change) = $0, change.to == .suspected { change.node.name } else { nil }
        }
    }

    @Test(arguments: [300, 450, 700] as [Int64], [3.0, 8])
    mutating func `cause no suspicion while it catches up`(milliseconds: Int64, speed: Double) {
        stall(milliseconds: milliseconds, speed: speed)
        #expect(suspected.isEmpty)
    }

    @Test(arguments: [0.5, 0.7], [1.5, 4])
    mutating func `cause no suspicion while it falls behind, though others are heard all the time`(
        slow: Double, fast: Double
    ) {
        let (start, span) = (Double(Self.warmUp) * 1e9, 1.5e9)
        live(seconds: Self.warmUp..<Self.warmUp + 7) { sent in
            let time = Double(sent) - start
            return Int64(start + max(time, time < span ? time / slow : span / slow + (time - span) / fast))
        }
        #expect(suspected.isEmpty)
    }

    @Test mutating func `show that the path is free when their delay has risen and stays`() {
        let start = Int64(Self.warmUp) * Self.second
        func arrival(_ sent: Int64) -> Int64 { sent + min((sent - start) * 15 / 100, 300_000_000) }
        live(seconds: Self.warmUp..<Self.warmUp + 3, arrival: arrival)
        live(seconds: Self.warmUp + 3..<Self.warmUp + 6, without: 30, arrival: arrival)
        let suspicions = events.compactMap {
            if case .transition(let change) = $0, change.to == .suspected { change.at.nanoseconds } else { nil }
        }
        let last = arrival(start + 2 * Self.second + 30 * Self.second / Int64(Self.count))
        #expect(suspicions == [last + 1_200_000_000])
    }

    @Test mutating func `do not hide a crash`() {
        stall(milliseconds: 450, speed: 3, without: 30)
        #expect(suspected == ["n30"])
    }
}
