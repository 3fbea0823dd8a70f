import PhiAccrual
import PhiClient

/// Counts the opinions on one node. Every detector comes to the same result from the same keys.
///
/// A verdict needs a majority of the detectors that have a vote on the node. Unlike the fixed quorum of a reader, that may be one vote alone.
/// Two things count more than a majority. A heartbeat overrules silence, as `Inquiry` explains.
/// And a goodbye has no vote once another detector has heard the node since.
///
/// An owner has no vote on a node while:
/// - it has not yet read the pauses, tunings, and jobs of the cluster;
/// - it is still learning the node, has been unable to receive heartbeats for a second, or is deaf;
/// - it holds the suspicions of the node's group, unless all voters hold them;
/// - it still trusts a node that the cluster suspects, but has no heartbeat that overrules this. It may only have a longer timeout;
/// - it has just registered, and suspects a node that the cluster trusts. Its suspicion may be out of date, so it waits for 5 s plus the
///   node's timeout. A goodbye or a newly reported failure counts at once, as does a connection that closes after those 5 s.
struct ClusterBallot {
    /// An owner of the node, or another detector that still has an opinion.
    struct Voter {
        var name: String
        /// Why it has no vote on any node of this group; nil if it has one.
        var absence: Votes.Absence?
        var opinion: Opinion?
    }
    /// A verdict that has a majority.
    struct Motion {
        var verdict: Verdict
        var votes: Votes
        /// The detectors whose evidence explains it. Only they write it.
        var authors: [String]
        /// Whether an operator has asked for it.
        var isRequested = false
    }
    private(set) var voters: [Voter]
    let record: NodeRecord?
    let levels: [String]
    /// Whether a detector may yet hear a node that its owners do not.
    var isSearchOpen = false
    /// Whether an operator has forgotten the node since its last verdict.
    var isForgottenByOperator = false
    /// False for a job.
    let countsProofs: Bool
    /// When this start of the node was last heard, in Unix nanoseconds; nil if that is unknown, or does not count.
    private let heardAt: Int64?
    /// Whether `heardAt` has taken the vote of a goodbye that still counts by the record.
    private let hasOutdatedGoodbye: Bool
    /// The levels at which a suspicion must still wait for a witness.
    var waitingLevels: [Int] = []

    /// - Parameter opinions: By detector. That of the detector which counts is written together with what follows from it.
    init(
        on node: NodeIdentity, _ opinions: [String: Opinion], owners: [String], in view: ClusterView, levels: [String],
        heardAt: Int64?
    ) {
        let stored = view.nodes[node]?.record ?? Stored()
        let countsProofs = !view.hasJob(node)
        let heardAt = countsProofs ? heardAt : nil
        let outdated = opinions.filter {
            $1.incarnation == stored.value?.incarnation && Goodbye.isOutdated($1.leftAt, by: heardAt)
        }
        voters = Set(owners + opinions.keys).sorted().map { name in
            Voter(
                name: name, absence: view.absence(of: name, in: node.group),
                opinion: outdated[name]?.asMiss ?? opinions[name])
        }
        // If all hold, none decides alone, and what they do publish still counts: goodbyes, restarts, deaths in groups that are heard.
        if !voters.contains(where: { $0.absence == nil }) {
            for index in voters.indices where voters[index].absence == .hold { voters[index].absence = nil }
        }
        record = stored.value
        self.levels = levels
        self.countsProofs = countsProofs
        self.heardAt = heardAt
        hasOutdatedGoodbye = (outdated.values.map(\.leftAt) + [stored.value?.leftAt]).contains {
            Goodbye.isOutdated($0, by: heardAt) && !Goodbye.isOutdated($0, by: stored.value?.heardAt)
        }
        isForgottenByOperator = view.records[.forgotten(node)]?.revision ?? 0 > stored.revision
    }

    subscript(detector: String) -> Opinion? { voters.first { $0.name == detector }?.opinion }

    /// The `heardAt` of a new record. A suspicion gets it too, because a detector with an old goodbye may be away at present.
    /// - Parameter counter: The detector that counts. While it still hears the node, each heartbeat would change the record.
    func heardAt(in new: NodeRecord, by counter: String) -> Int64? {
        guard new.incarnation == record?.incarnation else { return nil }
        let isLater = heardAt ?? .min > (new.heardAt ?? .min).addingSaturated(Goodbye.tolerance)
        let isLast = new[0] == .suspected && self[counter]?[0].verdict == .suspected
        return hasOutdatedGoodbye || isLast && isLater ? heardAt : new.heardAt
    }

