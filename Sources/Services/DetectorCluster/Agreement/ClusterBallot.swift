import PhiAccrual
import PhiClient

/// Counts the opinions on one node. Every detector comes to the same result from the same keys.
///
/// A verdict needs a majority of the detectors that have a vote on the node. Unlike the fixed quorum of a reader, that may be one vote alone.
///
/// An owner has no vote on a node while:
/// - it has not yet read the pauses, tunings, and jobs of the cluster;
/// - it is still learning the node, has been unable to receive heartbeats for a second, or is deaf;
/// - it holds the suspicions of the node's group, unless all voters hold them;
/// - it still trusts a node that the cluster suspects, but has had no heartbeat since. It may only have a longer timeout;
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
    let voters: [Voter]
    let record: NodeRecord?
    let levels: [String]
    /// Whether a detector may yet hear a node that its owners do not.
    var isSearchOpen = false
    /// Whether an operator has forgotten the node since its last verdict.
    var isForgottenByOperator = false

    /// A start of the node that the cluster has not accepted yet, with the verdict on it at the first level.
    var newStart: (incarnation: UInt32, motion: Motion)? {
        for incarnation in Set(established.filter(isNewer).map(\.incarnation)).sorted(by: >) {
            if let motion = majority(on: incarnation, level: 0) { return (incarnation, motion) }
        }
        return nil
    }

    func motion(on incarnation: UInt32, level: Int) -> Motion? {
        let isKnown = established.contains { $0.incarnation == incarnation || $0[0].verdict == .trusted }
        return isKnown ? majority(on: incarnation, level: level) : silence(of: incarnation, level: level)
    }

    /// Whether as many voters suspect the node at the first level as do not.
    var isTied: Bool {
        let verdicts = voters.filter { $0.absence == nil && $0.opinion?.isEstablished == true }.map {
            $0.opinion?[0].verdict
        }
        let suspicions = verdicts.count { $0 == .suspected }
        return suspicions > 0 && suspicions == verdicts.count { $0 == .trusted }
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
        guard isUnheard || voters.contains(where: { $0.opinion?.isAway == true }), !isSearchOpen else { return false }
        let isKnown = !established.isEmpty
        let votes = count(.suspected, level: level, hasVote: { !isKnown || $0?.isEstablished == true }) {
            $0.isAway == true || $0[level].verdict == .suspected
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
            return isUp || opinion.incarnation != 0 && !Incarnation.precedes(opinion.incarnation, record.incarnation)
        }
        // The node uses a number again, or this detector is behind.
        return isUp && established.allSatisfy { $0.incarnation == opinion.incarnation }
    }

    /// A detector that trusts another start votes against. One that suspects another start knows nothing of this one.
    private func majority(on incarnation: UInt32, level: Int) -> Motion? {
        func hasVote(_ opinion: Opinion?) -> Bool {
            guard let opinion, opinion.isEstablished else { return false }
            return opinion.incarnation == incarnation || opinion[0].verdict == .trusted
        }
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
    var isUp: Bool { isHeard && self[0].verdict == .trusted && isAway != true }
}
