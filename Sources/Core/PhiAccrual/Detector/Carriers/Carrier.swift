import PhiBinaryCoding

/// A program that passes on the heartbeats of other nodes, and says so: a relay, a prober, or a gossip agent.
///
/// A program that sends for several nodes of its own is no carrier. If it dies, its nodes are dead, and their suspicions must not wait.
package struct Carrier: Hashable, Sendable, Codable {
    package enum Kind: String, CaseIterable, Sendable, Codable {
        /// The two are one kind, because a relay may forward what a prober sends.
        case relayOrProber = "relay-or-prober"
        /// An agent of `phi gossip` carries the heartbeats of all other agents to its own detector.
        case gossipAgent = "gossip-agent"
    }

    package var kind: Kind
    /// Tells the carrier from others of its kind, such as `at 10.0.0.5`.
    package var name: String

    /// A silent carrier is established by so many nodes. The others may be slow, or may have died earlier.
    static let minWitnesses = 2
    private static let maxLengthOfKeyName = 120

    package init(_ kind: Kind, name: String) {
        self.kind = kind
        self.name = name
    }

    package init(keyName: String?, address: String) {
        let key = keyName.map { $0.escapingControls.prefix(Self.maxLengthOfKeyName) + " " } ?? ""
        self.init(.relayOrProber, name: "\(key)at \(address.escapingControls)")
    }

    package init(agent: NodeIdentity) { self.init(.gossipAgent, name: agent.description) }

    /// A carrier with so many nodes is a failure domain. An agent is itself one of the nodes that may have failed.
    var minNodes: Int { kind == .gossipAgent ? 2 : 3 }

    /// An identity that tells it from other carriers with the same key and address.
    func distinguished(by node: NodeIdentity) -> Carrier { Carrier(kind, name: "\(name) (for \(node) and others)") }
}

extension Carrier: CustomStringConvertible, Comparable {
    /// Follows “the” in a sentence, such as `relay or prober at 10.0.0.5`. It is also the subject of the carrier's incident.
    package var description: String { kind.prefix + name }

    /// The inverse of `description`, for what is stored as text. Nil if the text names no carrier.
    package init?(writtenAs text: String) {
        guard let kind = Kind.allCases.first(where: { text.utf8.starts(with: $0.prefix.utf8) }) else { return nil }
        self.init(kind, name: String(decoding: text.utf8.dropFirst(kind.prefix.utf8.count), as: UTF8.self))
    }

    package static func < (one: Carrier, other: Carrier) -> Bool { one.description < other.description }
}

extension Carrier.Kind {
    fileprivate var prefix: String {
        switch self {
        case .relayOrProber: "relay or prober "
        case .gossipAgent: "gossip agent "
        }
    }
}

/// A carrier has fallen silent, or is heard again.
package struct CarrierChange: Hashable, Sendable {
    package var carrier: Carrier
    package var isSilent: Bool
    package var at: Instant
    /// When the carrier was last heard before its silence.
    package var lastHeard: Instant
    /// How many nodes and jobs it carries.
    package var nodes: Int
}

/// One connection of a carrier.
package struct CarrierConnection: Hashable, Sendable {
    /// No other connection has this number while the detector runs.
    package var id: UInt64
    package var carrier: Carrier
    /// When its first node was heard.
    package var since: Instant

    package init(id: UInt64, carrier: Carrier, since: Instant) {
        self.id = id
        self.carrier = carrier
        self.since = since
    }
}

/// What the detector's shell knows about the ways by which nodes are heard.
package enum CarrierReport: Hashable, Sendable {
    /// These nodes and jobs are heard through a carrier from now on.
    case carried([NodeKey], by: CarrierConnection)
    /// These are no longer heard through any carrier.
    case direct([NodeKey])
    /// Something has arrived through the connection with this id.
    case active(UInt64)
    /// The connection with this id has closed, and all that was sent through it has been received.
    case closed(UInt64)
}

extension Carrier: BinaryCodable {
    package func write(to writer: inout BinaryWriter) { writer.write(description) }

    package init(from reader: inout BinaryReader) throws(CorruptData) {
        guard let carrier = Carrier(writtenAs: try reader.text()) else {
            throw CorruptData("a relay or prober has an invalid name")
        }
        self = carrier
    }
}
