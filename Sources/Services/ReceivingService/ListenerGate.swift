import PhiCListenerHooks
import PhiEventLoop
import PhiPlatform
import PhiRoles
import PhiZeroMQ
import Synchronization

/// Decides about the connections to ZeroMQ endpoints without keys, before libzmq reads from them. `listener_hooks.h` says how.
///
/// Every connection must begin as ZMTP 2 or later does, so an HTTP request has no effect. A gate guards its endpoints while it lives.
package final class ListenerGate: Sendable {
    /// Whether an accepted connection may stay. It is called on libzmq's thread.
    package typealias Rule = @Sendable (_ connection: Int32) -> Bool

    private struct Entry {
        weak var gate: ListenerGate?
    }
    /// The hooks belong to the process, so they find a gate by the name of its listener.
    private static let gates = Mutex<[SocketName: Entry]>([:])

    private let rule: Rule?
    private let strangers: StrangerDescriptors?
    /// The inode of each connection that the rule has admitted, by its descriptor. It may have been closed since.
    private let admitted = Mutex<[Int32: ino_t]>([:])

    /// - Parameters:
    ///   - rule: Nil admits every peer.
    ///   - strangers: Learns of each connection.
    package init(telling strangers: StrangerDescriptors? = nil, admitting rule: Rule? = nil) {
        self.rule = rule
        self.strangers = strangers
        phi_judge_connections { ListenerGate.judge(&$1.pointee, at: $0) }
    }

    /// Binds as `Socket.serve` does. The endpoint stays guarded if it is bound again. One with keys needs no gate.
    package func serve(
        _ socket: borrowing Socket, at endpoint: Endpoint, among all: [Endpoint]
    ) throws(ZeroMQError) -> Endpoint {
        // The first connection waits for the lock, and so finds the gate.
        try Self.gates.withLock { (gates) throws(ZeroMQError) in
            let bound = try socket.serve(at: endpoint, among: all)
            for name in endpoint.listenerNames(bound) {
                gates[name] = endpoint.security.hasKeys ? nil : Entry(gate: self)
            }
            return bound
        }
    }

    /// Ends the connections that the rules no longer admit, at all gates.
    static func applyRulesAgain() {
        for gate in gates.withLock({ $0.values.compactMap(\.gate) }) { gate.applyRuleAgain() }
    }

    private func applyRuleAgain() {
        guard let rule else { return }
        admitted.withLock { admitted in
            for (descriptor, inode) in admitted {
                // libzmq may close the descriptor meanwhile, and the copy still means the same connection.
                let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
                let connection = copy < 0 ? descriptor : copy
                if Self.inode(of: connection) == inode, !rule(connection) { shutdown(connection, Int32(SHUT_RDWR)) }
                if copy >= 0 { close(copy) }
            }
        }
    }

    private static func judge(_ connection: inout Int32, at listener: Int32) -> phi_admission {
        guard let name = SocketName(of: listener), let gate = gates.withLock({ $0[name]?.gate }) else {
            return PHI_CONNECTION_UNGUARDED
        }
        gate.strangers?.place(&connection)
        if gate.admits(connection) { return PHI_CONNECTION_ADMITTED }
        _ = send(connection, demandForKey, demandForKey.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
        return PHI_CONNECTION_REFUSED
    }

    private func admits(_ connection: Int32) -> Bool {
        guard let rule else { return true }
        return admitted.withLock { admitted in
            admitted[connection] = rule(connection) ? Self.inode(of: connection) : nil
            return admitted[connection] != nil
        }
    }

    /// The greeting of a port with keys (ZeroMQ RFC 23), from which a refused client learns that it needs a key.
    private static let demandForKey: [UInt8] = {
        let start: [UInt8] = [0xFF, 0, 0, 0, 0, 0, 0, 0, 1, 0x7F, 3, 0] + Array("CURVE".utf8)
        return start + [UInt8](repeating: 0, count: 64 - start.count)
    }()

    private static func inode(of descriptor: Int32) -> ino_t? {
        var status = stat()
        return fstat(descriptor, &status) == 0 ? status.st_ino : nil
    }

    /// A libzmq that does not call the hooks would admit every user, so a service does not rely on them without a trial.
    package static func proveRefusal(in context: Context) throws {
        let gate = ListenerGate { _ in false }
        let server = try Socket(.pull, in: context)
        let client = try Socket(.push, in: context)
        let monitor = try Monitor(of: server, events: [.accepted, .acceptFailed], in: context)
        try client.connect(to: gate.serve(server, at: "tcp://127.0.0.1:*", among: []))
        defer { withExtendedLifetime(gate) {} }
        guard try monitor.next(within: .seconds(30)) == .acceptFailed else {
            throw InvalidSecurity(
                "cannot prove that other users of this machine are refused: check that 127.0.0.1 can be reached, or give the detector a key with --key"
            )
        }
    }
}
