import PhiAccrual
import PhiEvents

/// Which nodes a request `nodes` asks for, and which of their fields.
package struct NodeFilter: Hashable, Sendable {
    package var nodes: NodeSelection
    package var state: NodeStatus.State?
    /// If given, only the nodes with one of these traits are listed, and the others are counted.
    package var having: Set<NodeTrait>?
    /// Nil: all.
    package var fields: Set<String>?

    package static let all = NodeFilter()

    package init(
        nodes: NodeSelection = NodeSelection(), state: NodeStatus.State? = nil, having: Set<NodeTrait>? = nil,
        fields: Set<String>? = nil
    ) {
        self.nodes = nodes
        self.state = state
        self.having = having
        self.fields = fields
    }
}

/// A reason to list a node.
package enum NodeTrait: Hashable, Sendable, CaseIterable, RawRepresentable {
    /// At any level.
    case state(NodeStatus.State)
    /// `phi status` lists it unasked.
    case attention
    /// Of the node, or of its alerts.
    case pause

    package static let allCases = NodeStatus.State.allCases.map(state) + [.attention, .pause]

    package var rawValue: String {
        switch self {
        case .state(let state): state.rawValue
        case .attention: "attention"
        case .pause: "pause"
        }
    }

    package init?(rawValue: String) {
        guard let trait = Self.allCases.first(where: { $0.rawValue == rawValue }) else { return nil }
        self = trait
    }
}

extension NodesAnswer.Node {
    /// How much attention a node needs; the most urgent first.
    package enum Urgency: Comparable, Sendable { case suspected, held, late, paused, new, none }

    package func has(_ trait: NodeTrait) -> Bool {
        switch trait {
        case .state(let state): levels.values.contains { $0.state == state.rawValue }
        case .attention: urgency != .none
        case .pause: pause != nil || alertPause != nil
        }
    }

    package var isLate: Bool { late == true && (state == "trusted" || state == "learning") }

    package var urgency: Urgency {
        switch state.flatMap(NodeStatus.State.init(rawValue:)) {
        case .suspected: .suspected
        case .held: .held
        case .paused: .paused
        case .new: .new
        case .left: isAwaited ? .new : .none
        case .trusted where isJobWithoutTimeout, .learning where isJobWithoutTimeout: .new
        case .trusted, .learning, nil: isLate ? .late : .none
        }
    }

    private var isJobWithoutTimeout: Bool { job != nil && levels.values.allSatisfy { $0.thresholdSeconds == nil } }
}
