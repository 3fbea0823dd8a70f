import PhiAccrual

/// What a notice says about the present life of a node whose verdict has not changed.
///
/// A snapshot has the last transition of each node. A quick restart and new labels cause no transition, so whoever keeps the last
/// transitions brings them up to date with this. Otherwise a snapshot would have the address of a dead process.
package struct PresentLife: Sendable {
    /// Each field is nil if nothing new is known about it.
    package var incarnation: UInt32?
    package var life: UInt32?
    package var labels: [String: String]?

    /// The codes of the notices that say it.
    package static let codes = [Notice.Code.restarted.rawValue, NodeNotice.relabelledCode]

    package init() {}

    /// Nil for any other event.
    package init?(_ event: EventMessage) {
        guard case .notice(let notice) = event, notice.node != nil, Self.codes.contains(notice.code) else { return nil }
        incarnation = notice.numbers["new_incarnation"].flatMap(UInt32.init(exactly:))
        life = notice.numbers["life"].flatMap(UInt32.init(exactly:))
        labels = notice.labels
    }

    /// A suspicion or a goodbye stays as it is, because it is about the life that has ended.
    package func updating(_ event: EventMessage) -> EventMessage {
        guard case .transition(var transition) = event, transition.to.isUp else { return event }
        transition.incarnation = incarnation ?? transition.incarnation
        transition.life = life ?? transition.life
        transition.labels = labels ?? transition.labels
        return .transition(transition)
    }

    package func updating(_ event: StoredEvent) -> StoredEvent {
        guard event.verdict?.isUp == true, let message = try? EventMessage(event) else { return event }
        let updated = updating(message)
        return updated == message ? event : StoredEvent(updated)
    }
}

extension Verdict {
    /// Whether the node was heard, and is neither suspected nor gone.
    package var isUp: Bool { self == .learning || self == .trusted }
}

extension TransitionMessage {
    /// Whether `phi forget` has removed the node. If a detector drops a node by itself, it names a cause.
    package var isForgottenByOperator: Bool { to == .forgotten && cause == nil }
}

extension NoticeMessage {
    /// The notice that was missed between two versions of a living node's state; nil if they have the same life and labels.
    package init?(from known: TransitionMessage, to present: TransitionMessage, at time: Timestamp) {
        guard present.to.isUp, let node = EventMessage.transition(present).node,
            known.incarnation != present.incarnation || known.labels != present.labels
        else { return nil }
        self.init(NodeNotice(.relabelled, node, labels: present.labels), at: present.place)
        place.at = time
        guard known.incarnation != present.incarnation else { return }
        code = Notice.Code.restarted.rawValue
        numbers["old_incarnation"] = Double(known.incarnation)
        numbers["new_incarnation"] = Double(present.incarnation)
        numbers["life"] = present.life.map(Double.init)
        explanation = "\(node) was started again."
    }
}
