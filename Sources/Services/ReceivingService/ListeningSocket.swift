import PhiAccrual
import PhiZeroMQ

/// A bound socket that can be closed, with all that its peers sent, and bound anew.
package struct ListeningSocket: ~Copyable {
    package private(set) var socket: Socket
    /// It begins anew with each socket.
    package var skipper = FrameSkipper()
    /// With wildcards resolved.
    package private(set) var bound: [Endpoint] = []
    /// The same, as they are bound after a reset.
    private var rebindings: [Endpoint] = []
    /// Still to be bound after a reset.
    private var unbound: ArraySlice<Endpoint> = []
    private var lastReset: Instant?
    /// Not before this instant are the endpoints bound anew.
    private var bindsAt = Instant(nanoseconds: .min)
    private let open: @Sendable () throws(ZeroMQError) -> Socket
    private let gate: ListenerGate

    /// Time between two resets in which peers may connect.
    private static let period: Duration = .seconds(60)

    /// - Parameters:
    ///   - rule: For the endpoints without keys. Nil admits every peer.
    ///   - strangers: Learns of each connection at those endpoints.
    ///   - open: Makes the socket with its options. Called again for each reset.
    package init(
        admitting rule: ListenerGate.Rule? = nil, telling strangers: StrangerDescriptors? = nil,
        opening open: @escaping @Sendable () throws(ZeroMQError) -> Socket
    ) throws(ZeroMQError) {
        socket = try open()
        gate = ListenerGate(telling: strangers, admitting: rule)
        self.open = open
    }

    package var isBound: Bool { unbound.isEmpty }

    package mutating func bind(to endpoints: [Endpoint]) throws(ZeroMQError) {
        for endpoint in endpoints {
            let resolved = try gate.serve(socket, at: endpoint, among: endpoints)
            bound.append(resolved)
            rebindings.append(endpoint.rebinding(resolved))
        }
    }

    /// Receives the next frame without blocking; nil if none has arrived.
    @inline(__always) package mutating func receive(into message: inout Message) throws(ZeroMQError) -> FrameSkipper
        .Frame?
    {
        try socket.receive(into: &message) ? skipper.note(message) : nil
    }

    /// A socket to replace this one with.
    package func makeSocket() throws(ZeroMQError) -> Socket { try open() }

    /// Closes the socket. `bindAgain` binds the new one: at once, or a minute after the reset before.
    package mutating func reset(to new: consuming Socket, at now: Instant) {
        socket = new
        skipper = FrameSkipper()
        let wasBound = unbound.isEmpty
        unbound = rebindings[...]
        guard wasBound else { return }  // it opens when it was to
        bindsAt = lastReset.map { now - $0 < Self.period ? $0 + Self.period : now } ?? now
        lastReset = bindsAt
    }

    /// Closes the socket, so that all peers must show their keys again. `bindAgain` binds the new one without a delay.
    package mutating func reopen() throws(ZeroMQError) {
        socket = try open()
        skipper = FrameSkipper()
        unbound = rebindings[...]
    }

    /// Binds what a reset closed, if it is time. libzmq frees an address some time after a socket closed, so this may need several
    /// calls.
    ///
    /// - Returns: Whether peers can connect again since this call.
    package mutating func bindAgain(at now: Instant) -> Bool {
        guard !unbound.isEmpty, now >= bindsAt else { return false }
        while let endpoint = unbound.first {
            do { try socket.serve(at: endpoint, among: rebindings) } catch { return false }
            unbound.removeFirst()
        }
        return true
    }
}
