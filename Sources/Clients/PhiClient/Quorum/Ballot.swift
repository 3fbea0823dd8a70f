import PhiAccrual
import PhiEvents

/// The opinions of all detectors on one node at one level, and the verdict that they led to.
///
/// Opinions match by incarnation. One on an earlier start is kept, so that a death is found even if its opinions reach the reader at very
/// different times.
struct Ballot: Sendable {
    /// Why each detector has no vote on this node; nil for those that have one.
    typealias Absences = [Votes.Absence?]

    /// Without the node, a detector's trust no longer counts. Its suspicion does: it would have said if it had heard the node again.
    enum Validity: Hashable, Sendable {
        case current
        /// Without a cause, an operator has forgotten the node.
        case forgotten(cause: String?)
        /// Not repeated since a gap in the detector's feed.
        case lost
    }
    struct Opinion: Sendable {
        var transition: TransitionMessage
        /// When it begins to count; nil if it does.
        var countsFrom: Instant?
        var validity = Validity.current
        /// A suspicion of the start before, which the detector has not lifted yet. It can only support that of another detector.
        var isCarriedOver = false
    }
    /// A verdict on one start, with enough votes or without.
    struct Motion: Sendable {
        var evidence: TransitionMessage
        var votes: Votes
        /// The start that had the verdict before, if it was another one.
        var formerIncarnation: UInt32?
    }
    private struct Start: Sendable {
        let incarnation: UInt32
        /// By detector.
        var opinions: [Int: Opinion] = [:]
        /// The detectors for which this is the node's newest start.
        var newestFor: Set<Int> = []
        /// Only the last start that was decided has one.
        var verdict: TransitionMessage?
    }
    let level: String
    /// The oldest first.
    private var starts: [Start] = []

    /// A node may restart without end while too few detectors vote.
    private static let maxStarts = 16

    init(level: String) { self.level = level }

    private var decided: Int? { starts.firstIndex { $0.verdict != nil } }
    private var verdict: TransitionMessage? { decided.flatMap { starts[$0].verdict } }

    /// Whether the quorum has a verdict on the node.
    var isWatched: Bool { verdict?.to ?? .forgotten != .forgotten }

    /// Whether the quorum has published that an operator forgot the node.
    var isForgottenByOperator: Bool { verdict?.isForgottenByOperator == true }

    /// Whether nothing is lost without it.
    var isOver: Bool {
        verdict?.to ?? .forgotten == .forgotten
            && !starts.contains { start in start.newestFor.contains { start.opinions[$0]?.validity == .current } }
    }
    var nextOpinion: Instant? {
        starts.dropFirst(decided ?? 0).flatMap(\.opinions.values).compactMap(\.countsFrom).min()
    }

    // MARK: Opinions

    private func newestStart(for detector: Int) -> Int? { starts.firstIndex { $0.newestFor.contains(detector) } }
    private func newestOpinion(of detector: Int) -> Opinion? {
        newestStart(for: detector).flatMap { starts[$0].opinions[detector] }
    }

    private mutating func set(_ validity: Validity, of detector: Int) {
        if let index = newestStart(for: detector) { starts[index].opinions[detector]?.validity = validity }
    }

    mutating func note(_ opinion: Opinion, of detector: Int) {
        if opinion.transition.to == .forgotten { return set(.forgotten(cause: opinion.transition.cause), of: detector) }
        // A snapshot repeats the last transition, whose incarnation is out of date after a quick restart.
        if let last = newestOpinion(of: detector), last.validity == .lost,
            last.transition.place == opinion.transition.place
        {
            return set(.current, of: detector)
        }
        var opinion = opinion
        // A restored job without due times may be learning for weeks. Without a vote, its alert would stay open for as long.
        let mayHaveAlert = verdict?.to == .suspected || opinion.transition.cause == Evidence.Cause.restored.rawValue
        if mayHaveAlert, opinion.transition.to == .learning, opinion.transition.run?.lastSuccess != nil {
            opinion.transition.to = .trusted
        }
        let index = place(of: opinion.transition.incarnation, for: detector)
        for other in starts.indices where other != index {
            starts[other].newestFor.remove(detector)
            // The node was back before its timeout.
            if starts[other].opinions[detector]?.countsFrom != nil { starts[other].opinions[detector] = nil }
        }
        starts[index].newestFor.insert(detector)
        starts[index].opinions[detector] = opinion
        let first = decided ?? 0
        starts = starts.enumerated().filter { $0 >= first || !$1.newestFor.isEmpty }.map(\.element)
        if starts.count > Self.maxStarts,
            let oldest = starts.firstIndex(where: { $0.verdict == nil && $0.newestFor.isEmpty })
        {
            starts.remove(at: oldest)
        }
    }

