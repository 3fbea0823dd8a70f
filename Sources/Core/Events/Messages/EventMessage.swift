import PhiAccrual

/// One event as its subscribers receive it: the JSON object in the last frame of a feed message.
///
/// Keys are an interface: new ones may be added, none is removed.
public enum EventMessage: Hashable, Sendable {
    /// The verdict on a node changed.
    case transition(TransitionMessage)
    /// Something else happened, such as a hold or a change of policy.
    case notice(NoticeMessage)

    /// `incident` is only for filters: it selects some of the notices.
    package enum Kind: String, Hashable, Sendable, CaseIterable { case transition, notice, hold, tune, incident }
    package var kind: Kind {
        switch self {
        case .transition: .transition
        case .notice(let notice): Kind(rawValue: notice.kind.rawValue) ?? .notice
        }
    }
    /// The labels of the node concerned.
    public var labels: [String: String] {
        get {
            switch self {
            case .transition(let message): message.labels
            case .notice(let message): message.labels
            }
        }
        set {
            switch self {
            case .transition(var message):
                message.labels = newValue
                self = .transition(message)
            case .notice(var message):
                message.labels = newValue
                self = .notice(message)
            }
        }
    }

    /// - Parameters:
    ///   - levels: Levels of the detector that emitted the event.
    ///   - publishedLate: How long the event waited after the detector had decided it.
    ///   - place: Returns the position of an event with this topic, at this instant of the detector.
    package init(
        _ event: Event, levels: [Level], publishedLate: Duration = .zero,
        at place: (FeedTopic, Instant) -> EventPosition
    ) {
        switch event {
        case .transition(let transition):
            let level = levels[transition.level]
            let topic = FeedTopic(level: level.name, group: transition.node.group, node: transition.node.name)
            self = .transition(
                TransitionMessage(
                    transition, level: level.name, publishedLate: publishedLate, at: place(topic, transition.at)))
        case .notice(let notice):
            let topic = FeedTopic(
                level: nil, group: notice.node?.group, node: notice.code.concernsGroup ? nil : notice.node?.name)
            self = .notice(NoticeMessage(notice, levels: levels, at: place(topic, notice.at)))
        case .hold(let hold):
            let topic = FeedTopic(level: nil, group: hold.group, node: nil)
            self = .notice(NoticeMessage(hold, at: place(topic, hold.at)))
        case .carrier(let change):
            let topic = FeedTopic(level: nil, group: nil, node: nil)
            self = .notice(NoticeMessage(change, at: place(topic, change.at)))
        }
    }

    /// - Parameter place: Returns the position of an event with this topic.
    package init(_ notice: ServiceNotice, at place: (FeedTopic) -> EventPosition) {
        let topic =
            switch notice.scope {
            case .everyone: FeedTopic(level: nil, group: nil, node: nil)
            case .group(let name): FeedTopic(level: nil, group: name, node: nil)
            case .node(let identity): FeedTopic(level: nil, group: identity.group, node: identity.name)
            }
        self = .notice(NoticeMessage(notice, at: place(topic)))
    }

    package var topic: FeedTopic {
        switch self {
        case .transition(let message): message.topic
        case .notice(let message): message.topic
        }
    }

    package var place: EventPosition {
        get {
            switch self {
            case .transition(let message): message.place
            case .notice(let message): message.place
            }
        }
        set {
            switch self {
            case .transition(var message):
                message.place = newValue
                self = .transition(message)
            case .notice(var message):
                message.place = newValue
                self = .notice(message)
            }
        }
    }
}

/// The position of an event in the feed.
public struct EventPosition: Hashable, Sendable {
    /// Unix milliseconds at which the event log was created. Another epoch is another log.
    public var epoch: UInt64
    /// Number of the event in its log: from 1, without gaps.
    public var sequence: UInt64
    /// Sequence of the previous event on the same topic; 0 for the first.
    public var previous: UInt64
    /// When it happened.
    public var at: Timestamp

    static let unknown = EventPosition(epoch: 0, sequence: 0, previous: 0, at: Timestamp(unixNanoseconds: 0))

    package init(epoch: UInt64, sequence: UInt64, previous: UInt64, at: Timestamp) {
        (self.epoch, self.sequence, self.previous, self.at) = (epoch, sequence, previous, at)
    }
}

/// A change of verdict for one node at one level.
///
/// A field is a property here, with any initial value, and a line in `visit`, which lists all fields for writing and
/// reading.
public struct TransitionMessage: Hashable, Sendable {
    static let kind = "transition"

