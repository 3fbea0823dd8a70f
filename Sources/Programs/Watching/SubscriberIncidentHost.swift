import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiPlatform
import PhiRequests
import Synchronization

/// Connects the `IncidentLoop` of a subscriber with its feed and its detectors, which speak from their own threads.
package final class SubscriberIncidentHost: IncidentHost {
    private struct State {
        var mirror: FeedMirror
        var scope: SubscriberScope
        /// The setting `external_url`.
        var page: String?
        var hasMinimums: Bool
        var lastTurn = MonotonicClock.now
    }
    /// Inputs are put into the mailbox while this is locked, so that a snapshot keeps its place among the events.
    private let state: Mutex<State>
    package let inputs: Mailbox<Alerting.Input>
    package let poller: DetectorPoller
    /// It is set once, right after the start.
    package let notifier = Mutex<Notifier?>(nil)

    package init(_ feed: VerdictFeed, file: NotifyFile, scope: SubscriberScope) throws {
        let settings = file.incidents
        let isQuorum = if case .quorum = feed { true } else { false }
        let mirror = FeedMirror(source: feed.name, isQuorum: isQuorum, level: settings.level, at: MonotonicClock.now)
        state = Mutex(State(mirror: mirror, scope: scope, page: file.page, hasMinimums: settings.hasMinimums))
        inputs = try Mailbox()
        poller = DetectorPoller(feed)
        poller.setNeedsLearning(settings.hasMinimums)
    }

    /// Whether a node that failed now would get its incident.
    package var canJudge: Bool {
        state.withLock { $0.mirror.blindness == nil && MonotonicClock.now - $0.lastTurn < .seconds(5) }
    }

    private func change(_ body: (inout State) -> [IncidentTracker.Input]) {
        state.withLock { for input in body(&$0) { inputs.put(.tracker(input)) } }
    }

    package func receive(_ item: VerdictFeed.Item) {
        change { state in
            switch item {
            case .event(let message, _): return state.mirror.receive(message)
            case .live: return state.mirror.noteLive()
            case .gap, .rolledBack, .moved:
                state.mirror.noteGap()
                poller.requestState()
            case .trouble(let sentence): state.mirror.note(trouble: sentence)
            case .definition(let levels, let id):
                state.scope.note(clusterID: id)
                return state.mirror.note(levels: levels)
            case .silentCarriers(let all): return state.mirror.note(silentCarriers: all)
            case .lag(let lag): Console.note("alerts: \(lag)")
            case .unknown, .allRead, .interrupted, .note, .repeated, .levels: break
            }
            return []
        }
    }

    package func receive(_ answers: DetectorPoller.Answers) {
        change { state in
            state.scope.note(scopes: answers.scopes)
            // These come first, because they take over from the pauses that restored incidents have.
            var inputs = answers.alertPauses.map { [IncidentTracker.Input.alertPauses($0)] } ?? []
            inputs += answers.labels.map { state.mirror.note(labels: $0) } ?? []
            inputs += state.mirror.note(levels: answers.levels ?? [])
            let time = time(of: MonotonicClock.now)
            if let pauses = answers.pauses { inputs += state.mirror.note(pauses: pauses, at: time) }
            if let dropped = answers.dropped { inputs += state.mirror.note(dropped: dropped, at: time) }
            if let carriers = answers.silentCarriers { inputs += state.mirror.note(silentCarriers: carriers) }
            if let learning = answers.learning { inputs.append(.learningNodes(learning)) }
            if let unwatched = answers.unwatched {
                inputs += ServiceLimit.allCases.compactMap { limit in
                    limit.healthKind.map { .health($0, unwatched[limit]) }
                }
            }
            if !answers.missedEvents.isEmpty { inputs.append(.missedEvents(answers.missedEvents)) }
            return inputs
        }
    }

    package func reload(_ file: NotifyFile) {
        let settings = file.incidents
        change { state in
            state.scope.named = settings.scope
            state.page = file.page
            state.hasMinimums = settings.hasMinimums
            return state.mirror.change(settings)
        }
    }

    // MARK: The loop

    package func time(of instant: Instant) -> Timestamp {
        Timestamp(unixNanoseconds: WallClock.now.subtractingSaturated((MonotonicClock.now - instant).nanoseconds))
    }

    package func look(after view: Alerting.View, at now: Instant) -> [Alerting.Input] {
        updateOrigin(at: now)
        poller.setNeedsLearning(view.awaitsStops || state.withLock { $0.hasMinimums })
        return state.withLock { state in
            state.lastTurn = now
            return [.health([])] + state.mirror.checkSource(at: now).map(Alerting.Input.tracker)
        }
    }

    private func updateOrigin(at now: Instant) {
        let origin = state.withLock { state in state.scope.scope(at: now).map { Origin(scope: $0, page: state.page) } }
        if let origin { notifier.withLock { $0 }?.setOrigin(origin) }
    }

    /// The mirror sends a snapshot together with the settings that need one. A subscriber cannot ask for probes, but the detector
    /// publishes their results when its own alert is due.
    package func carryOut(_ effects: Alerting.Effects, showing view: Alerting.View, at now: Instant) {
        if let time = effects.needsEventsSince { poller.requestEvents(since: time) }
        if !effects.update.isEmpty { updateOrigin(at: now) }
        for notice in effects.update.notices where notice.step != .changed {
            Console.note("incident \(notice.step.rawValue): \(notice.incident.summary)")
        }
    }

    /// A subscriber gets no requests.
    package func answer(_ requests: Int, with incidents: IncidentsAnswer) {}

    package func warn(_ sentence: String) { Console.note(sentence) }
}
