import PhiAccrual
import PhiDetectorService

/// Which paused nodes are members. Each detector derives that from the opinions, as it derives presence, and tells its own journal. Pure.
struct ClusterAbsences: Sendable {
    /// What this detector finds of the nodes whose verdicts a pause has frozen.
    private var own: [NodeIdentity: Absence] = [:]
    private var results: [(node: NodeIdentity, levels: Int)] = []

    subscript(node: NodeIdentity) -> Absence? { own[node] }

    /// Whether this detector has heard the node within the timeout of this level, as far as its verdict does not say so.
    func isUp(_ node: NodeIdentity, level: Int) -> Bool {
        own[node].map { $0.isHeard || $0.levels > 0 && $0.levels <= level } ?? true
    }

    mutating func dequeueJournalInputs() -> [JournalInput] {
        results.isEmpty ? [] : [.awayLevels(exchange(&results, with: []))]
    }

    mutating func note(_ absence: Absence?, of node: NodeIdentity, isAlone: Bool) {
        own[node] = absence
        if absence == nil, isAlone { results.append((node, 0)) }
    }

    /// A node that is neither found away nor heard stays as it is, for example while all detectors restart.
    mutating func follow(_ ballot: ClusterBallot, on node: NodeIdentity) {
        // The cluster does not vote on a node that is still being learned.
        guard ballot.record != nil else { return follow(own[node] ?? .heard, of: node) }
        // If the only detector that has heard a node is gone, the silence at the others says nothing.
        if !ballot.isUnheard, let last = ballot.levels.indices.last(where: ballot.isAway) {
            results.append((node, last + 1))
        } else if ballot.isHeard {
            results.append((node, 0))
        }
    }

    /// Without etcd, the detector's own absences count, as its own verdicts do. Call it about once a second.
    /// - Returns: The nodes whose votes must be counted again when etcd is back.
    mutating func followOwn(in isolation: Isolation, at now: Instant) -> [NodeIdentity] {
        guard isolation.isAlone else { return [] }
        let all = own.sortedByName().filter { $0.value.isHeard || !isolation.awaitsNodes(at: now) }
        for (node, absence) in all { follow(absence, of: node) }
        return all.map(\.key)
    }

    private mutating func follow(_ absence: Absence, of node: NodeIdentity) {
        if absence.isHeard || absence.levels > 0 { results.append((node, absence.levels)) }
    }
}

extension Opinion {
    /// Of a detector that expects a paused node in vain; nil if it has not waited long enough at any level.
    init?(unheardAtLevels count: Int, of levelCount: Int, presenceLevel: Int?) {
        guard count > 0 else { return nil }
        self.init(incarnation: 0, isHeard: false, levels: Array(repeating: AtLevel(), count: levelCount))
        note(awayLevels: count, presenceLevel: presenceLevel)
    }

    /// - Parameter presenceLevel: Nil without presence.
    mutating func note(_ absence: Absence, presenceLevel: Int?) {
        guard absence.levels > 0 else { return isInDoubt = absence.isHeard ? nil : true }
        note(awayLevels: absence.levels, presenceLevel: presenceLevel)
        let stated = timeouts ?? []
        timeouts = levels.indices.map { level in
            stated.dropFirst(level).first.flatMap(\.self)
                ?? absence.timeouts.dropFirst(level).first?.nanoseconds.seconds
        }
    }

    private mutating func note(awayLevels count: Int, presenceLevel: Int?) {
        awayLevels = count
        if let presenceLevel, presenceLevel < count { isAway = true }
    }

    /// Whether only a pause spares the node the suspicion at this level.
    func isAway(atLevel level: Int) -> Bool {
        if let awayLevels { return level < awayLevels }
        // A detector of 0.9.0 looks only at the level of presence, and states the timeout of that level.
        return isAway == true && (timeouts == nil || timeout(atLevel: level) != nil)
    }

    var isAwayAnywhere: Bool { awayLevels != nil || isAway == true }
}

extension ClusterBallot {
    /// Whether a detector with a vote hears the present start of the node.
    fileprivate var isHeard: Bool {
        guard waitingLevels.isEmpty, !isSearchOpen else { return false }
        return voters.contains { voter in
            guard voter.absence == nil, let opinion = voter.opinion, opinion.incarnation == record?.incarnation else {
                return false
            }
            return opinion.isUp && opinion.isInDoubt != true && (opinion.answers == nil || opinion.hasProof)
        }
    }
}