    /// When the level suspects the node.
    public struct Threshold: Hashable, Sendable {
        /// In the user's notation: `phi=8`.
        public var policy = ""
        /// The φ that the policy states; nil for other policies.
        public var phi: Double?
        /// The node's present threshold under any policy: the φ that a silence reaches after `seconds`. Nil without a timeout or
        /// without φ, and in events from before version 0.5.
        public var effectivePhi: Double?
        /// The timeout: seconds of silence after which the node is suspected. Nil while no interval is known.
        public var seconds: Double?
        /// Where the policy was set, and its scope if it is not global: `default`, `option`, `tune, group edge`.
        public var origin = ""
    }
    /// The hold that delayed a suspicion.
    public struct Hold: Hashable, Sendable {
        /// When the hold began.
        public var began = Timestamp(unixNanoseconds: 0)
        /// A reason of `HeldSilence`, such as `group-silent`.
        public var reason = ""
        /// For how many seconds it delayed the suspicion.
        public var heldSeconds = 0.0
    }
    /// Heartbeats that arrived in the silence and were discarded.
    public struct Discarded: Codable, Hashable, Sendable {
        /// Number of heartbeats.
        public var count: UInt32 = 0
        /// Why the last of them was: the name of a `HeartbeatOutcome`, such as `stale-incarnation`.
        public var reason = ""
    }
    /// What other agents of `phi gossip` said of the silence. None of them had a newer heartbeat.
    public struct Peers: Hashable, Sendable {
        /// Number of agents that answered, at most 16.
        public var answered = 0
        /// How many of them received the last heartbeat later than this agent.
        public var later = 0
        /// How many of them had received nothing for the timeout of the first level when they answered.
        public var agreed = 0
        /// How many had to agree (`--confirm`).
        public var required = 0
        /// For how many seconds the first level's suspicion waited for them.
        public var delaySeconds = 0.0
    }
    /// Where the event stands in the log.
    public var place = EventPosition.unknown
    /// The node’s group.
    public var group = ""
    /// The node’s name within its group.
    public var node = ""
    /// What the node announced about itself. Empty in events of version 0.1.
    public var labels: [String: String] = [:]
    /// The number of the node’s start, as the node says it.
    public var incarnation: UInt32 = 0
    /// Which of the node's lives this is: it never decreases, and each accepted restart adds 1. Nil in events of version 0.1.
    public var life: UInt32?
    /// The name of the level whose verdict changed.
    public var level = ""
    /// The verdict before.
    public var from = Verdict.new
    /// The verdict from now on.
    public var to = Verdict.new
    /// How suspicious the silence was: φ, at least 0, without unit. Nil while too little is known.
    public var phi: Double?
    /// Seconds since the heartbeat before.
    public var silenceSeconds = 0.0
    /// Seconds after which a heartbeat was expected; nil while unknown.
    public var expectedSeconds: Double?
    /// When the level suspects the node.
    public var threshold = Threshold()
    /// The budget of mistakes in force, such as `1/1000hb`: that of a young node, or the stated one. Nil for policies
    /// without a budget.
    public var budgetInForce: String?
    /// Why the verdict changed: a cause of `Evidence`, such as `connection-closed`; nil where that is plain from the
    /// verdicts.
    public var cause: String?
    /// Why the last probe of a suspected node failed, such as `status 503`; nil if no prober said so.
    public var failure: String? {
        get { reports.failure }
        set { reports.failure = newValue }
    }
    /// What the prober of a suspected node checks, such as a URL; nil unless the node is probed.
    public var target: String? {
        get { reports.target }
        set { reports.target = newValue }
    }
    /// The relay or prober through which a suspected node was heard, if that has fallen silent too, such as
    /// `relay or prober at 10.0.0.5`.
    public var carrier: String? {
        get { reports.carrier }
        set { reports.carrier = newValue }
    }
    /// The address from which the node was last heard, or the host that its prober checks. Nil for a job, for a node behind a relay,
    /// for a loopback address that is not a proxy's, and in events before version 0.9.
    public var address: String? { reports.address }
    /// Whether `address` is that of a proxy, which has forwarded the node's calls of `/heartbeat`.
    public var isForwarded: Bool { reports.isForwarded == true }
    /// Whether the node is a job: it sends a ping for each run.
    package var isJob: Bool { reports.isJob ?? (threshold.origin == Origin.Source.job.rawValue) }
    /// Number of heartbeats of this incarnation that never arrived, according to their sequence numbers.
    public var missing: Int64 = 0
    /// By how many seconds the node sent its last heartbeat late; nil if unknown.
    public var senderLateSeconds: Double? {
        get { delays.sender }
        set { delays.sender = newValue }
    }
    /// How many seconds after `at` the detector made the decision.
    public var ownLateSeconds: Double {
        get { delays.own }
        set { delays.own = newValue }
    }
    /// How long the event waited after the detector had decided it; nil in events of version 0.1.
    public var publishedLateSeconds: Double? {
        get { delays.published }
        set { delays.published = newValue }
    }
    /// Number of gaps between heartbeats from which the timeout was estimated.
    public var samples = 0
    /// Seconds since the node's connection closed; nil if it is not known to be closed.
    public var disconnectedSeconds: Double?
    /// How long the node still has to connect again, if its timeout has ended before the grace of a closed connection that counts.
    /// After a stop, it is the time within which the node, or another one of its group, should be there again.
    package var graceSeconds: Double? { reports.graceSeconds }
    /// The hold that delayed the suspicion; nil without one.
    public var hold: Hold?
    /// Heartbeats that arrived in the silence and were discarded; nil without any.
    public var discarded: Discarded?
    /// What other agents said of the silence; nil if none was asked.
    public var peers: Peers?
    /// In a cluster on etcd: `cluster` in its feed, and `local` in that of a detector that cannot use etcd. Otherwise nil.
    public var scope: VerdictScope?
    /// The reasons in sentences, for people.
    public var explanation = ""

