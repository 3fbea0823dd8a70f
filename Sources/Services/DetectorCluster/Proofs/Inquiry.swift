import PhiAccrual

/// Whether a heartbeat at one detector overrules the silence at others, for one start of a node at one level. Pure.
///
/// A heartbeat proves that a node is alive, and silence proves nothing: a load balancer or a firewall may have turned the heartbeats
/// away. But trust is not yet a heartbeat. A detector with a lossy link has learned a long timeout, and trusts a dead node for long.
///
/// So if trust has no majority, each detector that still trusts the node is a *witness*. It answers whether it has heard the node since
/// the others last did, and within *their* timeout. It measures that time on its own clock, and withdraws its answer when the time is
/// over. So no clocks are compared, and etcd gets no write for as long as the heartbeats go on.
///
/// For example, two detectors suspect a node after 3 s. A third detector gets its heartbeats and answers `heard`, so the node stays
/// trusted. When the node dies, the third detector answers `missed` after 3 s, even if its own timeout is 15 s.
struct Inquiry {
    enum Answer: String, Codable, Sendable {
        /// It overrules each suspicion that rests on silence.
        case heard
        /// A probe has succeeded. That only decides even votes, because a site that most probes fail to reach is down for its users.
        case reached
        /// The witness misses the node too, but a pause spares the node the suspicion.
        case paused
        case missed
    }

    struct Question: Hashable, Sendable {
        /// The time after which a majority has missed the node, in seconds; nil if the detectors do not know it.
        var timeout: Double?
        /// Of the last heartbeats that they have had.
        var sequences: [UInt32]
    }

    let level: Int
    /// The detectors that trust this start. A hold takes a detector's vote, but not its proof.
    let witnesses: [ClusterBallot.Voter]
    /// The votes that miss this start.
    private let missing: [Opinion]
    /// The opinions of detectors that listen for the node in vain, and have no vote because they have never heard this start.
    private let bystanders: [Opinion]
    private let majority: Int
    private let isOpen: Bool

    init(among voters: [ClusterBallot.Voter], on incarnation: UInt32, level: Int) {
        let opinions = voters.filter { $0.absence == nil }.compactMap(\.opinion)
        let cast = opinions.filter { $0.hasVote(on: incarnation) }
        self.level = level
        witnesses = voters.filter { voter in
            guard voter.absence == nil || voter.absence == .hold, let opinion = voter.opinion else { return false }
            return opinion.isEstablished && opinion.incarnation == incarnation && opinion[level].verdict == .trusted
        }
        missing = cast.filter { $0.incarnation == incarnation && $0.misses(atLevel: level) }
        bystanders = opinions.filter { !$0.hasVote(on: incarnation) && $0.lacks(incarnation) }
        majority = cast.count / 2 + 1
        let doubting = missing.count + bystanders.count
        // A heartbeat from before a goodbye proves nothing, and a later one takes the goodbye's vote.
        isOpen = doubting > 0 && cast.count - missing.count <= doubting && !cast.contains { $0[0].verdict == .left }
    }

    /// Nil if the witnesses are not asked, because most detectors trust the node, or a goodbye decides.
    var question: Question? {
        guard isOpen else { return nil }
        let timeouts = (missing.isEmpty ? bystanders : missing).compactMap { $0.timeout(atLevel: level) }.sorted()
        return Question(timeout: timeouts.prefix(majority).last, sequences: missing.compactMap(\.sequence))
    }

    /// Whether a heartbeat would overrule the suspicions. A failure that most detectors were told of is more than silence.
    var canBeOverruled: Bool {
        isOpen && missing.count { $0[level].cause == Evidence.Cause.failureReported.rawValue } < majority
    }

    /// The witnesses whose answers keep the node trusted.
    var provers: [String] {
        let ofProbes = isOpen && missing.count < majority ? names(answering: .reached) : []
        return (canBeOverruled ? names(answering: .heard) : []) + ofProbes
    }

    var awaitsAnswer: Bool { canBeOverruled && !names(answering: nil).isEmpty }
    var isPaused: Bool { canBeOverruled && !names(answering: .paused).isEmpty }

    func names(answering answer: Answer?) -> [String] {
        witnesses.filter { $0.opinion?.answer(atLevel: level) == answer }.map(\.name)
    }
}

extension ClusterBallot {
    /// By level, what this detector is asked as a witness.
    func questions(to detector: String) -> [Inquiry.Question?] {
        guard let own = self[detector], countsProofs else { return [] }
        return levels.indices.map { level in
            let inquiry = Inquiry(among: voters, on: own.incarnation, level: level)
            return inquiry.witnesses.contains { $0.name == detector } ? inquiry.question : nil
        }
    }
}

extension Opinion {
    func answer(atLevel level: Int) -> Inquiry.Answer? { answers?.dropFirst(level).first ?? nil }

    var hasProof: Bool { answers?.contains { $0 == .heard || $0 == .reached } == true }

    /// Whether the detector listens for this start in vain. It may have lost the node, or know only an earlier start.
    func lacks(_ start: UInt32) -> Bool {
        self[0].verdict == .suspected || self[0].verdict == .left && incarnation != start
    }

    func timeout(atLevel level: Int) -> Double? { timeouts?.dropFirst(level).first ?? nil }

    fileprivate func misses(atLevel level: Int) -> Bool {
        self[level].verdict == .suspected || isAway(atLevel: level) && timeout(atLevel: level) != nil
    }
}
