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
package struct Detector: Sendable {
    package typealias Configuration = DetectorConfiguration

    package internal(set) var heartbeatCounts = HeartbeatCounts()
    /// Number of deadlines and hold checks handled, with or without an event, and of other changes by `advance`.
    package internal(set) var stepCount: UInt64 = 0
    /// Number of nodes that were added, also in the place of others. No verdict depends on it.
    package internal(set) var addedCount = 0
    /// Of the nodes that were heard since `dequeueShortestInterval`. No verdict depends on it.
    var shortestInterval = Nanoseconds.max
    var policyChange = PolicyChangeProgress()
    var clocks: SilenceClocks
    var learner = Learner()
    var holds: HoldCoordinator
    var closings = ClosingEvidence()
    var budgets = InfeasibleBudgets()
    var displacement = Displacement()
    var nodes: NodeTable

    package init(_ configuration: Configuration) {
        nodes = NodeTable(configuration)
        clocks = SilenceClocks(levels: nodes.levelCount)
        holds = HoldCoordinator(random: SplitMix64(seed: configuration.seed))
    }

    var jobs: JobKeeper { JobKeeper(learner: learner) }
    var fleet: SilentFleet { SilentFleet(clocks: clocks, disturbedUntil: learner.disturbedUntil, nodes: nodes) }

    @discardableResult
    package mutating func receive(_ heartbeat: Heartbeat, at now: Instant, into events: inout [Event])
        -> HeartbeatOutcome
    {
        receive(heartbeat, nodes.slot(of: heartbeat.key), at: now, into: &events)
    }

    /// - Parameter slot: Where the heartbeat's node was found.
    @inline(always) mutating func receive(
        _ heartbeat: Heartbeat, _ slot: Int?, at now: Instant, into events: inout [Event]
    )
        -> HeartbeatOutcome
    {
        let isRoutine = acceptRoutine(heartbeat, slot, at: now, into: &events)
        let outcome = isRoutine ? .fresh : apply(heartbeat, at: now, into: &events)
        count(outcome, slot, at: now)
        return outcome
    }

    /// Handles every deadline up to and including `now`, in the order of the deadlines.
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
    package mutating func advanceIdeally(before instant: Instant, into events: inout [Event]) {
        while let next = nextDeadline, next < instant { advance(to: next, into: &events) }
    }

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
