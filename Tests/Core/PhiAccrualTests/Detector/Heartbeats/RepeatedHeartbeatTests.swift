import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `A heartbeat that a node repeats for a new subscriber` {
    private struct Observer {
        var detector = Detector(.init(levels: Level.standard, model: .adaptive()))
        var events: [Event] = []
        var deadline: Instant? { detector.deadline(of: .named("n"), level: 0) }
        var alarms: [Emitted] {
            events.emitted.filter {
                switch $0 {
                case .change(_, _, _, let verdict, _): verdict == .suspected
                case .notice(let code, _): code == .duplicateNode || code == .restarted
                case .hold, .carrier: true
                }
            }
        }

        init() throws {
            let identity = try NodeIdentity(group: "lab", name: "n")
            detector.announce(identity, key: .named("n"), at: Instant(nanoseconds: 0), into: &events)
        }

        /// The node sends one heartbeat per second.
        mutating func receive(_ slot: Int64, late: Int64 = 0) {
            let now = Instant(nanoseconds: .seconds(slot) + late)
            let heartbeat = Heartbeat(
                key: .named("n"), incarnation: 1, sequence: UInt32(slot), sent: .seconds(slot),
                announcedInterval: .seconds(1))
            detector.advanceIdeally(before: now, into: &events)
            _ = detector.receive(heartbeat, at: now, into: &events)
        }
    }

    @Test func `changes nothing for a detector that has it`() throws {
        var (plain, repeated) = (try Observer(), try Observer())
        for slot in Int64(1)...200 {
            plain.receive(slot)
            for late in [0, 300, 900] as [Int64] { repeated.receive(slot, late: .milliseconds(late)) }
            #expect(repeated.deadline == plain.deadline)
        }
        #expect(repeated.alarms.isEmpty)
    }

    @Test(arguments: [10, 300, 500, 800, 900, 999] as [Int64])
    func `hardly moves the timeouts of a detector that hears it first, however late`(milliseconds: Int64) throws {
        var (punctual, late) = (try Observer(), try Observer())
        punctual.receive(1)
        late.receive(1, late: .milliseconds(milliseconds))
        for slot in Int64(2)...200 {
            punctual.receive(slot)
            late.receive(slot)
            let timeouts = try [punctual, late].map { try #require($0.deadline).nanoseconds - .seconds(slot) }
            // One short gap among few moves the generous timeouts of a cold start by a step.
            let ratios = slot < 50 ? 0.75...1.3 : 0.9...1.25
            #expect(ratios.contains(Double(timeouts[1]) / Double(timeouts[0])), "slot \(slot): \(timeouts)")
        }
        #expect(late.alarms.isEmpty)
    }

    @Test(arguments: [300, 800, 999] as [Int64])
    func `does not shorten the interval of a young node`(milliseconds: Int64) throws {
        var observer = try Observer()
        observer.receive(1, late: .milliseconds(milliseconds))
        observer.receive(2)
        let status = observer.detector.status(of: .named("n"), at: Instant(nanoseconds: .seconds(2)))
        #expect(status?.expected == .seconds(1) && status?.samples == 0)
    }
}
