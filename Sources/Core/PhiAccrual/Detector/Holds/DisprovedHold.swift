import PhiBinaryCoding

/// A node ended a held silence with a restart, so the network was not at fault. Its next silence of that kind is not held.
struct DisprovedHold: Hashable, Sendable {
    /// After a day, a cut cable is the likelier cause again.
    static let lifetime: Int64 = 86_400_000_000_000  // ns

    var until: Int64  // ns
    /// Whether a connection closed that the node shared with others. If not, such a closing is new, and a relay may have restarted.
    var hadSharedClosing: Bool

    func shifted(by time: Int64) -> DisprovedHold {
        DisprovedHold(until: until.addingSaturated(time), hadSharedClosing: hadSharedClosing)
    }
}

extension DisprovedHold: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(until)
        writer.write(hadSharedClosing)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        (until, hadSharedClosing) = (try reader.integer(), try reader.bool())
    }
}
