import PhiAccrual

/// A generated history: nodes and jobs fall silent and return, while all other inputs arrive at random.
///
/// Each history uses only a random part of the kinds of steps. With all of them, frequent pauses and goodbyes would hide
/// long silences. At the end all nodes fall silent for good, so that a lost deadline shows.
struct HistoryGenerator {
    struct Sender {
        let identity: NodeIdentity
        var last: Heartbeat
        var isSilent: Bool
        /// Whether it dies after its first heartbeat, before its interval can be known.
        var isShortLived = false
        /// When it sent its last heartbeat; nil if it has left or was forgotten since.
        var heardAt: Instant?

        var isJob: Bool { identity.group == "jobs" }

        /// Whether the detector surely knows it. The shortest retention is longer than this silence.
        func isWatched(at now: Instant) -> Bool { heardAt.map { now - $0 < .seconds(30) } ?? false }
    }

    static let interval = Duration.seconds(1)
    static let jobInterval = Duration.seconds(10)
    static let jobGrace = Duration.seconds(3)
    static let joinWithin = Duration.seconds(12)
    static let longestHold = Duration.seconds(10)

    private(set) var senders: [Sender] = []
    private(set) var steps: [Step] = []
    private var table = RuleTable()
    private var lastPaused: NodeKey?
    private var random: SplitMix64
    private var now = Instant(nanoseconds: 0)

    init(seed: UInt64, kinds allowed: [Step.Kind] = Step.Kind.allCases) throws {
        random = SplitMix64(seed: seed)
        for (number, group) in ["web", "web", "web", "web", "db", "jobs", "jobs"].enumerated() {
            let identity = try NodeIdentity(group: group, name: "\(number)")
            var first = Heartbeat(key: NodeKey(rawValue: UInt64(number + 1)), incarnation: 1, sequence: 0)
            if group == "web" { first.announcedInterval = Self.interval.nanoseconds }
            senders.append(Sender(identity: identity, last: first, isSilent: chance(0.2), isShortLived: chance(0.1)))
        }
        let share = pick([0.15, 0.4, 1])
        let kinds = allowed.filter { _ in chance(share) } + [.advance]
        try add(.policies)
        try add(.rules)
        for second in 0..<150 { try addSecond(second, with: kinds) }
        for _ in 0..<3 { wait(for: .seconds(400)) }
    }

    private mutating func addSecond(_ second: Int, with kinds: [Step.Kind]) throws {
        let failsAsRack = chance(0.01)
        for index in senders.indices {
            if chance(senders[index].isSilent ? 0.06 : 0.03) { senders[index].isSilent.toggle() }
            if failsAsRack, senders[index].identity.group == "web" { senders[index].isSilent = true }
            if senders[index].isShortLived, senders[index].heardAt != nil { continue }
            let isDue = !senders[index].isJob || second.isMultiple(of: 10)
            if isDue, !senders[index].isSilent { send(.alive, from: index) }
        }
        wait(for: .milliseconds(300))
        if chance(0.6) { try add(pick(kinds)) }
        wait(for: .milliseconds(700))
    }

    private mutating func add(_ kind: Step.Kind) throws {
        let index = pick(Array(senders.indices))
        let sender = senders[index]
        let key = sender.last.key
        let job = pick(senders.filter(\.isJob)).last.key
        switch kind {
        case .announcement: append(.announcement(sender.identity, key, at: now))
        case .expectation: append(.expectation(sender.identity, key, until: now + Self.joinWithin, at: now))
        case .noExpectation: append(.noExpectation(key, at: now))
        case .forgetting:
            senders[index].heardAt = nil
            append(.forgetting(key, at: now))
        case .heartbeat:
            senders[index].last.incarnation += 1
            send(.alive, from: index)
        case .goodbye:
            send(.leaving, from: index)
            senders[index].isSilent = true
        case .absence:
            guard !sender.isJob, sender.isWatched(at: now) else { return }
            if chance(0.7) { send(.leaving, from: index) }
            senders[index].isSilent = true
            append(.absence(key, for: time(12...28), at: now))
        case .contender:
            // Its numbers fall, so it never takes over.
            guard !sender.isJob, sender.isWatched(at: now) else { return }
            let heartbeat = Heartbeat(key: key, incarnation: 0, sequence: UInt32(1_000_000 - steps.count))
            append(.heartbeats([heartbeat], at: now))
        case .runStart where !sender.isJob && sender.isWatched(at: now):
            append(.ping(JobPing(.started, of: key, Self.details), at: now))
        case .failure: send(.failed, from: index)
        case .runStart: append(.ping(JobPing(.started, of: job, Self.details), at: now))
        case .refusal: append(.refusal(DiscardedHeartbeats(count: 1, outcome: .keyNotValid), of: key, at: now))
        case .closing: append(.closing(ClosedConnection(nodes: [key], isShared: chance(0.2)), at: now))
        case .carrier: append(.carrier(carrierReport(about: key), at: now))
        case .peerAnswer:
            let answer = PeerAnswer(
                peer: NodeKey(rawValue: 100), node: key, incarnation: sender.last.incarnation,
                sequence: sender.last.sequence, silence: time(1...20).nanoseconds)
            append(.peerAnswer(answer, at: now))
        case .commonCause: append(.commonCause([key], at: now))
        case .policies: append(.policies(try policies(), isGradual: chance(0.5), at: now))
        case .rules:
            table = RuleTable(rules(), groups: ["db": rules()])
            append(.rules(table, at: now))
        case .recoveryAndHold:
            table.all.recovery = rules().recovery
            table.all.hold = rules().hold
            append(.rules(table, at: now))
        case .pause:
            // Maintenance often overruns.
            let paused = pick([key, lastPaused ?? key])
            lastPaused = paused
            append(.pause(paused, until: now + time(1...25), reason: "", endsWhenHeard: chance(0.2), at: now))
        case .resumption: append(.resumption(key, at: now))
        case .advance: append(.advance(to: now))
        case .ignoredSilence:
            let start = now
            now = now + time(1...8)
            append(.ignoredSilence(from: start, to: now))
        case .queued:
            let heartbeats = QueuedHeartbeats(of: [key], since: now - time(1...10), until: now + time(1...3))
            append(.queued(heartbeats, at: now))
        case .timestampUncertainty: append(.timestampUncertainty(pick([0, 50_000_000])))
        case .backlog: append(.backlog(chance(0.5)))
        case .wallOffset: append(.wallOffset(pick([0, 1_000_000]), at: now))
        case .restart:
            let stop = now
            now = now + time(1...8)
            steps.append(.restart(from: stop, to: now))
        }
    }

