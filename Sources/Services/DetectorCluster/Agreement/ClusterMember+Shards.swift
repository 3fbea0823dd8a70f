import PhiAccrual

// Which nodes need this detector although it does not own them. Registering is no proof that a detector hears nodes: they may not know
// its address yet.

extension ClusterMember {
    /// Nil if the node's owners suffice.
    func need(of node: NodeIdentity, _ stored: ClusterView.Node, owners: [String], at now: Instant)
        -> WatchedShards.Need?
    {
        let opinions = owners.filter { !view.isDeaf($0) }.map { stored.opinions[$0]?.value }
        let isMissed = opinions.contains { $0?.isMiss == true }
        let before = shards.need(of: node)
        if let own = table[own: node]?.opinion, own.isEstablished {
            guard !owners.contains(name) else { return nil }
            let isUp = own[0].verdict == .trusted
            if isUp, !opinions.contains(where: { $0?.isEstablished != true || $0?[0].verdict == .trusted }) {
                return .missed
            }
            guard opinions.contains(where: { $0?.isEstablished != true }) else { return nil }
            if isMissed || before != nil && before != .handover { return .missed }
            return isUp ? .handover : nil
        }
        guard isMissed, stored.record.value?[0] == .trusted,
            !stored.opinions.values.contains(where: { $0.value?.isEstablished == true })
        else { return nil }
        if case .search = before { return before }
        return .search(since: now)
    }

    /// Whether a detector that may hear the node has not said yet that it does not.
    func isSearchOpen(_ stored: ClusterView.Node) -> Bool {
        view.detectors.keys.contains { $0 != name && !view.isDeaf($0) && stored.opinions[$0] == nil }
    }

    /// The detector that hears a trusted node, if the others have waited for it in vain.
    func onlyListener(of node: NodeIdentity, _ ballot: ClusterBallot) -> String? {
        let listeners = ballot.voters.filter { $0.opinion?.isEstablished == true }
        guard listeners.count == 1, let only = listeners.first, only.opinion?.isUp == true,
            ballot.record?[0] == .trusted, !view.hasJob(node)
        else { return nil }
        let others = view.detectors.keys.filter { $0 != only.name }
        let isMissed =
            ballot.voters.contains { $0.opinion?.isMiss == true } || !others.isEmpty && others.allSatisfy(view.isDeaf)
        return isMissed ? only.name : nil
    }
}

/// Whether nodes reach a detector at all.
struct Hearing: Sendable {
    /// It has waited in vain for a node that another detector hears, and has heard no node itself.
    private(set) var isDeaf = false
    private var hasHeard = false
    private var aloneSince: Instant?

    mutating func noteHeartbeat() { (hasHeard, isDeaf) = (true, false) }
    mutating func noteMissOfHeardNode() { isDeaf = !hasHeard }

    /// Without any detector that hears, dead nodes would stay trusted. So a deaf one gets its vote back after `time`.
    mutating func note(isAlone: Bool, for time: Duration, at now: Instant) {
        aloneSince = isAlone ? aloneSince ?? now : nil
        if let aloneSince, now - aloneSince >= time { isDeaf = false }
    }
}
