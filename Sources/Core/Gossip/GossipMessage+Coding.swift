import PhiAccrual
import PhiBinaryCoding
import PhiEvents

// The bytes of a message. Numbers are little-endian, lists begin with their count.
//
//     "PG", version, flags, length and name of the cluster, key of the sender,
//     entries (key, generation, version), requested keys, new peers (generation, version, key, address, announcement),
//     keys of questions, silences (key, generation, version, milliseconds)
//
// Version 2 has a digest (checksum, marks) after the sender, and leaves the lists out if all are empty. Only messages with a digest use it.
// In version 1, an agent says that it reads version 2 by requesting a key that no node has. Other agents ignore that.

extension GossipMessage {
    package static let magic: [UInt8] = [UInt8(ascii: "P"), UInt8(ascii: "G")]
    private static let versions: ClosedRange<UInt8> = 1...2
    private static let offerOfDigests = NodeKey(rawValue: 0x3276_5f69_6870_0000)
    /// Maximum size of a message, in bytes.
    package static let maximumSize = 65_536
    package static let maxEntries = 2048
    package static let maxRequests = 256
    static let maxQuestions: UInt8 = 16
    package static let maxAddressSize = 255
    /// With a cluster's name of ten bytes.
    static let headSize = 23
    static let requestSize = 8
    private static let wantsAnswer: UInt8 = 1

    /// The size of the message in bytes, with a cluster's name of ten bytes.
    package var size: Int {
        let head = Self.headSize + (digest.map { GossipDigest.headSize + $0.marks.count } ?? 0)
        guard digest == nil || !hasNoLists else { return head }
        let keys = (requests.count + questions.count + (offersDigests ? 1 : 0)) * Self.requestSize
        return head + 14 + entries.count * Entry.size + keys + silences.count * Silence.size
            + newPeers.reduce(0) { $0 + $1.size }
    }

    private var offersDigests: Bool { readsDigests && digest == nil }

    package func encoded(cluster: String) -> [UInt8] {
        var writer = BinaryWriter()
        for byte in Self.magic { writer.write(byte) }
        writer.write(digest == nil ? Self.versions.lowerBound : Self.versions.upperBound)
        writer.write(wantsAnswer ? Self.wantsAnswer : 0)
        let name = Array(cluster.utf8.prefix(64))
        writer.write(UInt8(truncatingIfNeeded: name.count))
        for byte in name { writer.write(byte) }
        writer.write(sender.rawValue)
        if let digest {
            writer.write(digest.checksum)
            writer.write(UInt16(clamping: digest.marks.count))
            if hasNoLists { return writer.bytes + digest.marks }
            for mark in digest.marks { writer.write(mark) }
        }
        let requests = offersDigests ? requests + [Self.offerOfDigests] : requests
        writer.write(UInt32(clamping: entries.count))
        for entry in entries { writer.write(entry) }
        writer.write(UInt32(clamping: requests.count))
        for key in requests { writer.write(key.rawValue) }
        writer.write(UInt32(clamping: newPeers.count))
        for new in newPeers { new.write(to: &writer) }
        writer.write(UInt8(clamping: questions.count))
        for key in questions { writer.write(key.rawValue) }
        writer.write(UInt8(clamping: silences.count))
        for silence in silences {
            writer.write(silence.entry)
            writer.write(silence.milliseconds)
        }
        return writer.bytes
    }

