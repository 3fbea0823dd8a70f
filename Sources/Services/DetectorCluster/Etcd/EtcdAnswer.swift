import PhiEvents
import PhiPlatformFoundation

/// An answer of etcd's JSON gateway, with the fields of all requests that Phi makes.
struct EtcdAnswer: Decodable {
    /// The gateway writes numbers of 64 bits as texts. Larger ones than these are refused, so that sums cannot overflow.
    struct Revision: Decodable {
        let value: Int64
        init(from decoder: any Decoder) throws {
            guard let value = Int64(try String(from: decoder)), (0..<1 << 49).contains(value) else {
                throw DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: "invalid revision"))
            }
            self.value = value
        }
    }
    struct Header: Decodable { var revision: Revision? }
    struct Pair: Decodable {
        var key: Data
        var value: Data?
        var revision: Revision
        var lease: String?

        private enum CodingKeys: String, CodingKey {
            case key, value, lease
            case revision = "mod_revision"
        }
        func version(isDeleted: Bool = false) -> KeyVersion {
            KeyVersion(
                key: String(decoding: key, as: UTF8.self), value: isDeleted ? nil : Array(value ?? Data()),
                revision: revision.value, lease: lease.flatMap { Int64($0) } ?? 0)
        }
    }
    struct Event: Decodable {
        var type: String?
        var kv: Pair
    }
    struct Response: Decodable {
        var nested: EtcdAnswer?
        private enum CodingKeys: String, CodingKey { case nested = "response_txn" }
    }
    private struct Failure: Decodable { var message: String }
    private struct Line: Decodable {
        var result: EtcdAnswer?
        var error: Failure?
    }

    var header: Header?
    var kvs: [Pair]?
    var more: Bool?
    var count: String?
    var succeeded: Bool?
    var responses: [Response]?
    var events: [Event]?
    var canceled: Bool?
    /// Whether further events of the same answer follow.
    var fragment: Bool?
    var cancelReason: String?
    var compactRevision: Revision?
    var leaseID: String?
    var timeToLive: String?
    var token: String?
    var version: String?

    private enum CodingKeys: String, CodingKey {
        case header, kvs, more, count, succeeded, responses, events, canceled, fragment, token
        case cancelReason = "cancel_reason"
        case compactRevision = "compact_revision"
        case leaseID = "ID"
        case timeToLive = "TTL"
        case version = "etcdserver"
    }

    var revision: Int64 { header?.revision?.value ?? 0 }
    /// Whether the conditions of a transaction held, and those of at least one nested transaction if it has any.
    var isEffective: Bool {
        let nested = responses?.compactMap(\.nested) ?? []
        return succeeded == true && (nested.isEmpty || nested.contains(where: \.isEffective))
    }

    /// - Parameter bytes: A whole answer, or one line of a stream, which wraps answers and errors.
    init(_ bytes: some Collection<UInt8>, isStreamed: Bool) throws(EtcdError.Reason) {
        let answer =
            isStreamed
            ? try? WireJSON.decode(Line.self, from: bytes).result : try? WireJSON.decode(Self.self, from: bytes)
        if let answer, answer.header != nil || answer.version != nil {
            self = answer
            return
        }
        let failure =
            (try? WireJSON.decode(Line.self, from: bytes))?.error ?? (try? WireJSON.decode(Failure.self, from: bytes))
        if let failure { throw .init(message: failure.message) }
        let start = String(decoding: bytes.prefix(100), as: UTF8.self)
        // The gateway writes this one refusal as plain text.
        throw start.hasPrefix("CommonName of client") ? .namedCertificate : .foreign(start)
    }
}
