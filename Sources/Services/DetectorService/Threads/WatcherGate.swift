import PhiAccrual
import PhiEvents
import PhiReceivingService
import PhiRoles
import PhiZeroMQ

/// Keeps subscribers to the topics of their keys.
struct WatcherGate {
    private let access: AccessControl
    /// Whether libzmq knows which subscriber sent the message that was received last.
    ///
    /// It queues messages and their senders apart, and queues no sender for a message that is no subscription. After one of these, it
    /// would apply one peer's subscription to another, until both queues are empty.
    private var knowsSender = true
    /// Whether a subscription was dropped for that reason. Subscribers repeat theirs only on a new connection.
    private var hasDropped = false
    private var revocations = 0
    private var nextReopening = Instant(nanoseconds: .min)

    /// Nil if the service uses no keys.
    init?(_ access: AccessControl) {
        guard access.key != nil else { return nil }
        self.access = access
    }

    /// Lets `apply` see every subscription, and decide about it if the library allows that.
    static func prepare(_ socket: borrowing Socket) throws(ZeroMQError) {
        try socket.set(RoleFolder.canFilter ? .xpublishManual : .xpublishVerbose, to: 1)
    }

    /// Applies what a subscriber sent. A subscription to more than its topics becomes one to its topics.
    mutating func apply(_ message: borrowing Message, to socket: borrowing Socket) throws(ZeroMQError) {
        let (bytes, sender) = (message.bytes, access.sender(of: message) ?? .local)
        guard let kind = bytes.first, kind <= 1 else {
            knowsSender = false
            return access.audit.refuse(
                .subscription, by: sender.name,
                "Refused a message of key \(sender.name) at the port for events: it is no subscription.")
        }
        let wanted = Array(bytes.dropFirst())
        let prefixes = sender.rights.visiblePrefixes(within: wanted)
        guard knowsSender || !RoleFolder.canFilter else { return hasDropped = true }
        for prefix in prefixes where RoleFolder.canFilter {
            if kind == 1 { try socket.subscribe(to: prefix) } else { try socket.unsubscribe(from: prefix) }
        }
        guard kind == 1, sender != .local, !wanted.starts(with: Beacon.topic.utf8) else { return }
        var topics: String { String(decoding: wanted.prefix(200), as: UTF8.self).escapingControls }
        if prefixes.isEmpty {
            access.audit.refuse(
                .subscription, by: sender.name,
                "Refused a subscription of key \(sender.name) to \"\(topics)\": the file 'watchers' does not list these topics for it."
            )
        } else {
            access.audit.recordRarely(.subscribed, by: sender.name, "Key \(sender.name) subscribed to \"\(topics)\".")
        }
    }

    /// The socket has no further message.
    mutating func noteEmptyQueue() { knowsSender = true }

    /// Closes all connections if a key has lost topics, since libzmq cannot close a single one; at most once in ten seconds.
    /// - Returns: Whether the socket is a new one.
    mutating func reopenIfDue(_ events: inout ListeningSocket, at now: Instant) -> Bool {
        let revoked = access.revokedWatchers
        guard revoked != revocations || hasDropped, now >= nextReopening, (try? events.reopen()) != nil else {
            return false
        }
        (revocations, hasDropped, nextReopening) = (revoked, false, now + .seconds(10))
        return true
    }
}
