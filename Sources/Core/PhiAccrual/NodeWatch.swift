/// Suspects nodes that fall silent, for a program that hears them itself: by calls, by messages of its own protocol, or by reads of a
/// sensor.
///
/// ```swift
/// var watch = try NodeWatch()
/// // Whenever anything arrives from a node:
/// for change in try watch.heard("db-1", at: .now) { print(change) }
/// // When `watch.nextDeadline` has come:
/// for change in try watch.advance(to: .now) { print(change) }
/// ```
///
/// It owns no clock and no thread. <doc:PhiAccrual> has the loop that drives it, and what the caller must do.
public struct NodeWatch: Sendable {
    /// A new verdict on a node at one level.
    public struct Change: Hashable, Sendable {
        /// The node’s name.
        public var node: String
        /// The name of the level.
        public var level: String
        /// The verdict before.
        public var from: Verdict
        /// The verdict from now on.
        public var to: Verdict
        /// When a silent node's timeout ended, or when a node was heard.
        public var at: Instant
        /// How long the node was silent.
        public var silence: Duration
    }

    private var detector: Detector
    private var nodes: [String: Node] = [:]
    private var keys: UInt64 = 0
    private let interval: Int64
    private var now = Instant(nanoseconds: .min)

    private struct Node {
        var key: NodeKey
        var sequence: UInt32 = 0
    }

    /// - Parameters:
    ///   - levels: Between one and eight degrees of certainty with different names, the least certain first.
    ///   - interval: How often nodes are usually heard; nil if it must be learned from each node.
    ///   - retention: How long after its last suspicion a silent node is forgotten; nil keeps nodes for ever.
    ///   - hold: If given, suspicions wait for up to `maxDuration` when many nodes fall silent at once, because the cause is more likely
    ///     on the way than at each node.
    /// - Throws: `InvalidPolicy` if a policy cannot be followed, `InvalidWatch` for other arguments.
    public init(
        levels: [Level] = Level.standard, interval: Duration? = nil,
        retention: Duration? = .seconds(86_400), hold: HoldRule? = nil
    ) throws {
        guard (1...8).contains(levels.count), Set(levels.map(\.name)).count == levels.count else {
            throw InvalidWatch(reason: "there must be one to eight levels with different names, found \(levels.count)")
        }
        for (name, time) in [("interval", interval), ("retention", retention)] {
            guard let time, time.nanoseconds <= 0 else { continue }
            throw InvalidWatch(reason: "the \(name) must be above 0, found \(time)")
        }
        // A policy is valid if its notation is.
        for level in levels { _ = try Policy(parsing: level.policy.description) }
        var configuration = Detector.Configuration(
            levels: levels, model: .adaptive(), retention: retention?.nanoseconds)
        configuration.rules.all.hold = hold
        if let refusal = configuration.refusal { throw refusal }
        detector = Detector(configuration)
        self.interval = interval?.nanoseconds ?? 0
    }

    /// Notes that a node was heard. An unknown node is watched from now on.
    ///
    /// - Parameter node: Its name: 1 to 64 bytes without `/` and control characters.
    /// - Returns: What this changes, such as the end of a suspicion.
    /// - Throws: `InvalidName`, `TimeWentBack`, or `TooManyNodes`; then nothing changes.
    public mutating func heard(_ node: String, at now: Instant) throws -> [Change] {
        try checkTime(now)
        var events: [Event] = []
        var known = nodes[node] ?? Node(key: NodeKey(rawValue: keys))
        if known.sequence == 0 {
            let identity = try NodeIdentity(group: Self.group, name: node)
            keys += 1
            guard detector.announce(identity, key: known.key, at: now, into: &events) else {
                throw TooManyNodes(maximum: nodes.count)
            }
        }
        self.now = now
        known.sequence &+= 1
        nodes[node] = known
        detector.receive(
            Heartbeat(key: known.key, sequence: known.sequence, announcedInterval: interval), at: now, into: &events)
        return changes(events)
    }

    /// Suspects the nodes whose timeouts have ended. Call it when `nextDeadline` has come, and note first what arrived until then.
    ///
    /// - Throws: `TimeWentBack`; then nothing changes.
    public mutating func advance(to now: Instant) throws -> [Change] {
        try checkTime(now)
        self.now = now
        var events: [Event] = []
        detector.advance(to: now, into: &events)
        return changes(events)
    }