    var reports = Reports()
    /// What the node, its prober, or its connection has shown.
    struct Reports: Hashable, Sendable {
        var failure: String?
        var target: String?
        var carrier: String?
        var address: String?
        /// True or nil.
        var isForwarded: Bool?
        /// Nil for other nodes, and in events before version 0.4.
        var isJob: Bool?
        var run: Run?
        var graceSeconds: Double?
    }

    var delays = Delays()
    /// Who was late, in seconds.
    struct Delays: Hashable, Sendable {
        var sender: Double?
        var own = 0.0
        var published: Double?
    }

    package var topic: FeedTopic { FeedTopic(level: level, group: group, node: node) }
}

extension TransitionMessage {
    /// A transition without evidence.
    package init(about node: NodeIdentity, level: String) {
        (group, self.node, self.level) = (node.group, node.name, level)
    }

    /// Adds why the last probe of the node failed.
    package mutating func quote(failure: String) {
        self.failure = failure
        explanation += " " + Explanation.of(failure: failure)
    }

    package init(_ transition: Transition, level: String, publishedLate: Duration = .zero, at place: EventPosition) {
        let evidence = transition.evidence
        self.place = place
        group = transition.node.group
        node = transition.node.name
        incarnation = transition.incarnation
        life = transition.life
        reports.isJob = transition.run == nil ? nil : true
        reports.run = transition.run.map(Run.init)
        self.level = level
        from = transition.from
        to = transition.to
        phi = evidence.phi
        silenceSeconds = evidence.silence.seconds
        expectedSeconds = evidence.expected?.seconds
        threshold = Threshold(
            policy: transition.effectivePolicy.policy.description, phi: transition.effectivePolicy.policy.phi,
            effectivePhi: evidence.thresholdPhi, seconds: evidence.timeout?.seconds,
            origin: transition.effectivePolicy.origin.description)
        budgetInForce = transition.effectivePolicy.policy.budgetInForce(evidence.provisionalBudget)
        cause = evidence.cause?.rawValue
        carrier = evidence.carrier?.description
        missing = evidence.missing
        senderLateSeconds = evidence.senderLate?.seconds
        ownLateSeconds = evidence.ownLate.seconds
        publishedLateSeconds = publishedLate.nanoseconds.seconds
        samples = evidence.samples
        disconnectedSeconds = evidence.disconnected?.seconds
        reports.graceSeconds = evidence.graceLeft?.seconds
        hold = evidence.hold.map { held in
            let earlier = (transition.at - held.began).nanoseconds
            return Hold(
                began: Timestamp(unixNanoseconds: place.at.unixNanoseconds.subtractingSaturated(earlier)),
                reason: held.reason.rawValue, heldSeconds: held.held.seconds)
        }
        discarded = evidence.discarded.map(Discarded.init)
        peers = evidence.peers.map {
            Peers(
                answered: $0.answered, later: $0.later, agreed: $0.agreed, required: $0.required,
                delaySeconds: $0.delay.seconds)
        }
        explanation = Explanation.of(transition)
    }
}

extension TransitionMessage.Discarded {
    package init(_ discarded: DiscardedHeartbeats) {
        (count, reason) = (discarded.count, discarded.outcome.name)
    }
}
