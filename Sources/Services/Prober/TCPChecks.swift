import PhiAccrual
import PhiPlatform
import PhiProbes

/// TCP probes on their way: at most one for each target.
struct TCPChecks {
    private struct Connection {
        let ticket: ProbeTicket
        let descriptor: Int32
        let check: TCPCheck
        var isEstablished = false
        var received: [UInt8] = []
    }
    private var connections: [Int: Connection] = [:]
    private let files: ReadinessSet
    /// Bytes of an answer that are searched for what is expected.
    private static let maxAnswer = 4096

    init(watching files: ReadinessSet) { self.files = files }

    /// - Returns: How the probe ended, if it did at once.
    mutating func begin(_ check: TCPCheck, _ ticket: ProbeTicket, at address: InternetAddress) -> ProbeOutcome? {
        let (descriptor, code) = address.beginConnecting(to: check.port)
        if [EMFILE, ENFILE, ENOBUFS, ENOMEM, EADDRNOTAVAIL].contains(code) { return .unknown(Self.reason(code)) }
        guard descriptor >= 0 else { return .unreachable(Self.reason(code), isRefusal: code == ECONNREFUSED) }
        connections[ticket.target] = Connection(ticket: ticket, descriptor: descriptor, check: check)
        files.watch(descriptor, for: .write, as: ReadyFile.tcp(target: ticket.target).token)
        return nil
    }

    /// The connection of a target is ready.
    /// - Returns: How its probe ended, if it did.
    mutating func proceed(_ target: Int) -> (ProbeTicket, ProbeOutcome)? {
        guard var connection = connections[target] else { return nil }
        guard let outcome = proceed(&connection, target) else {
            connections[target] = connection
            return nil
        }
        end(target)
        return (connection.ticket, outcome)
    }

    /// Closes the connection of a target.
    mutating func end(_ target: Int) {
        guard let connection = connections.removeValue(forKey: target) else { return }
        files.ignore(connection.descriptor)
        close(connection.descriptor)
    }

    private func proceed(_ connection: inout Connection, _ target: Int) -> ProbeOutcome? {
        guard connection.isEstablished else {
            let code = connectionError(of: connection.descriptor)
            guard code == 0 else { return .unreachable(Self.reason(code), isRefusal: code == ECONNREFUSED) }
            guard !connection.check.expect.isEmpty else { return .success() }
            // A new connection has room for so few bytes.
            let text = Array(connection.check.send.utf8)
            guard text.isEmpty || text.withUnsafeBytes({ writeBytes($0, to: connection.descriptor) }) == text.count
            else { return .failure("cannot send to it") }
            connection.isEstablished = true
            files.watch(connection.descriptor, for: .read, as: ReadyFile.tcp(target: target).token)
            return nil
        }
        var bytes = [UInt8](repeating: 0, count: Self.maxAnswer)
        let count = read(connection.descriptor, &bytes, bytes.count)
        if count < 0, errno == EAGAIN || errno == EINTR { return nil }
        connection.received += bytes.prefix(max(0, count))
        if !connection.received.ranges(of: Array(connection.check.expect.utf8)).isEmpty { return .success() }
        guard count <= 0 || connection.received.count >= Self.maxAnswer else { return nil }
        let start = String(decoding: connection.received.prefix(60), as: UTF8.self).escapingControls
        return .failure(start.isEmpty ? "closed without an answer" : "unexpected answer \"\(start)\"")
    }

    private static func reason(_ code: Int32) -> String { String(cString: strerror(code)).lowercased() }
}
