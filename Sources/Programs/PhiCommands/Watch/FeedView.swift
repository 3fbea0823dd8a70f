import CommandSupport
import DetectorCluster
import EventHooks
import HeartbeatProtocol
import PhiAccrual
import PhiClient
import Synchronization

/// Shows a feed to people and programs, and passes its events to hooks.
final class FeedView: Sendable {
    private let filter: EventFilter
    /// Nil: JSON.
    private let text: EventText?
    private let hooks: WatchHooks?
    /// Where an earlier watcher ended, if this one may not begin anywhere else.
    private let known: EventCursor?
    private let onError: @Sendable (any Error) -> Void
    private let state = Mutex(State())

    private struct State {
        var tally = WatchTally()
        var isConnected = false
        var isOver = false
        var isLive = false
        /// The epoch in which the feed was last up to date; nil if it was interrupted since.
        var liveEpoch: UInt64?
        /// Why a cluster could not be read since it was last up to date.
        var problems = ReportedProblems()
    }

    init(
        filter: EventFilter, text: EventText?, hooks: WatchHooks?, known: EventCursor?,
        onError: @escaping @Sendable (any Error) -> Void
    ) {
        (self.filter, self.text, self.hooks, self.known, self.onError) = (filter, text, hooks, known, onError)
    }

    var isConnected: Bool { state.withLock { $0.isConnected } }
    var isReceiving: Bool { state.withLock { $0.liveEpoch != nil } }
    var summary: String { state.withLock { $0.tally.summary } }

    /// Before the first connection, the watcher's own time limit applies.
    func note(canJudge: Bool) {
        if state.withLock({ $0.isConnected && !$0.isOver }) { hooks?.alarm.note(canJudge: canJudge) }
    }

    func recall(_ message: EventMessage) {
        state.withLock { $0.isConnected = true }
        hooks?.recall(message)
    }

    func show(_ item: ClusterFeed.Item) {
        switch item {
        case .event(let event): show(.event(event.message, json: event.json))
        case .live(let epoch, let sequence):
            state.withLock { $0.problems = ReportedProblems() }
            show(FeedSubscriber.Item.live(epoch: epoch, sequence: sequence))
        case .rolledBack(let sequence, let epoch):
            guard admit(.rolledBack(to: sequence, epoch: epoch)) else { return }
            Console.note("etcd was restored or has lost its data; the current state follows")
            hooks?.commands.forgetEvents()
        case .note(let sentence): Console.note(sentence)
        case .compacted(let revision):
            Console.note(
                "etcd has compacted the events after revision \(revision); the last change of each node since then follows, unless it was forgotten"
            )
        case .problem(let problem):
            note(canJudge: false)
            let isNew = state.withLock { state in
                state.liveEpoch = nil
                return state.problems.note(problem)
            }
            if isNew { Console.note(problem) }
        }
    }

    /// Notes what an item interrupts. Returns whether the watcher goes on.
    private func admit(_ item: FeedSubscriber.Item) -> Bool {
        if let problem = problem(with: item) {
            state.withLock { $0.isOver = true }
            hooks?.commands.noteGap()
            onError(problem)
        }
        guard state.withLock({ !$0.isOver }) else { return false }
        switch item {
        case .feedSilent, .controlSilent, .gap, .rolledBack: state.withLock { $0.liveEpoch = nil }
        default: break
        }
        return true
    }

