import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiIncidents

/// Decides which verdict a detector of a cluster shows and alerts for. Pure.
///
/// For each node and level there are three verdicts. The *own* one follows from the heartbeats that this detector has received, and is
/// its vote. The *common* one is the result of the vote, as etcd has it. The *shown* one follows these rules:
///
/// 1. Usually it is the common verdict.
/// 2. The cluster does not vote on a node that is still being learned. Such a node is shown as `learning`.
/// 3. A detector is *alone* if etcd has failed it for 5 s, or has not answered for 30 s. Its suspicions, and its other verdicts that are
///    later than the common ones, then overrule, but not for the time before. It waits 3 s before it begins or ends a suspicion.
///    If it misses nearly all nodes, the detector is more likely cut off itself (`Isolation`). It then shows no suspicion until they have
///    been back for 5 s. It shows a missed run only if the ping would have reached it. `UntoldRuns` finds the other bad runs later.
/// 4. A verdict from an etcd that was restored is older than the shown one, which overrules it.
/// 5. A verdict overrules until the cluster agrees with this detector, or has had time to do so. Otherwise a dead node would seem back
///    for a moment. A suspicion also ends when an operator forgets the node at another detector.
/// 6. A node on which the cluster no longer has a verdict is forgotten, unless rule 2 or 5 keeps it.
///
/// Under the rules 2 and 3, the detector also shows restarts itself. `OwnRestarts` keeps the cluster from repeating those.
///
/// For example, a node dies while etcd is away. Its own verdict becomes `suspected`, and 3 s later so does the shown one, by rule 3.
/// When etcd is back, it still says `trusted`, which rule 5 hides. The detectors then vote, and all three verdicts agree again.
struct FleetTable: Sendable {
    private struct Subject: Hashable, Comparable {
        let node: NodeIdentity
        let level: Int

        static func < (one: Subject, other: Subject) -> Bool {
            one.node == other.node ? one.level < other.level : one.node.precedes(other.node)
        }
    }

    /// So long an own suspicion waits, to see whether most other nodes follow. Its end waits too: etcd may be back with the node.
    private static let hesitation = Duration.seconds(3)
    /// The cluster has this time, beyond a node's timeout, to agree with an own verdict.
    private static let timeToAgree = Duration.seconds(20)

    private var pauses = SuspicionPauses()
    private var untold = UntoldRuns()
    /// False while the detector has yet to compare its clock. The times of its own events may be wrong until then.
    private var hasClusterTime = true
    private(set) var rows: FleetRows
    private(set) var isolation = Isolation()
    /// False until the cluster's state was read.
    private(set) var knowsState = false
    /// When a hold of the cluster last began or ended.
    private(set) var lastCommonHold = Timestamp(unixNanoseconds: .min)

    private let levels: [String]
    /// The own verdicts that may have to overrule, and since when.
    private var candidates: [Subject: Instant] = [:]
    private var overruled: Set<Subject> = []
    /// The nodes that this detector has lost while it was learning them, and since when. The others may never have heard them.
    private var lostWhileLearning: [Subject: Instant] = [:]
    private var restarts = OwnRestarts()
    /// The last `heard-again` of this detector, until `silent-again` or a verdict follows it.
    private var heardAgain: [NodeIdentity: EventMessage] = [:]
    private var lastRestore = Instant(nanoseconds: .min)
    private var missedLabels = MissedLabels()
    private var lastAlone = Instant(nanoseconds: .min)
    private var changes: [FleetChange] = []

    init(levels: [String]) {
        self.levels = levels
        rows = FleetRows(levels: levels.count)
    }

    var isAlone: Bool { isolation.isAlone }

    mutating func dequeueChanges() -> [FleetChange] {
        assert(changes.agree(with: rows), "the rows own the labels and pauses that incidents and history get")
        return exchange(&changes, with: [])
    }

    var verdicts: VerdictSnapshot {
        VerdictSnapshot(firstLevel: levels[0]) { [rows, levels] name in
            guard let level = levels.firstIndex(of: name) else { return AnySequence([]) }
            let shown = rows.all.lazy.filter { $0.levels[level].shown.verdict != .new }
            return AnySequence(shown.compactMap { NodeVerdict($0.transition(to: $0.levels[level].shown, level: name)) })
        }
    }

    /// The nodes whose shown verdict follows from none of the rules. There must be none.
    var unexplainedNodes: [NodeIdentity] {
        subjects { $0.shown.verdict != $0.common.verdict && $0.shown.verdict != .learning }.filter {
            !overruled.contains($0)
        }.map(\.node)
    }

    // MARK: The cluster

