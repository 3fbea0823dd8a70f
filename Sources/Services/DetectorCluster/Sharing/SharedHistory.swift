import DequeModule
import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiPlatformFoundation

/// What a detector that was away or is new needs beside the verdicts, to show the same past as the others. Pure.
///
/// These are the open incidents, and the notices about pauses, incidents, and downtimes. Each batch of notices replaces the value of one
/// key in the feed, and the revisions of that key are the log. The value is no event, so subscribers skip it.
struct SharedHistory: Sendable {
    private struct Value: Codable {
        /// The JSON of each notice.
        let notices: [String]
    }
    /// While etcd is away, further ones are left to the other detectors.
    private static let capacity = 50_000
    private static let maxBatch = 200
    /// Each write of the incidents is a revision in etcd, so large ones are written less often.
    private static let incidentBytesPerSecond = 10_000

    private enum Write { case notices(count: Int), incidents }

    /// Until etcd has them.
    var unsharedIncidents: [UInt8]?
    private var nextIncidentWrite = Instant(nanoseconds: .min)
    private var waiting: Deque<String> = []
    private var proposed: Write?

    mutating func append(_ notice: EventMessage, of member: ClusterMember) {
        guard waiting.count < Self.capacity, notice.kind != .incident || member.speaksForAll else { return }
        waiting.append(String(decoding: notice.json, as: UTF8.self))
    }

    /// Nil if nothing is waiting.
    mutating func nextWrite(for member: ClusterMember, maxBytes: Int, at now: Instant) -> Transaction? {
        if let saved = unsharedIncidents, member.speaksForAll, now >= nextIncidentWrite {
            let text = saved.count > maxBytes ? "" : Data(saved).base64EncodedString()
            nextIncidentWrite = now + .seconds(text.utf8.count) / Self.incidentBytesPerSecond
            proposed = .incidents
            return Transaction(operations: [.put(member.keys.incidents, json: text)])
        }
        var batch: [String] = []
        var bytes = 0
        for notice in waiting.prefix(Self.maxBatch) where bytes < maxBytes {
            batch.append(notice)
            bytes += notice.utf8.count
        }
        guard !batch.isEmpty else { return nil }
        proposed = .notices(count: batch.count)
        return Transaction(operations: [.put(member.keys.history, json: Value(notices: batch))])
    }

    /// etcd has applied the last of its writes.
    mutating func noteCommit() {
        switch proposed.take() {
        case .notices(let count): waiting.removeFirst(count)
        case .incidents: unsharedIncidents = nil
        case nil: break
        }
    }

    /// Empty if the key is missing or invalid.
    static func incidents(in version: KeyVersion?) -> [UInt8] {
        Array(Data(base64Encoded: Stored<String>(version).value ?? "") ?? Data())
    }

    /// Empty for any other key.
    static func events(in version: KeyVersion, of keys: ClusterKeys) -> [ClusterEvent] {
        guard version.key == keys.history, let value = try? WireJSON.decode(Value.self, from: version.value ?? [])
        else { return [] }
        return value.notices.prefix(maxBatch).enumerated().compactMap { index, json in
            guard var message = try? EventMessage(json: Array(json.utf8)), message.isForOtherHistories else {
                return nil
            }
            message.place.sequence = UInt64(clamping: version.revision) * ClusterEvent.perRevision + UInt64(index + 1)
            return ClusterEvent(message: message, revision: version.revision)
        }
    }
}

extension ClusterMember {
    /// Whether its incidents are the ones to share: those of the sender, or else of the first detector by name.
    fileprivate var speaksForAll: Bool {
        name == view.sender.value ?? view.detectors.filter { $1.value?.since != nil }.keys.min()
    }
}
