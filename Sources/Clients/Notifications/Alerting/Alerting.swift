import PhiAccrual
import PhiIncidents
import PhiRequests

/// Turns verdicts into incidents, and decides when the state folder, the receivers, and the rest of the program learn of them. Pure.
///
/// An `IncidentTracker` could report each change at once. But saving the incidents, and describing them, takes time in proportion to
/// their nodes, and a zone that fails makes thousands of changes. So each such chore is followed by a rest, which is ten times as long
/// as the chore took, and at most a second. Changes that come meanwhile share the next one. In the rest after a save, no
/// incident changes, because a crash would lose what was shown of that change.
///
/// A detector and `phi watch --notify` both run it. After each `step`, carry out the effects, and then call `finishStep`.
///
/// These always hold:
///
/// - A change is saved before anyone is told of it, unless saving fails. Its flush comes afterwards, and causes no rest.
/// - The view has the incidents of which the effects tell.
/// - Each request is answered once, in order.
/// - After a pause of the whole process, no incident opens for a second. Heartbeats that have waited may end suspicions by then.
package struct Alerting: Sendable {
    /// Work that grows with the number of incidents.
    private enum Chore { case save, dropped, advice, answer }

    static let tick = Duration.seconds(1)
    private static let retryInterval = Duration.seconds(5)
    private static let restFactor = 10
    /// With many suspected nodes, the forecast is renewed less often.
    private static let restPerForecastNode = Duration.microseconds(20)

    package private(set) var view: View
    private var tracker: IncidentTracker
    private let role: Role
    private var effects = Effects()
    private var now: Instant
    /// When the last step was carried out, or when the next one was due if that is later.
    private var expectedAt: Instant
    /// Until then, inputs are only noted.
    private var resumption: Instant
    private var lastFromSource: Instant
    private var nextLook: Instant
    private var nextForecast = Instant(nanoseconds: .min)
    private var rests: [Chore: Instant] = [:]
    private var choresOfStep: [Chore] = []
    private var isSaved = true
    private var hasSaveFailed = false
    private var savedStalls: GroupStalls
    private var savedExcuses: IncidentTracker.Excuses
    private var savedAbsences = 0
    /// The `droppedRevision` that the view has.
    private var shownDrops = 0
    private var commonCause: Set<NodeKey> = []
    private var isInRestartLoop = false
    private var waitingRequests = 0

    /// - Parameter saved: Reads what an earlier run has saved, if anything.
    package init(
        _ settings: IncidentSettings, as role: Role, restoring saved: () throws -> [UInt8]?, at now: Instant,
        time: Timestamp
    ) {
        var tracker = IncidentTracker(settings, at: now, time: time)
        var effects = Effects()
        do {
            if let bytes = try saved() {
                tracker = try IncidentTracker(settings, restoring: bytes, at: now, time: time)
            }
        } catch { effects.warnings.append("cannot restore the incidents, and opens them anew: \(error)") }
        effects.restored = (tracker.open, tracker.recentlyClosed)
        self.tracker = tracker
        self.effects = effects
        self.role = role
        self.now = now
        view = View(at: now)
        savedStalls = tracker.stalls
        savedExcuses = tracker.excuses
        expectedAt = now
        resumption = now
        lastFromSource = now
        nextLook = now
        showIncidents()
    }

    /// Whether the next step needs the input `health`, which it does once a second.
    package func needsHealth(at now: Instant) -> Bool { now >= max(nextLook, resumption) }

    /// When to take the next step without an input. It may have passed.
    package var nextStep: Instant {
        guard now >= resumption else { return resumption }
        var due = min(nextLook, tracker.nextDeadline ?? nextLook)
        if !isSaved { due = min(due, endOfRest(after: .save)) }
        if waitingRequests > 0 { due = min(due, endOfRest(after: .answer)) }
        if shownDrops != tracker.droppedRevision { due = min(due, endOfRest(after: .dropped)) }
        return due
    }

    /// - Parameter time: The wall clock at `now`.
    package mutating func step(_ inputs: [Input], at now: Instant, time: Timestamp) -> Effects {
        precondition(now >= self.now, "time has gone back")
        precondition(choresOfStep.isEmpty, "the last step was not finished")
        self.now = now
        if now - expectedAt > Self.tick {
            resumption = now + Self.tick
            lastFromSource = resumption
        }
        for input in inputs { apply(input) }
        if now >= resumption {
            advance(time: time)
            if shownDrops != tracker.droppedRevision, begins(.dropped) { showDroppedNodes(time: time) }
            if begins(.advice) { showAdvice() }
            if !isSaved, begins(.save) { save(time: time) }
            if waitingRequests > 0, begins(.answer) { answer(time: time) }
        }
        return exchange(&effects, with: Effects())
    }

    /// The effects of the last step have been carried out.
    /// - Parameters:
    ///   - end: When all but the flush was done.
    ///   - flushedAt: When the flush was done too.
    /// - Returns: A warning, if saving has begun to fail.
    package mutating func finishStep(saveFailure: (any Error)?, at end: Instant, flushedAt: Instant) -> String? {
        defer { expectedAt = max(nextStep, flushedAt) }
        let chores = exchange(&choresOfStep, with: [])
        for chore in chores { rests[chore] = end + min((end - now) * Self.restFactor, Self.tick) }
        if chores.contains(.advice) { rests[.advice] = max(now + Self.tick, endOfRest(after: .advice)) }
        guard chores.contains(.save) else { return nil }
        let hadFailed = exchange(&hasSaveFailed, with: saveFailure != nil)
        guard let saveFailure else {
            resumption = max(resumption, endOfRest(after: .save))
            return nil
        }
        isSaved = false
        rests[.save] = now + Self.retryInterval
        return hadFailed ? nil : "\(saveFailure); incidents go on, and a restart may open some anew"
    }

    /// Open incidents stay open: an observer that stops says nothing about their nodes.
    package mutating func stop(at now: Instant, time: Timestamp) -> Effects {
        self.now = now
        let hasNews = !isSaved || tracker.stalls != savedStalls || tracker.excuses != savedExcuses
        if hasNews || tracker.absenceRevision != savedAbsences || !tracker.open.isEmpty || tracker.hasDroppedNodes {
            choresOfStep = [.save]
            save(time: time)
        }
        return exchange(&effects, with: Effects())
    }

    // MARK: Inputs

    private mutating func apply(_ input: Input) {
        switch input {
        case .tracker(let input): apply(input)
        case .health(let issues): apply(issues)
        case .request: waitingRequests += 1
        }
    }

    private mutating func apply(_ input: IncidentTracker.Input) {
        let lastEventTime = tracker.lastEventTime
        tracker.apply(input, at: now)
        switch input {
        case .events: lastFromSource = max(lastFromSource, now)
        case .beacon(let beacon):
            lastFromSource = max(lastFromSource, now)
            if beacon.listening != .stalled, beacon.listening != .overloaded { view.lastJudgement = now }
        case .settings: if tracker.hasSnapshot, tracker.needsSnapshot { effects.needsSnapshot = true }
        case .snapshot: if tracker.hasDroppedNodes, let lastEventTime { effects.needsEventsSince = lastEventTime }
        case .missedEvents, .pastSuspicion, .pauses, .labels, .droppedNodes, .learningNodes, .incidentsOfOthers,
            .alertPauses, .alertPausesOfNodes, .silentCarriers, .holdsOfCluster, .health, .refusedNodes,
            .awaitsRestoredNodes:
            break
        }
    }

    private mutating func apply(_ given: [HealthIssue]) {
        nextLook = now + Self.tick
        view.lastLook = now
        if tracker.absenceRevision != savedAbsences { isSaved = false }
        var issues = given
        // A beacon reports a stalled detector loop. Nothing reports a stalled feed, which a disk that hangs can cause.
        if role != .subscriber, now - lastFromSource > View.maxBeaconAge {
            issues.append(HealthIssue(.source, about: "the detector", "The detector publishes no events"))
        }
        let present = Set(issues.map(\.topic))
        for former in exchange(&view.health, with: issues) where !present.contains(former.topic) {
            tracker.apply(.health(former.kind, about: former.topic.detail, nil), at: now)
        }
        for issue in issues {
            tracker.apply(.health(issue.kind, about: issue.topic.detail, issue.summary, times: issue.times), at: now)
        }
    }

    // MARK: Results

    private mutating func advance(time: Timestamp) {
        let update = tracker.advance(to: now, time: time)
        effects.update = update
        view.awaitsStops = tracker.awaitsStops
        if exchange(&isInRestartLoop, with: tracker.shortRuns.isLoop) != isInRestartLoop {
            effects.isInRestartLoop = isInRestartLoop
        }
        if now >= nextForecast {
            view.forecast = tracker.forecast
            nextForecast = now + Self.restPerForecastNode * tracker.sizeOfForecast
            if tracker.stalls.isNews(after: savedStalls) || tracker.excuses != savedExcuses { isSaved = false }
        }
        guard !update.isEmpty else { return }
        isSaved = false
        showIncidents()
    }

    private mutating func showIncidents() {
        let open = tracker.open
        view.open = open
        view.worst = OpenIncidents(open)
        view.troubles = open.filter(\.impairsDetector).map(\.summary)
        view.down.keys = tracker.downNodes
        effects.down = view.down
        let explained = tracker.nodesWithCommonCause
        effects.newCommonCause += explained.subtracting(exchange(&commonCause, with: explained))
    }

    private mutating func showDroppedNodes(time: Timestamp) {
        view.down.dropped = [:]
        for node in tracker.droppedNodes(at: now, time: time) {
            if let identity = try? NodeIdentity(group: node.group, name: node.node) {
                view.down.dropped[identity] = node
            }
        }
        effects.down = view.down
        shownDrops = tracker.droppedRevision
        // No snapshot will have a dropped node whose alert is not due yet.
        isSaved = false
    }

    private mutating func showAdvice() {
        let former = exchange(&view.advice, with: tracker.issues)
        effects.warnings += view.advice.filter { $0.kind == .replaceableGroup && !former.contains($0) }.map(\.sentence)
        guard exchange(&view.down.replaced, with: tracker.replacedNodes) != view.down.replaced else { return }
        effects.down = view.down
        isSaved = false
    }

    private mutating func save(time: Timestamp) {
        effects.saved = tracker.saved(at: now, time: time)
        if role == .memberOfCluster, tracker.hasSnapshot {
            effects.savedForOthers = tracker.savedForOthers(at: now, time: time)
        }
        savedStalls = tracker.stalls
        savedExcuses = tracker.excuses
        savedAbsences = tracker.absenceRevision
        isSaved = true
    }

    /// All requests that wait share one answer.
    private mutating func answer(time: Timestamp) {
        var answer = IncidentsAnswer(open: tracker.open, closed: tracker.recentlyClosed)
        let dropped = tracker.droppedNodes(at: now, time: time)
        answer.dropped = dropped.isEmpty ? nil : dropped
        effects.answer = (answer, exchange(&waitingRequests, with: 0))
    }

    private func endOfRest(after chore: Chore) -> Instant { rests[chore] ?? now }

    /// - Returns: False while the rest after the last such chore lasts.
    private mutating func begins(_ chore: Chore) -> Bool {
        guard now >= endOfRest(after: chore) else { return false }
        choresOfStep.append(chore)
        return true
    }
}
