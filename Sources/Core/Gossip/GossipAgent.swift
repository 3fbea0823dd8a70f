import HeartbeatProtocol
import PhiAccrual

/// One agent of a cluster without a coordinator. It raises its own heartbeat counter, and exchanges counters with random peers.
///
/// It owns no clock, socket, or thread. Call `advance` at `nextStep` and `receive` for each message, send what `effects` name, and give
/// the arrivals to a detector. Equal inputs give equal effects.
///
/// Sources: van Renesse, Minsky and Hayden, “A gossip-style failure detection service”, Middleware 1998, for the counters; van Renesse,
/// Dumitriu, Gough and Thomas, “Efficient reconciliation and flow control for anti-entropy protocols”, LADIS 2008, for the exchange.
package struct GossipAgent: Sendable {
    package struct Configuration: Hashable, Sendable {
        /// How often the agent raises its counter, unless `maxBytes` requires more time.
        package var every: Int64 = 1_000_000_000  // ns
        /// To how many random peers it sends each change.
        package var fanout = 3
        /// How much it sends, in bytes per second.
        package var maxBytes = 20_000
        /// Maximum number of other nodes that it knows.
        package var maxNodes = 100_000
        /// How long a silent node is kept.
        package var retention: Int64 = 86_400_000_000_000  // ns
        /// Addresses of agents to join through.
        package var seeds: [String] = []
        package init() {}

        /// The range of `every`: 100 ms to an hour.
        package static let intervals: ClosedRange<Int64> = 100_000_000...3_600_000_000_000

        /// In this time an agent exchanges counters with `fanout` peers: a quarter of the period, so that a counter reaches all agents
        /// within a period, and the detector's timeouts can be short.
        var round: Int64 { max(1, every / 4) }
    }

    /// What the agent knows of one node: 12 bytes, because each agent has this for all others.
    struct Record {
        /// Version 0: unknown.
        var counter = HeartbeatCounter(generation: 0, version: 0)
        /// When the counter last became newer.
        var changed = Tick()

        var isKnown: Bool { counter.version != 0 }
    }
    /// A counter became newer.
    struct Change {
        var number: Int32
        var at: Tick
    }

    package let configuration: Configuration
    package let me: GossipPeer
    package internal(set) var directory: GossipDirectory
    package internal(set) var counter: HeartbeatCounter
    package internal(set) var refusals = GossipRefusals()
    /// The time between two versions of the counter: `every`, or more if the cluster is too large for `maxBytes`.
    package internal(set) var interval: Int64
    /// How many other nodes are known, without those that left.
    package internal(set) var nodeCount = 0
    /// The same with those that left.
    var knownCount = 0

    var key: NodeKey { me.announcement.key }
    var records: [Record] = []
    /// The latest changes, in order. Older ones than a period are dropped.
    var changes = RecentChanges()
    var ended = EndedNodes()
    var budget: SendingBudget
    /// The part of `budget` that names may take from counters. In a large cluster, counters alone would use all of it.
    var nameBudget: SendingBudget
    var names: NameDefence
    var random: SplitMix64
    private let start: Instant
    /// When another agent last sent something.
    var lastMessage: Instant
    /// Civil time in seconds, and when it was read.
    private var civilTime: (seconds: Int64, at: Instant)
    private var nextVersion: Instant
    private var nextExchange: Instant
    private var nextSurvey: Instant
    /// Where the next message continues with the counters that did not change lately.
    var turn = 0
    /// The same for questions.
    var questionTurn = 0
    /// The interval when the counter was last raised.
    private var formerInterval: Int64
    private var hasLeft = false

    /// - Parameters:
    ///   - unixTime: The civil time at `now`, in seconds.
    ///   - directory: Nodes whose names are known already. The agent requests them nevertheless.
    package init(
        _ configuration: Configuration, as me: GossipPeer, directory: GossipDirectory = GossipDirectory(),
        unixTime: Int64, at now: Instant, seed: UInt64
    ) {
        (self.configuration, self.me, self.directory) = (configuration, me, directory)
        (start, civilTime, lastMessage) = (now, (unixTime, now), now)
        counter = HeartbeatCounter(generation: UInt32(clamping: max(1, unixTime)), version: 1)
        (interval, formerInterval) = (configuration.every, configuration.every)
        budget = SendingBudget(rate: configuration.maxBytes, at: now)
        nameBudget = SendingBudget(rate: configuration.maxBytes / 4, at: now)
        names = NameDefence()
        random = SplitMix64(seed: seed)
        (nextVersion, nextExchange) = (now + .nanoseconds(interval), now)
        nextSurvey = now + .nanoseconds(interval)
    }

    /// Notes a node of the directory that is known from before. Its next counter is an arrival.
    package mutating func restore(_ counter: HeartbeatCounter, of number: Int, at now: Instant) {
        guard directory[number] != nil, !counter.isGoodbye else { return }
        growRecords()
        if !records[number].isKnown { (nodeCount, knownCount) = (nodeCount + 1, knownCount + 1) }
        records[number] = Record(counter: counter, changed: Tick(now))
    }

    /// The newest counter of a node that the agent knows.
    package func counter(of number: Int) -> HeartbeatCounter? {
        records.indices.contains(number) && records[number].isKnown ? records[number].counter : nil
    }

    mutating func growRecords() {
        guard records.count < directory.end else { return }
        records += Array(repeating: Record(), count: directory.end - records.count)
    }

    /// When to call `advance` next.
    package var nextStep: Instant { hasLeft ? Instant(nanoseconds: .max) : min(nextVersion, nextExchange) }

    /// Raises the counter, and exchanges counters with a peer, if it is time.
    package mutating func advance(to now: Instant, into effects: inout GossipEffects) {
        guard !hasLeft else { return }
        if now >= nextVersion {
            raise()
            // Agents spread over a longer interval. Otherwise all counters would change at its beginning, and exceed the limit on bytes.
            let gap = interval > formerInterval ? Int64.random(in: formerInterval...interval, using: &random) : interval
            (nextVersion, formerInterval) = (Self.next(after: nextVersion, every: gap, now: now), interval)
        }
        if now >= nextSurvey {
            survey(at: now)
            nextSurvey = now + .nanoseconds(5 * configuration.every)
        }
        guard now >= nextExchange else { return }
        nextExchange = Self.next(
            after: nextExchange, every: max(1, configuration.round / Int64(max(1, configuration.fanout))), now: now)
        exchange(at: now, into: &effects)
    }

    /// Says goodbye to some peers, which spread it. The agent does nothing more.
    package mutating func leave(at now: Instant, into effects: inout GossipEffects) {
        guard !hasLeft else { return }
        hasLeft = true
        counter = .goodbye(of: counter.generation)
        for _ in 0..<(2 * configuration.fanout) {
            guard let peer = randomPeer(at: now) else { return }
            var message = GossipMessage(sender: key)
            message.entries = [.init(key: key, counter: counter)]
            effects.messages.append(.init(to: .node(peer), message: message))
        }
    }

    /// Counts a message that the caller could not read.
    package mutating func refuse(_ reason: GossipRefusals.Reason) { refusals.count(reason) }

    private mutating func raise() {
        // A goodbye has the last version.
        if counter.version < .max - 1 {
            counter.version += 1
        } else {
            counter = HeartbeatCounter(generation: counter.generation &+ 1, version: 1)
        }
    }

    /// The next instant of a schedule. What was missed is left out.
    private static func next(after instant: Instant, every interval: Int64, now: Instant) -> Instant {
        let next = instant + .nanoseconds(interval)
        return next > now ? next : now + .nanoseconds(interval)
    }

    /// The civil time, in seconds.
    func unixTime(at now: Instant) -> Int64 {
        civilTime.seconds.addingSaturated((now - civilTime.at).nanoseconds / 1_000_000_000)
    }
    /// Notes the civil time, in seconds. A clock may be set only after the agent has started.
    package mutating func note(unixTime: Int64, at now: Instant) { civilTime = (unixTime, now) }

    /// Whether peers may not know the name and the address of the agent: it is alone or young, or nothing reaches it.
    func announcesItself(at now: Instant) -> Bool {
        nodeCount == 0 || now - start < .nanoseconds(10 * configuration.every)
            || now - lastMessage > .nanoseconds(3 * configuration.every)
    }
}

