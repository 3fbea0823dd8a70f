import PhiAccrual
import PhiEvents

/// The state that follows from events: the last event of each topic.
///
/// If a node is forgotten at a level, its event at that level and its last notice leave the state.
struct LastEvents<Value: Sendable>: Sendable {
    /// By the 64-bit digests of the topics, as nodes are known by those of their names. The topics would take eight times the memory.
    private var byTopic: [Int: Value] = [:]

    var values: some Collection<Value> { byTopic.values }

    /// - Parameter value: What to keep of the event.
    mutating func apply(_ event: PackedEvent, keeping value: Value) {
        let endsTopic = event.verdict == .forgotten || event.verdict == nil && event.unpacked.endsTopic
        byTopic[event.topic.digest] = endsTopic ? nil : value
        guard event.verdict == .forgotten else { return }
        let names = event.names
        byTopic[FeedTopic(level: nil, group: names.group, node: names.node).digest] = nil
    }
}
