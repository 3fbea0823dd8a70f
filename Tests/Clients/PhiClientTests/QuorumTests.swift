import Testing

@testable import PhiClient
@testable import PhiEvents

/// A reader in virtual time.
struct QuorumReader {
    var tally: QuorumTally
    /// What each detector says about itself; nil while it is silent.
    var listening: [Listening?]
    var holds: [Int: [String]] = [:]
    private var now = Instant(nanoseconds: 0)

    init(_ required: Int, of count: Int, requiresTimeout: Bool = false, skipsState: Bool = false) throws {
        var quorum = try Quorum(required, of: (0..<count).map { try VantagePoint(events: Endpoint("tcp://d\($0):1")) })
        quorum.requiresTimeout = requiresTimeout
        tally = try QuorumTally(quorum, skipsState: skipsState, at: now, civil: Timestamp(unixNanoseconds: 0))
        listening = Array(repeating: .yes, count: count)
    }

    static func beacon(_ listening: Listening, holds: [String]? = nil, level: String = "suspect") -> Beacon {
        var beacon = Beacon(epoch: 1, sequence: 0, levels: [level: .init(sequence: 0, counts: [:])])
        (beacon.listening, beacon.holds) = (listening, holds)
        return beacon
    }

    mutating func say(_ verdict: Verdict, _ incarnation: UInt32 = 1, by detectors: Int..., cause: String? = nil) {
        let transition = TransitionMessage(
            group: "g", node: "a", incarnation: incarnation, level: "suspect", to: verdict, silenceSeconds: 2,
            threshold: .init(seconds: 10), cause: cause)
        for detector in detectors { tally.receive(.event(.transition(transition), json: []), from: detector) }
    }

    mutating func sayRestarted(_ incarnation: Double, by detectors: Int...) {
        let notice = NoticeMessage(code: "restarted", group: "g", node: "a", numbers: ["new_incarnation": incarnation])
        for detector in detectors { tally.receive(.event(.notice(notice), json: []), from: detector) }
    }

    mutating func events() -> [QuorumEvent] {
        tally.dequeueElements().compactMap { if case .event(let event) = $0 { event } else { nil } }
    }

    /// Lets time pass, and expects these events since the last call.
    @discardableResult
    mutating func expect(
        _ expected: String..., within seconds: Int = 1, sourceLocation: SourceLocation = #_sourceLocation
    ) throws -> Votes? {
        for _ in 0..<seconds {
            now = now + .seconds(1)
            try tally.advance(to: now, civil: Timestamp(unixNanoseconds: 0))
            for case (let detector, let said?) in listening.enumerated() {
                try tally.receive(Self.beacon(said, holds: holds[detector]), from: detector)
            }
        }
        let events = events()
        let found = events.map { event in
            switch event.message {
            case .transition(let change): "\(change.to.rawValue) \(change.incarnation)"
            case .notice(let notice): notice.code
            }
        }
        #expect(found == expected, sourceLocation: sourceLocation)
        return events.last?.votes
    }
}

@Suite struct `A quorum` {
    private func trusting(_ required: Int = 2, of count: Int = 3, requiresTimeout: Bool = false) throws -> QuorumReader
    {
        var reader = try QuorumReader(required, of: count, requiresTimeout: requiresTimeout)
        for detector in 0..<count { reader.say(.trusted, by: detector) }
        let votes = try reader.expect("trusted 1")
        #expect(votes?.agreeing.count == count)
        return reader
    }

    @Test func `outvotes one detector, and publishes each verdict once`() throws {
        var reader = try trusting()
        reader.say(.suspected, by: 2)
        try reader.expect(within: 100)
        reader.say(.suspected, by: 0, 1)
        let votes = try reader.expect("suspected 1")
        #expect(votes?.against.map(\.detector) == ["tcp://d1:1"])
        reader.say(.forgotten, by: 0, 1, 2)
        try reader.expect("forgotten 1", within: 100)
    }

    @Test(arguments: [Votes.Absence.silent, .notListening, .hold])
    func `decides when a vote returns, and never by time`(absence: Votes.Absence) throws {
        var reader = try trusting()
        reader.say(.suspected, by: 0)
        if absence == .hold {
            reader.holds = [0: ["g"], 1: ["other"]]
            try reader.expect()
        } else {
            reader.listening[0] = absence == .silent ? nil : .overloaded
            try reader.expect("vote-lost", within: 5)
        }
        reader.say(.suspected, by: 1)
        try reader.expect(within: 59)
        let votes = try reader.expect("undecided", within: 1000)
        #expect(votes?.missing.map(\.reason) == [absence])
        (reader.listening[0], reader.holds) = (.yes, [:])
        if absence == .hold {
            try reader.expect("suspected 1", "decided")
        } else {
            try reader.expect("vote-regained", "suspected 1", "decided")
        }
    }

