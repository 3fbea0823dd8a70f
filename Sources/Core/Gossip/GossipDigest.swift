/// The counters of all members in one byte each, for a peer that knows the same members.
///
/// The members are in the order of their keys. The receiver completes each version from its own one, and compares the checksum. So a
/// digest is either read exactly or not at all, and agents need to agree on nothing beforehand.
package struct GossipDigest: Hashable, Sendable {
    /// The sum of a hash of each member's key and whole counter.
    package var checksum: UInt64 = 0
    /// The low seven bits of each version. The high bit is set if the member reads digests.
    package var marks: [UInt8] = []

    package init() {}

    package static let maxMembers = 16_384
    /// In bytes, without the marks.
    static let headSize = 10
    private static let readsDigests: UInt8 = 0x80

    mutating func append(_ entry: GossipMessage.Entry, readsDigests: Bool) {
        checksum &+= Self.hash(entry)
        marks.append(UInt8(entry.counter.version & 0x7f) | (readsDigests ? Self.readsDigests : 0))
    }

    func readsDigests(at index: Int) -> Bool { marks[index] & Self.readsDigests != 0 }

    /// The counter that is nearest to `known` and has the bits of a mark.
    func counter(at index: Int, near known: HeartbeatCounter) -> HeartbeatCounter {
        let distance = Int8(bitPattern: (marks[index] &- UInt8(truncatingIfNeeded: known.version)) << 1) >> 1
        let version = Int64(known.version) + Int64(distance)
        // Neither an unknown counter nor a goodbye.
        guard (1..<Int64(UInt32.max)).contains(version) else { return known }
        return HeartbeatCounter(generation: known.generation, version: UInt32(version))
    }

    static func hash(_ entry: GossipMessage.Entry) -> UInt64 {
        mix(entry.key.rawValue ^ mix(UInt64(entry.counter.generation) << 32 | UInt64(entry.counter.version)))
    }

    /// The finaliser of SplitMix64. It is part of the protocol.
    private static func mix(_ value: UInt64) -> UInt64 {
        var value = (value ^ value >> 30) &* 0xbf58_476d_1ce4_e5b9
        value = (value ^ value >> 27) &* 0x94d0_49bb_1331_11eb
        return value ^ value >> 31
    }
}
