// The most frequent questions. `Inspector` answers all others.

extension Detector {
    package var inspector: Inspector { Inspector(clocks: clocks, holds: holds.holds, nodes: nodes) }
    package var configuration: Configuration { nodes.settings.configuration }
    package var model: DetectorSpec { nodes.settings.configuration.model }
    package var levels: [Level] { nodes.settings.plans.policies.levels }
    /// The policies in force.
    package var policies: PolicyTable { nodes.settings.plans.policies }
    /// Whether some nodes still have the policies of before a gradual change.
    package var isChangingPolicies: Bool { policyChange.isUnfinished }
    package var nodeCount: Int { nodes.count }
    package var timestampUncertainty: Int64 {
        get { learner.timestampUncertainty }
        set { learner.timestampUncertainty = newValue }
    }
    package var hasBacklog: Bool {
        get { learner.hasBacklog }
        set { learner.hasBacklog = newValue }
    }

    /// Groups whose suspicions are held at present; nil stands for all nodes.
    package var heldGroups: [String?] { holds.isEmpty ? [] : holds.heldGroups(in: nodes) }
    /// The carriers that are silent, in order.
    package var silentCarriers: [Carrier] { nodes.carriers.silent }
    /// Whether a carrier is silent without having closed its connection. Report the very next thing that it carries.
    package var hasStalledCarriers: Bool { nodes.carriers.hasStalledCarriers }
    package func hasCarrier(_ key: NodeKey) -> Bool { nodes.hasCarrier(key) }

    package func knows(_ key: NodeKey) -> Bool { nodes.slot(of: key) != nil }
    package func hasName(_ key: NodeKey) -> Bool { identity(of: key) != nil }
    package func identity(of key: NodeKey) -> NodeIdentity? {
        nodes.slot(of: key).flatMap { nodes.coldStates[$0].identity }
    }
    /// Whether the node is known, and trusted at every level.
    package func trusts(_ key: NodeKey) -> Bool { nodes.slot(of: key).map { nodes[$0].state.isTrusted } ?? false }
    package func pause(of key: NodeKey) -> Pause? { nodes.slot(of: key).flatMap { nodes.coldStates[$0].pause } }
    package func status(of key: NodeKey, at now: Instant) -> NodeStatus? { inspector.status(of: key, at: now) }

    /// φ of the node's silence at `now`; nil if the node is unknown, was never heard, or left, and if φ is unknown.
    package func phi(of key: NodeKey, at now: Instant) -> Double? {
        guard let slot = nodes.slot(of: key), nodes[slot].state.isWatched else { return nil }
        return nodes.models.phi(slot, after: nodes[slot].silence(at: now.nanoseconds))
    }

    /// When a level suspects the node if no heartbeat arrives; nil if the node or the deadline is unknown.
    package func deadline(of key: NodeKey, level: Int = 0) -> Instant? {
        guard let slot = nodes.slot(of: key) else { return nil }
        return clocks.shownDeadline(slot, level, in: nodes)
    }

    /// How long the node would have to be heard again if its own connection closed now; nil if that would be no evidence.
    package func graceOfClosing(of key: NodeKey, at now: Instant) -> Duration? {
        guard let slot = nodes.slot(of: key) else { return nil }
        return closings.grace(of: slot, in: nodes, clocks: clocks, at: now)
    }

    /// Whether the node's present silence has another cause than the node, such as a downtime of the detector.
    package func isSilenceExempt(of key: NodeKey, at now: Instant) -> Bool {
        guard let slot = nodes.slot(of: key) else { return false }
        let silence = nodes[slot].silence(at: now.nanoseconds)
        return learner.isExempt(slot, in: nodes, silence: silence) || holds.covers(slot, in: nodes)
    }
}