    @Test func `does not add up opinions on different starts`() throws {
        var reader = try trusting()
        reader.say(.suspected, 1, by: 0)
        reader.say(.suspected, 2, by: 1)
        try reader.expect("undecided", within: 60)
    }

    @Test func `finds a death whose opinions never stood at the same time, also if the clock of the node goes back`()
        throws
    {
        var reader = try trusting(of: 2)
        for detector in 0..<2 {
            reader.say(.trusted, 9, by: detector)
            reader.say(.suspected, 9, by: detector)
            reader.say(.trusted, 5, by: detector)
        }
        try reader.expect("restarted", "suspected 9", "restarted", "trusted 5", within: 100)
    }

    @Test func `does not take the old incarnation in a snapshot for a restart`() throws {
        var reader = try trusting(1, of: 1)
        reader.sayRestarted(2, by: 0)
        reader.tally.receive(.gap(after: 1, epoch: 1), from: 0)
        reader.say(.trusted, 1, by: 0)
        try reader.expect("restarted", "vote-lost", "vote-regained", within: 100)
    }

    @Test func `counts a suspicion that lasts over a restart only with a new one`() throws {
        var reader = try trusting(of: 2)
        reader.say(.suspected, by: 0, 1)
        reader.sayRestarted(2, by: 0, 1)
        reader.say(.trusted, 2, by: 1)
        try reader.expect("suspected 1")
        reader.say(.suspected, 2, by: 1)
        try reader.expect("restarted", "suspected 2")
    }

    @Test func `counts the suspicion of a detector that forgot the node, and forgets it with the next one`() throws {
        var reader = try trusting(of: 2)
        reader.say(.suspected, by: 0)
        reader.say(.forgotten, by: 0)
        reader.say(.suspected, by: 1)
        reader.tally.receive(.gap(after: 1, epoch: 2), from: 1)
        try reader.expect("suspected 1", "vote-lost", "vote-regained", "forgotten 1", within: 100)
    }

    @Test func `does not take its own pause for silence`() throws {
        var reader = try trusting()
        try reader.tally.advance(to: Instant(nanoseconds: 60_000_000_000), civil: Timestamp(unixNanoseconds: 0))
        let events = reader.events()
        #expect(events.isEmpty)
    }

    @Test func `takes a missed goodbye for a goodbye`() throws {
        var reader = try trusting()
        reader.say(.left, by: 0)
        reader.say(.suspected, by: 1, 2)
        reader.listening[0] = nil
        try reader.expect("left 1", "vote-lost", within: 100)
    }

    @Test(arguments: ["not-back", "failure-reported", "join-timeout"])
    func `suspects a node that is missed after its goodbye, though one detector is not`(cause: String) throws {
        var reader = try trusting()
        reader.say(.left, by: 0, 1, 2)
        reader.say(.suspected, by: 0, cause: cause)
        try reader.expect("left 1", within: 100)
        reader.say(.suspected, by: 1, cause: cause)
        try reader.expect("suspected 1", within: 100)
        reader.say(.left, by: 0, 1)
        try reader.expect("left 1")
    }

    @Test func `suspects a node that is not back, together with those that missed its goodbye`() throws {
        var reader = try trusting()
        reader.say(.left, by: 0)
        reader.say(.suspected, by: 1, 2, cause: "timeout")
        try reader.expect("left 1")
        reader.say(.suspected, by: 0, cause: "not-back")
        try reader.expect("suspected 1")
    }

    @Test func `may wait for the timeout after closed connections`() throws {
        var reader = try trusting(requiresTimeout: true)
        reader.say(.suspected, by: 0, 1, cause: "connection-closed")
        try reader.expect(within: 7)
        reader.say(.trusted, by: 0, 1)
        reader.say(.suspected, by: 0, 1, cause: "connection-closed")
        try reader.expect(within: 7)
        try reader.expect("suspected 1")
    }

    @Test func `says when the detectors have lost a trusted node`() throws {
        var reader = try trusting(of: 2)
        reader.tally.receive(.gap(after: 1, epoch: 2), from: 0)
        try reader.expect("vote-lost", "vote-regained", "undecided", within: 60)
    }

    @Test func `takes no old verdict for new while it waits for its first votes`() throws {
        var reader = try QuorumReader(2, of: 2, skipsState: true)
        reader.listening[0] = .recovering
        reader.say(.suspected, by: 0, 1)
        try reader.expect(within: 20)
        reader.listening[0] = .yes
        try reader.expect(within: 100)
    }

    @Test func `refuses detectors with different levels`() throws {
        var reader = try QuorumReader(2, of: 2)
        try reader.tally.receive(QuorumReader.beacon(.yes), from: 0)
        #expect(throws: InvalidQuorum.self) {
            try reader.tally.receive(QuorumReader.beacon(.yes, level: "other"), from: 1)
        }
    }
}