/// An instant in milliseconds, more or less, in four bytes. Differences are right for seven weeks.
struct Tick: Hashable, Sendable {
    private var value: UInt32 = 0
    init() {}
    init(_ instant: Instant) { value = UInt32(truncatingIfNeeded: instant.nanoseconds >> 20) }
    /// In nanoseconds.
    func time(until now: Tick) -> Int64 { Int64(now.value &- value) << 20 }
}

/// What the caller does after a step of an agent.
package struct GossipEffects: Sendable {
    package enum Destination: Hashable, Sendable {
        /// A number in the agent's directory.
        case node(Int)
        case address(String)
    }
    package struct Envelope: Hashable, Sendable {
        package var to: Destination
        package var message: GossipMessage
    }
    /// A node's counter became newer.
    package struct Arrival: Hashable, Sendable {
        /// In the agent's directory.
        package var node: Int
        package var key: NodeKey
        package var counter: HeartbeatCounter
    }
    /// A peer has the same counter of a silent node.
    package struct Answer: Hashable, Sendable {
        var peer: NodeKey
        /// In the agent's directory.
        var node: Int
        var silence: GossipMessage.Silence
    }
    package var messages: [Envelope] = []
    /// They precede the arrivals of the same step.
    package var answers: [Answer] = []
    package var arrivals: [Arrival] = []
    package var findings: [GossipFinding] = []
    package init() {}

    package mutating func removeAll() {
        messages.removeAll(keepingCapacity: true)
        answers.removeAll(keepingCapacity: true)
        arrivals.removeAll(keepingCapacity: true)
        findings.removeAll(keepingCapacity: true)
    }
}

package enum GossipFinding: Hashable, Sendable {
    /// Another agent is up under the name of this one.
    case duplicateName(generation: UInt32)
}
