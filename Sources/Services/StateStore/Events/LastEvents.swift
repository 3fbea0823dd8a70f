import HeartbeatProtocol
import PhiAccrual

/// The state that follows from events: the last event of each topic.
///
/// If a node is forgotten at a level, its event at that level and its last notice leave the state.
struct LastEvents: Sendable {
    private var events: [PackedTopic: PackedEvent] = [:]

    var inOrder: [PackedEvent] { events.values.sorted { $0.sequence < $1.sequence } }
    var sequences: Set<UInt64> { Set(events.values.lazy.map(\.sequence)) }

    mutating func apply(_ event: PackedEvent) {
        let topic = event.topic
        // The key is replaced too, because it would keep the memory of the earlier event.
        events[topic] = nil
        if event.verdict == .forgotten {
            let names = event.names
            events[PackedTopic(FeedTopic(level: nil, group: names.group, node: names.node))] = nil
        } else if event.verdict != nil || !event.unpacked.endsTopic {
            events[topic] = event
        }
    }
}