    /// A node that is back before its timeout stays trusted, and a flapping one stays suspected, without a transition.
    mutating func noteRestart(_ notice: NoticeMessage, of detector: Int, at now: Instant) {
        guard var last = newestOpinion(of: detector)?.transition, last.to == .trusted || last.to == .suspected,
            case .restarted(let restart) = notice.meaning, let incarnation = restart.newIncarnation
        else { return }
        (last.incarnation, last.life) = (incarnation, restart.life)
        (last.explanation, last.labels) = ("Heartbeats of a new start received.", notice.labels)
        // Mostly, the transition that lifts a suspicion follows at once.
        let isSuspected = last.to == .suspected
        note(
            Opinion(transition: last, countsFrom: isSuspected ? now + .seconds(1) : nil, isCarriedOver: isSuspected),
            of: detector)
    }

    /// The next verdict has the labels that the node has announced since its last transition.
    mutating func noteLabels(_ labels: [String: String], at detector: Int) {
        if let index = newestStart(for: detector) { starts[index].opinions[detector]?.transition.labels = labels }
    }

    /// The detector may have lost its state. What it still knows follows.
    mutating func noteGap(of detector: Int) {
        if newestOpinion(of: detector)?.validity == .current { set(.lost, of: detector) }
    }

    /// Finds a start, or adds it. The order in which a detector accepted starts counts more than their numbers: a node's clock may be wrong.
    private mutating func place(of incarnation: UInt32, for detector: Int) -> Int {
        if incarnation == 0, let decided { return decided }  // it expected the node, and heard no start at all
        var own: Int? { newestStart(for: detector) }
        var start = Start(incarnation: incarnation)
        if let known = starts.firstIndex(where: { $0.incarnation == incarnation }) {
            guard known < own ?? 0, known < decided ?? .max else { return known }
            // A detector that missed some starts placed it too early, or its number is used again.
            let early = starts.remove(at: known)
            (start.newestFor, start.opinions) = (
                early.newestFor, early.opinions.filter { early.newestFor.contains($0.key) }
            )
        }
        let unheard = starts[(own.map { $0 + 1 } ?? 0)...]
        let index = unheard.firstIndex { Incarnation.precedesInVotes(incarnation, $0.incarnation) } ?? starts.count
        starts.insert(start, at: index)
        return index
    }

    // MARK: Verdicts

    /// The verdicts that have a quorum and are new, in order.
    mutating func decide(by quorum: Quorum, without absences: Absences, at now: Instant) -> [Motion] {
        var passed: [Motion] = []
        for index in starts.indices.dropFirst(decided ?? 0) {
            for (detector, opinion) in starts[index].opinions where opinion.countsFrom.map({ $0 <= now }) ?? false {
                starts[index].opinions[detector]?.countsFrom = nil
            }
            guard
                var motion = motions(on: index, quorum, absences).first(where: {
                    $0.votes.agreeing.count >= quorum.required
                }),
                isNew(motion, on: index)
            else { continue }
            motion.evidence.from = verdict.flatMap { $0.to == .forgotten ? nil : $0.to } ?? .new
            if let decided {
                if decided != index, starts[decided].incarnation != 0 {
                    motion.formerIncarnation = starts[decided].incarnation
                }
                starts[decided].verdict = nil
            }
            starts[index].verdict = motion.evidence
            passed.append(motion)
        }
        if let end = forget(by: quorum, without: absences) { passed.append(end) }
        return passed
    }

    /// Ends the verdict if a quorum no longer knows the node, whichever start each knew last.
    private mutating func forget(by quorum: Quorum, without absences: Absences) -> Motion? {
        guard let decided, var evidence = verdict, evidence.to != .forgotten else { return nil }
        var votes = Votes(level: level, required: quorum.required)
        for detector in absences.indices {
            let validity = newestOpinion(of: detector)?.validity
            // A trusted node that was only lost may be down by now. It becomes undecided instead.
            let staysUndecided = validity == .lost && evidence.to == .trusted && !quorum.forgetsLostNodes
            let hasOpinion = validity != nil && !staysUndecided
            let opinion = Votes.Opinion(
                detector: quorum.detectors[detector].events.address,
                reason: absences[detector] ?? (hasOpinion ? nil : .noOpinion),
                verdict: (validity == .current
                    ? newestOpinion(of: detector)?.transition.to : hasOpinion ? .forgotten : nil)?.rawValue)
            votes.add(opinion, agrees: validity != .current)
        }
        guard votes.agreeing.count >= quorum.required, votes.against.count < quorum.required else { return nil }
        evidence.from = evidence.to
        evidence.to = .forgotten
        evidence.cause = causeOfForgetting(among: absences.indices)
        evidence.explanation = "The node is no longer watched."
        for index in starts.indices {
            starts[index].opinions = starts[index].opinions.filter { $1.validity == .current }
        }
        starts[decided].verdict = evidence
        return Motion(evidence: evidence, votes: votes)
    }