    /// These need not fit the heartbeats, because a node may have two ways to the detector.
    private mutating func carrierReport(about key: NodeKey) -> CarrierReport {
        let id: UInt64 = pick([1, 1, 2])
        let connection = CarrierConnection(id: id, carrier: Carrier(keyName: nil, address: "\(id)"), since: now)
        let all = CarrierReport.carried(senders.map(\.last.key), by: connection)
        return pick([all, all, .carried([key], by: connection), .direct([key]), .active(id), .closed(id)])
    }

    /// The name of the node in `db` comes only after its heartbeat.
    private mutating func send(_ report: Heartbeat.Report, from index: Int) {
        senders[index].last.sequence += 1
        senders[index].last.report = report
        if report == .alive { senders[index].heardAt = now }
        if report == .leaving { senders[index].heardAt = nil }
        let sender = senders[index]
        let announcement = DetectorInput.announcement(sender.identity, sender.last.key, at: now)
        let isNameLate = sender.identity.group == "db"
        if !isNameLate { append(announcement) }
        append(
            sender.isJob
                ? .ping(JobPing(inFormOf: sender.last, Self.details), at: now) : .heartbeats([sender.last], at: now))
        if isNameLate { append(announcement) }
    }

    private static var details: PingDetails {
        var details = PingDetails()
        details.terms.every = jobInterval.nanoseconds
        details.terms.grace = jobGrace.nanoseconds
        details.terms.maxDuration = jobGrace.nanoseconds
        return details
    }

    // MARK: Settings

    /// All bounds are in seconds, so that the judge knows them without a model of the node.
    private mutating func policies() throws -> PolicyTable {
        var table = PolicyTable(levels: [
            try Level(name: "suspect", policy: policy(in: 3...8)),
            try Level(name: "evict", policy: policy(in: 12...20)),
        ])
        if chance(0.5) { table.set(try policy(in: 3...8), level: 0, from: Origin(.tune, for: .group("db"))) }
        guard chance(0.2) else { return table }
        // Without any maximum, a node whose interval is unknown has no timeout.
        for (level, text) in ["price=1000,after=3s", "price=1000,after=12s"].enumerated() {
            table.set(try Policy(parsing: text), level: level, from: Origin(.tune, for: .group("db")))
        }
        return table
    }

    private mutating func policy(in range: ClosedRange<Int>) throws -> Policy {
        let seconds = pick(Array(range))
        let texts = ["timeout=\(seconds)s", "price=1000,after=\(seconds)s,within=\(seconds + 2)s"]
        return try Policy(parsing: pick(texts))
    }

    private mutating func rules() -> NodeRules {
        var rules = NodeRules()
        rules.retention = pick([nil, Duration.seconds(40).nanoseconds])
        rules.recovery = RecoveryRule(
            minConsecutive: pick([1, 3]), flaps: pick([nil, 2]), quietPeriod: Duration.seconds(8).nanoseconds)
        rules.hold = pick([nil, HoldRule(maxDuration: Self.longestHold.nanoseconds)])
        rules.onClose = pick([.never, .intervals(2)])
        rules.interval = pick([nil, Self.interval.nanoseconds])
        rules.confirmations = pick([0, 0, 1])
        rules.joinWithin = (Self.joinWithin * pick([1, 2])).nanoseconds
        rules.stretchesRetention = chance(0.5)
        rules.stretchesJoinWithin = chance(0.5)
        rules.isPermanent = chance(0.2)
        return rules
    }

    // MARK: Time and chance

    private mutating func append(_ input: DetectorInput) { steps.append(.input(input)) }

    private mutating func wait(for time: Duration) {
        now = now + time
        append(.advance(to: now))
    }

    private mutating func chance(_ probability: Double) -> Bool { .random(in: 0..<1, using: &random) < probability }
    private mutating func pick<Value>(_ values: [Value]) -> Value {
        values[.random(in: values.indices, using: &random)]
    }
    private mutating func time(_ seconds: ClosedRange<Int>) -> Duration { .seconds(pick(Array(seconds))) }
}
