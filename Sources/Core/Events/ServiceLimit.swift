import PhiAccrual

/// A limit that peers can reach. Its raw value is the configuration key.
package enum ServiceLimit: String, CaseIterable, Hashable, Sendable {
    case nodes = "limits.nodes"
    case newNodes = "limits.new_nodes"
    case connections = "limits.connections"
    case subscriptions = "limits.subscriptions"
    case replies = "limits.replies"
    case memory = "limits.memory"

    /// What the detector did because the limit is reached, so many times.
    package func action(_ count: Int64) -> String {
        switch self {
        case .nodes, .newNodes: "refused \(counted(count, "heartbeat")) of new nodes"
        case .connections: "closed \(counted(count, "connection"))"
        case .subscriptions: "closed \(counted(count, "connection")) with too many subscriptions"
        case .replies: "dropped \(counted(count, "reply", plural: "replies")) that clients did not read"
        case .memory: "closed \(counted(count, "connection")) that filled the memory"
        }
    }

    /// The sentence of the alert about a limit that leaves nodes unwatched.
    package func summary(unwatched nodes: String) -> String {
        let remedy =
            self == .connections
            ? "Raise it, or the limit on open files" : "Raise it, or find out who sends the new names"
        return "The detector cannot watch \(nodes), because \(rawValue) is reached. \(remedy)"
    }

    /// What follows from it.
    package var advice: String {
        switch self {
        case .nodes: "Known nodes are not affected. Raise the limit, or find out who sends the new ones."
        case .newNodes: "Known nodes are not affected, and new ones are admitted at the rate of the limit."
        case .connections:
            "Nodes that are heard keep their connections. Raise the limit on open files, or let nodes share connections."
        case .subscriptions: "Subscribe to fewer and shorter prefixes."
        case .replies: "Their clients can ask again."
        case .memory: "Their peers can connect again, and subscribers miss no event."
        }
    }
}
