import PhiAccrual

/// The first frame of an event message, which subscribers filter by.
///
/// Each part ends with `/`. Otherwise a subscription to `node-1` would match `node-10` too.
package struct FeedTopic: Hashable, Sendable, CustomStringConvertible {
    /// The prefix of all event topics.
    package static let prefix = "e1/"
    package let description: String

    /// Each nil part becomes `-`.
    package init(level: String?, group: String?, node: String?) {
        description = "\(Self.prefix)\(level ?? "-")/\(group ?? "-")/\(node ?? "-")/"
    }

    /// From stored names. Nil if one has a `/`, which would move the next into the wrong part.
    package init?(storedLevel level: String?, group: String?, node: String?) {
        guard ![level, group, node].contains(where: { $0?.utf8.contains(UInt8(ascii: "/")) == true }) else {
            return nil
        }
        self.init(level: level, group: group, node: node)
    }

    /// - Parameter bytes: The description of a topic.
    package init(bytes: ArraySlice<UInt8>) { description = String(decoding: bytes, as: UTF8.self) }

    /// The names that the topic consists of.
    package var names: (level: String?, group: String?, node: String?) {
        var text = description
        return text.withUTF8 { bytes in
            var start = 0
            func next() -> String? {
                guard start <= bytes.count else { return nil }
                let name = UnsafeBufferPointer(rebasing: bytes[start...].prefix { $0 != UInt8(ascii: "/") })
                start += name.count + 1
                return name.count == 1 && name[0] == UInt8(ascii: "-") ? nil : String(decoding: name, as: UTF8.self)
            }
            _ = next()  // the prefix
            return (next(), next(), next())
        }
    }

    // Compares bytes, as subscriptions do: strings are equal even if only their canonical forms are.
    package static func == (a: FeedTopic, b: FeedTopic) -> Bool {
        a.description.utf8.elementsEqual(b.description.utf8)
    }
    package func hash(into hasher: inout Hasher) { for byte in description.utf8 { hasher.combine(byte) } }
}

/// The second frame of an event or beacon: epoch and sequence, 8 bytes each, big-endian.
package struct FeedHeader: Hashable, Sendable {
    package var epoch: UInt64
    package var sequence: UInt64

    package init(epoch: UInt64, sequence: UInt64) { (self.epoch, self.sequence) = (epoch, sequence) }

    /// Nil unless there are exactly 16 bytes.
    package init?(decoding bytes: [UInt8]) {
        guard bytes.count == 16 else { return nil }
        epoch = bytes[..<8].reduce(0) { $0 << 8 | UInt64($1) }
        sequence = bytes[8...].reduce(0) { $0 << 8 | UInt64($1) }
    }

    package var encoded: [UInt8] {
        withUnsafeBytes(of: (epoch.bigEndian, sequence.bigEndian)) { Array($0) }
    }
}

/// The state of the feed, published every second. Without it, the loss of the last events would go unnoticed.
package struct Beacon: Codable, Hashable, Sendable {
    package static let topic = "b1/"

    package struct AtLevel: Codable, Hashable, Sendable {
        /// Sequence of the last event of this level; 0 if there was none.
        package var sequence: UInt64
        /// Number of nodes by verdict.
        package var counts: [String: Int]
        package init(sequence: UInt64, counts: [String: Int]) { (self.sequence, self.counts) = (sequence, counts) }
    }
    package var kind = "beacon"
    package var epoch: UInt64
    /// Sequence of the last event; 0 if there was none.
    package var sequence: UInt64
    package var levels: [String: AtLevel]
    /// Whether the detector would hear a node in time.
    package var listening: Listening?
    /// When the loop that receives heartbeats and decides last turned.
    package var loopSecondsAgo: Double?
    /// Groups whose suspicions are held during mass silence; `all` for those of all nodes.
    package var holds: [String]?
    /// Nil until the loop has turned once.
    package var silentCarriers: [Carrier]?

    package init(epoch: UInt64, sequence: UInt64, levels: [String: AtLevel]) {
        (self.epoch, self.sequence, self.levels) = (epoch, sequence, levels)
    }

    private enum CodingKeys: String, CodingKey {
        case kind, epoch, sequence, levels, listening, holds
        case silentCarriers = "silent_carriers"
        case loopSecondsAgo = "loop_seconds_ago"
    }
}
