import PhiAccrual
import PhiAlertTiming
import PhiEvents
import PhiIncidents

/// What availability needs of a published event. Times are Unix nanoseconds.
package struct AvailabilityEvent: Hashable, Sendable {
    struct Transition: Hashable, Sendable {
        var node: NodeIdentity
        var level: String
        var from, to: Verdict
        /// Sequence of the transition before it.
        var previous: UInt64
        /// When the node started, in Unix seconds of its own clock.
        var incarnation: UInt32
        var isJob = false
        /// Whether the detector removes a suspected node, and no operator asked for that. The node is still down.
        var dropsNode = false
        /// For how long a hold delayed this suspicion.
        var held: Int64 = 0
        var suspicion: SuspicionChange?
    }
    /// Why the detector cannot judge, until a further event ends that.
    enum Blindness: Hashable, Sendable {
        case stopped, overloaded
        /// Nil: of all groups.
        case hold(GroupName?)
    }
    enum Content: Hashable, Sendable {
        case transition(Transition)
        /// - held: For how long a hold had spared the node its suspicion.
        case restarted(NodeIdentity, oldIncarnation: UInt32, held: Int64 = 0)
        /// An operator has forgotten a node that the detector had dropped.
        case forgotten(NodeIdentity)
        case evidence(SuspicionChange, against: NodeIdentity)
        case paused(NodeIdentity, for: Int64)
        case resumed(NodeIdentity)
        /// The detector started, so long after the last sign of life of its earlier run.
        case started(away: Int64?)
        /// The detector has not run for this long.
        case absent(for: Int64)
        case blind(Blindness)
        case sighted(Blindness)
        case clockSet(by: Int64)
        /// The JSON of the notice.
        case incidentClosed([UInt8])
        case other
    }

    package let epoch: UInt64
    package let sequence: UInt64
    let at: Int64
    let content: Content
    /// Those of its node; nil if they were not read.
    var labels: [String: String]?

    /// - Parameter json: Of the same event.
    package init(_ message: EventMessage, json: [UInt8]) {
        let place = message.place
        (epoch, sequence, at) = (place.epoch, place.sequence, place.at.unixNanoseconds)
        switch message {
        case .transition(let transition): content = Content(transition)
        case .notice(let notice): content = Content(notice, json: json)
        }
        labels = message.labels
    }

    /// Reads an event of the state store. A month may have a million, so routine ones are not parsed in full.
    ///
    /// - Returns: Nil if it is no event.
    package init?(json: [UInt8], topic: FeedTopic, at: Int64) {
        let fields = EventFields(json: json)
        guard let epoch = fields.number(first: "epoch"), let sequence = fields.number(last: "sequence") else {
            return nil
        }
        (self.epoch, self.sequence, self.at) = (epoch, sequence, at)
        let (level, group, name) = topic.names
        let node = NodeIdentity(group, name)
        if let level, let node {
            guard let transition = Transition(fields, of: node, at: level) else { return nil }
            let needsDetails =
                transition.to == .forgotten || transition.to == .suspected || transition.from == .suspected
            let message = needsDetails ? Self.message(json) : nil
            content = if case .transition(let whole)? = message { Content(whole) } else { .transition(transition) }
            labels = transition.to == .forgotten ? message?.labels : nil
            return
        }
        switch (NoticeMeaning(code: fields.text(first: "code") ?? ""), node) {
        case (.restarted, let node?) where fields.initial(first: "held_seconds") == nil:
            content = .restarted(node, oldIncarnation: UInt32(clamping: fields.number(last: "old_incarnation") ?? 0))
        case (.incident(.closed), _): content = .incidentClosed(json)
        case (.incident, _), (.other, _): content = .other
        default:
            content = if case .notice(let notice)? = Self.message(json) { Content(notice, json: json) } else { .other }
        }
    }

    private static func message(_ json: [UInt8]) -> EventMessage? {
        try? EventMessage(json: json)
    }
}

extension AvailabilityEvent.Content {
    fileprivate init(_ message: TransitionMessage) {
        guard let node = NodeIdentity(message.group, message.node) else {
            self = .other
            return
        }
        self = .transition(
            AvailabilityEvent.Transition(
                node: node, level: message.level, from: message.from, to: message.to, previous: message.place.previous,
                incarnation: message.incarnation, isJob: message.isJob,
                dropsNode: message.from == .suspected && message.to == .forgotten && message.cause != nil,
                held: Duration(bounding: message.hold?.heldSeconds).nanoseconds, suspicion: SuspicionChange(message)))
    }

    fileprivate init(_ notice: NoticeMessage, json: [UInt8]) {
        func time(_ seconds: Double) -> Int64 { Int64(saturating: (seconds * 1e9).rounded()) }
        let hold = AvailabilityEvent.Blindness.hold(notice.group.map(GroupName.init))
        self =
            switch (notice.meaning, NodeIdentity(notice.group, notice.node)) {
            case (.restarted(let restart), let node?):
                .restarted(node, oldIncarnation: restart.oldIncarnation ?? 0, held: time(restart.heldSeconds ?? 0))
            case (.forgotten, let node?): .forgotten(node)
            case (.paused(let seconds), let node?): .paused(node, for: seconds.map(time) ?? .max)
            case (.resumed, let node?): .resumed(node)
            case (.connectionClosed, let node?), (.failureReported, let node?):
                SuspicionChange(evidenceIn: notice.meaning).map { .evidence($0, against: node) } ?? .other
            case (.detectorStarted(let seconds), _): .started(away: seconds.map(time))
            case (.detectorStopped, _): .blind(.stopped)
            // The sum of a minute's further pauses does not say when they were.
            case (.detectorPaused(let seconds, count: nil), _), (.machineSuspended(let seconds), _):
                .absent(for: time(seconds))
            case (.overloaded, _): .blind(.overloaded)
            case (.caughtUp, _): .sighted(.overloaded)
            case (.hold(.begins), _): .blind(hold)
            case (.hold(.released), _), (.hold(.expired), _): .sighted(hold)
            case (.clockStepped(let seconds), _): .clockSet(by: time(seconds))
            case (.incident(.closed), _): .incidentClosed(json)
            default: .other
            }
    }
}

extension AvailabilityEvent.Transition {
    fileprivate init?(_ fields: EventFields, of node: NodeIdentity, at level: String) {
        guard let from = fields.text(first: "from").flatMap(Verdict.init(rawValue:)),
            let to = fields.text(last: "to").flatMap(Verdict.init(rawValue:))
        else { return nil }
        self.init(
            node: node, level: level, from: from, to: to, previous: fields.number(last: "prev") ?? 0,
            incarnation: UInt32(clamping: fields.number(first: "incarnation") ?? 0),
            isJob: fields.initial(first: "job") == UInt8(ascii: "t")
                || fields.text(last: "origin") == Origin.Source.job.rawValue)
    }
}

extension NodeIdentity {
    fileprivate init?(_ group: String?, _ name: String?) {
        guard let group, let name else { return nil }
        try? self.init(group: group, name: name)
    }
}

/// The name of a group, compared byte by byte, as topics are.
struct GroupName: Hashable, Sendable {
    let text: String

    init(_ text: String) { self.text = text }

    static func == (a: GroupName, b: GroupName) -> Bool { a.text.utf8.elementsEqual(b.text.utf8) }
}
