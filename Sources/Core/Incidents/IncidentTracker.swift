import PhiAccrual
import PhiRequests

/// Turns verdicts into incidents: one for each cause.
///
/// `NodeTroubles` follows the nodes, and `BlindSpots` the observer. They say what they find about each subject that has changed,
/// and `IncidentBook` keeps the incidents.
///
/// It owns no clock. Apply a snapshot and then each event; call `advance` after each batch of inputs and at `nextDeadline`. Equal
/// inputs give equal updates. An event takes time in proportion to its labels, and memory grows only with the nodes.
package struct IncidentTracker: Sendable {
    package private(set) var settings: IncidentSettings
    /// The level whose verdicts count; nil before the first snapshot, also of an earlier run.
    var level: String?
    /// Nil until this run has a snapshot. Until then restored incidents stay as they are, and only blindness opens one.
    private var firstLevel: String?
    /// The time of the last event. A subscriber that was away asks for the events since then.
    package internal(set) var lastEventTime: Timestamp?
    var troubles: NodeTroubles
    var blindSpots: BlindSpots
    var book = IncidentBook()
    /// Subjects whose finding is due although none of their nodes has changed.
    private var subjectsToExamine: Set<Subject> = []
    package internal(set) var shortRuns: ShortRuns
    private var rest = DescriptionRest()
    private var lastInput = Instant(nanoseconds: .min)

    /// - Parameter time: The wall clock at `now`.
    package init(_ settings: IncidentSettings, at now: Instant, time: Timestamp) {
        self.settings = settings
        troubles = NodeTroubles(settings, at: Moment(now: now, time: time))
        blindSpots = BlindSpots(after: settings.after)
        shortRuns = ShortRuns(at: now)
    }

    // MARK: Results

    /// The oldest first.
    package var open: [Incident] { book.open }
    /// The oldest first.
    package var recentlyClosed: [Incident] { book.closed }

    package var hasSnapshot: Bool { firstLevel != nil }
    package var needsSnapshot: Bool { firstLevel.map { settings.level ?? $0 != level } ?? true }

    /// The nodes that are called down, on the page as in alerts: those in an incident of the kind `node` or `domain`.
    package var downNodes: Set<NodeKey> {
        Set(troubles.outages.table.causes.keys.lazy.map { troubles.fleet[$0].member.key })
    }

    /// Those of the `downNodes` that are down together with their domain or their parent.
    package var nodesWithCommonCause: Set<NodeKey> {
        var keys: Set<NodeKey> = []
        for (slot, cause) in troubles.outages.table.causes {
            let member = troubles.fleet[slot].member
            switch cause {
            case .domain: keys.insert(member.key)
            case .node(let identity): if identity != member.identity { keys.insert(member.key) }
            case .rest: break
            }
        }
        return keys
    }

    /// The dead nodes of replaceable groups that have a successor.
    package var replacedNodes: Set<NodeIdentity> { troubles.replacements.replaced.filter(settings.isReplaceable) }

    /// The advice about groups that look replaceable.
    package var issues: [HealthIssue] { adviceOnReplacements.map { HealthIssue(.replaceableGroup, $0) } }

    private var adviceOnReplacements: [String] {
        let down = troubles.replacements.replaced.filter {
            settings.members[$0.group] == nil && troubles.fleet.slots[$0].map(troubles.outages.contains) == true
        }
        return Dictionary(grouping: down, by: \.group).filter { $0.value.count > 1 }.keys.sorted().prefix(
            Problem.maxOfKind
        ).map {
            "new nodes have followed the dead nodes of group \($0): if those are pods or workers, set 'members: replaceable' for it"
        }
    }

    /// It takes time in proportion to `sizeOfForecast`.
    package var forecast: AlertForecast { AlertForecast(of: troubles.fleet, level: settings.level) }
    package var sizeOfForecast: Int { troubles.fleet.alerts.clocks.count + troubles.fleet.alerts.debts.count }
    package var stalls: GroupStalls { troubles.fleet.alerts.stalls }
    var unfinishedGrace: StartGrace? { hasSnapshot ? troubles.unfinishedGrace : troubles.fleet.alerts.grace }

    /// Stands for the excuses that a later run must not give again. Save the incidents whenever it changes.
    package struct Excuses: Hashable, Sendable {
        fileprivate let grace: StartGrace?
        fileprivate let shortRuns: UInt8
    }
    package var excuses: Excuses { Excuses(grace: unfinishedGrace, shortRuns: shortRuns.count) }
    /// Rises with each absence that ends. Save the incidents soon afterwards.
    package var absenceRevision: Int { troubles.fleet.alerts.revision + blindSpots.loops.revision }

    package static let maxDroppedNodes = NodeTroubles.maxDropped

    /// Whether a stop may still leave a group without a node.
    package var awaitsStops: Bool { !troubles.fleet.stops.awaited.isEmpty }
    package var hasDroppedNodes: Bool { troubles.dropped.count > 0 }
    /// Rises whenever `droppedNodes` changes.
    package var droppedRevision: Int { troubles.droppedRevision }

    /// The nodes that are down or whose stop is awaited, and that the detector no longer watches, by name.
    package func droppedNodes(at now: Instant, time: Timestamp) -> [DroppedNode] {
        let moment = Moment(now: now, time: time)
        let nodes = troubles.dropped.keys.compactMap { troubles[$0] }.filter { $0.isSuspected || $0.isStopped }.map {
            node in
            DroppedNode(
                node.identity, labels: node.labels, since: node.since,
                pausedUntil: troubles.pauses.present(of: node.identity, at: moment)?.until)
        }
        return nodes.sorted { ($0.group, $0.node) < ($1.group, $1.node) }
    }

    /// When to call `advance` at the latest. It may have passed.
    package var nextDeadline: Instant? {
        let ofObserver = earliest(
            blindSpots.nextDeadline, book.nextDeadline, shortRuns.count > 0 ? shortRuns.longAt : nil)
        guard hasSnapshot else { return ofObserver }
        let ofReplacements = troubles.replacements.hasChanges ? lastInput : nil
        return earliest(ofObserver, ofReplacements, troubles.nextDeadline, nextFindings.map { max(lastInput, $0) })
    }

    /// From when on the changes of nodes may be described; nil if there are none.
    private var nextFindings: Instant? {
        let isUnchanged =
            subjectsToExamine.isEmpty && troubles.outages.table.changed.isEmpty && troubles.unstable.changed.isEmpty
            && troubles.shortages.changed.isEmpty
        guard isUnchanged else { return rest.end }
        return troubles.outages.table.improved.isEmpty ? nil : rest.endForRepairs
    }

    /// - Parameter time: The wall clock at `now`. It relates the times of events to instants.
    package mutating func advance(to now: Instant, time: Timestamp) -> IncidentUpdate {
        let moment = Moment(now: now, time: time)
        lastInput = now
        troubles.fleet.alerts.lastMoment = moment
        if troubles.fleet.alertPauses.removeEnded(at: now) { followAlertPauses(at: now) }
        if hasSnapshot { troubles.advance(to: moment, canHear: blindSpots.canHear) }
        let examinesNodes = hasSnapshot && now >= nextFindings ?? rest.end
        if examinesNodes { recordFindingsAboutNodes(at: moment) }
        if shortRuns.longAt != nil { followShortRuns(at: now) }
        while let subject = blindSpots.popChanged(at: now) {
            if let finding = blindSpots.finding(about: subject, in: troubles.fleet, at: moment) {
                book.record(finding, about: subject, at: moment)
            }
        }
        var update = book.dequeueUpdate(at: moment)
        update.awaitedProbes = exchange(&troubles.fleet.alerts.awaitedProbes, with: AwaitedProbes())
        let described = update.states.reduce(0) { $0 + $1.members.count + $1.labelsOfOthers.count }
        update.states += book.refreshHosts(of: troubles.fleet.hosts.dequeueOutdated(at: now), in: troubles.fleet)
        guard examinesNodes else { return update }
        update.departures = exchange(&troubles.outages.table.departures, with: [:])
            .merging(exchange(&troubles.unstable.departures, with: [:])) { ofOutage, _ in ofOutage }
        rest.begin(afterDescribing: described, at: now)
        return update
    }

    private mutating func recordFindingsAboutNodes(at moment: Moment) {
        var subjects = exchange(&subjectsToExamine, with: [])
        subjects.formUnion(exchange(&troubles.outages.table.changed, with: []).map(\.subject))
        subjects.formUnion(exchange(&troubles.outages.table.improved, with: []).map(\.subject))
        subjects.formUnion(exchange(&troubles.unstable.changed, with: []))
        subjects.formUnion(exchange(&troubles.shortages.changed, with: []).map(Shortages.subject))
        for subject in subjects.sorted() {
            guard let finding = troubles.finding(about: subject, open: book[subject], at: moment) else { continue }
            book.record(troubles.addingPauses(to: finding, at: moment), about: subject, at: moment)
        }
    }

    private mutating func followShortRuns(at now: Instant) {
        shortRuns.advance(to: now)
        let summary = "The detector restarts again and again, and its runs are too short to suspect a dead node"
        blindSpots.set(.restartLoop, shortRuns.isLoop ? summary : nil, at: now)
    }

    /// - Parameter nodes: Nil for all.
    private mutating func followAlertPauses(of nodes: [NodeIdentity]? = nil, at now: Instant) {
        troubles.followAlertPauses(of: nodes, at: now)
        blindSpots.reviewHolds(at: now)
    }

    // MARK: Inputs

    package mutating func apply(_ input: Input, at now: Instant) {
        lastInput = now
        switch input {
        case .events(let events):
            for event in events { apply(event, at: now) }
            lastEventTime = events.last?.place.at ?? lastEventTime
        case .snapshot(let snapshot): apply(snapshot, at: now)
        case .missedEvents(let events):
            for event in events {
                if !hasSnapshot, let incident = event.closedIncident, !book.knows(incident.id) {
                    book.restore(closed: incident)
                }
                applyToDroppedNode(event, at: now)
                applyRun(event, at: now)
                if case .notice(let notice) = event, let node = event.node {
                    applyEvidence(notice, about: node, at: now)
                }
            }
        case .pastSuspicion(let begin, let end, let time):
            guard hasSnapshot, let suspicion = NodeVerdict(begin), let trust = NodeVerdict(end) else { return }
            troubles.set(
                past: suspicion, endedBy: trust, followsFirstLevel: level != firstLevel,
                at: Moment(now: now, time: time))
        case .pauses(let all, let time): troubles.replacePauses(all, at: Moment(now: now, time: time))
        case .alertPauses(let all):
            if troubles.fleet.alertPauses.replace(by: all, at: now) { followAlertPauses(at: now) }
        case .alertPausesOfNodes(let pauses):
            troubles.fleet.alertPauses.replace(ofNodes: pauses, at: now)
            followAlertPauses(of: Array(pauses.keys), at: now)
        case .droppedNodes(let nodes, let time): for node in nodes { apply(node, at: Moment(now: now, time: time)) }
        case .labels(let all): for (node, labels) in all { troubles.relabel(node, labels, at: now) }
        case .awaitsRestoredNodes(let isAwaiting): shortRuns.note(awaitsNodes: isAwaiting)
        case .learningNodes(let counts): troubles.shortages.note(unseenNodes: counts)
        case .incidentsOfOthers(let bytes, let time): adopt(bytes, at: Moment(now: now, time: time))
        case .beacon(let beacon): blindSpots.apply(beacon, at: now)
        case .silentCarriers(let all): troubles.replaceSilentCarriers(by: all, at: now)
        case .holdsOfCluster(let groups): blindSpots.holdsOfCluster = groups
        case .health(let kind, let detail, let summary, let times):
            blindSpots.set(kind, about: detail, summary, times: times, at: now)
        case .refusedNodes(let all): troubles.replaceRefusedNodes(by: all, at: now)
        case .settings(let settings):
            self.settings = settings
            troubles.change(settings, at: now)
            blindSpots.after = settings.after
        }
    }

    private mutating func apply(_ snapshot: VerdictSnapshot, at now: Instant) {
        let newLevel = settings.level ?? snapshot.firstLevel
        let endReason: Incident.EndReason = level ?? newLevel == newLevel ? .recovered : .reconfigured
        var missing = Set(troubles.fleet.slots.keys).union(troubles.replacements.replaced)
        var decidedByFirstLevel: Set<NodeIdentity> = []
        troubles.evidenceOfFirstLevel = [:]
        if !hasSnapshot { troubles.beginGrace(at: now) }
        for verdict in snapshot.verdicts(snapshot.firstLevel) {
            if newLevel != snapshot.firstLevel { troubles.follow(firstLevel: verdict, at: now) }
            guard verdict.verdict != .new else { continue }
            adoptReason(ofMissed: verdict, at: now)
            if newLevel == snapshot.firstLevel {
                troubles.set(verdict, followsFirstLevel: false, endReason: endReason, at: now)
            } else if countsBesideLaterLevel(verdict) {
                troubles.set(verdict, followsFirstLevel: verdict.verdict == .suspected, at: now)
                decidedByFirstLevel.insert(verdict.node)
            } else {
                continue
            }
            if !missing.isEmpty { missing.remove(verdict.node) }
        }
        for verdict in newLevel == snapshot.firstLevel ? AnySequence([]) : snapshot.verdicts(newLevel)
        where verdict.verdict != .new {
            let takesOver = verdict.verdict == .suspected && !verdict.countsAtFirstLevel
            guard takesOver || !decidedByFirstLevel.contains(verdict.node) else { continue }
            if !missing.isEmpty { missing.remove(verdict.node) }
            troubles.set(verdict, followsFirstLevel: false, endReason: endReason, at: now)
        }
        for node in missing.sortedByName() { troubles.drop(node, at: now) }
        troubles.shortages.noteSnapshot(knownSince: troubles.fleet.alerts.snapshotKnownSince.take() ?? now)
        troubles.fleet.stops.judgedUntil = .distantPast
        if !hasSnapshot { subjectsToExamine.formUnion(book.subjects) }
        level = newLevel
        firstLevel = snapshot.firstLevel
    }

    /// Even if another level counts, the first level decides about jobs. It also keeps down what was down before the other level
    /// came to count.
    private func countsBesideLaterLevel(_ verdict: NodeVerdict) -> Bool {
        let staysDown = verdict.verdict == .suspected && troubles[verdict.node]?.isSuspected == true
        return staysDown || verdict.countsAtFirstLevel
    }

    private mutating func apply(_ node: DroppedNode, at moment: Moment) {
        guard let identity = try? NodeIdentity(group: node.group, name: node.node) else { return }
        if troubles[identity] == nil {
            troubles.setDropped(
                NodeVerdict(identity, .suspected, since: node.since, labels: node.labels), at: moment.now)
        }
        guard troubles.dropped[identity] != nil else { return }
        guard let end = node.pausedUntil else { return troubles.resume(identity, at: moment.now) }
        troubles.pause(
            identity, Incident.Pause(until: end, reason: troubles.pauses[identity]?.reason ?? ""), at: moment)
    }

    private mutating func apply(_ event: EventMessage, at now: Instant) {
        switch event {
        case .transition(let transition):
            guard hasSnapshot, transition.level == level || transition.level == firstLevel,
                let verdict = NodeVerdict(transition)
            else { return }
            if transition.level != level { troubles.follow(firstLevel: verdict, at: now) }
            let followsFirstLevel =
                level != firstLevel && (verdict.countsAtFirstLevel || troubles[verdict.node]?.followsFirstLevel == true)
            guard transition.level == (followsFirstLevel ? firstLevel : level) else { return }
            if verdict.verdict == .suspected, let held = blindSpots.loops.passAbsences(to: verdict, at: now) {
                troubles.fleet.adopt(heldAbsences: held, of: verdict.node, at: now)
            }
            if verdict.followsSuccess { troubles.noteSuccess(of: verdict.node, time: nil, at: now) }
            troubles.set(verdict, followsFirstLevel: followsFirstLevel && verdict.verdict == .suspected, at: now)
        case .notice(let notice):
            troubles.noteHost(in: notice, at: now)
            if let carrier = notice.carrierID {
                troubles.note(carrier, isSilent: notice.meaning == .carrierSilent, at: now)
            }
            guard let node = event.node else { return blindSpots.apply(notice, at: now) }
            apply(notice, about: node, at: now)
        }
    }

    private mutating func apply(_ notice: NoticeMessage, about node: NodeIdentity, at now: Instant) {
        switch notice.meaning {
        case .paused(let seconds):
            let moment = Moment(now: now, time: notice.place.at)
            let end = moment.time(of: now + Duration(bounding: seconds ?? .infinity))
            troubles.pause(node, Incident.Pause(until: end, reason: notice.reason ?? ""), at: moment)
        case .resumed: troubles.resume(node, at: now)
        case .restarted(let restart):
            troubles.noteRestart(
                of: node, labels: notice.labels, overdue: Duration(bounding: restart.overdueSeconds),
                at: Moment(now: now, time: notice.place.at))
        case .probeFailed: troubles.noteFailedProbe(notice.reason, of: node, at: now)
        case .probesUnstable(let seconds):
            troubles.noteUnstableProbes(notice.reason, of: node, for: Duration(bounding: seconds), at: now)
        case .probesSteady: troubles.noteSteadyProbes(of: node, at: now)
        case .flapping: troubles.noteWithheldTrust(in: node, at: now)
        case .relabelled: troubles.relabel(node, notice.labels, at: now)
        case .runFailed, .runSucceeded: applyRun(.notice(notice), at: now)
        case .forgotten:
            if troubles[node]?.isDown == true || troubles.dropped[node] != nil { troubles.forget(node, at: now) }
        default: applyEvidence(notice, about: node, at: now)
        }
    }

    /// Applies a notice that says more about a suspected node than its verdict does.
    private mutating func applyEvidence(_ notice: NoticeMessage, about node: NodeIdentity, at now: Instant) {
        let time = notice.place.at
        switch notice.meaning {
        case .heardAgain(let seconds):
            troubles.noteHeartbeats(of: node, at: time, validFor: Duration(bounding: seconds), now)
        case .silentAgain(let seconds):
            troubles.noteRenewedSilence(of: node, after: Duration(bounding: seconds), at: time, now)
        default: troubles.note(evidence: notice, against: node, isEarly: level != firstLevel, at: now)
        }
    }

    private mutating func applyRun(_ event: EventMessage, at now: Instant) {
        guard let node = event.node else { return }
        switch NodeNotice(event)?.change {
        case .runFailed(let reason, let output):
            troubles.noteFailure(reason, output: output, of: node, at: Moment(now: now, time: event.place.at))
        case .runSucceeded: troubles.noteSuccess(of: node, time: event.place.at, at: now)
        default: break
        }
    }

    /// Ends the trouble of a dropped node if the event shows that an operator forgot it, or that it said goodbye.
    private mutating func applyToDroppedNode(_ event: EventMessage, at now: Instant) {
        guard let node = event.node, troubles.dropped[node] != nil, let since = troubles[node]?.since,
            event.place.at >= since
        else { return }
        switch event {
        case .transition(let transition) where transition.to == .left && troubles[node]?.isStopped != true:
            troubles.forget(node, .left, at: now)
        case .transition(let transition) where transition.isForgottenByOperator:
            troubles.forget(node, at: now)
        case .notice(let notice) where notice.meaning == .forgotten: troubles.forget(node, at: now)
        default: break
        }
    }
}
