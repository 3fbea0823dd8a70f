import PhiAccrual
import PhiEvents

/// Decides for which events of a feed a command runs. Pure.
package struct HookSelection: Sendable {
    private let filter: EventFilter
    /// Until the feed is live, the nodes and levels whose suspicion was selected. Nil if all of the state is wanted.
    private var firstSuspicions: Set<FeedTopic>?
    /// The suspicions that a pause would silence, by the topic of their node's notices.
    private var suspicions: [FeedTopic: TransitionMessage] = [:]

    /// - Parameter takesOnlySuspicions: Whether to leave out the healthy nodes of the state with which the feed begins.
    package init(_ filter: EventFilter, takesOnlySuspicions: Bool) {
        (self.filter, firstSuspicions) = (filter, takesOnlySuspicions ? [] : nil)
    }

    /// A pause changes no verdict, and its notices have no level. So a command that follows the beginnings and ends of suspicions at
    /// one level gets it as a goodbye, and its end as a new suspicion.
    package var followsPauses: Bool {
        filter.levels.count == 1 && (filter.kinds.isEmpty || filter.kinds.contains(.transition))
            && (filter.from.isEmpty || filter.from.contains(.suspected))
            && (filter.to.isEmpty || filter.to.isSuperset(of: [.suspected, .left]))
    }

    /// Everything that follows is new.
    package mutating func noteLive() { firstSuspicions = nil }

    /// Notes a part of the present state, for which an earlier watcher has run the command.
    package mutating func recall(_ message: EventMessage) {
        guard followsPauses, case .transition(let transition) = message,
            filter.levels.contains(transition.level)
        else { return }
        let node = FeedTopic(level: nil, group: transition.group, node: transition.node)
        suspicions[node] = transition.to == .suspected && filter.admits(message) ? transition : nil
    }

    /// - Returns: What the command gets in the place of this event, if anything.
    package mutating func select(_ message: EventMessage, json: [UInt8]) -> (message: EventMessage, json: [UInt8])? {
        recall(message)
        if case .notice(let notice) = message, let change = change(by: notice).map(EventMessage.transition) {
            return (change, change.json)
        }
        if firstSuspicions != nil {
            guard case .transition(let transition) = message else { return nil }
            if transition.to == .suspected { firstSuspicions?.insert(transition.topic) }
            // The state has one event for each topic. A second one is the end of the suspicion.
            guard firstSuspicions?.contains(transition.topic) == true else { return nil }
        }
        // An incident repeats what other events have said, so a command that gets both would page twice.
        guard filter.admits(message), !message.isOfIncident || filter.kinds.contains(.incident) else { return nil }
        // Planned work must start no failover.
        guard message.meaning?.isAboutAbsence != true || filter.kinds.contains(.notice) else { return nil }
        return (message, json)
    }

    private func change(by notice: NoticeMessage) -> TransitionMessage? {
        guard var change = suspicions[notice.topic], change.place.epoch == notice.place.epoch,
            change.place.sequence < notice.place.sequence
        else { return nil }
        switch notice.meaning {
        case .paused:
            (change.from, change.to, change.explanation) = (.suspected, .left, notice.explanation)
        case .resumed:
            (change.from, change.explanation) = (.left, notice.explanation + " The node is still suspected.")
        default: return nil
        }
        change.silenceSeconds += max(
            0, notice.place.at.unixNanoseconds.seconds - change.place.at.unixNanoseconds.seconds)
        (change.place, change.cause) = (notice.place, notice.code)
        return change
    }
}
