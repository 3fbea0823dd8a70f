import HeartbeatProtocol
import PhiAccrual

/// The verdicts that a detector of a cluster shows and alerts for. Pure.
///
/// They are those of the cluster. While the detector is alone, because it cannot use etcd, its own verdicts overrule them, with two
/// exceptions. If it misses most nodes, it is more likely cut off itself. And a job that it misses may have reported to another detector.
/// An own verdict stays until the cluster agrees, or has had time to do so: otherwise a dead node would seem back for a moment.
struct FleetVerdicts: Sendable {
    private struct Subject: Hashable {
        let node: NodeIdentity
        let level: String
    }
    /// So long an own suspicion waits, to see whether most other nodes follow.
    private static let hesitation = Duration.seconds(3)
    /// Beyond a node's timeout.
    private static let timeToAgree = Duration.seconds(20)

    private let levels: [String]
    private var common: [Subject: TransitionMessage] = [:]
    /// What `common` was before the feed began to deliver its state again.
    private var former: [Subject: TransitionMessage] = [:]
    private var own: [Subject: TransitionMessage] = [:]
    private var shown: [Subject: Verdict] = [:]
    /// The own verdicts that may have to overrule, and since when.
    private var candidates: [Subject: Instant] = [:]
    private var overruled: Set<Subject> = []
    /// The nodes that this detector has lost while it was learning them, and since when. The others may never have heard them.
    private var lostWhileLearning: [Subject: Instant] = [:]
    private var restarts = OwnRestarts()
    /// False while the feed delivers its state.
    private var isLive = false
    private var isAlone = false
    private var lastAlone = Instant(nanoseconds: .min)
    /// Whether it is alone, and misses most nodes.
    private(set) var isCutOff = false
    private var events: [EventMessage] = []

    init(levels: [String]) { self.levels = levels }

    /// The changes of the verdicts that count, with the notices that belong to them.
    mutating func dequeueEvents() -> [EventMessage] { exchange(&events, with: []) }

    // MARK: The cluster

    /// The whole state follows.
    mutating func noteGap(at now: Instant) {
        former.merge(exchange(&common, with: [:])) { $1 }
        lastAlone = now
        isLive = false
    }

    mutating func noteLive(time: Timestamp) {
        isLive = true
        former = [:]
        for subject in Self.ordered(
            shown.keys.filter { common[$0] == nil && !overruled.contains($0) && shown[$0] != .learning })
        {
            forget(subject, cause: .stateLost, time: time)
        }
    }

    /// - Returns: The event, if it is a part of the cluster's state that repeats a shown verdict. The node may have restarted meanwhile.
    mutating func receive(common event: EventMessage) -> EventMessage? {
        guard let event = restarts.reconcile(common: event) else { return nil }
        let confirmation = isConfirmed(by: event) ? event : nil
        apply(common: event)
        return confirmation
    }

    private mutating func apply(common event: EventMessage) {
        guard case .transition(let change) = event, let node = event.node else {
            events.append(event)
            guard event.amendment == .forgotten, let node = event.node else { return }
            for subject in levels.map({ Subject(node: node, level: $0) })
            where shown[Subject(node: node, level: levels[0])] != .trusted {
                common[subject] = nil
                forget(subject, cause: nil, time: event.place.at)
            }
            return
        }
        let subject = Subject(node: node, level: change.level)
        common[subject] = change.to == .forgotten ? nil : change
        // An etcd that was restored from a snapshot has old verdicts, which the detectors are about to correct.
        if let known = former[subject], known.place.at > change.place.at { overruled.insert(subject) }
        if shown[subject] ?? .forgotten == change.to { overruled.remove(subject) }
        if !overruled.contains(subject) { show(change, of: subject) }
    }

    private func isConfirmed(by event: EventMessage) -> Bool {
        guard !isLive, case .transition(let change) = event, let node = event.node else { return false }
        return change.to.isUp && shown[Subject(node: node, level: change.level)] == change.to
    }

    // MARK: This detector

