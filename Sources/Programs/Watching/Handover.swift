import PhiAccrual
import PhiEvents

/// Keeps a watcher that turns to another detector from running its commands again. Pure.
///
/// Each detector numbers its events itself, so the next one can only begin with its state. Of that state, only the verdicts are passed
/// on that differ from what the watcher knows.
struct Handover: Sendable {
    private struct Known {
        let verdict: Verdict
        let incarnation: UInt32
    }
    private let states: WantedStates
    /// Only the nodes in the wanted states.
    private var known: [FeedTopic: Known] = [:]
    /// The known topics that the new detector has not named yet; nil unless its state is being read.
    private var unconfirmed: Set<FeedTopic>?

    init(states: WantedStates) { self.states = states }

    /// Notes a verdict that the watcher has got, or does not want to get.
    mutating func recall(_ message: EventMessage) {
        guard case .transition(let change) = message else { return }
        let isKept = isWanted(change.to) && change.to != .forgotten
        known[change.topic] = isKept ? Known(verdict: change.to, incarnation: change.incarnation) : nil
    }

    /// - Returns: What the watcher gets in the place of the item.
    mutating func pass(_ item: VerdictFeed.Item) -> VerdictFeed.Item {
        switch item {
        case .moved: unconfirmed = Set(known.keys)
        case .live: for topic in unconfirmed.take() ?? [] { known[topic] = nil }
        case .event(.transition(let change), _):
            defer { recall(.transition(change)) }
            unconfirmed?.remove(change.topic)
            if unconfirmed != nil { return news(in: change) }
        default: break
        }
        return item
    }

    private func news(in change: TransitionMessage) -> VerdictFeed.Item {
        var change = change
        var isNews = isWanted(change.to)
        if let before = known[change.topic] {
            let isNoLater =
                change.incarnation == before.incarnation || Incarnation.precedes(change.incarnation, before.incarnation)
            let hasEndedAgain = !change.to.isUp && !isNoLater
            isNews = before.verdict != change.to || hasEndedAgain
            if before.verdict != change.to { change.from = before.verdict }
        }
        let message = EventMessage.transition(change)
        return isNews ? .event(message, json: message.json) : .repeated(message)
    }

    private func isWanted(_ verdict: Verdict) -> Bool { states.admits(from: verdict, to: verdict) }
}
