/// How a relay or a prober says that it passes on the heartbeats of others: by a property in the handshake of its connection.
package enum CarrierDeclaration: String, Sendable {
    case relay, prober

    /// The name of the property in ZMTP. libzmq demands the prefix `X-`.
    package static let property = "X-Phi-Carrier"

    /// The value for the socket option `ZMQ_METADATA`.
    package var metadata: [UInt8] { Array("\(Self.property):\(rawValue)".utf8) }
}
