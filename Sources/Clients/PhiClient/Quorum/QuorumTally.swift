import PhiAccrual
import PhiEvents

/// Merges the feeds of several detectors into the verdicts of a quorum. Pure: it is given their items and the time, and compares no clocks.
struct QuorumTally: Sendable {
    private struct Voter: Equatable {
        var absence: Votes.Absence? = .silent
        var holds: [[UInt8]] = []
    }
    private struct Subject: Hashable { let node: NodeIdentity, level: String }

    private let quorum: Quorum
    private let epoch: UInt64
    private let skipsState: Bool
    private var voters: [Voter]
    /// Watches the detectors by their beacons. Their names are their indices.
    private var beacons: NodeWatch
    /// Those of the first beacon, sorted.
    private var levels: (names: [String], of: Int)?
    private var ballots: [Subject: Ballot] = [:]
    /// When a ballot must be counted again without a new opinion.
    private var due: [Subject: Instant] = [:]
    private var undecided: [Subject: (since: Instant, isPublished: Bool)] = [:]
    /// Until when the first verdicts wait for all snapshots; nil after those verdicts.
    private var startsBy: Instant?
    private var now: (instant: Instant, civil: Timestamp)
    private var sequence: UInt64 = 0
    private var elements: [QuorumEvents.Element] = []

    private static let maxSilence = Duration.seconds(5)

    /// - Parameter skipsState: Whether to leave out the verdicts that follow from the snapshots.
    init(_ quorum: Quorum, skipsState: Bool = false, at start: Instant, civil: Timestamp) throws {
        (self.quorum, self.skipsState, now, startsBy) = (quorum, skipsState, (start, civil), start + Self.maxSilence)
        epoch = UInt64(clamping: civil.unixNanoseconds / 1_000_000)
        voters = quorum.detectors.map { _ in Voter() }
        // One beacon may be lost. A vote that is dropped too early delays verdicts, and prevents no false one.
        let policy = try Policy(oneMistakePer: .seconds(86_400), after: .milliseconds(2500), within: Self.maxSilence)
        beacons = try NodeWatch(levels: [.suspect(policy)], interval: .seconds(1), retention: nil)
    }

    mutating func dequeueElements() -> [QuorumEvents.Element] { exchange(&elements, with: []) }

    /// Call it before each batch of items, and ten times a second.
    /// - Throws: If the time went back.
    mutating func advance(to instant: Instant, civil: Timestamp) throws {
        // The reader was stopped or slow, and has not read the beacons of that time.
        if instant - now.instant > .seconds(1) { beacons.ignoreSilence(from: now.instant, to: instant) }
        now = (instant, civil)
        for change in try beacons.advance(to: instant) where change.to == .suspected {
            if let detector = Int(change.node) { set(Voter(), of: detector) }
        }
        startIfReady()
        for (subject, time) in due where time <= instant { count(subject) }
    }

    mutating func receive(_ item: FeedSubscriber.Item, from detector: Int) {
        switch item {
        case .event(.transition(let transition), _):
            guard let node = try? NodeIdentity(group: transition.group, name: transition.node) else { return }
            let (subject, opinion) = (
                Subject(node: node, level: transition.level),
                Ballot.Opinion(transition: transition, countsFrom: timeout(after: transition))
            )
            let isNews = transition.isForgottenByOperator && ballots[subject]?.isForgottenByOperator != true
            if isNews, subject.level == levels?.names.first, !isWatched(node) {
                pass(NoticeMessage(NodeNotice(.forgotten, node, labels: transition.labels), at: transition.place))
            }
            ballots[subject, default: Ballot(level: subject.level)].note(opinion, of: detector)
            count(subject)
        case .event(.notice(let notice), _):
            guard case .restarted = notice.meaning else { return receive(notice, from: detector) }
            guard let node = try? NodeIdentity(group: notice.group ?? "", name: notice.node ?? "") else {
                // The detector only counted these, so there is nothing to vote on.
                return emit(
                    .other(code: "restarts-unnamed"), "\(name(of: detector)): \(notice.explanation)",
                    numbers: notice.numbers)
            }
            for subject in (levels?.names ?? []).map({ Subject(node: node, level: $0) }) {
                ballots[subject]?.noteRestart(notice, of: detector, at: now.instant)
                count(subject)
            }
        case .gap, .rolledBack:
            for index in ballots.indices { ballots.values[index].noteGap(of: detector) }
            set(Voter(), of: detector)
        case .live, .unknown, .feedSilent, .controlSilent, .listening, .lag: break
        }
    }

