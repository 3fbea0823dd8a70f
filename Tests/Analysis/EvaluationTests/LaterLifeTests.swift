import PhiAccrual
import PhiRequests
import PhiTestSupport
import PhiTuning
import Testing

/// The life of one node, which ends with its death. All times are seconds, and all follows from a seed.
private struct Life {
    enum Habit: CaseIterable { case steady, punctual, stalling, leaking }

    let interval: Double
    let half: Double
    private(set) var arrivals: [Double] = []

    init(_ habit: Habit, seed: UInt64) {
        var random = SplitMix64(seed: seed)
        interval = habit == .punctual ? .random(in: 5...120, using: &random) : 1
        half = interval * .random(in: 8000...12_000, using: &random)
        let count = Int.random(in: 24...80, using: &random)
        let length = Double.random(in: 20...45, using: &random)
        let stalls = (0..<(habit == .stalling || habit == .leaking ? count : 0)).map { number in
            let share = (Double(number) + .random(in: 0.2...0.7, using: &random)) / Double(count)
            let usual = habit == .leaking ? 1 + (length - 1) * min(1, 2 * share) : length
            return 2 * half * share..<2 * half * share + usual * .random(in: 0.9...1.1, using: &random)
        }
        for time in stride(from: 0, to: 2 * half, by: interval) where !stalls.contains(where: { $0.contains(time) }) {
            arrivals.append(time + interval * .random(in: 0...0.05, using: &random))
        }
    }
}

/// A detector that watches a life, and can be tuned on the way.
private struct Watcher {
    private(set) var detector = Detector(.init(levels: Level.standard, model: .adaptive()))
    private(set) var events: [Event] = []
    private var sequence: UInt32 = 0
    private let node: NodeIdentity
    private var key: NodeKey { NodeKey(of: node) }

    init() throws {
        node = try NodeIdentity(group: "g", name: "n")
        detector.apply(.announcement(node, NodeKey(of: node), at: Instant(nanoseconds: 0)), into: &events)
    }

    var suspicions: [Double] {
        events.compactMap { event in
            guard case .transition(let change) = event, change.level == 0, change.to == .suspected else { return nil }
            return change.at.nanoseconds.seconds
        }
    }

    mutating func hear(_ arrivals: [Double], interval: Double) {
        for arrival in arrivals {
            wait(until: arrival)
            sequence += 1
            let heartbeat = Heartbeat(
                key: key, incarnation: 1, sequence: sequence, announcedInterval: Int64(interval * 1e9))
            detector.apply(.heartbeats([heartbeat], at: Instant(nanoseconds: Int64(arrival * 1e9))), into: &events)
        }
    }

    mutating func wait(until time: Double) {
        detector.advanceIdeally(before: Instant(nanoseconds: Int64(time * 1e9)), into: &events)
    }

    func advice(at time: Double) -> SuggestAnswer {
        var log = SuspicionLog()
        for event in events { log.apply(event, level: 0) }
        let past = FleetPast(log, from: 0, to: Int64(time * 1e9), causesAlerts: true)
        return Advisor.advise(detector.tunedNodes { _ in true }, under: detector.policies, after: past) { _ in true }
    }

    mutating func tune(_ setting: String, at time: Double) throws {
        var policies = detector.policies
        let policy = try PolicyEdit(parsing: setting).applied(in: policies, to: .node(node), level: 0)
        policies.set(policy, level: 0, from: Origin(.tune, for: .node(node)))
        detector.apply(.policies(policies, at: Instant(nanoseconds: Int64(time * 1e9))), into: &events)
    }
}

@Suite struct `Advice from the first half of a life` {
    private func firstHalf(of life: Life) throws -> (watcher: Watcher, end: Double) {
        var watcher = try Watcher()
        let arrivals = life.arrivals.filter { $0 < life.half }
        watcher.hear(arrivals, interval: life.interval)
        return (watcher, arrivals[arrivals.count - 1])
    }

    /// The second half may have one suspicion more than promised, and a death may be found a tenth later.
    @Test(arguments: seeds(60, quickly: 2)) func `holds for the second half`(seed: UInt64) throws {
        let life = Life(seed % 2 == 0 ? .stalling : .punctual, seed: seed)
        var (watcher, end) = try firstHalf(of: life)
        let advice = watcher.advice(at: end)
        let suggestion = try #require(advice.suggestions.first, "\(advice.lines(from: "history"))")
        let (before, after) = (suggestion.effect.before, suggestion.effect.after)
        try watcher.tune(suggestion.setting, at: end)
        watcher.hear(life.arrivals.filter { $0 > end }, interval: life.interval)
        #expect(watcher.suspicions.count { $0 > end } <= after.suspicions + 1, "\(suggestion.lines)")
        watcher.wait(until: 3 * life.half)
        let found = try #require(watcher.suspicions.last) - life.arrivals[life.arrivals.count - 1]
        #expect(abs(found / (try #require(after.timeoutSeconds)) - 1) <= 0.1, "\(suggestion.lines)")
        #expect(
            after.suspicions < before.suspicions || found < 0.9 * (before.timeoutSeconds ?? 0), "\(suggestion.lines)")
    }

    @Test(arguments: seeds(30, quickly: 1)) func `is a warning if the stalls grow`(seed: UInt64) throws {
        let (watcher, end) = try firstHalf(of: Life(.leaking, seed: seed))
        let advice = watcher.advice(at: end)
        #expect(
            advice.suggestions.isEmpty && advice.notes.joined().contains("leak"), "\(advice.lines(from: "history"))")
    }

    @Test(arguments: seeds(5, quickly: 1)) func `does not exist for a steady node that sends every second`(seed: UInt64)
        throws
    {
        let life = Life(.steady, seed: seed)
        var watcher = try Watcher()
        watcher.hear(life.arrivals + life.arrivals.map { $0 + (2 * life.half).rounded(.up) }, interval: 1)
        #expect(watcher.advice(at: 4 * life.half) == SuggestAnswer(seconds: watcher.advice(at: 4 * life.half).seconds))
    }

    @Test(arguments: [(heartbeats: 600, lost: 0), (heartbeats: 9000, lost: 2)])
    func `shortens no timeout of a node that is young, or has lost heartbeats`(life: (heartbeats: Int, lost: Int))
        throws
    {
        var watcher = try Watcher()
        let numbers = (0..<life.heartbeats).filter { !(5000..<5000 + life.lost).contains($0) }
        watcher.hear(numbers.map { 60 * Double($0) }, interval: 60)
        #expect(watcher.advice(at: 60 * Double(life.heartbeats - 1)).suggestions.isEmpty)
    }
}
