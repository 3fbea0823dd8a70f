import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiRoles
import PhiZeroMQ

/// The ZAP handler of a context (ZeroMQ RFC 27): the thread that tells libzmq which keys may connect to which port.
///
/// Make it before any endpoint is bound, and keep it as long as the sockets.
package final class Authenticator: Sendable {
    private let thread: ServiceThread

    /// Starts, and proves that strangers and other users are refused. Nil if the service uses no keys.
    /// - Throws: `InvalidSecurity` if a proof fails.
    package init?(for access: AccessControl, in context: Context) throws {
        if access.settings.mayCheckLocalUsers { try ListenerGate.proveRefusal(in: context) }
        guard let key = access.key else { return nil }
        let (stopping, stranger) = (try WakeUp(), try CurveSecretKey())
        let socket = try Socket(.reply, in: context)
        try socket.bind(to: "inproc://zeromq.zap.01")
        thread = try ServiceThread(name: "phi-zap", owning: socket, until: stopping) { socket in
            var loop = EventLoop(until: stopping)
            loop.add(socket)
            while !loop.isStopped {
                if let request = try socket.receiveMultipart() {
                    try socket.send(Self.reply(to: request, under: access, unreported: stranger.publicKey))
                }
                try loop.wait(until: nil)
            }
        }
        try Self.proveRefusal(of: stranger, by: key, in: context)
    }

    /// - Parameter request: Version, ID, domain, address, routing ID, mechanism, and key.
    private static func reply(to request: [[UInt8]], under access: AccessControl, unreported: CurvePublicKey)
        -> [[UInt8]]
    {
        func reply(_ status: String, user: String = "") -> [[UInt8]] {
            request.prefix(2) + [Array(status.utf8), [], Array(user.utf8), []]
        }
        // Not 400: after that a client never tries again, even when its key has been added.
        let refusal = reply("300")
        let texts = request.map { String(decoding: $0, as: UTF8.self) }
        guard texts.count == 7, texts[5] == "CURVE", let port = ServicePort(rawValue: texts[2]) else { return refusal }
        let (rules, key, address) = (access.rules, request[6], InternetAddress(texts[3]))
        let number = rules.number(of: key)
        if let number, rules[number]?.rights.mayConnect(to: port) == true {
            if port == .heartbeats {
                access.problems.noteHandshake(of: fingerprint(of: key), from: address?.description ?? "localhost")
            }
            return reply("200", user: "\(Peer(key: number, address: address).userNumber)")
        }
        guard key != unreported.bytes else { return refusal }
        let (name, source) = (rules[number]?.name ?? fingerprint(of: key), address?.description ?? "localhost")
        let isRevoked = rules.revoked.contains(fingerprint(of: key))
        let reason = rules[number]?.lapse ?? (isRevoked ? "it was revoked" : "no role file admits it there")
        access.audit.refuse(
            .handshake, by: name, at: source,
            "Refused key \(name) from \(source) at the port for \(port.rawValue): \(reason).")
        guard port == .heartbeats else { return refusal }
        // All programs on this machine share its address, so that says nothing about a sender.
        let node = access.senders.book.withLock {
            $0.node(behind: fingerprint(of: key), at: source, isAddressShared: address?.isLoopback != false)
        }
        if node != nil || number != nil && !isRevoked {
            access.problems.noteRefusal(
                of: .key(fingerprint(of: key), at: source),
                behind: node,
                at: MonotonicClock.now,
                "a sender at \(source)\(node.map { ", the address of \($0)," } ?? "") is refused: it has the key \(name), and \(reason)"
            )
        } else if access.senders.book.withLock({ $0.hasNodes(at: source) }) {
            access.problems.noteRefusedNeighbour(
                at: source, "it has the key \(name), and \(reason)", now: MonotonicClock.now)
        }
        return refusal
    }

    /// libzmq admits every key if it does not ask the handler, so the service does not rely on it without a trial.
    static func proveRefusal(of stranger: CurveSecretKey, by key: CurveSecretKey, in context: Context) throws {
        let server = try Socket(.pull, in: context)
        let client = try Socket(.push, in: context)
        let monitor = try Monitor(
            of: server, events: [.handshakeSucceeded, .handshakeFailedAuthentication], in: context)
        try server.bind(to: Endpoint("tcp://127.0.0.1:*", security: .server(key, domain: ServicePort.control.rawValue)))
        try client.connect(to: server.lastEndpoint().with(.keys(stranger, server: key.publicKey)))
        guard try monitor.next(within: .seconds(30)) == .handshakeFailedAuthentication else {
            throw InvalidSecurity(
                "cannot prove that unknown keys are refused: check that 127.0.0.1 can be reached, and that libzmq is 4.3 or later"
            )
        }
    }
}

/// Who is behind a connection. libzmq attaches it to every message as `User-Id`.
///
/// Read it from each message. The descriptor of a connection may belong to another peer while its last messages still wait.
package struct Peer: Hashable, Sendable {
    let userNumber: UInt64
    /// The number of its key in `AccessRules`.
    package var key: Int { Int(userNumber >> Self.addressBits) }
    /// A hash of its address, with a secret seed.
    var address: Int { Int(userNumber & (1 << Self.addressBits - 1)) }
    static var addressBits: Int { 24 }

    init(key: Int, address: InternetAddress?) {
        userNumber = UInt64(key << Self.addressBits | address.hashValue & (1 << Self.addressBits - 1))
    }

    /// Nil for a message from this process.
    package init?(of message: borrowing Message) {
        guard let number = message.userNumber else { return nil }
        userNumber = number
    }
}