    /// - Throws: Why the message is refused.
    package init(decoding bytes: ArraySlice<UInt8>, cluster: String) throws(GossipRefusals.Reason) {
        guard bytes.count <= Self.maximumSize else { throw .tooLong }
        do {
            var reader = BinaryReader(bytes)
            for byte in Self.magic {
                guard try reader.integer(UInt8.self) == byte else { throw GossipRefusals.Reason.malformed }
            }
            let version = try reader.integer(in: Self.versions)
            let flags = try reader.integer(in: 0...Self.wantsAnswer)
            let length = try reader.integer(in: UInt8(0)...64)
            var name: [UInt8] = []
            for _ in 0..<length { name.append(try reader.integer()) }
            guard name.elementsEqual(cluster.utf8) else { throw GossipRefusals.Reason.otherCluster }
            self.init(sender: NodeKey(rawValue: try reader.integer()))
            wantsAnswer = flags == Self.wantsAnswer
            if version > 1 {
                digest = try GossipDigest(from: &reader)
                readsDigests = true
                if reader.isAtEnd { return }
            }
            for _ in 0..<(try Self.count(&reader, ofBytes: Entry.size, upTo: Self.maxEntries)) {
                entries.append(try Entry(from: &reader))
            }
            for _ in 0..<(try Self.count(&reader, ofBytes: Self.requestSize, upTo: Self.maxRequests)) {
                requests.append(NodeKey(rawValue: try reader.integer()))
            }
            if digest == nil, requests.last == Self.offerOfDigests {
                requests.removeLast()
                readsDigests = true
            }
            for _ in 0..<(try Self.count(&reader, ofBytes: NewPeer.minSize, upTo: Self.maxEntries)) {
                newPeers.append(try NewPeer(from: &reader))
            }
            for _ in 0..<(try reader.integer(in: 0...Self.maxQuestions)) {
                questions.append(NodeKey(rawValue: try reader.integer()))
            }
            for _ in 0..<(try reader.integer(in: 0...Self.maxQuestions)) {
                silences.append(Silence(entry: try Entry(from: &reader), milliseconds: try reader.integer()))
            }
            guard reader.isAtEnd, digest == nil || !hasNoLists else { throw GossipRefusals.Reason.malformed }
        } catch let reason as GossipRefusals.Reason {
            throw reason
        } catch {
            throw .malformed
        }
    }

    private static func count(_ reader: inout BinaryReader, ofBytes size: Int, upTo maximum: Int) throws -> Int {
        let count = try reader.count(ofBytes: size)
        guard count <= maximum else { throw GossipRefusals.Reason.tooLong }
        return count
    }
}

extension GossipMessage.Entry: BinaryCodable {
    package static let size = 16

    package func write(to writer: inout BinaryWriter) {
        writer.write(key.rawValue)
        counter.write(to: &writer)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(key: NodeKey(rawValue: try reader.integer()), counter: try HeartbeatCounter(from: &reader))
    }
}

extension GossipDigest {
    fileprivate init(from reader: inout BinaryReader) throws(CorruptData) {
        checksum = try reader.integer()
        let count = try reader.integer(in: 1...UInt16(Self.maxMembers))
        marks.reserveCapacity(Int(count))
        for _ in 0..<count { marks.append(try reader.integer()) }
    }
}

extension GossipMessage.Silence {
    static let size = GossipMessage.Entry.size + 4
}

extension GossipMessage.NewPeer {
    static let minSize = 24
    package var size: Int { Self.minSize + peer.address.utf8.count + peer.announcement.bytes.count }

    func write(to writer: inout BinaryWriter) {
        counter.write(to: &writer)
        writer.write(peer.announcement.key.rawValue)
        writer.write(peer.address)
        writer.write(bytes: peer.announcement.bytes)
    }
    init(from reader: inout BinaryReader) throws {
        counter = try HeartbeatCounter(from: &reader)
        let key = NodeKey(rawValue: try reader.integer())
        let address = try reader.text()
        guard address.utf8.count <= GossipMessage.maxAddressSize else { throw GossipRefusals.Reason.tooLong }
        let bytes = Array(try reader.bytes())
        peer = GossipPeer(
            announcement: try bytes.withUnsafeBytes { bytes in try NodeAnnouncement(decoding: bytes, key: key) },
            address: address)
    }
}

extension HeartbeatCounter: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(generation)
        writer.write(version)
    }
    /// - Throws: Also for version 0, which no node has.
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        let generation: UInt32 = try reader.integer()
        self.init(generation: generation, version: try reader.integer(in: 1 ... .max))
    }
}
