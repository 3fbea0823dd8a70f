/// How many of the established nodes that were sampled at one instant are overdue, heard, or neither.
struct SilenceSample: Hashable, Sendable {
    var overdue: [ActiveHolds.SampledNode] = []
    /// Nodes heard since the candidate's heartbeat was expected.
    var heard = 0
    /// Nodes that are neither overdue nor heard.
    var waiting = 0
    /// The latest arrival from an overdue node.
    var silentSince = Int64.min
    /// The overdue and the heard nodes that are in other groups than the candidate.
    var overdueElsewhere = 0
    var heardElsewhere = 0
    /// Nodes that are no evidence for a hold: they were heard too rarely, or their last held silence ended with a restart.
    var youngOverdue = 0
    var youngHeard = 0
    /// The overdue nodes of the second kind.
    var restarted = 0

    /// Whether enough nodes said something.
    var isComplete: Bool { overdue.count + heard >= HoldRule.sampleSize }

    func isMassSilence(under rule: HoldRule) -> Bool {
        overdue.count - heard >= rule.minExcess && rule.isShareReached(overdue: overdue.count, heard: heard)
    }
    /// Whether it would be a mass silence if young nodes were evidence.
    func isMassSilenceWithYoungNodes(under rule: HoldRule) -> Bool {
        let (overdue, heard) = (overdue.count + youngOverdue, heard + youngHeard)
        return overdue - heard >= rule.minExcess && rule.isShareReached(overdue: overdue, heard: heard)
    }
    /// Whether the path to these nodes works: at least half of them were heard, and at least two.
    var isHeard: Bool { heard >= 2 && heard >= overdue.count }
    /// Whether other groups than the candidate's fell silent, too.
    func isSilentElsewhere(under rule: HoldRule) -> Bool {
        overdueElsewhere > 0 && rule.isShareReached(overdue: overdueElsewhere, heard: heardElsewhere)
    }
    /// Whether no sampled node was heard, while enough are overdue or may become so.
    func mayBecomeMassSilence(under rule: HoldRule) -> Bool {
        heard == 0 && overdue.count + waiting >= rule.minExcess
    }
    /// Whether most nodes were not due yet. Those that are overdue may then be late by milliseconds and for one reason, such as a
    /// busy sender that they share.
    var isEarly: Bool { heard == 0 && waiting > overdue.count }
}

/// Whether one node's silence is its own, or one of many. The rules of mass silence, and nothing else.
enum SilenceVerdict: Hashable, Sendable {
    /// The node's own silence: suspect it.
    case single
    /// No node of the scope was heard since the candidate's heartbeat was expected, but other nodes were not due yet.
    case undecided(ActiveHolds.Scope)
    case massSilence(ActiveHolds.Scope, SilenceSample)
    /// Many nodes fell silent, but too few of them are established for a hold: suspect the node.
    case young(ActiveHolds.Scope, SilenceSample)

    /// For a candidate of no group.
    ///
    /// - Parameters:
    ///   - all: A sample of all nodes.
    ///   - isAnyHeard: Whether any node was heard since the candidate's heartbeat was expected.
    ///   - mayWait: Whether the decision can be left to a later sample.
    init(all: SilenceSample, isAnyHeard: Bool, mayWait: Bool, under rule: HoldRule) {
        if mayWait, !isAnyHeard, all.isEarly, all.mayBecomeMassSilence(under: rule) {
            self = .undecided(nil)
        } else if all.isMassSilence(under: rule) {
            self = .massSilence(nil, all)
        } else if !isAnyHeard, all.mayBecomeMassSilence(under: rule) {
            self = .undecided(nil)
        } else {
            self = all.isMassSilenceWithYoungNodes(under: rule) ? .young(nil, all) : .single
        }
    }

    /// For a candidate of a group. Silence elsewhere does not explain its own if the path to its group works.
    ///
    /// - Parameters:
    ///   - own: A sample of the candidate's group.
    ///   - all: A sample of all nodes, those of the group included.
    ///   - isGroupHeard: Whether any node of the group was heard since the candidate's heartbeat was expected.
    ///   - isAnyHeard: The same for all nodes.
    ///   - mayWait: Whether the decision can be left to a later sample.
    init(
        own: SilenceSample, of group: UInt16, all: SilenceSample, isGroupHeard: Bool, isAnyHeard: Bool, mayWait: Bool,
        under rule: HoldRule
    ) {
        if own.isHeard {
            self = .single
        } else if mayWait, !isGroupHeard, own.isEarly, own.mayBecomeMassSilence(under: rule) {
            self = .undecided(group)
        } else if own.isMassSilence(under: rule),
            !(all.isMassSilence(under: rule) && all.isSilentElsewhere(under: rule))
        {
            self = .massSilence(group, own)
        } else if all.isMassSilence(under: rule) {
            self = .massSilence(nil, all)
        } else if !isGroupHeard, own.mayBecomeMassSilence(under: rule) {
            self = .undecided(group)
        } else if !isAnyHeard, all.mayBecomeMassSilence(under: rule) {
            self = .undecided(nil)
        } else if all.isMassSilenceWithYoungNodes(under: rule) {
            self = .young(nil, all)
        } else {
            self = own.isMassSilenceWithYoungNodes(under: rule) ? .young(group, own) : .single
        }
    }
}
