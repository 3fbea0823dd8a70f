import PhiAccrual
import PhiAlertTiming
@_exported import PhiEvents

/// The present verdict on a node at one level, with what incidents need of its evidence.
package struct NodeVerdict: Hashable, Sendable {
    package var node: NodeIdentity
    package var verdict: Verdict
    /// When the trouble began: the time of the transition, less the time for which a hold delayed it.
    package var since: Timestamp
    /// The `cause` of the transition.
    package var cause: String?
    /// What its prober or job reported.
    package var failure: String?
    /// Only a suspicion says it.
    var isProbed = false
    /// The `description` of the carrier through which nothing else arrived either when the node was suspected.
    var carrier: String?
    package var address: SharedAddress?
    /// The silence at the transition.
    package var silence = Duration.zero
    /// The time between its heartbeats; zero if that is unknown.
    package var interval = Duration.zero
    /// Zero if it is unknown.
    package var timeout = Duration.zero
    /// Of a stop: the time within which the node, or another one of its group, should be there again; nil if there is no limit.
    var timeToReturn: Duration?
    /// Nil unless the node is a job.
    package var run: TransitionMessage.Run?
    /// How long after the run that it is about a verdict on a job has come. A cluster may get the pings only when etcd is back.
    var lateness = Duration.zero
    /// When the node was last known to be alive; nil if that is unknown.
    package var lastHeard: Timestamp?
    package var labels: [String: String]
    /// Whether the node has just appeared, as opposed to one that is back or was restored.
    package var isFirstTrust = false
    /// The time that the gaps behind the verdict cover. The node is at least that old.
    var learnedSpan = Duration.zero
    /// For how long a hold has delayed the transition.
    private var held = Duration.zero
    /// What a suspicion rests on. Without its evidence, it counts as more than mere silence.
    var grounds = SuspicionGrounds.conclusive
    /// The process that the verdict is about; nil if that is unknown.
    var sender: SuspicionChange.Sender?
    /// Whether it is that of a detector that has lost its cluster.
    var isLocal = false

    var suspectedAt: Timestamp { Timestamp(unixNanoseconds: since.unixNanoseconds.addingSaturated(held.nanoseconds)) }
    var isJob: Bool { run != nil }
    /// Whether a new setting has ended the suspicion.
    var isRetraction: Bool { cause == Evidence.Cause.reconfigured.rawValue }
    var isTrust: Bool { verdict == .trusted || verdict == .learning }
    var isStop: Bool { verdict == .left && cause.flatMap(Evidence.Cause.init)?.isStop == true }

    /// Whether a job's success has caused the verdict. A restore or a late vote may instead repeat an old one.
    var followsSuccess: Bool {
        isTrust && cause == nil && run?.lastSuccess ?? .distantPast > since.earlier(by: .seconds(1))
    }

    package init(
        _ node: NodeIdentity, _ verdict: Verdict, since: Timestamp, cause: String? = nil, labels: [String: String] = [:]
    ) {
        self.node = node
        self.verdict = verdict
        self.since = since
        self.cause = cause
        self.labels = labels
    }

    /// Nil if the transition has an invalid name.
    package init?(_ transition: TransitionMessage) {
        guard let node = try? NodeIdentity(group: transition.group, name: transition.node) else { return nil }
        let held = Duration(bounding: transition.hold?.heldSeconds)
        let since = transition.place.at.unixNanoseconds.subtractingSaturated(held.nanoseconds)
        self.init(
            node, transition.to, since: Timestamp(unixNanoseconds: since), cause: transition.cause,
            labels: transition.labels)
        failure = transition.failure ?? transition.failureWithoutResult
        isProbed = transition.target != nil
        carrier = transition.carrier
        address = SharedAddress(transition)
        isFirstTrust = isTrust && cause == nil && transition.from != .suspected && transition.from != .left
        silence = Duration(bounding: transition.silenceSeconds)
        interval = Duration(bounding: transition.expectedSeconds)
        learnedSpan = Duration(bounding: Double(transition.samples) * (transition.expectedSeconds ?? 0))
        timeout = Duration(bounding: transition.threshold.seconds)
        lastHeard = transition.place.at.earlier(by: silence)
        self.held = held
        if case .began(_, _, let stated) = SuspicionChange(transition) { grounds = stated }
        if verdict == .suspected, transition.graceSeconds == 0 { cause = Evidence.Cause.connectionClosed.rawValue }
        if isStop { timeToReturn = transition.graceSeconds.map(Duration.init(bounding:)) }
        sender = SuspicionChange.Sender(incarnation: transition.incarnation, life: transition.life, missing: 0)
        isLocal = transition.scope == .local
        guard transition.isJob || transition.run != nil else { return }
        run = transition.run ?? runOfEarlierVersion(at: transition.place.at)
        // A start and a reported failure show that the job's machine was up.
        let report = cause == Evidence.Cause.failureReported.rawValue ? run?.failed : run?.started
        lastHeard = report ?? lastHeard
        if let time = verdict == .suspected ? run?.failed : run?.lastSuccess, time < self.since.earlier(by: .seconds(1))
        {
            lateness = Duration(bounding: since.subtractingSaturated(time.unixNanoseconds).seconds)
        }
    }
}

/// The verdicts on all nodes at one moment.
package struct VerdictSnapshot: Sendable {
    /// The name of the detector's first level.
    package let firstLevel: String
    /// Gives the verdicts at a level. It may take long to parse them, so the receiver of the snapshot does that.
    package let verdicts: @Sendable (_ level: String) -> AnySequence<NodeVerdict>

    package init(firstLevel: String, verdicts: @escaping @Sendable (_ level: String) -> AnySequence<NodeVerdict>) {
        self.firstLevel = firstLevel
        self.verdicts = verdicts
    }
}

extension Timestamp {
    static let distantPast = Timestamp(unixNanoseconds: .min)

    func earlier(by time: Duration) -> Timestamp {
        Timestamp(unixNanoseconds: unixNanoseconds.subtractingSaturated(time.nanoseconds))
    }
}

extension Duration {
    /// A time from an event, which may be anything. Sums of such times do not overflow.
    package init(bounding seconds: Double?) {
        self = .nanoseconds(Int64(saturating: min(max(0, seconds ?? 0), 1e9) * 1e9))
    }
}
