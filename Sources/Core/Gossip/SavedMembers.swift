import PhiAccrual
import PhiBinaryCoding

/// What an agent keeps over a restart: its members with their addresses, and the last counters of former ones.
package struct SavedMembers: Hashable, Sendable {
    package struct Member: Hashable, Sendable {
        package var known: GossipMessage.NewPeer
        /// When its counter last became newer, in Unix seconds.
        package var changed: Int64
    }
    package var members: [Member] = []
    package var ended: [GossipMessage.Entry] = []

    package init() {}

    /// An agent saves this often even if no member comes or goes.
    package static let interval: Duration = .seconds(60)
    private static let version: UInt8 = 1

    package func encoded(cluster: String) -> [UInt8] {
        var writer = BinaryWriter()
        writer.write(Self.version)
        writer.write(cluster)
        writer.write(UInt32(clamping: members.count))
        for member in members {
            member.known.write(to: &writer)
            writer.write(member.changed)
        }
        writer.write(UInt32(clamping: ended.count))
        for entry in ended { writer.write(entry) }
        return writer.bytes
    }

    package struct Unusable: Error, Hashable, CustomStringConvertible { package let description: String }

    package init(decoding bytes: [UInt8], cluster: String) throws(Unusable) {
        var reader = BinaryReader(bytes)
        do {
            guard try reader.integer(UInt8.self) == Self.version else {
                throw Unusable(description: "a later version of Phi wrote it")
            }
            guard try reader.text() == cluster else { throw Unusable(description: "it belongs to another --cluster") }
            for _ in 0..<(try reader.count(ofBytes: GossipMessage.NewPeer.minSize)) {
                members.append(Member(known: try .init(from: &reader), changed: try reader.integer()))
            }
            for _ in 0..<(try reader.count(ofBytes: GossipMessage.Entry.size)) { ended.append(try reader.state()) }
        } catch {
            throw error as? Unusable ?? Unusable(description: "it is damaged")
        }
    }
}