    /// Nil if an operator has forgotten the node at any detector. With any other cause, a node that is down stays down for alerts.
    private func causeOfForgetting(among detectors: Range<Int>) -> String? {
        var found = Evidence.Cause.stateLost.rawValue
        for case .forgotten(let cause)? in detectors.map({ newestOpinion(of: $0)?.validity }) {
            guard let cause else { return nil }
            found = cause
        }
        return found
    }

    /// What some detector claims, and too few can confirm or refute; nil if the verdict stands.
    func openMotion(by quorum: Quorum, without absences: Absences) -> Motion? {
        for index in starts.indices.dropFirst(decided ?? 0).reversed() where !starts[index].newestFor.isEmpty {
            let motions = motions(on: index, quorum, absences)
            if motions.contains(where: { $0.votes.agreeing.count >= quorum.required }) { return nil }
            if let open = motions.first(where: { starts[index].verdict?.to != .forgotten && isNew($0, on: index) }) {
                return open
            }
        }
        // Too few detectors still know the node, so its death would go unnoticed.
        guard let decided, verdict?.to == .trusted,
            starts[decided].opinions.count(where: { $1.validity == .current }) < quorum.required
        else { return nil }
        return standing(by: quorum, without: absences)
    }

    /// The present verdict with its present votes.
    func standing(by quorum: Quorum, without absences: Absences) -> Motion? {
        guard let decided, let verdict else { return nil }
        return Motion(evidence: verdict, votes: votes(for: verdict.to, on: decided, quorum, absences))
    }

    private func isNew(_ motion: Motion, on index: Int) -> Bool {
        switch (starts[index].verdict?.to, motion.evidence.to) {
        // Otherwise the detector that received the goodbye lost its vote.
        case (.left, .suspected): motion.votes.agreeing.contains(where: \.outweighsGoodbye)
        case (let before, let after): before != after
        }
    }

    /// The verdicts that have any vote. If a quorum is no majority, two can pass, and the first one counts.
    private func motions(on index: Int, _ quorum: Quorum, _ absences: Absences) -> [Motion] {
        let cast = absences.indices.filter { absence(of: $0, on: index, absences) == nil }.compactMap {
            starts[index].opinions[$0]
        }
        let motions: [Motion] = [Verdict.left, .suspected, .trusted].compactMap { verdict in
            let said = cast.filter { $0.transition.to == verdict && !$0.isCarriedOver }.map(\.transition)
            guard var evidence = said.first(where: { $0.from == .left && $0.to == .suspected }) ?? said.first else {
                return nil
            }
            (evidence.incarnation, evidence.life) = (starts[index].incarnation, nil)
            return Motion(evidence: evidence, votes: votes(for: verdict, on: index, quorum, absences))
        }
        let isMissed = motions.contains { $0.votes.agreeing.count(where: \.outweighsGoodbye) >= quorum.required }
        return motions.filter { !isMissed || $0.evidence.to != .left }
    }

    private func absence(of detector: Int, on index: Int, _ absences: Absences) -> Votes.Absence? {
        if let absence = absences[detector] { return absence }
        guard let opinion = starts[index].opinions[detector], ![.new, .learning].contains(opinion.transition.to),
            opinion.validity == .current || opinion.transition.to != .trusted
        else {
            return .noOpinion
        }
        return opinion.countsFrom == nil ? nil : opinion.isCarriedOver ? .noOpinion : .cause
    }

    private func votes(for verdict: Verdict, on index: Int, _ quorum: Quorum, _ absences: Absences) -> Votes {
        var votes = Votes(level: level, required: quorum.required)
        for detector in absences.indices {
            let said = starts[index].opinions[detector]?.transition
            let opinion = Votes.Opinion(
                detector: quorum.detectors[detector].events.address, reason: absence(of: detector, on: index, absences),
                verdict: said?.to.rawValue, life: said?.life, cause: said?.cause, policy: said?.threshold.policy)
            // One that suspects a node that left has missed its goodbye.
            votes.add(opinion, agrees: said?.to == verdict || verdict == .left && said?.to == .suspected)
        }
        return votes
    }
}