    /// Passes on what needs no vote: a node's own labels, and what an operator does with a node on which there is no verdict.
    private mutating func receive(_ notice: NoticeMessage, from detector: Int) {
        guard let node = EventMessage.notice(notice).node else { return }
        switch notice.meaning {
        case .relabelled:
            for level in levels?.names ?? [] {
                ballots[Subject(node: node, level: level)]?.noteLabels(notice.labels, at: detector)
            }
            pass(notice)
        case .forgotten, .runFailed, .runSucceeded, .connectionClosed, .failureReported: pass(notice)
        case .probeFailed, .probesUnstable, .probesSteady: pass(notice)
        case .paused, .resumed: if !isWatched(node) { pass(notice) }
        default: break
        }
    }

    private func isWatched(_ node: NodeIdentity) -> Bool {
        levels?.names.contains { ballots[Subject(node: node, level: $0)]?.isWatched == true } ?? false
    }

    private mutating func pass(_ notice: NoticeMessage) {
        var notice = notice
        notice.place = nextPlace()
        elements.append(.event(QuorumEvent(message: .notice(notice), votes: nil)))
    }

    /// - Parameter beacon: All events before it must have been received.
    /// - Throws: `InvalidQuorum` if detectors have different levels at the start. Later, such a one has no opinion at the levels it lacks.
    mutating func receive(_ beacon: Beacon, from detector: Int) throws {
        let names = beacon.levels.keys.sorted()
        if let levels, levels.names != names, startsBy != nil {
            throw InvalidQuorum(
                description:
                    "\(name(of: levels.of)) has the levels \(levels.names.joined(separator: ", ").escapingControls), and \(name(of: detector)) has "
                    + "\(names.joined(separator: ", ").escapingControls): give all detectors the same levels")
        }
        levels = levels ?? (names, detector)
        _ = try beacons.heard("\(detector)", at: now.instant)
        set(
            Voter(
                absence: beacon.listening == .yes ? nil : .notListening,
                holds: (beacon.holds ?? []).map { Array($0.utf8) }), of: detector)
        startIfReady()
    }

    /// When a suspicion after a closed connection becomes one by timeout, for which the detector publishes no further event.
    private func timeout(after transition: TransitionMessage) -> Instant? {
        guard quorum.requiresTimeout, transition.to == .suspected,
            transition.cause == Evidence.Cause.connectionClosed.rawValue
        else { return nil }
        return now.instant
            + .nanoseconds(
                Int64(saturating: max(0, (transition.threshold.seconds ?? 0) - transition.silenceSeconds) * 1e9))
    }

    // MARK: Counting

    private var votingCount: Int { voters.count { $0.absence == nil } }
    private func name(of detector: Int) -> String { quorum.detectors[detector].events.address }

    private mutating func startIfReady() {
        guard let limit = startsBy, votingCount >= quorum.required, now.instant >= limit || !voters.contains(Voter())
        else { return }
        startsBy = nil
        countAll()
        if skipsState { (elements, sequence) = ([], 0) }
        elements.append(.live(epoch: epoch, sequence: sequence))
        for detector in voters.indices where voters[detector].absence != nil { emitVote(of: detector) }
    }

    private mutating func set(_ voter: Voter, of detector: Int) {
        let before = exchange(&voters[detector], with: voter)
        guard before != voter, startsBy == nil else { return }
        if (before.absence == nil) != (voter.absence == nil) { emitVote(of: detector) }
        countAll()
    }

    private mutating func countAll() {
        for subject in ballots.keys.sorted(by: {
            ($0.node.group, $0.node.name, $0.level) < ($1.node.group, $1.node.name, $1.level)
        }) { count(subject) }
    }

