import PhiAccrual
import PhiHeartbeatProtocol
import PhiPlatformFoundation

/// The labels that nodes announced, for their events and for requests. Only nodes with labels take memory.
///
/// Only the detector loop has them, and sends them with events and answers.
struct NodeLabels: Sendable {
    private struct Labels: Decodable { var labels: [String: String] }
    private var labels: [NodeIdentity: [String: String]] = [:]

    init() {}

    /// Continues with the labels in the last events of an earlier run: a node that died before the detector restarted
    /// announces nothing.
    ///
    /// - Parameter state: In order of sequence.
    init(in state: some Sequence<StoredEvent>, atLevel isPresent: (String?) -> Bool = { _ in true }) {
        for event in state where event.json(after: #""labels":{""#) != nil {
            let names = event.topic.names
            guard let group = names.group, let name = names.node,
                let identity = try? NodeIdentity(group: group, name: name)
            else { continue }
            // The transitions of a node's levels have the same labels, unless it was suspected or relabelled in between.
            let isKnown = labels[identity] != nil
            let isUseful =
                event.verdict == nil ? isKnown : isPresent(names.level) && (!isKnown || event.verdict == .suspected)
            guard isUseful, let found = try? WireJSON.decode(Labels.self, from: event.json) else { continue }
            labels[identity] = found.labels
        }
    }

    subscript(identity: NodeIdentity) -> [String: String] { labels[identity] ?? [:] }

    /// Those of the nodes that these events are about.
    func of(_ events: [Event]) -> NodeLabels {
        var found = NodeLabels()
        guard !labels.isEmpty else { return found }
        for case let node? in events.lazy.map(\.subject) { found.labels[node] = labels[node] }
        return found
    }

    mutating func apply(_ announcement: NodeAnnouncement) {
        labels[announcement.identity] = announcement.labels.isEmpty ? nil : announcement.labels
    }
    mutating func forget(_ identity: NodeIdentity) { labels[identity] = nil }
}

extension Event {
    /// The node that it is about, if that has a name.
    var subject: NodeIdentity? {
        switch self {
        case .transition(let transition): transition.node
        case .notice(let notice): notice.node
        case .hold: nil
        }
    }
}