    /// Whether a later heartbeat of this start would take the vote of a goodbye.
    func hasGoodbye(of incarnation: UInt32) -> Bool {
        guard countsProofs, incarnation == record?.incarnation else { return false }
        if record?.leftAt != nil, !isBackAfterGoodbye { return true }
        return voters.contains { $0.opinion?.incarnation == incarnation && $0.opinion?.leftAt != nil }
    }

    /// Whether the node was heard since the cluster found that it has left.
    var isBackAfterGoodbye: Bool { Goodbye.isOutdated(record?.leftAt, by: heardAt) }

    /// A start of the node that the cluster has not accepted yet, with the verdict on it at the first level.
    var newStart: (incarnation: UInt32, motion: Motion)? {
        for incarnation in Set(established.filter(isNewer).map(\.incarnation)).sorted(by: >) {
            if let motion = decision(on: incarnation, level: 0) { return (incarnation, motion) }
        }
        return nil
    }

    func motion(on incarnation: UInt32, level: Int) -> Motion? {
        let isKnown = established.contains { $0.incarnation == incarnation || $0[0].verdict == .trusted }
        if isKnown { return decision(on: incarnation, level: level) }
        return waitingLevels.contains(level) ? nil : silence(of: incarnation, level: level)
    }

    /// The one detector that has heard the node, until another one does.
    var formerOnlyListener: String? {
        guard let name = record?.heardOnlyBy else { return nil }
        return voters.contains { $0.name != name && $0.opinion?.isEstablished == true } ? nil : name
    }

    /// Whether the only detector that has heard the node is away. That the others miss it then says nothing.
    var isUnheard: Bool {
        guard let name = formerOnlyListener, record?[0] == .trusted else { return false }
        return !voters.contains { $0.name == name && $0.opinion != nil }
            && voters.contains { $0.opinion?.isMiss == true }
    }

    /// Whether every detector that knew the node has forgotten it.
    var isForgotten: Bool {
        let opinions = voters.compactMap(\.opinion)
        // Detectors that have never heard the node cannot say that they have forgotten it.
        if isForgottenByOperator, established.isEmpty { return true }
        return !opinions.isEmpty && opinions.allSatisfy(\.isForgotten)
    }

    /// Whether most voters miss a node that is spared the suspicion, because it is paused or unheard.
    func isAway(level: Int) -> Bool {
        guard isUnheard || voters.contains(where: { $0.opinion?.isAway(atLevel: level) == true }), !isSearchOpen else {
            return false
        }
        if waitingLevels.contains(level)
            || inquiry(on: record?.incarnation ?? 0, level: level)?.provers.isEmpty == false
        {
            return false
        }
        let isKnown = !established.isEmpty
        let votes = count(.suspected, level: level, hasVote: { !isKnown || $0?.isEstablished == true }) {
            $0.isAway(atLevel: level) || $0[level].verdict == .suspected
        }.votes
        return votes.agreeing.count >= votes.required
    }

    func forgetting(level: Int) -> Motion {
        var motion = count(.forgotten, level: level, hasVote: { $0 != nil }, agrees: \.isForgotten)
        motion.isRequested = isForgottenByOperator
        return motion
    }

    private var established: [Opinion] { voters.compactMap(\.opinion).filter(\.isEstablished) }

    /// Clocks of nodes may be wrong, so a start that is heard now counts more than a higher number.
    private func isNewer(_ opinion: Opinion) -> Bool {
        guard let record else { return true }
        guard opinion.incarnation != record.incarnation else { return false }
        let isUp = opinion[0].verdict == .trusted
        guard record.former.contains(opinion.incarnation) else {
            return isUp || !Incarnation.precedesInVotes(opinion.incarnation, record.incarnation)
        }
        // The node uses a number again, or this detector is behind.
        return isUp && established.allSatisfy { $0.incarnation == opinion.incarnation }
    }

    private func inquiry(on incarnation: UInt32, level: Int) -> Inquiry? {
        countsProofs ? Inquiry(among: voters, on: incarnation, level: level) : nil
    }

