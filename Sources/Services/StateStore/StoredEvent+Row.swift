import HeartbeatProtocol
import PhiAccrual

extension StoredEvent: StoredRow {
    var columns: [StoredValue] {
        let (level, group, node) = topic.names
        return [
            .number(sequence), .name(level), .name(group), .name(node), .number(incarnation), .name(verdict?.rawValue),
            .number(at), .bytes(json),
        ]
    }
    init(from row: inout RowReader) throws(StoreDamage) {
        let sequence: UInt64 = try row.integer()
        let topic = try row.topic()
        let incarnation: UInt32 = try row.integer()
        let verdict: Verdict?
        if let text = try row.name() {
            verdict = Verdict(rawValue: text)
            if verdict == nil { throw StoreDamage("unknown verdict \(text)") }
        } else {
            verdict = nil
        }
        self.init(
            sequence: sequence, topic: topic, incarnation: incarnation, verdict: verdict, at: try row.integer(),
            json: try row.bytes())
    }
}

extension RowReader {
    /// The columns of level, group, and node.
    mutating func topic() throws(StoreDamage) -> FeedTopic {
        guard let topic = FeedTopic(storedLevel: try name(), group: try name(), node: try name()) else {
            throw StoreDamage("a name of an event has a '/'")
        }
        return topic
    }
}
