import PhiAccrual
import PhiEvents
import PhiStateStore

/// The labels that nodes announced, for their events and for requests. Only nodes with labels take memory.
///
/// The detector loop owns them, and sends them with events and answers. The event log keeps those that it has published.
struct NodeLabels: Sendable {
    /// By the hash of the name, which takes a quarter of its memory. Its key is secret, so no peer can make two that are equal.
    private var labels: [Int: [String: String]] = [:]
    private var pool = LabelPool()

    init() {}

    /// Continues with the labels of an earlier run: a node that died before the detector restarted announces nothing.
    init(of nodes: some Sequence<NodeFacts>) {
        for facts in nodes { self[facts.node] = facts.labels ?? [:] }
    }

    subscript(identity: NodeIdentity) -> [String: String] {
        get { labels[identity.hashValue] ?? [:] }
        set { labels[identity.hashValue] = newValue.isEmpty ? nil : pool.shared(newValue) }
    }

    /// Those of the nodes that these events are about.
    func of(_ events: [Event]) -> NodeLabels {
        var found = NodeLabels()
        guard !labels.isEmpty else { return found }
        for case let node? in events.lazy.map(\.subject) { found.labels[node.hashValue] = labels[node.hashValue] }
        return found
    }

    mutating func apply(_ announcement: NodeAnnouncement) { self[announcement.identity] = announcement.labels }
    mutating func forget(_ identity: NodeIdentity) { self[identity] = [:] }
}

extension Event {
    /// The node that it is about, if that has a name.
    var subject: NodeIdentity? {
        switch self {
        case .transition(let transition): transition.node
        case .notice(let notice): notice.node
        case .hold, .carrier: nil
        }
    }
}