    private func decision(on incarnation: UInt32, level: Int) -> Motion? {
        let inquiry = inquiry(on: incarnation, level: level)
        if let provers = inquiry?.provers, !provers.isEmpty {
            return trust(in: incarnation, level: level, provenBy: provers)
        }
        let motion = majority(on: incarnation, level: level)
        let isDeferred = waitingLevels.contains(level) || inquiry?.isPaused == true
        return motion?.verdict == .suspected && isDeferred ? nil : motion
    }

    private func trust(in incarnation: UInt32, level: Int, provenBy provers: [String]) -> Motion {
        var ballot = self
        for index in voters.indices where provers.contains(voters[index].name) { ballot.voters[index].absence = nil }
        var motion = ballot.count(.trusted, level: level, hasVote: { $0?.hasVote(on: incarnation) == true }) {
            $0.incarnation == incarnation && $0[level].verdict == .trusted
        }
        motion.votes.required = 1
        motion.authors = provers
        return motion
    }

    private func majority(on incarnation: UInt32, level: Int) -> Motion? {
        func hasVote(_ opinion: Opinion?) -> Bool { opinion?.hasVote(on: incarnation) == true }
        let missed = count(.suspected, level: level, hasVote: hasVote) {
            $0.incarnation == incarnation && $0[level].verdict == .suspected
        }
        if missed.votes.agreeing.count(where: \.outweighsGoodbye) >= missed.votes.required { return missed }
        return [Verdict.left, .suspected, .trusted].lazy.map { verdict in
            count(verdict, level: level, hasVote: hasVote) {
                // One that suspects a node that left has missed its goodbye.
                let said = $0[level].verdict
                return $0.incarnation == incarnation && (said == verdict || verdict == .left && said == .suspected)
            }
        }.first(where: \.isPassed)
    }

    /// No detector has heard this start: it died while it had no owner, or is only expected. Then all that listen for it vote on their silence.
    private func silence(of incarnation: UInt32, level: Int) -> Motion? {
        guard !isSearchOpen, !isUnheard else { return nil }
        let hasLeft = voters.contains { $0.opinion?.incarnation == incarnation && $0.opinion?[level].verdict == .left }
        var motion = count(hasLeft ? .left : .suspected, level: level, hasVote: { _ in true }) {
            [.suspected, .left].contains($0[level].verdict)
        }
        if motion.authors.isEmpty { motion.authors = motion.votes.agreeing.map(\.detector) }
        return motion.isPassed ? motion : nil
    }

    private func count(_ verdict: Verdict, level: Int, hasVote: (Opinion?) -> Bool, agrees: (Opinion) -> Bool) -> Motion
    {
        var votes = Votes(level: levels[level], required: 0)
        for voter in voters {
            let said = voter.opinion?[level]
            votes.add(
                Votes.Opinion(
                    detector: voter.name, reason: voter.absence ?? (hasVote(voter.opinion) ? nil : .noOpinion),
                    verdict: said?.verdict.rawValue, life: voter.opinion?.life, cause: said?.cause, policy: said?.policy
                ),
                agrees: voter.opinion.map(agrees) ?? false)
        }
        votes.required = (votes.agreeing.count + votes.against.count) / 2 + 1
        return Motion(
            verdict: verdict, votes: votes,
            authors: votes.agreeing.filter { $0.verdict == verdict.rawValue }.map(\.detector))
    }
}

extension ClusterBallot.Motion {
    /// Nil if an operator has forgotten the node at any detector. A node that no detector knows is removed after the retention.
    var causeOfForgetting: String? {
        isRequested || votes.agreeing.contains { $0.cause == nil }
            ? nil : votes.agreeing.first?.cause ?? Evidence.Cause.retention.rawValue
    }

    fileprivate var isPassed: Bool { votes.agreeing.count >= votes.required && !authors.isEmpty }
}

extension Opinion {
    var isEstablished: Bool { isHeard && !isForgotten }
    var isUp: Bool { isHeard && self[0].verdict == .trusted && !isAwayAnywhere }

    /// A detector that trusts another start votes against this one. One that suspects another start knows nothing of this one.
    func hasVote(on start: UInt32) -> Bool { isEstablished && (incarnation == start || self[0].verdict == .trusted) }
}

extension ClusterView {
    /// Why a detector has no vote on any node of this group; nil if it has one.
    fileprivate func absence(of detector: String, in group: String) -> Votes.Absence? {
        guard let registration = detectors[detector]?.value else { return .silent }
        if !registration.isListening { return .notListening }
        if registration.isDeaf == true { return .noOpinion }
        return registration.isHolding(GroupName(group)) ? .hold : nil
    }
}