    mutating func receive(own event: EventMessage, at now: Instant) {
        guard case .transition(let change) = event, let node = event.node else {
            let isBeingLearned = event.node.map { shown[Subject(node: $0, level: levels[0])] } == .learning
            let isShown = isAlone ? event.isPassedOnByCluster : isBeingLearned && PresentLife(event) != nil
            if isShown { events.append(event) }
            restarts.note(own: event, isShown: isShown, at: now)
            return
        }
        let subject = Subject(node: node, level: change.level)
        own[subject] = change.to == .forgotten ? nil : change
        if change.to == .forgotten { restarts.forget(node) }
        if isAlone || overruled.contains(subject) { candidates[subject] = now }
        // A cluster has no verdict on a node that is being learned, but a group counts such nodes.
        let isUnknown = isLive && common[subject] == nil && shown[subject] ?? .learning == .learning
        if isUnknown, change.to == .learning || change.to == .forgotten { show(change, of: subject) }
        lostWhileLearning[subject] = shown[subject] == .learning && !change.to.isUp ? now : nil
    }

    /// Call it about once a second.
    mutating func advance(isAlone: Bool, to now: Instant, time: Timestamp) {
        if isAlone, !self.isAlone {
            for (subject, change) in own where change.to != shown[subject] {
                let isLater = common[subject].map { change.place.at > $0.place.at } ?? true
                if isLater || change.to == .suspected && shown[subject] != .left { candidates[subject] = now }
            }
        }
        self.isAlone = isAlone
        events += restarts.advance(isAlone: isAlone, to: now)
        if isAlone { lastAlone = now }
        isCutOff = isAlone && !candidates.isEmpty && missesMostNodes
        for subject in Self.ordered(candidates.keys) { consider(subject, at: now) }
        guard !isAlone, isLive else { return }
        for subject in Self.ordered(lostWhileLearning.filter { now - $0.value > Self.timeToAgree }.keys) {
            lostWhileLearning[subject] = nil
            let isUnknown = common[Subject(node: subject.node, level: levels[0])] == nil
            if isUnknown, shown[subject] == .learning { forget(subject, cause: .retention, time: time) }
        }
        for subject in Self.ordered(overruled) {
            let timeout = Duration.seconds(min(max(0, own[subject]?.threshold.seconds ?? 0), 600))
            guard now - lastAlone > Self.timeToAgree + timeout else { continue }
            overruled.remove(subject)
            guard var change = common[subject] else {
                forget(subject, cause: .stateLost, time: time)
                continue
            }
            change.place.at = time
            show(change, of: subject)
        }
    }

    private mutating func consider(_ subject: Subject, at now: Instant) {
        guard let since = candidates.removeValue(forKey: subject), var change = own[subject],
            isAlone || overruled.contains(subject)
        else { return }
        if change.to == .suspected {
            if change.isJob, change.cause != Evidence.Cause.failureReported.rawValue { return }
            guard change.isJob || !isCutOff && now - since >= Self.hesitation else {
                return candidates[subject] = since
            }
        }
        change.scope = .local
        show(change, of: subject)
        if common[subject]?.to == change.to { overruled.remove(subject) } else { overruled.insert(subject) }
    }

    /// Nodes that are known to be down do not count.
    private var missesMostNodes: Bool {
        let watched = own.filter { $0.level == levels[0] && !$1.isJob && $1.to != .left && shown[$0] != .suspected }
        let missed = watched.values.count { $0.to == .suspected }
        return missed > 1 && 2 * missed > watched.count
    }

    private mutating func show(_ change: TransitionMessage, of subject: Subject) {
        guard shown[subject] ?? .forgotten != change.to else { return }
        var change = change
        change.from = shown[subject] ?? change.from
        shown[subject] = change.to == .forgotten ? nil : change.to
        events.append(.transition(change))
    }

    private mutating func forget(_ subject: Subject, cause: Evidence.Cause?, time: Timestamp) {
        show(TransitionMessage(forgetting: subject.node, level: subject.level, cause: cause, at: time), of: subject)
    }

    private static func ordered(_ subjects: some Sequence<Subject>) -> [Subject] {
        subjects.sorted { ($0.node.group, $0.node.name, $0.level) < ($1.node.group, $1.node.name, $1.level) }
    }
}

extension TransitionMessage {
    init(forgetting node: NodeIdentity, level: String, cause: Evidence.Cause?, at time: Timestamp) {
        self.init(about: node, level: level)
        to = .forgotten
        self.cause = cause?.rawValue
        scope = .cluster
        place.at = time
        explanation = "The cluster no longer knows the node."
    }
}

extension EventMessage {
    /// Whether the feed of a cluster has events of its kind.
    var isPassedOnByCluster: Bool {
        guard case .notice(let notice) = self else { return true }
        return notice.code == Notice.Code.restarted.rawValue || amendsVerdicts
    }
}
