import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiDetectorCluster
import PhiEventHooks
import PhiEvents
import Synchronization

/// Shows a feed to people and programs, and passes its events to hooks.
package final class FeedView: Sendable {
    package let filter: EventFilter
    /// The levels that the source must have: those of the filter, and that of the alerts.
    package let neededLevels: Set<String>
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
        var hasMoved = false
        /// The epoch of an earlier watcher, until the feed has shown its own.
        var earlierEpoch: UInt64?
        /// The epoch in which the feed was last up to date; nil if it was interrupted since.
        var liveEpoch: UInt64?
        /// Why the feed was interrupted since it was last up to date.
        var problems = ReportedProblems()
        /// The needed levels that the source lacks; nil until it has named its levels.
        var missingLevels: Set<String>?
    }

    package init(
        filter: EventFilter, alertLevel: String?, text: EventText?, hooks: WatchHooks?, known: EventCursor?,
        earlierEpoch: UInt64? = nil,
        onError: @escaping @Sendable (any Error) -> Void
    ) {
        (self.filter, self.text, self.hooks, self.known, self.onError) = (filter, text, hooks, known, onError)
        neededLevels = filter.levels.union(alertLevel.map { [$0] } ?? [])
        state.withLock { $0.earlierEpoch = earlierEpoch }
    }

    package var isConnected: Bool { state.withLock { $0.isConnected } }
    package var isReceiving: Bool { state.withLock { $0.liveEpoch != nil } }
    package var summary: String { state.withLock { $0.tally.summary } }

    package func recall(_ message: EventMessage) {
        state.withLock { $0.isConnected = true }
        hooks?.recall(message)
    }

    /// Notes what an item interrupts. Returns whether the watcher goes on.
    private func admit(_ item: VerdictFeed.Item) -> Bool {
        if let problem = problem(with: item) {
            state.withLock { $0.isOver = true }
            hooks?.commands.noteGap()
            onError(problem)
        }
        guard state.withLock({ !$0.isOver }) else { return false }
        switch item {
        case .interrupted, .gap, .rolledBack: state.withLock { $0.liveEpoch = nil }
        case .moved:
            state.withLock { state in
                state.hasMoved = true
                state.earlierEpoch = nil
            }
        case .event(let message, _): noteEpoch(message.place.epoch)
        case .live(let epoch, _): noteEpoch(epoch)
        default: break
        }
        return true
    }

    private func noteEpoch(_ epoch: UInt64) {
        guard let earlier = state.withLock({ $0.earlierEpoch.take() }), earlier != epoch else { return }
        Console.note(
            "the detector has a new event log (epoch \(epoch)), and the cursor is of epoch \(earlier), "
                + "so events may be missing; this watcher begins anew")
    }

    package func show(_ item: VerdictFeed.Item) {
        guard admit(item) else { return }
        switch item {
        case .event(let message, let json):
            let selected =
                if let hooks { hooks.select(message, json: json) } else {
                    filter.admits(message) ? (message: message, json: json) : nil
                }
            if let text, let selected, state.withLock(\.tally.isEmpty), Console.isTerminal {
                Console.print(text.header(above: selected.message))
            }
            state.withLock { state in
                state.isConnected = true
                if filter.concerns(message) || selected != nil { state.tally.count(message, isShown: selected != nil) }
            }
            if let selected { EventText.print(selected.message, json: selected.json, as: text) }
            hooks?.commands.receive(
                selected?.message ?? message, json: selected?.json ?? json, isWanted: selected != nil)
        case .unknown(let json):
            if text == nil { Console.print(json) }
        case .live(let epoch, let sequence):
            state.withLock { $0.problems = ReportedProblems() }
            hooks?.noteLive(through: sequence, epoch: epoch)
            // Not after each repair: a key that sees only some topics finds holes in the numbers all the time.
            if state.withLock({ exchange(&$0.liveEpoch, with: epoch) }) != epoch {
                Console.note("up to date at event \(sequence); waiting for new events")
            }
            let hasNone = state.withLock { state in
                defer { (state.isConnected, state.isLive) = (true, true) }
                return !state.isLive && state.tally.isEmpty && filter != EventFilter()
            }
            if hasNone { Console.note("no event matches the filters yet; waiting for the first one") }
        case .interrupted(let reason): if state.withLock({ $0.problems.note(reason) }) { Console.note(reason) }
        case .note(let sentence): Console.note(sentence)
        case .lag(let lag): Console.note(lag.description)
        case .gap(_, let sentence): Console.note("\(sentence); the current state follows")
        case .rolledBack(_, _, let sentence):
            Console.note("\(sentence); the current state follows")
            hooks?.commands.forgetEvents()
        case .allRead: hooks?.commands.noteAllRead()
        case .trouble(let trouble):
            hooks?.commands.note(hasTrouble: trouble != nil)
            // Before the first connection, the watcher's own time limit applies.
            if isConnected { hooks?.alarm.note(canJudge: trouble == nil && hasAllLevels) }
        case .moved:
            Console.note(
                "another detector has taken over; its verdicts follow, but notices and short suspicions may be missing")
        case .repeated(let message): hooks?.recall(message)
        case .definition(let levels, _), .levels(let levels): check(against: levels)
        case .silentCarriers: break
        }
    }

    private var hasAllLevels: Bool { state.withLock { $0.missingLevels?.isEmpty ?? true } }

    /// A level that is missing at first is the user's mistake, and ends the watcher. One that is lost later may come back, and the
    /// other levels still work.
    private func check(against levels: [String]) {
        let missing = neededLevels.subtracting(levels)
        guard let before = state.withLock({ exchange(&$0.missingLevels, with: missing) }) else {
            guard let level = missing.min() else { return }
            state.withLock { $0.isOver = true }
            return onError(ControlError(unknownLevel: level, among: levels))
        }
        for level in missing.subtracting(before).sorted() {
            Console.warn(
                "the level \(level) is gone, so none of its events will come: give the detector that level again, "
                    + "or watch one of \(levels.joined(separator: ", "))")
        }
        for level in before.subtracting(missing).sorted() { Console.note("the level \(level) is back") }
    }

    /// Why a watcher that must miss no event cannot go on.
    private func problem(with item: VerdictFeed.Item) -> CannotContinue? {
        guard let known else { return nil }
        if case .gap(let sequence, _) = item { return .gone(after: sequence) }
        guard !state.withLock(\.hasMoved) else { return nil }
        switch item {
        case .event(let message, _):
            return message.place.epoch == known.epoch ? nil : .otherEpoch(message.place.epoch, expected: known.epoch)
        case .live(let epoch, _): return epoch == known.epoch ? nil : .otherEpoch(epoch, expected: known.epoch)
        case .rolledBack(let sequence, let epoch, _):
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
    package static func print(_ message: EventMessage, json: [UInt8], as text: EventText?) {
        if let text { Console.print(text.line(message)) } else { Console.print(json) }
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
