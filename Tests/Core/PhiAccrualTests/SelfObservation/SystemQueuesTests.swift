import Testing

@testable import PhiAccrual

@Suite struct `A detector whose sockets are empty while heartbeats wait in the system` {
    private var observation = SelfObservation(at: at(0))
    private var conclusions: [SelfObservation.Conclusion] = []
    /// Until when deadlines were handled. Another one follows at once, as in a large fleet.
    private var handledUntil = at(0)
    private static func at(_ milliseconds: UInt64) -> Instant { Instant(nanoseconds: Int64(milliseconds) * 1_000_000) }

    /// - Returns: Until when deadlines were handled.
    @discardableResult
    private mutating func turn(at milliseconds: UInt64, _ unread: [Int32: Range<UInt64>], isEmpty: Bool = true)
        -> Instant
    {
        let now = Self.at(milliseconds)
        observation.timestamped(at: now)
        observation.drained(
            completely: isEmpty, since: now, unread: unread.map { UnreadBytes(connection: $0, positions: $1) },
            into: &conclusions)
        if isEmpty, observation.mayAdvance(since: now, nextDeadline: handledUntil + .microseconds(1), at: now) {
            handledUntil = observation.receivedUntil
        }
        return handledUntil
    }

    @Test mutating func `handles a deadline only after it has read what had arrived by then`() {
        #expect(turn(at: 1, [:]) == Self.at(1))
        #expect(turn(at: 2, [7: 100..<500, 8: 0..<50]) == Self.at(1))
        #expect(turn(at: 3, [7: 499..<900]) == Self.at(1))
        #expect(turn(at: 4, [7: 500..<950, 8: 49..<60]) == Self.at(1))
        #expect(turn(at: 5, [7: 500..<1000], isEmpty: false) == Self.at(1), "it may still lie in a socket")
        #expect(turn(at: 6, [7: 500..<1100, 8: 50..<70]) == Self.at(2))
        #expect(turn(at: 7, [7: 1099..<1200]) == Self.at(2))
        #expect(turn(at: 8, [:]) == Self.at(8))
    }

    @Test mutating func `does not wait for a connection whose descriptor another one has taken`() {
        #expect(turn(at: 1, [7: 5000..<9000]) == Self.at(0))
        #expect(turn(at: 2, [7: 0..<100]) == Self.at(1))
    }

    @Test mutating func `goes on listening while the queues stay 50 ms behind`() {
        for now in 0..<6000 as Range<UInt64> {
            let handled = turn(at: now, [7: now..<now + 50])
            guard now >= 5000 else { continue }
            #expect(handled == Self.at(now / 50 * 50 - 50))
            #expect(observation.listening(at: Self.at(now)) == .yes)
            #expect(observation.hasBacklog(at: Self.at(now)) == (now % 50 > 10))
        }
        #expect(conclusions.isEmpty)
        #expect(observation.timestampUncertainty == 99_000_000)
    }

    @Test mutating func `is overloaded while the queues stay 300 ms behind, and ignores that time`() {
        for now in 0..<6000 as Range<UInt64> {
            #expect(turn(at: now, [7: now..<now + 300]) == Self.at(0))
        }
        #expect(conclusions.first == .report(.overloaded, at: Self.at(1001)))
        #expect(observation.listening(at: Self.at(6000)) == .overloaded)
        var ignoredUntil = Self.at(1001)
        for case .ignoreSilence(let start, let end) in conclusions where start == ignoredUntil { ignoredUntil = end }
        #expect(ignoredUntil > Self.at(6000))

        for now in 6000..<17_000 as Range<UInt64> { turn(at: now, [7: now + 300..<now + 310]) }
        #expect(handledUntil > Self.at(16_950))
        #expect(observation.listening(at: Self.at(17_000)) == .yes)
    }

    @Test mutating func `ignores the silence of nodes whose unread heartbeats are lost with their connection`() {
        turn(at: 10, [:])
        turn(at: 11, [7: 0..<100])
        observation.disconnectedNodes(at: Self.at(900), into: &conclusions)
        #expect(conclusions == [.ignoreSilence(from: Self.at(10), to: Self.at(5900))])
    }

    @Test mutating func `does not ignore a pause again when the connections are closed after it`() {
        turn(at: 10, [:])
        turn(at: 11, [7: 0..<100])
        observation.polled(from: Self.at(11), to: Self.at(60_000), wakeUp: Self.at(12), into: &conclusions)
        conclusions = []
        observation.disconnectedNodes(at: Self.at(60_000), into: &conclusions)
        #expect(conclusions == [.ignoreSilence(from: Self.at(60_100), to: Self.at(65_000))])
    }

    @Test mutating func `handles deadlines under a quota that stops it for 20 ms of every 100`() {
        var now: UInt64 = 0
        while now < 10_000 {
            let wakeUp = observation.nextWakeUp(after: Self.at(now), deadline: nil)
            let due = UInt64(wakeUp.nanoseconds / 1_000_000)
            let awake = (30..<50).contains(due % 100) ? due / 100 * 100 + 50 : due
            observation.polled(from: Self.at(now), to: Self.at(awake), wakeUp: wakeUp, into: &conclusions)
            now = awake
            turn(at: now, [7: now..<now + 50])
        }
        #expect(handledUntil > Self.at(7000))
    }

    @Test mutating func `does not count the time between two bursts as uncertainty`() {
        turn(at: 0, [:])
        observation.polled(from: Self.at(0), to: Self.at(10), wakeUp: Self.at(100), into: &conclusions)
        turn(at: 10, [7: 0..<100])  // and the same turn received them
        let wakeUp = observation.nextWakeUp(after: Self.at(10), deadline: nil)
        #expect(wakeUp == Self.at(11))
        observation.polled(from: Self.at(10), to: wakeUp, wakeUp: wakeUp, into: &conclusions)
        turn(at: 11, [:])
        observation.polled(from: Self.at(11), to: Self.at(90), wakeUp: Self.at(100), into: &conclusions)
        turn(at: 90, [:])
        #expect(observation.timestampUncertainty <= 1_000_000)
    }

    @Test mutating func `does not count a pause as waiting`() {
        turn(at: 5, [7: 0..<100])
        observation.polled(from: Self.at(5), to: Self.at(5000), wakeUp: Self.at(6), into: &conclusions)
        turn(at: 5000, [7: 0..<200])
        #expect(turn(at: 5090, [7: 50..<300]) == Self.at(0))
        #expect(observation.listening(at: Self.at(5090)) == .recovering)
        #expect(turn(at: 5101, [7: 200..<300]) == Self.at(5))
        #expect(turn(at: 5102, [7: 300..<400]) == Self.at(5101))
    }

    @Test mutating func `sleeps although a deadline has passed, and does not count that as reading`() {
        turn(at: 10, [:])
        turn(at: 10, [7: 0..<100])
        #expect(observation.nextWakeUp(after: Self.at(10), deadline: Self.at(5)) == Self.at(11))
        observation.polled(from: Self.at(10), to: Self.at(90), wakeUp: Self.at(100), into: &conclusions)
        turn(at: 90, [:])
        #expect(observation.timestampUncertainty == 80_000_000)
    }
}
