import PhiEvents

/// The request `members`. A client sends the position of the last answer back, and the detector decides what it needs next.
package struct MembersQuery: Hashable, Sendable {
    /// Nil for the first level.
    package var level: String?
    /// Nil for all groups.
    package var group: String?
    /// Nil in the first request.
    package var epoch: UInt64?
    /// The client has all events up to this sequence.
    package var since: UInt64 = 0
    /// How far the client has read the state; nil if it has all of it.
    package var cursor: Int?
    package var limit = ControlRequest.pageLimit

    package init(level: String? = nil, group: String? = nil) {
        self.level = level
        self.group = group
    }
}

/// The answer to `members`: the events that begin, change, or end the lives of nodes, in the order in which to apply them.
package struct MembersPage: Sendable {
    /// All fields but `events`.
    package struct Header: Codable, Hashable, Sendable {
        package var epoch: UInt64 = 0
        package var through: UInt64 = 0
        /// Nil once the state is complete.
        package var cursor: Int?
        package var more = false
        /// Whether the detector cannot continue at the client's position, so that the whole state begins with this page.
        package var isReset = false
        /// For how long this run of the detector has been able to hear nodes.
        package var listeningSeconds = 0.0
        /// Nil outside a cluster.
        package var scope: VerdictScope?
        /// Why a node that died might not be reported at present.
        package var stale: String?

        package init() {}

        /// The whole answer.
        /// - Parameter events: The JSON of each.
        package func json(withEvents events: some Sequence<[UInt8]>) -> [UInt8] {
            var line = JSONLine()
            line.add("cursor", ifPresent: cursor)
            line.add("epoch", ifPresent: epoch)
            line.add("listening_seconds", ifPresent: listeningSeconds)
            line.add("more", ifPresent: more)
            line.add("reset", ifPresent: isReset)
            line.add("scope", ifPresent: scope)
            line.add("stale", ifPresent: stale)
            line.add("through", ifPresent: through)
            line.begin("events")
            line.add(encoded: events)
            return line.end()
        }

        private enum CodingKeys: String, CodingKey {
            case epoch, through, cursor, more, scope, stale
            case isReset = "reset"
            case listeningSeconds = "listening_seconds"
        }
    }
    package var header: Header
    package var events: [EventMessage]

    package init(_ header: Header, events: [EventMessage]) {
        self.header = header
        self.events = events
    }

    /// Leaves out the events that this version cannot read.
    package init(_ header: Header, eventsOf reply: EventsReply?) {
        self.init(header, events: reply?.events.compactMap { try? EventMessage(json: $0.json) } ?? [])
    }
}

extension MembersQuery {
    init(_ frame: ControlFrame, limit: Int) {
        self.init(level: frame.level, group: frame.group)
        epoch = frame.epoch
        since = frame.since ?? 0
        cursor = frame.cursor
        self.limit = limit
    }
}

extension ControlFrame {
    init(id: Int64, _ query: MembersQuery) {
        self.init(id: id, action: Action.members.rawValue)
        level = query.level
        group = query.group
        epoch = query.epoch
        since = query.since
        cursor = query.cursor
        limit = query.limit
    }
}
