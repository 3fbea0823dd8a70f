import Platform

/// Connects again where libzmq gave up.
///
/// libzmq does not reconnect after an error of the protocol. With keys, a peer that is not configured yet is such an error, and so is one
/// forged byte. It shows as a closed connection that no retry follows.
///
/// A server of CURVE that connects makes no retries at all, so all of its attempts are made here.
package struct AbandonedEndpoints {
    /// What the monitor of the socket must report.
    package static let events: Monitor.Events = [.disconnected, .connectRetried]
    private let endpoints: [String: Endpoint]
    private let isServer: Bool
    /// When to connect again, by the address that libzmq reported: as written at first, and with the host resolved after a retry.
    private var due: [Endpoint: ContinuousClock.Instant] = [:]
    private var lastClosing = ContinuousClock.now
    /// Further retries of these say nothing about a connection that has just closed.
    private var retrying: Set<Endpoint> = []

    /// Nil if no endpoint has keys.
    package init?(among endpoints: [Endpoint]) {
        guard let security = endpoints.map(\.security).first(where: \.hasKeys) else { return nil }
        self.endpoints = Dictionary(endpoints.map { ($0.address, $0) }) { first, _ in first }
        isServer = security.serverKey == nil
    }

    package mutating func note(_ event: Monitor.Events, at reported: Endpoint) {
        if event == .disconnected {
            (due[reported], lastClosing) = (.now + .milliseconds(isServer ? 100 : 1000), .now)
            retrying.remove(reported)
        } else if event == .connectRetried, isServer {
            if endpoints[reported.address] != nil, due[reported] == nil { due[reported] = .now + .seconds(1) }
        } else if event == .connectRetried, retrying.insert(reported).inserted {
            guard due.removeValue(forKey: reported) == nil else { return }
            for endpoint in endpoints(behind: reported) { due[Endpoint(endpoint.address)] = nil }
        }
    }

    /// Call it after all events were noted.
    package mutating func reconnect(_ socket: borrowing Socket) throws(ZeroMQError) {
        // Not just after a closing: disconnecting drops the messages that were not read yet.
        guard let first = due.values.min(), max(first, lastClosing + .milliseconds(20)) <= .now else { return }
        let abandoned = Set(due.keys.flatMap(endpoints(behind:)))
        due = [:]
        // All first: libzmq knows an ended connection by its place in memory, which a new one may get.
        for endpoint in abandoned { socket.disconnect(from: endpoint) }
        for endpoint in abandoned { try socket.connect(to: endpoint) }
    }

    /// An address that is not among the endpoints may belong to any name with that port.
    private func endpoints(behind reported: Endpoint) -> [Endpoint] {
        if let endpoint = endpoints[reported.address] { return [endpoint] }
        return endpoints.values.filter { endpoint in
            endpoint.port == reported.port && endpoint.host.map { InternetAddress(String($0)) == nil } == true
        }
    }
}

/// `AbandonedEndpoints` for a socket that has no other use for a monitor. Make it before the socket connects.
package final class Reconnector {
    private let monitor: Monitor
    private var abandoned: AbandonedEndpoints
    private var nextCheck = ContinuousClock.now

    /// Nil if no endpoint has keys.
    package init?(of socket: borrowing Socket, to endpoints: [Endpoint], in context: Context) throws(ZeroMQError) {
        guard let abandoned = AbandonedEndpoints(among: endpoints) else { return nil }
        monitor = try Monitor(of: socket, events: AbandonedEndpoints.events, in: context)
        self.abandoned = abandoned
    }

    /// Call it whenever the socket is used. It does its work at most twice a second.
    package func check(_ socket: borrowing Socket) throws(ZeroMQError) {
        guard nextCheck <= .now else { return }
        nextCheck = .now + .milliseconds(500)
        while let (event, _, endpoint) = try monitor.next() { abandoned.note(event, at: endpoint) }
        try abandoned.reconnect(socket)
    }
}
