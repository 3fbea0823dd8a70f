import PhiAccrual
import PhiEvents

/// What tuning needs to know of a node at present, at the first level. Durations are seconds.
package struct TunedNode: Sendable {
    package let identity: NodeIdentity
    /// Whether the user has asked about this node.
    package let isSelected: Bool
    /// The interval in which its bounds are counted.
    let interval: Double
    let timeout: Double?
    /// Whether it is a job that follows its due times, and no policy.
    let hasOwnRule: Bool
    /// Whether its timeout is long because Phi has learned its recurring stalls.
    let coversHabit: Bool
    /// Nil unless it is slow, has not been late recently, and its minimum decides.
    let punctuality: Punctuality?

    package init(_ glance: NodeGlance, in detector: Detector, isSelected: Bool) {
        let first = detector.inspector.timeouts(atLevel: 0, from: glance.slot, limit: 1).page.first
        identity = glance.identity
        self.isSelected = isSelected
        let key = detector.inspector.key(inSlot: glance.slot)
        let timing = detector.inspector.timing(of: key, level: 0)
        interval = (timing?.interval ?? glance.expected)?.seconds ?? 0
        timeout = first?.timeout.timeout?.seconds
        hasOwnRule = first?.origin.source == .job
        coversHabit = first?.timeout.basis == .regularStall
        // A learned interval is a little below or above the true one.
        let mayBeShortened =
            interval >= 0.98 * LoweredMinimum.minInterval && first?.timeout.basis == .minimum && !hasOwnRule
        punctuality = mayBeShortened ? detector.inspector.punctuality(of: key, withMinimum: LoweredMinimum.bound) : nil
    }

    /// The shortest timeout that the policies allow it.
    func minimum(under policies: PolicyTable) -> Double {
        guard !hasOwnRule else { return 0 }
        let bounds = policies.levels.indices.map { policies.effectivePolicy(identity, level: $0).policy.bounds }
        // Unless the first level states its own maximum, those of later levels apply to it too.
        let maxima = bounds[0].within.map { [$0] } ?? bounds.compactMap(\.within)
        return maxima.reduce(bounds[0].after?.seconds(atInterval: interval) ?? 0) {
            min($0, $1.seconds(atInterval: interval))
        }
    }
}

extension Detector {
    /// All nodes at once, for a detector that need not keep up with heartbeats.
    package func tunedNodes(where isSelected: (NodeIdentity) -> Bool) -> [TunedNode] {
        inspector.glances(from: 0, limit: .max, at: Instant(nanoseconds: 0)).page.map {
            TunedNode($0, in: self, isSelected: isSelected($0.identity))
        }
    }
}
