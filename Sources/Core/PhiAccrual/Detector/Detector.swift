/// Watches many nodes: learns from their heartbeats, suspects silent nodes, and trusts them again when they are heard.
///
/// The detector owns no clock, socket, or timer. The caller passes the time and, after every step, waits for
/// `nextDeadline` or the next heartbeat, whichever comes first. Equal inputs always give equal events.
///
/// An arrival at or before its node's deadline is in time: at equal instants, call `receive` before `advance`. A caller
/// that was late itself must receive everything that is pending before it advances. Otherwise its own pause looks like
/// the silence of every node.
package struct Detector<Model: ArrivalModel>: Sendable {
    package struct Configuration: Sendable {
        /// Between one and eight levels, from the least certain to the most certain, and the overrides for groups and
        /// nodes.
        package var policies: PolicyTable
        package var model: Model.Parameters
        package var rules = RuleTable()
        /// Maximum number of nodes. A further node takes the place of one that left, that was hardly heard, or that has been suspected
        /// for long. It is refused while all others are needed.
        package var capacity: Int
        /// Seeds the hash of node keys and the sampling of nodes for mass silence. A service passes a random seed: a
        /// sender that chooses keys and knows the seed could make every look-up slow.
        package var seed: UInt64
        /// What turns an instant into Unix nanoseconds. Only jobs need it.
        package var wallOffset: Int64 = 0
        package init(
            levels: [Level], model: Model.Parameters, retention: Int64? = nil, capacity: Int = 1_000_000,
            seed: UInt64 = 0
        ) {
            precondition((1...Int(Int32.max)).contains(capacity))
            precondition(retention.map { $0 > 0 } ?? true, "the retention is above 0")
            policies = PolicyTable(levels: levels)
            self.model = model
            rules.all.retention = retention
            self.capacity = capacity
            self.seed = seed
        }
    }

    package internal(set) var configuration: Configuration
    package var levels: [Level] { plans.policies.levels }
    /// The policies in force.
    package var policies: PolicyTable { plans.policies }
    package var nodeCount: Int { nodes.count }
    package internal(set) var heartbeatCounts = HeartbeatCounts()
    /// Number of deadlines and hold checks handled, with or without an event, and of other changes by `advance`.
    package internal(set) var stepCount: UInt64 = 0
    /// Upper bound on how late the timestamps of arrivals are at present, in nanoseconds; 0 if unknown. `AdaptiveModel`
    /// sets no deadline closer than this to the expected arrival, unless a policy's `within` requires it.
    package var timestampUncertainty: Int64 = 0
    /// Whether more heartbeats are pending than one turn drains. While this is true, several heartbeats of a trusted
    /// node that are received at one instant are learned as one, so that a sender with an excessive rate costs the
    /// other nodes little. Choices of timeouts are left for later.
    package var hasBacklog = false
    /// Of the nodes that were heard since `dequeueShortestInterval`. No verdict depends on it.
    private var shortestInterval = Int64.max  // ns

    let levelCount: Int
    var plans: PolicyInterner
    var thresholds: LevelTable<Model.Threshold>  // a row per plan
    var policyChange = PolicyChangeProgress()
    var nodes: NodeTable<Model>
    var schedule: DeadlineSchedule
    var holds = ActiveHolds()
    /// By the number of the group; empty if no group has its own rules.
    var rulesOfGroups: [NodeRules] = []
    /// No node is forgotten before this instant, so that a shorter retention causes no event in the past.
    var retentionChangedAt = Int64.min  // ns
    var infeasibleBudgets = InfeasibleBudgets()
    var closings = RecentClosings()
    var confirmations = Confirmations()
    var displacement = Displacement()
    /// The highest life of a node that was forgotten. New nodes begin above it, so that the life of a name never decreases.
    var highestFormerLife: UInt32 = 0
    var random: SplitMix64
    /// What the next input, a ping, says beyond its heartbeat.
    var nextPing: (key: NodeKey, details: PingDetails)?
    // The latest period in which the caller received nothing.
    var suspendedSince: Int64 = .min  // ns
    var suspendedUntil: Int64 = .min  // ns
    /// For `status` alone, so that checkpoints do not have them.
    var ignoredPeriods = IgnoredPeriods()

    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package init(_ configuration: Configuration) {
        self.configuration = configuration
        plans = PolicyInterner(policies: configuration.policies)
        levelCount = configuration.policies.levels.count
        schedule = DeadlineSchedule(levels: levelCount)
        thresholds = LevelTable(levels: levelCount)
        nodes = NodeTable(
            levels: levelCount, capacity: configuration.capacity, seed: configuration.seed,
            parameters: configuration.model)
        random = SplitMix64(seed: configuration.seed)
        setThresholds(of: plans.unnamed)
        updateRulesOfGroups()
    }

    // MARK: Steps

    // A large value that is not written in place is copied when a function is called on it, and a detector is large.
    // The functions that run for each heartbeat are therefore `mutating` or always inlined: this saves a few hundred
    // nanoseconds.

    // Other modules call a generic method in its unspecialised form, whatever their optimisation level. Everything that
    // runs for each heartbeat is therefore specialised here for every model: otherwise it takes five to ten times as
    // long. Each copy lengthens the build, so debug builds have only the two that most tests use. swift-format would join
    // the attributes within `#if` into one line.

    // swift-format-ignore
    /// Applies heartbeats that all arrived at one instant, in order.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    #if !DEBUG
        @specialized(where Model == FixedModel)
        @specialized(where Model == LogisticModel)
        @specialized(where Model == ExponentialModel)
        @specialized(where Model == ChenModel)
        @specialized(where Model == BertierModel)
        @specialized(where Model == TwoWindowModel)
        @specialized(where Model == EmpiricalModel)
        @specialized(where Model == SelfTuningModel)
    #endif
    package mutating func receive(_ batch: Span<Heartbeat>, at now: Instant, into events: inout [Event]) {
        // Nodes lie far apart in memory. While one heartbeat is applied, the processor fetches the node of a later one, and the
        // place of the key of one that is later still. It would drop most prefetches if they came all at once.
        let lead = nodes.count >= Self.minPrefetchedNodes ? Self.prefetchLead : 0
        var slots = InlineArray<4, Int?>(repeating: nil)  // a ring, longer than the lead
        for index in -2 * lead..<batch.count {
            let (nextKey, nextNode) = (index + 2 * lead, index + lead)
            if lead > 0, nextKey < batch.count { nodes.prefetch(batch[nextKey].key) }
            if batch.indices.contains(nextNode) {
                slots[nextNode & 3] = nodes.slot(of: batch[nextNode].key)
                if lead > 0, let slot = slots[nextNode & 3] {
                    nodes.prefetch(slot)
                    schedule.prefetch(slot)
                }
            }
            if index >= 0 { _ = receive(batch[index], slots[index & 3], at: now, into: &events) }
        }
    }

    /// In heartbeats. Enough to hide a cache miss, and few enough that the processor drops no prefetch.
    private static var prefetchLead: Int { 2 }
    /// Fewer nodes stay in the cache.
    private static var minPrefetchedNodes: Int { 512 }

    // swift-format-ignore
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    #if !DEBUG
        @specialized(where Model == FixedModel)
        @specialized(where Model == LogisticModel)
        @specialized(where Model == ExponentialModel)
        @specialized(where Model == ChenModel)
        @specialized(where Model == BertierModel)
        @specialized(where Model == TwoWindowModel)
        @specialized(where Model == EmpiricalModel)
        @specialized(where Model == SelfTuningModel)
    #endif
    @discardableResult
    package mutating func receive(_ heartbeat: Heartbeat, at now: Instant, into events: inout [Event])
        -> HeartbeatOutcome
    {
        receive(heartbeat, nodes.slot(of: heartbeat.key), at: now, into: &events)
    }

    /// - Parameter slot: Where the heartbeat's node was found.
    @inline(__always) mutating func receive(
        _ heartbeat: Heartbeat, _ slot: Int?, at now: Instant, into events: inout [Event]
    )
        -> HeartbeatOutcome
    {
        let isRoutine = acceptRoutine(heartbeat, slot, at: now, into: &events)
        let outcome = isRoutine ? .fresh : apply(heartbeat, at: now, into: &events)
        heartbeatCounts.count(outcome)
        if outcome == .fresh, let slot {
            let timeout = schedule[slot, 0].subtractingSaturated(now.nanoseconds)
            shortestInterval = min(shortestInterval, nodes.models[slot].expectedGap ?? .max, timeout)
        }
        return outcome
    }

    /// The shortest interval or timeout of the nodes that were heard since the last call, in nanoseconds.
    @inline(__always) package mutating func dequeueShortestInterval() -> Int64 {
        exchange(&shortestInterval, with: .max)
    }

    // swift-format-ignore
    /// Handles every deadline up to and including `now`, in the order of the deadlines.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    #if !DEBUG
        @specialized(where Model == FixedModel)
        @specialized(where Model == LogisticModel)
        @specialized(where Model == ExponentialModel)
        @specialized(where Model == ChenModel)
        @specialized(where Model == BertierModel)
        @specialized(where Model == TwoWindowModel)
        @specialized(where Model == EmpiricalModel)
        @specialized(where Model == SelfTuningModel)
    #endif
    package mutating func advance(to now: Instant, into events: inout [Event]) {
        if nodes.hasExcess { releaseExcess() }
        if isChangingPolicies {
            stepCount &+= 1
            continuePolicyChange(at: now, into: &events)
        }
        while true {
            // Check holds before deadlines at the same instant, since the check decides on those deadlines.
            while let slot = schedule.firstDue(at: min(now.nanoseconds, holds.nextCheck.subtractingSaturated(1))) {
                let due = schedule.instant(of: slot)
                if nextInstant(of: slot) > due {
                    rearm(slot)  // a pause of the caller moved its deadlines
                } else {
                    schedule.unschedule(slot)
                    handleDeadline(Instant(nanoseconds: due), slot, actingAt: now, into: &events)
                }
            }
            let check = holds.nextCheck
            guard check <= now.nanoseconds, check != .max else { return }
            checkHolds(at: check, into: &events)
        }
    }

    /// Does a small part of what `advance(to:)` would do without any effect: it passes deadlines that heartbeats have postponed.
    /// With a million nodes, these take a tenth of the time by which the detector is behind.
    ///
    /// - Returns: False if there was nothing left to do.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package mutating func prepareAdvance(to now: Instant) -> Bool { schedule.turn(towards: now.nanoseconds) }

    /// The instant until which nothing happens unless a heartbeat arrives; nil if nothing is scheduled. It is never
    /// later than the first change. It may be earlier, by a slot of the timing wheel or because a heartbeat has
    /// postponed a deadline. `advance` to such an instant emits no events.
    package var nextDeadline: Instant? {
        mutating get {
            let next = min(schedule.nextInstant() ?? .max, holds.nextCheck)
            return next == .max ? nil : Instant(nanoseconds: next)
        }
    }

    /// Excludes a period in which the caller received nothing because it was stopped or starved. The period begins at
    /// `start`; what was pending will have been received by `end`. Open deadlines move on by the length of the period.
    /// Gaps that overlap it are not learned, unless they are at least ten times as long.
    ///
    /// - Complexity: Linear in the number of nodes, at about a nanosecond each: an overloaded caller pauses often, and
    ///   this call must not lengthen its pauses.
    package mutating func ignoreSilence(from start: Instant, to end: Instant) {
        let time = max(0, end.nanoseconds.subtractingSaturated(start.nanoseconds))
        suspendLearning(from: start.nanoseconds, to: end.nanoseconds)
        ignoredPeriods.note(from: start.nanoseconds, to: end.nanoseconds)
        holds.lengthen(by: time)
        confirmations.lengthen(from: start.nanoseconds, by: time)
        // Only the deadlines move. Their entries in the wheel then fire too early and are scheduled again. Suspected
        // levels have deadlines too: the next heartbeat must arrive by then to count towards recovery.
        schedule.postponeAll(from: start.nanoseconds, by: time)
    }

    mutating func suspendLearning(from start: Int64, to end: Int64) {
        // A pause that begins before the last one has ended extends it.
        if start > suspendedUntil { suspendedSince = start }
        suspendedUntil = max(suspendedUntil, end)
    }
}
