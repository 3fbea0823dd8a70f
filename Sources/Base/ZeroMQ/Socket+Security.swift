import PhiCRandomFill
import PhiPlatform

extension Socket {
    /// By how many bytes CURVE lengthens each frame.
    package static let encryptionSize = 33
    /// The limit on frames also applies to those of the handshake. This much is enough for them.
    private static let handshakeSize: Int64 = 512  // bytes
    /// A refused peer keeps its connection for this long. Less would end honest handshakes when thousands of nodes connect at once.
    static let handshakeTime: Int32 = 10_000  // ms

    /// Sets the options for the next bind or connect, which keeps a copy of them. So each endpoint has its own keys.
    borrowing func applySecurity(of endpoint: Endpoint, for operation: ZeroMQError.Operation) throws(ZeroMQError) {
        switch endpoint.security.mechanism {
        case .localOnly where endpoint.isRemote:
            throw ZeroMQError(code: ZeroMQError.needsKeys, operation: operation, subject: endpoint.address)
        case .localOnly, .insecure:
            if handle.hasUsedKeys { try set(.curveServer, to: 0) }  // which turns CURVE off
            return
        case _ where endpoint.isRemote && endpoint.transport != "tcp":
            // Multicast has no handshake, and libzmq would ignore the keys.
            throw ZeroMQError(code: EPROTONOSUPPORT, operation: operation, subject: endpoint.address)
        case .client(let key, let server):
            phi_start_random_fill()
            try set(.curveServerKey, to: server.bytes)
            try set(.curvePublicKey, to: key.publicKey.bytes)
            try set(.curveSecretKey, to: key.bytes)
        case .server(let key, let domain):
            try set(.curveServer, to: 1)
            try set(.curveSecretKey, to: key.bytes)
            try set(.zapDomain, to: Array(domain.utf8))
            try set(.zapEnforceDomain, to: 1)
        }
        guard !handle.hasUsedKeys else { return }
        handle.hasUsedKeys = true
        try set(.handshakeInterval, to: Self.handshakeTime)
        if handle.maximumSize >= 0 {
            try setMaximumMessageSize(max(Self.handshakeSize, handle.maximumSize + Int64(Self.encryptionSize)))
        }
    }
}
