import HeartbeatProtocol
import PhiAccrual
import PlatformFoundation
import Synchronization

/// The labels that nodes announced, for their events and for requests. Only nodes with labels take memory.
///
/// Both threads use them.
final class NodeLabels: Sendable {
    private let labels: Mutex<[NodeIdentity: [String: String]]>

    /// Continues with the labels in the last events of an earlier run: a node that died before the detector restarted
    /// announces nothing.
    init(in state: [PackedEvent]) {
        struct Labels: Decodable { var labels: [String: String] }
        var labels: [NodeIdentity: [String: String]] = [:]
        for event in state.lazy.map(\.unpacked) where event.json(after: #""labels":{""#) != nil {
            let names = event.topic.names
            guard let group = names.group, let name = names.node,
                let identity = try? NodeIdentity(group: group, name: name), labels[identity] == nil,
                let found = try? WireJSON.decode(Labels.self, from: event.json)
            else { continue }
            labels[identity] = found.labels
        }
        self.labels = Mutex(labels)
    }

    subscript(identity: NodeIdentity) -> [String: String] { labels.withLock { $0[identity] ?? [:] } }
    subscript(group: String?, node: String?) -> [String: String] {
        guard let group, let node, let identity = try? NodeIdentity(group: group, name: node) else { return [:] }
        return self[identity]
    }

    func apply(_ announcement: NodeAnnouncement) {
        labels.withLock { $0[announcement.identity] = announcement.labels.isEmpty ? nil : announcement.labels }
    }
    func forget(_ identity: NodeIdentity) { labels.withLock { $0[identity] = nil } }
}