    /// When to call `advance` if no node is heard before; nil if nothing can change.
    public var nextDeadline: Instant? { mutating get { detector.nextDeadline } }

    /// Notes that the program itself heard nothing in this time, because it was stopped or cut off. Nodes get as much more time, and learn
    /// nothing from it. Call it first, before `heard` for what arrived since. φ still counts the whole silence.
    public mutating func ignoreSilence(from start: Instant, to end: Instant) {
        detector.ignoreSilence(from: start, to: end)
    }

    /// How suspicious the node's silence is: φ = −log₁₀ of the probability that a living node is silent for so long.
    ///
    /// - Returns: At least 0; nil while too little is known of the node, and for an unknown node.
    public func phi(of node: String, at now: Instant) -> Double? {
        nodes[node].flatMap { detector.phi(of: $0.key, at: now) }
    }

    /// The verdict on a node at a level; nil for an unknown node or level.
    public func verdict(on node: String, level: String? = nil) -> Verdict? {
        index(of: level).flatMap { status(of: node)?.levels[$0].verdict }
    }

    /// After how much silence a level suspects the node; by default the first level.
    ///
    /// - Returns: Nil for an unknown node or level, and while the node's interval is unknown.
    public func timeout(of node: String, level: String? = nil) -> Duration? {
        let nanoseconds = index(of: level).flatMap { status(of: node)?.levels[$0].timeout }
        return nanoseconds.map { .nanoseconds($0) }
    }

    /// The names of the nodes that are watched, sorted. Suspected nodes are among them until they are forgotten.
    public var nodeNames: [String] { nodes.keys.sorted() }

    /// Watches a node no longer, because its silence is planned. If it is heard again, it is a new node.
    public mutating func forget(_ node: String) {
        guard let key = nodes.removeValue(forKey: node)?.key else { return }
        var events: [Event] = []
        detector.forget(key, at: now, into: &events)
    }

    private static let group = "nodes"

    private func index(of level: String?) -> Int? {
        guard let level else { return 0 }
        return detector.levels.firstIndex { $0.name == level }
    }

    private func status(of node: String) -> NodeStatus? { nodes[node].flatMap { detector.status(of: $0.key, at: now) } }

    private func checkTime(_ next: Instant) throws(TimeWentBack) {
        guard next >= now else { throw TimeWentBack(by: now - next) }
    }

    private mutating func changes(_ events: [Event]) -> [Change] {
        events.compactMap { event in
            guard case .transition(let change) = event else { return nil }
            if change.to == .forgotten { nodes[change.node.name] = nil }
            return Change(
                node: change.node.name, level: detector.levels[change.level].name, from: change.from, to: change.to,
                at: change.at, silence: .nanoseconds(change.evidence.silence))
        }
    }
}

extension NodeWatch.Change: CustomStringConvertible {
    public var description: String { "\(node): \(to) at level \(level), after \(silence) of silence" }
}

/// A `NodeWatch` cannot have these arguments.
public struct InvalidWatch: Error, Hashable, Sendable, CustomStringConvertible {
    /// Which argument was wrong, and what would be right.
    public let reason: String
    public var description: String { reason }
}

/// No more nodes can be watched. Known ones are not affected.
public struct TooManyNodes: Error, Hashable, Sendable, CustomStringConvertible {
    /// How many there are.
    public let maximum: Int
    public var description: String {
        "\(maximum) nodes are watched, which is the maximum: forget some, or use several watches"
    }
}

/// An instant lies before the one of the call before. Use one monotonic clock, such as `Instant.now`.
public struct TimeWentBack: Error, Hashable, Sendable, CustomStringConvertible {
    /// How far the instant lies before the last one.
    public let by: Duration
    public var description: String {
        "time went back by \(by): give each call an instant that is not before the last one, from a monotonic clock"
    }
}

extension Instant {
    private static let origin = SuspendingClock.now

    /// The present instant on a monotonic clock of this process, which stands still while the machine is suspended.
    ///
    /// Its origin differs from those of other clocks: compare it only with other values of this property.
    public static var now: Instant { Instant(nanoseconds: 0) + origin.duration(to: SuspendingClock.now) }
}
