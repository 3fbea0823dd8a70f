import PhiAccrual
import PhiTestSupport
import Testing

/// What the default detector, with holds, made of the life of one node.
struct WatchedLife {
    private let life: [LifeStep]
    private(set) var watch: DefaultDetector
    /// The first level's timeout in each step, in seconds.
    private(set) var timeouts: [Double] = []

    static let key = NodeKey.named("0")

    /// - Parameter neighbours: The lives of the other nodes in its group.
    init(_ life: [LifeStep], beside neighbours: [[LifeStep]] = [], policy: String? = nil) throws {
        self.life = life
        watch = try DefaultDetector(policy: policy)
        var rules = RuleTable()
        rules.all.hold = HoldRule()
        watch.apply(.rules(rules, at: Instant(nanoseconds: 0)))
        var senders: [Sender] = []
        for (number, steps) in ([life] + neighbours).enumerated() {
            let identity = try NodeIdentity(group: "lab", name: "\(number)")
            watch.apply(.announcement(identity, .named(identity.name), at: Instant(nanoseconds: 0)))
            senders.append(Sender(.named(identity.name), steps))
        }
        while let next = senders.indices.min(by: { senders[$0].due < senders[$1].due }), senders[0].due < .max {
            let now = Instant(nanoseconds: senders[next].due)
            watch.detector.advanceIdeally(before: now, into: &watch.events)
            let heard = watch.detector.replay(senders[next].send(), at: now, needsEveryPhi: false, into: &watch.events)
            guard next == 0, timeouts.count < life.count else { continue }
            if life[timeouts.count].restartsDetector { try restartDetector(at: now) }
            timeouts.append(heard?.deadline.map { ($0 - now).nanoseconds.seconds } ?? .infinity)
        }
    }

    /// How many of these steps outlasted their timeout.
    func mistakes(in steps: some Sequence<Int>) -> Int { steps.count { life[$0].gap > timeouts[$0] } }
    func meanTimeout(in steps: Range<Int>) -> Double { timeouts[steps].reduce(0, +) / Double(steps.count) }
    func last(_ count: Int) -> Range<Int> { life.count - count..<life.count }
    /// When the first level suspected the node, in seconds. Unlike `mistakes`, this leaves out what holds have spared.
    var suspicions: [Double] {
        let own = watch.transitions.filter { $0.node.name == "0" && $0.level == 0 && $0.to == .suspected }
        return own.map(\.at.nanoseconds.seconds)
    }
    var lessons: [Lesson] { watch.detector.inspector.lessons(of: Self.key) }

    private mutating func restartDetector(at now: Instant) throws {
        let former = watch.detector
        watch.detector = Detector(former.configuration)
        for group in former.persistedGroups { try watch.detector.restore(group: group.group, bytes: group.bytes) }
        for node in former.inspector.persistedNodes(from: 0, limit: 100, at: now).page {
            let status = try #require(former.status(of: node.key, at: now))
            let wasRead = watch.detector.restore(
                node.identity, key: node.key, bytes: node.bytes, verdicts: status.levels.map(\.verdict),
                incarnation: status.incarnation, soonest: now, latest: now, at: now, into: &watch.events)
            #expect(wasRead)
        }
    }
}

private struct Sender {
    /// When its next heartbeat arrives, in nanoseconds; `.max` after its last one.
    private(set) var due: Int64 = 1
    private var next: Heartbeat
    private var steps: ArraySlice<LifeStep>

    init(_ key: NodeKey, _ life: [LifeStep]) {
        next = Heartbeat(key: key, incarnation: 1, sequence: 0, announcedInterval: Int64(life[0].announced * 1e9))
        steps = life[...]
    }

    mutating func send() -> Heartbeat {
        let heartbeat = next
        guard let step = steps.popFirst() else {
            due = .max
            return heartbeat
        }
        due += Int64(step.gap * 1e9)
        next.announcedInterval = Int64(step.announced * 1e9)
        next.sent = step.delay.map { due - Int64($0 * 1e9) }
        next.sequence = step.restartsNode ? 0 : next.sequence + 1 + step.lost
        if step.restartsNode { next.incarnation += 1 }
        return heartbeat
    }
}
