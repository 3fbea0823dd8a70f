import PhiBasics
import PhiCSodium
import PhiPlatformFoundation

/// The fields that the long form of a heartbeat adds: the node's names, and labels such as its zone.
package struct NodeAnnouncement: Hashable, Sendable {
    package let identity: NodeIdentity
    package let key: NodeKey
    package let labels: [String: String]
    /// The encoded fields, which follow the compact form.
    package let bytes: [UInt8]

    /// - Throws: If the labels make the heartbeat longer than a detector accepts.
    package init(identity: NodeIdentity, labels: [String: String] = [:]) throws(LabelsTooLong) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        // Encoding strings as JSON cannot fail.
        let json = labels.isEmpty ? Data("{}".utf8) : (try? encoder.encode(labels)) ?? Data("{}".utf8)
        let (group, name) = (Array(identity.group.utf8), Array(identity.name.utf8))
        let size = HeartbeatFrame.compactSize + 1 + group.count + 1 + name.count + 2 + json.count
        guard size <= HeartbeatFrame.maximumSize else { throw LabelsTooLong(size: size) }
        self.identity = identity
        key = NodeKey(of: identity)
        self.labels = labels
        let length = UInt16(truncatingIfNeeded: json.count)  // at most `maximumSize`
        bytes =
            [UInt8(truncatingIfNeeded: group.count)] + group + [UInt8(truncatingIfNeeded: name.count)] + name
            + [UInt8(truncatingIfNeeded: length), UInt8(truncatingIfNeeded: length >> 8)] + json
    }

    /// Parses the bytes that follow the compact form.
    /// - Throws: Also if `key` is not the hash of the names.
    package init(decoding tail: UnsafeRawBufferPointer, key: NodeKey) throws(MalformedHeartbeat) {
        var rest = tail[...]
        let group = try Self.text(Self.field(&rest, lengthBytes: 1))
        let name = try Self.text(Self.field(&rest, lengthBytes: 1))
        let json = try Self.field(&rest, lengthBytes: 2)
        guard rest.isEmpty else { throw .badLength }
        guard let identity = try? NodeIdentity(group: group, name: name) else { throw .badName }
        guard NodeKey(of: identity) == key else { throw .keyMismatch }
        // Most nodes have none, and the decoder takes longer than all the rest.
        if json.isEmpty || json.elementsEqual("{}".utf8) {
            labels = [:]
        } else {
            guard let labels = try? JSONDecoder().decode([String: String].self, from: Data(json)) else {
                throw .badLabels
            }
            self.labels = labels
        }
        self.identity = identity
        self.key = key
        bytes = Array(tail)
    }

    private static func field(
        _ rest: inout Slice<UnsafeRawBufferPointer>, lengthBytes: Int
    ) throws(MalformedHeartbeat) -> Slice<UnsafeRawBufferPointer> {
        guard rest.count >= lengthBytes else { throw .badLength }
        let length = rest.prefix(lengthBytes).reversed().reduce(0) { $0 << 8 | Int($1) }
        rest = rest.dropFirst(lengthBytes)
        guard rest.count >= length else { throw .badLength }
        defer { rest = rest.dropFirst(length) }
        return rest.prefix(length)
    }

    private static func text(_ bytes: Slice<UnsafeRawBufferPointer>) throws(MalformedHeartbeat) -> String {
        guard let text = String(validating: bytes, as: UTF8.self) else { throw .notUTF8 }
        return text
    }
}

/// The labels do not fit into a heartbeat.
public struct LabelsTooLong: Error, Hashable, Sendable, CustomStringConvertible {
    /// Size that the heartbeat would have, in bytes.
    public let size: Int
    public var description: String {
        "labels are too long: the heartbeat has \(size) bytes, and the maximum is \(HeartbeatFrame.maximumSize); use fewer or shorter labels"
    }
}

extension NodeKey {
    /// The first eight bytes of the SHA-256 of `group/name`.
    package init(of identity: NodeIdentity) {
        var text = identity.description
        let rawValue: UInt64 = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Int(crypto_hash_sha256_BYTES)) {
            hash in
            guard let start = hash.baseAddress else { preconditionFailure("a hash has bytes") }
            text.withUTF8 { _ = crypto_hash_sha256(start, $0.baseAddress, UInt64($0.count)) }
            return UnsafeRawPointer(start).loadUnaligned(as: UInt64.self).bigEndian
        }
        self.init(rawValue: rawValue)
    }
}
