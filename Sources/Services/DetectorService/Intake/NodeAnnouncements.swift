import PhiAccrual
import PhiEvents

/// The nodes' last announcements: the tails of their long frames, which are parsed only when they change.
struct NodeAnnouncements {
    /// A hash of each tail, which would itself take 80 bytes or more. Its key is secret, so no peer can make two that look the same.
    private var digests = KeyTable(seed: .random(in: .min ... .max))

    /// Keeps an announcement. An identical one from this node is then ignored.
    mutating func keep(_ announcement: NodeAnnouncement) {
        forget(announcement.key)
        digests.insert(announcement.key.rawValue, slot: announcement.bytes.withUnsafeBytes(Self.digest))
    }
    func contains(_ announcement: NodeAnnouncement) -> Bool {
        digests[announcement.key.rawValue] == announcement.bytes.withUnsafeBytes(Self.digest)
    }
    /// Drops a forgotten node's announcement. If the node comes back, its announcement is parsed again.
    mutating func forget(_ key: NodeKey) { digests.remove(key.rawValue) }

    /// Parses the announcement in a frame; nil if it is unchanged.
    func parseIfChanged(
        in frame: UnsafeRawBufferPointer, of key: NodeKey
    ) throws(MalformedHeartbeat) -> NodeAnnouncement? {
        let tail = UnsafeRawBufferPointer(rebasing: frame[HeartbeatFrame.compactSize...])
        if digests[key.rawValue] == Self.digest(of: tail) { return nil }
        return try NodeAnnouncement(decoding: tail, key: key)
    }

    private static func digest(of tail: UnsafeRawBufferPointer) -> Int {
        var hasher = Hasher()
        hasher.combine(bytes: tail)
        return hasher.finalize() & .max  // the table has no negative values
    }
}
