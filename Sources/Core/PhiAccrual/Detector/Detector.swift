/// Watches many nodes: learns from their heartbeats, suspects silent nodes, and trusts them again when they are heard.
///
/// The detector owns no clock, socket, or timer. The caller passes the time and, after every step, waits for
/// `nextDeadline` or the next heartbeat, whichever comes first. Equal inputs always give equal events.
///
/// An arrival at or before its node's deadline is in time: at equal instants, call `receive` before `advance`. A caller
/// that was late itself must receive everything that is pending before it advances. Otherwise its own pause looks like
/// the silence of every node.
///
/// The detector itself decides little. It passes each input to the types that own the rules, and their decisions on to
/// `SilenceClocks` and `Verdicts`. Start there to learn when a node is suspected.
package struct Detector<Model: ArrivalModel>: Sendable {
    package typealias Configuration = DetectorConfiguration<Model>

    package internal(set) var heartbeatCounts = HeartbeatCounts()
    /// Number of deadlines and hold checks handled, with or without an event, and of other changes by `advance`.
    package internal(set) var stepCount: UInt64 = 0
    /// Of the nodes that were heard since `dequeueShortestInterval`. No verdict depends on it.
    private var shortestInterval = Int64.max  // ns
    var policyChange = PolicyChangeProgress()
    var clocks: SilenceClocks
    var learner = Learner()
    var holds: HoldCoordinator
    var closings = ClosingEvidence()
    var budgets = InfeasibleBudgets()
    var displacement = Displacement()
    var nodes: NodeTable<Model>

    package init(_ configuration: Configuration) {
        nodes = NodeTable(configuration)
        clocks = SilenceClocks(levels: nodes.levelCount)
        holds = HoldCoordinator(random: SplitMix64(seed: configuration.seed))
    }

    var jobs: JobKeeper { JobKeeper(learner: learner) }
    var fleet: SilentFleet<Model> { SilentFleet(clocks: clocks, disturbedUntil: learner.disturbedUntil, nodes: nodes) }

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
        @specialized(where Model == LongestModel)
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
                    clocks.prefetch(slot)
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
        @specialized(where Model == LongestModel)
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
        count(outcome, slot, at: now)
        return outcome
    }

    @inline(__always) mutating func count(_ outcome: HeartbeatOutcome, _ slot: Int?, at now: Instant) {
        heartbeatCounts.count(outcome)
        if outcome == .fresh, let slot {
            let timeout = clocks.armedInstant(of: slot).nanoseconds.subtractingSaturated(now.nanoseconds)
            shortestInterval = min(shortestInterval, nodes.models[slot].expectedGap ?? .max, timeout)
        }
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
        @specialized(where Model == LongestModel)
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
            let beforeCheck = Instant(nanoseconds: holds.nextCheck.nanoseconds.subtractingSaturated(1))
            if let (slot, due) = clocks.firstDue(at: min(now, beforeCheck), in: nodes) {
                handleDeadline(due, slot, ownLate: now - due, into: &events)
            } else if holds.nextCheck <= now, holds.nextCheck != .never {
                checkNextHold(into: &events)
            } else {
                return
            }
            stepCount &+= 1
        }
    }

    /// Handles every deadline before `instant` at its own instant, like an observer that is never late.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package mutating func advanceIdeally(before instant: Instant, into events: inout [Event]) {
        while let next = nextDeadline, next < instant { advance(to: next, into: &events) }
    }

    /// Does a small part of what `advance(to:)` would do without any effect: it passes deadlines that heartbeats have postponed.
    /// With a million nodes, these take a tenth of the time by which the detector is behind.
    ///
    /// - Returns: False if there was nothing left to do.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package mutating func prepareAdvance(to now: Instant) -> Bool { clocks.turn(towards: now) }

    /// The instant until which nothing happens unless a heartbeat arrives; nil if nothing is scheduled. It is never
    /// later than the first change. It may be earlier, by a slot of the timing wheel or because a heartbeat has
    /// postponed a deadline. `advance` to such an instant emits no events.
    package var nextDeadline: Instant? {
        mutating get {
            let next = min(clocks.nextInstant(), holds.nextCheck)
            return next == .never ? nil : next
        }
    }
}