    /// Replaces all common verdicts.
    /// - Parameter restoredUpTo: The sequence up to which the events are from a snapshot of etcd; 0 unless it was restored.
    mutating func receive(state: [EventMessage], restoredUpTo: UInt64 = 0, at now: Instant, time: Timestamp) {
        if knowsState { lastAlone = now }
        knowsState = true
        if restoredUpTo > 0 { lastRestore = now }
        for subject in subjects(where: { $0.common.verdict != .new }) { self[subject].isUnconfirmed = true }
        for event in state {
            guard let event = restarts.reconcile(common: event) else { continue }
            if case .transition(let change) = event, let subject = subject(of: change) {
                if change.place.sequence <= restoredUpTo, self[subject].isUnconfirmed { overruled.insert(subject) }
                if change.to.isUp, self[subject].shown.verdict == change.to {
                    rows.change(subject.node) { $0.show(change, atLevel: subject.level) }
                    changes.append(.confirmation(event))
                }
            }
            apply(common: event, at: now)
        }
        for subject in subjects(where: \.isUnconfirmed) {
            setCommon(Ruling(), of: subject)
            if !overruled.contains(subject) { forget(subject, cause: .stateLost, at: now, time: time) }
        }
    }

    mutating func receive(common event: EventMessage, at now: Instant) {
        if let event = restarts.reconcile(common: event) { apply(common: event, at: now) }
    }

    private mutating func apply(common event: EventMessage, at now: Instant) {
        missedLabels.note(common: event, in: rows, at: now)
        if event.kind == .hold { lastCommonHold = event.place.at }
        guard case .transition(let change) = event else {
            show(notice: event)
            guard event.meaning == .forgotten, let node = event.node, rows[node]?.levels[0].shown.verdict != .trusted
            else { return }
            for subject in levels.indices.map({ Subject(node: node, level: $0) }) {
                setCommon(Ruling(), of: subject)
                forget(subject, cause: nil, at: now, time: event.place.at)
            }
            return
        }
        guard let subject = subject(of: change) else { return }
        let ruling = Ruling(change)
        setCommon(ruling, of: subject)
        if endsOverruling(change, of: subject) || isAgreed(subject, at: now) { overruled.remove(subject) }
        if !overruled.contains(subject) { show(change, of: subject, at: now) }
    }

    /// Rule 5.
    private func endsOverruling(_ common: TransitionMessage, of subject: Subject) -> Bool {
        let shown = self[subject].shown.verdict
        if common.to == .forgotten { return shown == .new || common.isForgottenByOperator && !shown.isUp }
        return common.to == shown || common.to == .trusted && shown == .learning
    }

    /// After a restore, an old common verdict may equal the own one by chance, until the detectors have voted again.
    private func isAgreed(_ subject: Subject, at now: Instant) -> Bool {
        own(subject)?.to == self[subject].common.verdict && now - lastRestore > Self.timeToAgree
    }

    private mutating func setCommon(_ ruling: Ruling, of subject: Subject) {
        self[subject] = FleetRow.Level(common: ruling, shown: self[subject].shown)
    }

    // MARK: This detector

    subscript(own node: NodeIdentity) -> LocalNode? {
        get { rows[node]?.own }
        set { if newValue != nil || rows[node] != nil { rows.change(node) { $0.own = newValue } } }
    }

    /// Whether this notice of the detector is about a pause that the table announces itself.
    func announces(_ notice: EventMessage) -> Bool {
        notice.isAboutPause && notice.node.flatMap { rows[$0]?.pausedUntil } != nil
    }

    mutating func follow(_ plan: ClusterLink.PlannedPauses) { pauses.plan = plan }

    /// These nodes were paused in the detector's earlier run.
    mutating func note(restoredPauses nodes: [NodeIdentity]) { pauses.restored = nodes }

    /// The detector has got the pauses of its cluster. Its loop tells only of the nodes that it still watches.
    mutating func noteCaughtUp(at now: Instant) {
        changes += pauses.endRestored(in: &rows, at: now).map(FleetChange.pause)
    }

    /// - Parameter latePings: By job, when the first ping was sent that has reached etcd late since the last call.
    mutating func dequeueJobsToReview(latePings: [NodeIdentity: Timestamp], at now: Instant) -> [NodeIdentity] {
        for (node, time) in latePings { untold.noteLatePings(of: node, since: time, at: now) }
        return untold.dequeueDue(at: now)
    }

    mutating func receive(review transitions: [TransitionMessage], of node: NodeIdentity) {
        let suspicions = untold.review(transitions, of: node, shown: self[Subject(node: node, level: 0)].shown)
        if !suspicions.isEmpty { changes.append(.pastSuspicions(suspicions)) }
    }

