import PhiAccrual

/// Selects events. An empty part matches all of them.
package struct EventFilter: Hashable, Sendable {
    /// Names of levels. Notices have none.
    package var levels: Set<String>
    package var nodes: NodeSelection
    package var kinds: Set<EventMessage.Kind>
    /// Only transitions from one of these verdicts.
    package var from: Set<Verdict>
    /// Only transitions to one of these verdicts.
    package var to: Set<Verdict>

    package init(
        levels: Set<String> = [], nodes: NodeSelection = NodeSelection(), kinds: Set<EventMessage.Kind> = [],
        from: Set<Verdict> = [], to: Set<Verdict> = []
    ) {
        (self.levels, self.nodes, self.kinds, self.from, self.to) = (levels, nodes, kinds, from, to)
    }

    /// What to ask a detector for. It includes all that this filter admits, and all suspicions, which a watcher counts and follows.
    package var wantedStates: WantedStates {
        let states = from.isEmpty ? to : from
        let admitsTransitions = kinds.isEmpty || kinds.contains(.transition)
        return states.isEmpty && admitsTransitions ? .all : WantedStates(states.union([.suspected]))
    }

    /// Whether it lets the end of a suspicion pass if the node is heard again.
    package var admitsRecoveries: Bool {
        (from.isEmpty || from.contains(.suspected)) && (to.isEmpty || to.contains(.trusted))
    }

    /// Why a kind that it names can never pass; nil if each can.
    package var contradiction: String? {
        guard !levels.isEmpty || !from.isEmpty || !to.isEmpty,
            let kind = kinds.subtracting([.transition]).map(\.rawValue).min()
        else { return nil }
        return "events of the kind \(kind) have no level and no verdict, so none would match: "
            + "leave out that kind, or the filters by level and verdict"
    }

    package func admits(_ message: EventMessage) -> Bool {
        let hasKind = kinds.isEmpty || kinds.contains(message.kind) || kinds.contains(.incident) && message.isOfIncident
        guard hasKind, concerns(message) else { return false }
        guard case .transition(let transition) = message else { return from.isEmpty && to.isEmpty }
        // The suspicion of a node with fewer than three heartbeats ends in `learning`. That is its recovery.
        let isYoungRecovery = transition.from == .suspected && transition.to == .learning
        if isYoungRecovery, from.contains(.suspected), to.contains(.trusted) { return true }
        return (from.isEmpty || from.contains(transition.from)) && (to.isEmpty || to.contains(transition.to))
    }

    /// Whether the event concerns the selected nodes and levels, whatever its kind and verdict.
    package func concerns(_ message: EventMessage) -> Bool {
        switch message {
        case .transition(let transition):
            (levels.isEmpty || levels.contains { $0.utf8.elementsEqual(transition.level.utf8) })
                && nodes.contains(group: transition.group, node: transition.node, labels: transition.labels)
        case .notice(let notice):
            levels.isEmpty && nodes.contains(group: notice.group, node: notice.node, labels: notice.labels)
        }
    }
}

extension EventMessage {
    /// Whether it says that an incident opened, changed, or closed.
    package var isOfIncident: Bool {
        if case .notice(let notice) = self { notice.code.hasPrefix("incident-") } else { false }
    }
}
