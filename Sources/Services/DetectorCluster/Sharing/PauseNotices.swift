import DequeModule
import HeartbeatProtocol
import PhiAccrual

/// A detector's notices `paused` and `resumed`, on their way into the cluster's feed. All detectors take the pauses of their histories
/// from there, so one that was away or is new has the same availability as the others.
///
/// Each batch replaces the value of one key, and the revisions of that key are the log. The value is no event, so subscribers skip it.
struct PauseNotices: Sendable {
    private struct Value: Codable {
        /// The JSON of each notice.
        let notices: [String]
    }
    /// While etcd is away, further ones are left to the other detectors.
    private static let capacity = 50_000
    private static let maxBatch = 200

    private var waiting: Deque<String> = []

    mutating func append(_ notice: EventMessage) {
        if waiting.count < Self.capacity { waiting.append(String(decoding: notice.json, as: UTF8.self)) }
    }

    /// Nil if none is waiting.
    func nextWrite(to keys: ClusterKeys, maxBytes: Int) -> (write: Transaction, count: Int)? {
        var batch: [String] = []
        var bytes = 0
        for notice in waiting.prefix(Self.maxBatch) where bytes < maxBytes {
            batch.append(notice)
            bytes += notice.utf8.count
        }
        guard !batch.isEmpty else { return nil }
        return (Transaction(operations: [.put(keys.pauseNotices, json: Value(notices: batch))]), batch.count)
    }

    mutating func noteWritten(_ count: Int) { waiting.removeFirst(count) }

    /// Empty for any other key.
    static func events(in version: KeyVersion, of keys: ClusterKeys) -> [ClusterEvent] {
        guard version.key == keys.pauseNotices, let value = try? WireJSON.decode(Value.self, from: version.value ?? [])
        else { return [] }
        return value.notices.prefix(maxBatch).enumerated().compactMap { index, json in
            guard var message = try? EventMessage(json: Array(json.utf8)), message.isAboutPause else { return nil }
            message.place.sequence = UInt64(clamping: version.revision) * ClusterEvent.perRevision + UInt64(index + 1)
            return ClusterEvent(message: message, revision: version.revision)
        }
    }
}