    var ownNodes: [NodeIdentity] { rows.all.compactMap { $0.own == nil ? nil : $0.identity } }

    /// - Precondition: The node's `LocalNode` has got the event.
    mutating func note(own event: EventMessage, at now: Instant) {
        guard case .transition(let change) = event, let subject = subject(of: change) else {
            let isBeingLearned = event.node.flatMap { rows[$0]?.levels[0].shown.verdict } == .learning
            let isShown = isAlone ? event.isPassedOnByCluster : isBeingLearned && PresentLife(event) != nil
            let notice = isolation.withoutUnobservedTime(event, at: now)
            if isShown { show(notice: notice) }
            if case .heardAgain = event.meaning, let node = event.node { heardAgain[node] = event }
            if case .silentAgain = event.meaning, let node = event.node { heardAgain[node] = nil }
            return restarts.note(own: notice, isShown: isShown, at: now)
        }
        self[subject].isOwnLater = true
        if change.cause == Evidence.Cause.restored.rawValue {
            missedLabels.note(restored: subject.node, in: rows, at: now)
        }
        if change.to == .forgotten { restarts.forget(subject.node) }
        if subject.level == 0 {
            heardAgain[subject.node] = nil
            untold.note(own: change, of: subject.node, shown: self[subject].shown.verdict, at: now)
        }
        if isAlone || overruled.contains(subject) { candidates[subject] = now }
        if isAlone, change.isJob { consider(subject, at: now) }
        let level = self[subject]
        let isUnknown =
            knowsState && hasClusterTime && level.common.verdict == .new
            && [.new, .learning].contains(level.shown.verdict)
        if isUnknown, change.to == .learning || change.to == .forgotten { show(change, of: subject, at: now) }
        lostWhileLearning[subject] = self[subject].shown.verdict == .learning && !change.to.isUp ? now : nil
    }

    // MARK: Time

    /// Rule 2 waits for the time of the cluster.
    mutating func note(hasClusterTime: Bool, at now: Instant, time: Timestamp) {
        guard !exchange(&self.hasClusterTime, with: hasClusterTime), hasClusterTime else { return }
        for subject in subjects(where: { $0.common.verdict == .new && $0.shown.verdict == .new }) {
            guard own(subject)?.to == .learning, var change = own(subject)?.message else { continue }
            change.place.at = time
            show(change, of: subject, at: now)
        }
    }

    /// Call it about once a second.
    /// - Parameters:
    ///   - aloneSince: When the detector last knew the verdicts of its cluster; nil unless it is alone.
    ///   - holds: The groups whose suspicions the detector holds.
    ///   - getsPingsSince: Since when the other detectors pass their pings on to this one; nil if they cannot.
    mutating func advance(
        aloneSince: Timestamp?, holds: [GroupName], getsPingsSince: Instant? = nil, to now: Instant, time: Timestamp
    ) {
        if aloneSince != nil, !isAlone { findCandidates(at: now) }
        isolation.advance(
            aloneSince: aloneSince, holds: holds, hasNews: !candidates.isEmpty, in: rows,
            isPaused: { [plan = pauses.plan] in plan?.pause(of: $0.identity, labels: $0.labels, at: now) != nil },
            to: now)
        isolation.getsPingsSince = getsPingsSince
        if isAlone { lastAlone = now }
        for notice in restarts.advance(isAlone: isAlone, to: now) { show(notice: notice) }
        for subject in candidates.keys.sorted() { consider(subject, at: now) }
        if !isAlone, knowsState { yieldToCluster(at: now, time: time) }
        for node in pauses.nodes.sortedByName() { updatePause(of: node, at: now) }
        assert(unexplainedNodes.isEmpty)
    }

    mutating func dequeueMissedLabels(at now: Instant) -> [ClusterLink.Request] {
        missedLabels.dequeueRequests(for: rows, at: now)
    }

    private mutating func findCandidates(at now: Instant) {
        for subject in subjects(where: { _ in true }) {
            let level = self[subject]
            guard let own = own(subject)?.to, own != level.shown.verdict else { continue }
            if level.isOwnLater || level.common.verdict == .new || own == .suspected && level.shown.verdict != .left {
                candidates[subject] = own == .suspected ? now : now - Self.hesitation
            }
        }
    }

