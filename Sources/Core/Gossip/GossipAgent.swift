import PhiAccrual
import PhiEvents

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
        /// A plan turns this off, to simulate with few agents a fleet that is too large for digests.
        package var readsDigests = true
        package init() {}

        /// The range of `every`: 100 ms to an hour.
        package static let intervals: ClosedRange<Int64> = 100_000_000...3_600_000_000_000

        /// In this time an agent exchanges counters with `fanout` peers: a quarter of the period, so that a counter reaches all agents
        /// within a period, and the detector's timeouts can be short.
        var round: Int64 { max(1, every / 4) }

        /// Whether digests leave a quarter of `maxBytes` for everything else, even if the agent never rests.
        package func allowsDigests(among members: Int) -> Bool {
            let messages = 2 * Double(fanout) * 1e9 / Double(round)  // per second, with answers
            let bytes = messages * (Double(GossipMessage.headSize + GossipDigest.headSize) + Double(members))
            return readsDigests && members <= GossipDigest.maxMembers && bytes <= 0.75 * Double(maxBytes)
        }
    }

    /// What the agent knows of one node: 12 bytes, because each agent has this for all others.
    struct Record {
        /// Version 0: unknown.
        var counter = HeartbeatCounter(generation: 0, version: 0)
        /// When the counter last became newer.
        var changed = Tick()

        var isKnown: Bool { counter.version != 0 }
        var isMember: Bool { isKnown && !counter.isGoodbye }
    }
    /// A counter became newer.
    struct Change {
        var number: Int32
        var at: Tick
    }

    package internal(set) var configuration: Configuration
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
    /// It changes when a member comes, leaves, or starts again.
    package internal(set) var revision = 0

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
    var roster = Roster()
    var unheard = UnheardMembers()
    /// Members of the last run that are only addresses to join through: they left with this agent, or their retention is over.
    var formerMembers: [SavedMembers.Member] = []
    var reachability: Reachability
    /// Nil until the agent leaves.
    var farewell: Farewell?
    /// Unix time in nanoseconds, and when it was read.
    private var clock: (time: Int64, at: Instant)
    var schedule: GossipSchedule
    /// Where the next message continues with the counters that did not change lately.
    var turn = 0
    /// The same for questions.
    var questionTurn = 0

    /// - Parameters:
    ///   - civilTime: Unix time at `now`, in nanoseconds.
    ///   - directory: Nodes whose names are known already. The agent requests them nevertheless.
    package init(
        _ configuration: Configuration, as me: GossipPeer, directory: GossipDirectory = GossipDirectory(),
        civilTime: Int64, at now: Instant, seed: UInt64
    ) {
        (self.configuration, self.me, self.directory) = (configuration, me, directory)
        clock = (civilTime, now)
        reachability = Reachability(at: now)
        counter = HeartbeatCounter(generation: UInt32(clamping: max(1, civilTime / 1_000_000_000)), version: 1)
        interval = configuration.every
        budget = SendingBudget(rate: configuration.maxBytes, at: now)
        nameBudget = SendingBudget(rate: configuration.maxBytes / 4, at: now)
        names = NameDefence()
        random = SplitMix64(seed: seed)
        schedule = GossipSchedule(configuration, civilTime: civilTime, at: now, using: &random)
    }

    /// Notes a node of the directory that is known from before. Its next counter is an arrival.
    package mutating func restore(_ counter: HeartbeatCounter, of number: Int, at now: Instant) {
        guard directory[number] != nil, !counter.isGoodbye else { return }
        growRecords()
        if !records[number].isKnown { (nodeCount, knownCount) = (nodeCount + 1, knownCount + 1) }
        records[number] = Record(counter: counter, changed: Tick(now))
        roster.order = nil
    }

    /// The newest counter of a node that the agent knows.
    package func counter(of number: Int) -> HeartbeatCounter? {
        records.indices.contains(number) && records[number].isKnown ? records[number].counter : nil
    }

    private mutating func growRecords() {
        guard records.count < directory.end else { return }
        records += Array(repeating: Record(), count: directory.end - records.count)
    }

    /// When to call `advance` next.
    package var nextStep: Instant {
        hasLeft ? Instant(nanoseconds: .max) : farewell?.nextRound ?? min(schedule.version, schedule.exchange)
    }

    /// Raises the counter, and exchanges counters with a peer, if it is time.
    package mutating func advance(to now: Instant, into effects: inout GossipEffects) {
        guard farewell == nil else { return continueFarewell(at: now, into: &effects) }
        let isCounterNew = now >= schedule.version
        if isCounterNew {
            raise()
            schedule.raised(
                interval: interval, aligns: canUseDigests, civilTime: civilTime(at: now), at: now, using: &random)
            reportUnheard(at: now, into: &effects)
        }
        if now >= schedule.survey {
            survey(at: now, into: &effects)
            schedule.survey = now + .nanoseconds(5 * configuration.every)
        }
        if now >= schedule.exchange { exchange(isCounterNew: isCounterNew, at: now, into: &effects) }
    }

    /// Why the agent takes no part in its cluster; nil if it does, or if it has no other agent to try.
    package func isolation(at now: Instant) -> GossipIsolation? { reachability.isolation(at: now) }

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

    private func civilTime(at now: Instant) -> Int64 { clock.time.addingSaturated((now - clock.at).nanoseconds) }
    /// The civil time, in seconds.
    func unixTime(at now: Instant) -> Int64 { civilTime(at: now) / 1_000_000_000 }
    /// Notes the Unix time, in nanoseconds. A clock may be set only after the agent has started.
    package mutating func note(civilTime: Int64, at now: Instant) { clock = (civilTime, now) }

    /// Whether peers may not know the name and the address of the agent: it is alone or young, or nothing reaches it.
    func announcesItself(at now: Instant) -> Bool {
        nodeCount == 0 || now - reachability.start < .nanoseconds(10 * configuration.every)
            || now - reachability.lastMessage > .nanoseconds(3 * configuration.every)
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