    func show(_ item: FeedSubscriber.Item) {
        guard admit(item) else { return }
        switch item {
        case .event(let message, let json):
            let selected =
                if let hooks { hooks.select(message, json: json) } else {
                    filter.admits(message) ? (message: message, json: json) : nil
                }
            state.withLock { state in
                state.isConnected = true
                if filter.concerns(message) || selected != nil { state.tally.count(message, isShown: selected != nil) }
            }
            if let selected { EventText.print(selected.message, json: selected.json, as: text) }
            hooks?.commands.receive(
                selected?.message ?? message, json: selected?.json ?? json, isWanted: selected != nil)
            // Only the notices of a quorum about its votes have these numbers.
            if case .notice(let notice) = message, let voting = notice.numbers["voting"],
                let required = notice.numbers["required"]
            {
                note(canJudge: voting >= required)
            }
        case .unknown(let json):
            if text == nil { Console.print(json) }
        case .live(let epoch, let sequence):
            hooks?.noteLive(through: sequence, epoch: epoch)
            // Not after each repair: a key that sees only some topics finds holes in the numbers all the time.
            if state.withLock({ exchange(&$0.liveEpoch, with: epoch) }) != epoch {
                Console.note("up to date at event \(sequence) of epoch \(epoch)")
            }
            let hasNone = state.withLock { state in
                defer { (state.isConnected, state.isLive) = (true, true) }
                return !state.isLive && state.tally.isEmpty && filter != EventFilter()
            }
            if hasNone { Console.note("no event matches the filters yet; waiting for the first one") }
        case .feedSilent:
            Console.note("no events received: check that 'phi detect' runs with this endpoint as --events")
        case .controlSilent:
            Console.note(
                "events received, but no answer to requests: "
                    + "check that --control is an endpoint of the same 'phi detect'"
            )
        case .listening(let listening): Console.note(listening.sentence)
        case .gap(let after, _):
            Console.note(
                "some events after event \(after) are no longer available; the current state follows")
        case .rolledBack(let sequence, _):
            Console.note(
                "the detector lost its events after event \(sequence), for example in a crash; "
                    + "the current state follows"
            )
            hooks?.commands.forgetEvents()
        }
    }

    /// Why a watcher that must miss no event cannot go on.
    private func problem(with item: FeedSubscriber.Item) -> CannotContinue? {
        guard let known else { return nil }
        switch item {
        case .event(let message, _):
            return message.place.epoch == known.epoch ? nil : .otherEpoch(message.place.epoch, expected: known.epoch)
        case .live(let epoch, _): return epoch == known.epoch ? nil : .otherEpoch(epoch, expected: known.epoch)
        case .gap(let sequence, _): return .gone(after: sequence)
        case .rolledBack(let sequence, let epoch):
            return epoch == known.epoch ? .lost(after: sequence) : .otherEpoch(epoch, expected: known.epoch)
        default: return nil
        }
    }
}

/// The detector does not have the events that follow those of the cursor.
private enum CannotContinue: Error, CustomStringConvertible {
    case otherEpoch(UInt64, expected: UInt64)
    case gone(after: UInt64)
    case lost(after: UInt64)

    var description: String {
        let advice = "the next 'phi watch' goes on without them, from the current state or from its --start"
        return switch self {
        case .otherEpoch(let epoch, let expected):
            "the detector has a new event log (epoch \(epoch)), and the cursor is of epoch \(expected), "
                + "so events may be missing: \(advice)"
        case .gone(let sequence): "the detector no longer keeps the events from event \(sequence + 1) on: \(advice)"
        case .lost(let sequence): "the detector lost its events after event \(sequence): \(advice)"
        }
    }
}

extension EventText {
    /// - Parameter text: Nil for JSON.
    static func print(_ message: EventMessage, json: [UInt8], as text: EventText?) {
        if let text { Console.print(text.line(message)) } else { Console.print(json) }
    }
}

extension Listening {
    fileprivate var sentence: String {
        switch self {
        case .yes: "the detector receives heartbeats in time again"
        case .recovering:
            "the detector has started or was paused, and nodes may still be connecting: suspicions may be late"
        case .catchingUp: "the detector is working through a backlog of heartbeats: suspicions may be late"
        case .overloaded:
            "heartbeats arrive faster than the detector can process them: no node is suspected until it has caught up"
        case .stalled:
            "the detector no longer receives heartbeats, though it still answers: do not rely on its verdicts, and restart it"
        }
    }
}

/// Counts of the events that a watcher received, for the summary at the end.
private struct WatchTally: Sendable {
    private var events = 0
    var isEmpty: Bool { events == 0 }
    private var suspicions = 0

    mutating func count(_ message: EventMessage, isShown: Bool) {
        if isShown { events += 1 }
        guard case .transition(let transition) = message else { return }
        if transition.to == .suspected { suspicions += 1 }
    }

    var summary: String { "\(counted(events, "event")), \(counted(suspicions, "suspicion"))" }
}
