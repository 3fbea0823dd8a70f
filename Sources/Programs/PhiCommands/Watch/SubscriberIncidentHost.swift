import CommandSupport
import EventLoop
import HeartbeatProtocol
import Incidents
import Notifications
import PhiAccrual
import Platform
import Synchronization

/// Connects the `IncidentLoop` of a subscriber with its feed and its detectors, which speak from their own threads.
final class SubscriberIncidentHost: IncidentHost {
    private struct State {
        var mirror: FeedMirror
        var scope: SubscriberScope
        var lastTurn = MonotonicClock.now
    }
    /// Inputs are put into the mailbox while this is locked, so that a snapshot keeps its place among the events.
    private let state: Mutex<State>
    let inputs: Mailbox<IncidentLoop.Input>
    let poller: DetectorPoller
    /// It is set once, right after the start.
    let notifier = Mutex<Notifier?>(nil)

    init(_ feed: VerdictFeed, settings: IncidentSettings, scope: SubscriberScope) throws {
        state = Mutex(
            State(mirror: FeedMirror(source: feed.name, level: settings.level, at: MonotonicClock.now), scope: scope))
        inputs = try Mailbox()
        poller = DetectorPoller(feed)
        poller.setNeedsLearning(!settings.minTrusted.isEmpty)
    }

    /// Whether a node that failed now would get its incident.
    var canJudge: Bool {
        state.withLock { $0.mirror.blindness == nil && MonotonicClock.now - $0.lastTurn < .seconds(5) }
    }

    private func change(_ body: (inout State) -> [IncidentTracker.Input]) {
        state.withLock { for input in body(&$0) { inputs.put(.tracker(input)) } }
    }

    func receive(_ item: VerdictFeed.Item) {
        change { state in
            switch item {
            case .event(let message, _): return state.mirror.receive(message)
            case .live: return state.mirror.noteLive()
            case .gap, .rolledBack:
                state.mirror.noteGap()
                poller.requestState()
            case .trouble(let sentence): state.mirror.note(trouble: sentence)
            case .definition(let levels, let id):
                state.scope.note(clusterID: id)
                return state.mirror.note(levels: levels)
            case .unknown, .interrupted, .note: break
            }
            return []
        }
    }

    func receive(_ answers: DetectorPoller.Answers) {
        change { state in
            state.scope.note(scopes: answers.scopes)
            var inputs = answers.labels.map { state.mirror.note(labels: $0) } ?? []
            inputs += state.mirror.note(levels: answers.levels ?? [])
            if let pauses = answers.pauses { inputs.append(.pauses(pauses)) }
            if let dropped = answers.dropped { inputs.append(.droppedNodes(dropped, time(of: MonotonicClock.now))) }
            if let learning = answers.learning { inputs.append(.learningNodes(learning)) }
            if !answers.missedEvents.isEmpty { inputs.append(.missedEvents(answers.missedEvents)) }
            return inputs
        }
    }

    func reload(_ settings: IncidentSettings) {
        poller.setNeedsLearning(!settings.minTrusted.isEmpty)
        change { state in
            state.scope.named = settings.scope
            return state.mirror.change(settings)
        }
    }

    // MARK: The loop

    func time(of instant: Instant) -> Timestamp {
        Timestamp(unixNanoseconds: WallClock.now.subtractingSaturated((MonotonicClock.now - instant).nanoseconds))
    }

    func checkSource(silence: Duration, at now: Instant) -> [IncidentTracker.Input] {
        updateScope(at: now)
        return state.withLock { state in
            state.lastTurn = now
            return state.mirror.checkSource(at: now)
        }
    }

    private func updateScope(at now: Instant) {
        guard let scope = state.withLock({ $0.scope.scope(at: now) }) else { return }
        notifier.withLock { $0 }?.setScope(scope)
    }

    /// The mirror sends a snapshot together with the settings that need one.
    func requestSnapshot() {}

    func requestEvents(since time: Timestamp) { poller.requestEvents(since: time) }

    func publish(_ notices: [IncidentChange], of tracker: IncidentTracker, at now: Instant) {
        updateScope(at: now)
        for notice in notices where notice.step != .changed {
            Console.note("incident \(notice.step.rawValue): \(notice.incident.summary)")
        }
    }

    /// A subscriber answers no requests.
    func note(droppedNodes: [DroppedNode]) {}

    func warn(_ sentence: String) { Console.note(sentence) }
}
