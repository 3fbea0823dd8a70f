import PhiBasics
import PhiCSodium
import PhiZeroMQ

/// The outcome of a connection that is made to find out why a socket has none. libzmq does not say it.
package enum TrialHandshake: Hashable, Sendable {
    case succeeded
    case failed(HandshakeFailure)
    /// No peer answers, or keys are not the reason.
    case unknown

    /// Blocks for at most `time`.
    package init(as kind: Socket.Kind, with endpoint: Endpoint, within time: Duration = .seconds(3)) {
        self = .unknown
        let end = MonotonicClock.now + time
        for address in endpoint.resolved(within: time / 2) where self == .unknown && MonotonicClock.now < end {
            self = (try? Self.outcome(as: kind, with: address, within: end - MonotonicClock.now)) ?? .unknown
        }
        if case .failed(let failure) = self { self = .failed(HandshakeFailure(at: endpoint, failure.cause)) }
    }

    private static func outcome(as kind: Socket.Kind, with endpoint: Endpoint, within time: Duration) throws -> Self {
        let context = try Context()
        let socket = try Socket(kind, in: context)
        let monitor = try Monitor(of: socket, events: [.handshakeSucceeded, .disconnected, .closed], in: context)
        try socket.setMaximumMessageSize(1024)
        try socket.connect(to: endpoint)
        let event = try monitor.next(within: time * 2 / 3)
        if event == .handshakeSucceeded { return .succeeded }
        guard event != .closed, let cause = try cause(at: endpoint, within: time / 3, in: context) else {
            return .unknown
        }
        let wasSlow = try monitor.next(within: .milliseconds(100)) == .handshakeSucceeded
        return wasSlow ? .succeeded : .failed(HandshakeFailure(at: endpoint, cause))
    }

    /// Begins a handshake byte by byte (ZeroMQ RFCs 23 and 26), and sees how far it gets.
    private static func cause(at endpoint: Endpoint, within time: Duration, in context: Context) throws
        -> HandshakeFailure.Cause?
    {
        let socket = try Socket(.stream, in: context)
        try socket.connect(to: endpoint.with(.insecure))
        var poller = Poller()
        poller.add(socket)
        let end = MonotonicClock.now + time
        /// The connection, and bytes of it. No bytes mean that it opened or closed.
        func receive() throws -> [[UInt8]]? {
            try MonotonicClock.now < end && poller.wait(until: end) > 0 ? socket.receiveMultipart() : nil
        }

        guard let connection = try receive()?.first else { return nil }
        // The signature and the major version make the peer send its whole greeting. One that refuses this user has closed already.
        _ = try? socket.send([connection, [0xFF, 0, 0, 0, 0, 0, 0, 0, 1, 0x7F, 3]])
        var greeting: [UInt8] = []
        while greeting.count < 64 {
            guard let bytes = try receive()?.last, !bytes.isEmpty else { return nil }
            greeting += bytes
        }
        guard greeting[0] == 0xFF else { return nil }
        let hasKeys = greeting[12...].starts(with: "CURVE".utf8)
        guard let server = endpoint.security.serverKey else { return hasKeys ? .keyMissing : nil }
        guard hasKeys else { return .keyUnexpected }
        try socket.send([connection, greeting[11..<64] + hello(to: server)])
        // A server that can decrypt it answers. Only the key of the client is left as a cause then.
        return try receive()?.last.map { $0.isEmpty ? .wrongServerKey : .notAdmitted }
    }

    /// The frame with the command HELLO, from a key that is used once.
    private static func hello(to server: CurvePublicKey) -> [UInt8] {
        func zeros(_ count: Int) -> [UInt8] { Array(repeating: 0, count: count) }
        var (key, secret, box) = (zeros(32), zeros(32), zeros(80))
        let nonce = zeros(7) + [1]
        crypto_box_keypair(&key, &secret)
        _ = crypto_box_easy(&box, zeros(64), 64, Array("CurveZMQHELLO---".utf8) + nonce, server.bytes, secret)
        return Array([[4, 200, 5], Array("HELLO".utf8), [1, 0], zeros(72), key, nonce, box].joined())
    }
}

extension Monitor {
    /// Waits for the next event; nil if none comes in time.
    package borrowing func next(within time: Duration) throws(ZeroMQError) -> Events? {
        var poller = Poller()
        poller.add(self)
        try poller.wait(until: MonotonicClock.now + time)
        return try next()?.event
    }
}
