import PhiAccrual

/// What an incident is about. At most one incident is open for each subject.
struct Subject: Hashable, Comparable, Sendable {
    let kind: Incident.Kind
    /// Such as `db/db-1` or `rack=2`.
    let name: String
    /// The group that it is about; nil if it may have nodes of several.
    let group: String?
    let node: NodeIdentity?

    init(_ kind: Incident.Kind, _ name: String, group: String? = nil) {
        self.kind = kind
        self.name = name
        self.group = group
        node = nil
    }

    init(_ kind: Incident.Kind, node: NodeIdentity) {
        self.kind = kind
        name = node.description
        group = node.group
        self.node = node
    }

    init(of incident: Incident) {
        if let name = incident.node, let node = try? NodeIdentity(group: incident.group ?? "", name: name) {
            self.init(incident.kind, node: node)
        } else {
            self.init(incident.kind, incident.subject, group: incident.group)
        }
    }

    static func < (a: Subject, b: Subject) -> Bool {
        (a.name, a.kind.rawValue, a.group ?? "") < (b.name, b.kind.rawValue, b.group ?? "")
    }
}

/// What one kind of incident says about a subject at present. `IncidentBook` makes the life of an incident of it.
enum Finding {
    /// Why a subject whose incident is open needs a new one.
    enum Renewal {
        /// The cause has failed again while its incident was only waiting for the last nodes.
        case relapse
        /// Nodes have failed that had outlived the outage.
        case laterFailure
    }
    struct Trouble {
        var summary: String
        /// The instants that the summary names, apart from those of its members' runs.
        var times: [Timestamp] = []
        var began: Timestamp
        /// A name and a time on which all observers of the same events agree. The id of the incident is made of them.
        var origin: (name: String, at: Timestamp)
        var members: [IncidentState.Member] = []
        var labelsOfOthers: [[String: String]] = []
        var isSilenced = false
        /// The pauses of the members that have one.
        var pauses: [NodeKey: Incident.Pause] = [:]
        var severity = 0
        /// Whether most of its nodes flap.
        var hasFlappingNodes = false
        var wasRepaired = false
        /// When a member was last heard again.
        var lastReturn: Instant?
        var renewal: Renewal?
        /// Whether it has taken nodes from another incident. Subscribers must learn that before the other one ends.
        var hasTakenOver = false
        var hasSpread = false
    }
    struct End {
        var reason: Incident.EndReason
        var summary: String
        /// When the trouble was over, if that was earlier.
        var at: Instant?
        var wasRepaired = false
    }
    case trouble(Trouble)
    case end(End)
}

/// The present on both clocks. The monotonic one decides, and the wall clock is only shown.
struct Moment {
    var now: Instant
    var time: Timestamp

    func time(of earlier: Instant) -> Timestamp {
        Timestamp(unixNanoseconds: time.unixNanoseconds.subtractingSaturated((now - earlier).nanoseconds))
    }

    func instant(of other: Timestamp) -> Instant {
        now + .nanoseconds(other.unixNanoseconds.subtractingSaturated(time.unixNanoseconds))
    }

    /// For people: the time that has passed.
    func elapsed(since earlier: Timestamp) -> String {
        max(0, time.unixNanoseconds.subtractingSaturated(earlier.unixNanoseconds)).seconds.spokenDuration
    }
}
