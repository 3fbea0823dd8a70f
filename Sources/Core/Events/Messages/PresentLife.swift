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

    package init() {}

    /// Nil for any other event.
    package init?(_ event: EventMessage) {
        guard case .notice(let notice) = event, notice.node != nil, notice.meaning.isAboutPresentLife else {
            return nil
        }
        labels = notice.labels
        guard case .restarted(let restart) = notice.meaning else { return }
        incarnation = restart.newIncarnation
        life = restart.life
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
        meaning = .restarted(
            NoticeMeaning.Restart(from: known.incarnation, to: present.incarnation, life: present.life))
        explanation = "\(node) was started again."
    }
}