    /// Rule 3.
    private mutating func consider(_ subject: Subject, at now: Instant) {
        guard let since = candidates.removeValue(forKey: subject), let own = own(subject),
            isAlone || overruled.contains(subject)
        else { return }
        if own.lacksPing, !isolation.hasGotAllPings(since: rows[subject.node]?.own?.newsAt) { return }
        if hesitates(toShow: own, of: subject, since: since, at: now) {
            candidates[subject] = since
            return
        }
        guard var change = own.message else { return }
        change.scope = .local
        if self[subject].common.verdict != .new { isolation.limitToTimeAlone(&change) }
        show(change, of: subject, at: now)
        // The node may have been heard while its suspicion waited.
        if subject.level == 0, let notice = heardAgain[subject.node] { show(notice: notice) }
        if self[subject].common.verdict == change.to { overruled.remove(subject) } else { overruled.insert(subject) }
    }

    private func hesitates(toShow own: OwnTransition, of subject: Subject, since: Instant, at now: Instant) -> Bool {
        // The next run of a job may follow within a second.
        if own.isJob { return false }
        if own.to == .suspected, isolation.awaitsNodes(at: now) { return true }
        let changesSuspicion = own.to == .suspected || self[subject].shown.verdict == .suspected
        return changesSuspicion && now - since < Self.hesitation
    }

    /// Ends the exceptions of the rules 2 and 5.
    private mutating func yieldToCluster(at now: Instant, time: Timestamp) {
        for subject in lostWhileLearning.filter({ now - $0.value > Self.timeToAgree }).keys.sorted() {
            lostWhileLearning[subject] = nil
            guard rows[subject.node]?.levels[0].common.verdict == .new, self[subject].shown.verdict == .learning else {
                continue
            }
            forget(subject, cause: .retention, at: now, time: time)
        }
        for subject in overruled.sorted() {
            let timeout = Duration.seconds(min(max(0, own(subject)?.timeout ?? 0), 600))
            guard isAgreed(subject, at: now) || now - lastAlone > Self.timeToAgree + timeout else { continue }
            overruled.remove(subject)
            let common = self[subject].common
            guard common.verdict != .new,
                var change = rows[subject.node]?.transition(to: common, level: levels[subject.level])
            else {
                forget(subject, cause: .stateLost, at: now, time: time)
                continue
            }
            change.place.at = time
            show(change, of: subject, at: now)
        }
    }

    // MARK: What is shown

    private mutating func show(_ change: TransitionMessage, of subject: Subject, at now: Instant) {
        let before = self[subject].shown.verdict
        guard change.to != (before == .new ? .forgotten : before) else { return }
        var change = change
        if before != .new { change.from = before }
        rows.change(subject.node) { row in
            row.show(change, atLevel: subject.level)
            change.labels = row.labels
        }
        changes.append(.event(.transition(change)))
        guard subject.level == 0, change.to == .suspected else { return }
        untold.noteShownSuspicion(of: subject.node)
        pauses.noteSuspicion(of: subject.node)
        updatePause(of: subject.node, at: now)
    }

    private mutating func show(notice: EventMessage) {
        changes.append(.event(notice))
        if let node = notice.node, let present = PresentLife(notice) { rows.change(node) { $0.show(present) } }
    }

    private mutating func forget(_ subject: Subject, cause: Evidence.Cause?, at now: Instant, time: Timestamp) {
        show(
            TransitionMessage(forgetting: subject.node, level: levels[subject.level], cause: cause, at: time),
            of: subject, at: now)
    }

    private mutating func updatePause(of node: NodeIdentity, at now: Instant) {
        // The return of a node may end its pause, which must not page for the old suspicion.
        let first = Subject(node: node, level: 0)
        if candidates[first] != nil, own(first)?.to.isUp == true { return }
        if let notice = pauses.update(node, in: &rows, at: now) { changes.append(.pause(notice)) }
    }

    // MARK: Rows

    private subscript(subject: Subject) -> FleetRow.Level {
        get { rows[subject.node]?.levels[subject.level] ?? FleetRow.Level() }
        set { rows.change(subject.node) { $0.levels[subject.level] = newValue } }
    }

    private func own(_ subject: Subject) -> OwnTransition? {
        let change = rows[subject.node]?.own?.transitions[subject.level]
        return change?.to == .forgotten ? nil : change
    }

    private func subject(of change: TransitionMessage) -> Subject? {
        guard let node = try? NodeIdentity(group: change.group, name: change.node) else { return nil }
        return levels.firstIndex(of: change.level).map { Subject(node: node, level: $0) }
    }

    private func subjects(where isIncluded: (FleetRow.Level) -> Bool) -> [Subject] {
        rows.all.flatMap { row in
            levels.indices.filter { isIncluded(row.levels[$0]) }.map { Subject(node: row.identity, level: $0) }
        }
    }
}
