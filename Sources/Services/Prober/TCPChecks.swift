import PhiAccrual
import PhiPlatform
import PhiProbes

/// TCP probes on their way.
struct TCPChecks {
    private struct Connection {
        let ticket: ProbeTicket
        let descriptor: Int32
        let check: TCPCheck
        var isEstablished = false
        var received: [UInt8] = []

        /// Nil if nothing has arrived.
        var unexpectedAnswer: String? {
            guard !received.isEmpty else { return nil }
            let lines = String(decoding: received.prefix(60), as: UTF8.self).split(whereSeparator: \.isNewline)
            return "unexpected answer \"\(lines.joined(separator: " ").escapingControls)\""
        }
    }
    private var connections: [Int32: Connection] = [:]
    private var descriptors: [ProbeTicket: Int32] = [:]
    private let files: ReadinessSet
    /// Bytes of an answer that are searched for what is expected.
    private static let maxAnswer = 4096

    init(watching files: ReadinessSet) { self.files = files }

    /// - Returns: How the probe ended, if it did at once.
    mutating func begin(_ check: TCPCheck, _ ticket: ProbeTicket, at address: InternetAddress) -> ProbeOutcome? {
        let (descriptor, code) = address.beginConnecting(to: check.port)
        if [EMFILE, ENFILE, ENOBUFS, ENOMEM, EADDRNOTAVAIL].contains(code) { return .unknown(Self.reason(code)) }
        guard descriptor >= 0 else { return .unreachable(Self.reason(code), isRefusal: code == ECONNREFUSED) }
        connections[descriptor] = Connection(ticket: ticket, descriptor: descriptor, check: check)
        descriptors[ticket] = descriptor
        files.watch(descriptor, for: .write, as: ReadyFile.tcp(descriptor: descriptor).token)
        return nil
    }

    /// A connection is ready.
    /// - Returns: How its probe ended, if it did.
    mutating func proceed(_ descriptor: Int32) -> (ProbeTicket, ProbeOutcome)? {
        guard var connection = connections[descriptor] else { return nil }
        guard let outcome = proceed(&connection) else {
            connections[descriptor] = connection
            return nil
        }
        end(connection.ticket)
        return (connection.ticket, outcome)
    }

    /// What a server has said instead of the expected text, while its probe still waits for that text.
    func unexpectedAnswer(at descriptor: Int32) -> (ProbeTicket, String)? {
        guard let connection = connections[descriptor], let answer = connection.unexpectedAnswer else { return nil }
        return (connection.ticket, answer)
    }

    /// Closes the connection of a probe.
    mutating func end(_ ticket: ProbeTicket) {
        guard let descriptor = descriptors.removeValue(forKey: ticket) else { return }
        connections[descriptor] = nil
        files.ignore(descriptor)
        close(descriptor)
    }

    private func proceed(_ connection: inout Connection) -> ProbeOutcome? {
        guard connection.isEstablished else {
            let code = connectionError(of: connection.descriptor)
            guard code == 0 else { return .unreachable(Self.reason(code), isRefusal: code == ECONNREFUSED) }
            guard !connection.check.expect.isEmpty else { return .success() }
            // A new connection has room for so few bytes.
            let text = Array(connection.check.send.utf8)
            guard text.isEmpty || text.withUnsafeBytes({ writeBytes($0, to: connection.descriptor) }) == text.count
            else { return .failure("cannot send to it") }
            connection.isEstablished = true
            files.watch(connection.descriptor, for: .read, as: ReadyFile.tcp(descriptor: connection.descriptor).token)
            return nil
        }
        var bytes = [UInt8](repeating: 0, count: Self.maxAnswer)
        let count = read(connection.descriptor, &bytes, bytes.count)
        if count < 0, errno == EAGAIN || errno == EINTR { return nil }
        connection.received += bytes.prefix(max(0, count))
        if !connection.received.ranges(of: Array(connection.check.expect.utf8)).isEmpty { return .success() }
        guard count <= 0 || connection.received.count >= Self.maxAnswer else { return nil }
        return .failure(connection.unexpectedAnswer ?? "closed without an answer")
    }

    private static func reason(_ code: Int32) -> String { String(cString: strerror(code)).lowercased() }
}
