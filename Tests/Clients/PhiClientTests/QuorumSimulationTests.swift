import PhiTestSupport
import Testing

@testable import PhiClient

/// A real detector in virtual time, with the faults of its machine and of its links.
private struct SimulatedVantagePoint {
    enum Fault: CaseIterable { case paused, restarting, cutOff, lossy, holding, feedBehind }
    var fault: Fault?
    private var detector = Detector(.init(levels: [Level.standard[0]], model: .adaptive()))
    private var feed: [FeedSubscriber.Item] = []

    /// One second.
    /// - Returns: What reaches the reader.
    mutating func step(_ heartbeats: [(NodeIdentity, Heartbeat)], at now: Instant, _ random: inout SplitMix64) -> (
        [FeedSubscriber.Item], Beacon?
    ) {
        var events: [Event] = []
        if fault == .paused { detector.ignoreSilence(from: now - .seconds(1), to: now) }
        if fault == .restarting {
            (detector, feed) = (
                Self().detector, feed.prefix { if case .gap = $0 { false } else { true } } + [.gap(after: 0, epoch: 2)]
            )
        }
        if fault == .paused || fault == .restarting { return ([], nil) }
        for (node, heartbeat) in heartbeats where fault != .cutOff && (fault != .lossy || Bool.random(using: &random)) {
            detector.announce(node, key: heartbeat.key, at: now, into: &events)
            detector.receive(heartbeat, at: now, into: &events)
        }
        detector.advance(to: now, into: &events)
        let place = EventPosition(
            epoch: 1, sequence: 1, previous: 0, at: Timestamp(unixNanoseconds: .random(in: 0..<1 << 60, using: &random))
        )
        feed += events.map { .event(EventMessage($0, levels: detector.levels) { _, _ in place }, json: []) }
        return fault == .feedBehind
            ? ([], nil)
            : (exchange(&feed, with: []), QuorumReader.beacon(.yes, holds: fault == .holding ? ["all"] : []))
    }
}

/// What the detectors sent to the reader, kept in the plainest way.
private struct Transcript {
    struct Start: Hashable { var node: String, incarnation: UInt32 }
    var suspecting: [Start: Set<Int>] = [:]
    /// The same, without what detectors have lost in a restart.
    var stillSuspecting: [Start: Set<Int>] = [:]
    var beacons: [Int: (second: Int, isHolding: Bool)] = [:]
    var verdicts: [String: TransitionMessage] = [:]
    var published: Set<Start> = []
    var faults: [String] = []

    /// How many of them have no hold, and a beacon since this second.
    func votes(of detectors: Set<Int>?, since second: Int) -> Int {
        (detectors ?? []).count { beacons[$0].map { $0.second >= second && !$0.isHolding } ?? false }
    }

    mutating func note(_ item: FeedSubscriber.Item, from detector: Int) {
        if case .gap = item { stillSuspecting = stillSuspecting.mapValues { $0.subtracting([detector]) } }
        guard case .event(.transition(let change), _) = item else { return }
        let start = Start(node: change.node, incarnation: change.incarnation)
        if change.to == .suspected {
            suspecting[start, default: []].insert(detector)
            stillSuspecting[start, default: []].insert(detector)
        } else {
            suspecting[start]?.remove(detector)
            stillSuspecting[start]?.remove(detector)
        }
    }

    mutating func check(_ events: [QuorumEvent], required: Int, at second: Int) {
        for case .transition(let change) in events.map(\.message) {
            let (start, before) = (
                Start(node: change.node, incarnation: change.incarnation),
                verdicts.updateValue(change, forKey: change.node)
            )
            if change.from != before?.to ?? .new || (change.to, change.incarnation) == (before?.to, before?.incarnation)
            {
                faults.append("duplicate")
            }
            if change.to == .forgotten { verdicts[change.node] = nil }
            guard change.to == .suspected else { continue }
            published.insert(start)
            if votes(of: suspecting[start], since: second - 5) < required { faults.append("without a quorum") }
        }
    }
}

@Suite struct `A quorum of simulated detectors` {
    /// Two nodes die and restart, some with a clock that was set back, while any number of detectors have faults.
    /// - Parameter error: Added to the number of votes that the reader waits for.
    private func run(seed: UInt64, error: Int = 0) throws -> Transcript {
        var (random, transcript) = (SplitMix64(seed: seed), Transcript())
        let (required, count) = [(2, 3), (2, 3), (3, 5)][Int(seed % 3)]
        var (reader, points) = (
            try QuorumReader(required + error, of: count), Array(repeating: SimulatedVantagePoint(), count: count)
        )
        var nodes = try ["a", "b"].map {
            (identity: try NodeIdentity(group: "g", name: $0), incarnation: UInt32(1000), start: 0, isUp: true)
        }
        for second in 1...90 {
            let (now, isEventful) = (Instant(nanoseconds: Int64(second) * 1_000_000_000), (5..<70).contains(second))
            for index in nodes.indices where isEventful && Int.random(in: 0..<12, using: &random) == 0 {
                nodes[index].isUp.toggle()
                let isClockWrong = Int.random(in: 0..<4, using: &random) == 0
                if nodes[index].isUp {
                    (nodes[index].incarnation, nodes[index].start) = (
                        UInt32((isClockWrong ? 100 : 1000) + second), second
                    )
                }
            }
            let heartbeats = nodes.filter(\.isUp).map { node in
                (
                    node.identity,
                    Heartbeat(
                        key: NodeKey(of: node.identity), incarnation: node.incarnation,
                        sequence: UInt32(second - node.start), sent: now.nanoseconds, announcedInterval: 1_000_000_000)
                )
            }
            try reader.tally.advance(to: now, civil: Timestamp(unixNanoseconds: 0))
            for index in points.indices.shuffled(using: &random) {
                if !isEventful || Int.random(in: 0..<10, using: &random) == 0 {
                    points[index].fault =
                        isEventful && points[index].fault == nil
                        ? SimulatedVantagePoint.Fault.allCases.randomElement(using: &random) : nil
                }
                let (items, beacon) = points[index].step(heartbeats, at: now, &random)
                for item in items {
                    transcript.note(item, from: index)
                    reader.tally.receive(item, from: index)
                    transcript.check(reader.events(), required: required, at: second)
                }
                guard let beacon else { continue }
                transcript.beacons[index] = (second, beacon.holds != [])
                try reader.tally.receive(beacon, from: index)
                transcript.check(reader.events(), required: required, at: second)
            }
            for node in nodes {
                let (name, verdict) = (node.identity.name, transcript.verdicts[node.identity.name]?.to)
                let start = Transcript.Start(node: name, incarnation: node.incarnation)
                if transcript.votes(of: transcript.stillSuspecting[start], since: second) >= required,
                    verdict != .suspected || !transcript.published.contains(start)
                {
                    transcript.faults.append("missed")
                }
                if second == 90, node.isUp, verdict != .trusted { transcript.faults.append("not trusted again") }
            }
        }
        return transcript
    }

    @Test(.slow) func `has no verdict without a quorum, and each death that a quorum sees`() throws {
        var suspicions = 0
        let all = seeds(1000, quickly: 90)
        for seed in all {
            let transcript = try run(seed: seed)
            #expect(Set(transcript.faults) == [], "seed \(seed)")
            suspicions += transcript.published.count
        }
        #expect(suspicions > all.count)
    }

    @Test(arguments: [(-1, "without a quorum"), (1, "missed")])
    func `is caught if it counts wrongly`(error: Int, fault: String) throws {
        #expect(try (0..<20).contains { try run(seed: $0, error: error).faults.contains(fault) })
    }
}