    private mutating func count(_ subject: Subject) {
        guard startsBy == nil, var ballot = ballots.removeValue(forKey: subject) else { return }
        let absences = voters.map { voter in
            voter.absence
                ?? (voter.holds.contains { $0.elementsEqual("all".utf8) || $0.elementsEqual(subject.node.group.utf8) }
                    ? .hold : nil)
        }
        for motion in ballot.decide(by: quorum, without: absences, at: now.instant) { emit(motion, on: subject) }
        var report: Instant?
        if !ballot.isOver, let open = ballot.openMotion(by: quorum, without: absences) {
            report = keepUndecided(subject, open)
        } else if let (since, isPublished) = undecided.removeValue(forKey: subject), isPublished {
            let standing = ballot.standing(by: quorum, without: absences)
            let verdict = standing?.evidence.to ?? .new
            emit(
                .decided, "The node is \(verdict.rawValue) at level \(subject.level).", about: subject.node, standing,
                numbers: seconds(since: since))
        }
        (ballots[subject], due[subject]) =
            ballot.isOver ? (nil, nil) : (ballot, [report, ballot.nextOpinion].compactMap(\.self).min())
    }

    /// - Returns: When the notice is due; nil if it was published, or never will be.
    private mutating func keepUndecided(_ subject: Subject, _ open: Ballot.Motion) -> Instant? {
        let (since, isPublished) = undecided[subject] ?? (now.instant, false)
        guard !isPublished, let time = quorum.undecidedAfter.map({ since + $0 }) else { return nil }
        undecided[subject] = (since, now.instant >= time)
        guard now.instant >= time else { return time }
        emit(
            .undecided,
            "Too few detectors say that the node is \(open.evidence.to.rawValue) at level \(subject.level), and too few contradict.",
            about: subject.node, open, numbers: seconds(since: since))
        return nil
    }

    // MARK: Events

    private func seconds(since: Instant) -> [String: Double] { ["seconds": (now.instant - since).nanoseconds.seconds] }

    private mutating func nextPlace() -> EventPosition {
        sequence += 1
        return EventPosition(epoch: epoch, sequence: sequence, previous: 0, at: now.civil)
    }

    private mutating func emit(_ motion: Ballot.Motion, on subject: Subject) {
        var transition = motion.evidence
        // Once for a node. Every level has an opinion on every start.
        if let former = motion.formerIncarnation, subject.level == levels?.names.first {
            let restart = NoticeMeaning.Restart(from: former, to: transition.incarnation, life: nil)
            emit(.restarted(restart), "\(subject.node) was started again.", about: subject.node, motion)
        }
        guard transition.from != .trusted || transition.to != .trusted else { return }
        (transition.place, transition.explanation) = (nextPlace(), "\(motion.votes.sentence) \(transition.explanation)")
        elements.append(.event(QuorumEvent(message: .transition(transition), votes: motion.votes)))
    }

    private mutating func emitVote(of detector: Int) {
        let count = "Detectors that vote: \(votingCount) of \(voters.count); a verdict needs \(quorum.required)."
        let absence = voters[detector].absence
        let change = absence.map { "has no vote: \($0.rawValue)" } ?? "votes again"
        emit(
            .votesChanged(isLost: absence != nil, voting: votingCount, required: quorum.required),
            "\(name(of: detector)) \(change). \(count)")
    }

    private mutating func emit(
        _ meaning: NoticeMeaning, _ sentence: String, about node: NodeIdentity? = nil, _ motion: Ballot.Motion? = nil,
        numbers: [String: Double] = [:]
    ) {
        var notice = NoticeMessage(meaning, about: node, at: nextPlace())
        notice.numbers.merge(numbers) { own, _ in own }
        notice.labels = motion?.evidence.labels ?? [:]
        notice.explanation = sentence + (motion.map { " \($0.votes.sentence)" } ?? "")
        elements.append(.event(QuorumEvent(message: .notice(notice), votes: motion?.votes)))
    }
}
