import PhiEvents

/// Answer to `incidents`.
package struct IncidentsAnswer: Codable, Hashable, Sendable {
    /// Maximum number of ended incidents.
    package static let pageLimit = 200

    /// The oldest first.
    package var open: [Incident]
    /// Those that ended last, in the order of their ends.
    package var closed: [Incident]
    /// The cursor for those that ended before; nil without any, and unless a page was requested.
    package var next: Int?
    /// Nil without any.
    package var dropped: [DroppedNode]?

    package init(open: [Incident], closed: [Incident]) { (self.open, self.closed) = (open, closed) }
}

/// A node that is down, and that the detector has removed, for example at the end of its retention. It counts as down until it is
/// heard again, or an operator forgets it.
package struct DroppedNode: Codable, Hashable, Sendable {
    package let group: String
    package let node: String
    package let labels: [String: String]
    /// When its trouble began.
    package let since: Timestamp
    /// Nil unless it is paused.
    package let pausedUntil: Timestamp?

    package init(_ identity: NodeIdentity, labels: [String: String], since: Timestamp, pausedUntil: Timestamp?) {
        group = identity.group
        node = identity.name
        self.labels = labels
        self.since = since
        self.pausedUntil = pausedUntil
    }

    private enum CodingKeys: String, CodingKey {
        case group, node, labels, since
        case pausedUntil = "paused_until"
    }
}

/// How the notifications of one receiver fare. It contains no secret.
public struct ReceiverStatus: Codable, Hashable, Sendable {
    /// Its `name` in the configuration, or one that is made of its kind.
    public var name: String
    /// Such as `webhook` or `alertmanager`.
    public var kind: String
    /// Number of messages that wait for it.
    public var pending = 0
    /// Number of requests that it accepted since the detector started.
    public var sent = 0
    /// Number of attempts that failed.
    public var failed = 0
    /// Number of ended incidents that it will not learn of, because too many waited.
    public var dropped = 0
    /// Why the last attempt failed; nil while it works.
    public var failure: String?
    /// Nil while it works.
    public var failingSince: Timestamp?
    /// When it last accepted a request; nil before the first.
    public var lastSent: Timestamp?
    /// The nodes of which it hears; nil for all.
    package var selection: NodeSelection?
    /// True if its messages have no link that works from another machine.
    package var lacksLink: Bool?

    package init(name: String, kind: String) { (self.name, self.kind) = (name, kind) }

    private enum CodingKeys: String, CodingKey {
        case name, kind, pending, sent, failed, dropped, failure, selection
        case failingSince = "failing_since"
        case lastSent = "last_sent"
        case lacksLink = "lacks_link"
    }
}
