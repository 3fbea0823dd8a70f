import PhiAccrual

/// The states that a subscriber cares about. It gets the transitions into and out of them, so that it always knows which nodes are in
/// one of them. It also gets all events that are not transitions.
package struct WantedStates: Hashable, Sendable {
    package static let all = WantedStates([])
    /// Empty for all states.
    private let states: [Verdict]

    /// - Parameter states: Empty for all states.
    package init(_ states: some Collection<Verdict>) { self.states = Verdict.allCases.filter(states.contains) }

    /// The field `state` of a request.
    package var names: String? { states.isEmpty ? nil : states.map(\.rawValue).joined(separator: ",") }

    /// Both verdicts are nil for an event that is not a transition.
    package func admits(from: Verdict?, to: Verdict?) -> Bool {
        guard let from, let to, !states.isEmpty else { return true }
        return states.contains { $0 == from || $0 == to }
    }

    package func admits(_ message: EventMessage) -> Bool {
        guard case .transition(let transition) = message else { return true }
        return admits(from: transition.from, to: transition.to)
    }
}
