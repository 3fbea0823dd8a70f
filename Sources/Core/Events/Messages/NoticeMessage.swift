import PhiAccrual

/// An event that is not a change of verdict. Its fields are written and read as those of `TransitionMessage`.
public struct NoticeMessage: Hashable, Sendable {
    /// What an event is about: something that happened, a hold on suspicions, or a change of policy.
    public enum Kind: String, Hashable, Sendable { case notice, hold, tune }
    /// What the event is about.
    public var kind = Kind.notice
    /// Where the event stands in the log.
    public var place = EventPosition.unknown
    /// What happened, such as `restarted` or `detector-paused`. See the reference of events.
    public var code = ""
    /// The group and node concerned. Each is nil if the event concerns none; both are nil while the node's name is
    /// unknown.
    public var group: String?
    /// The name of the node concerned, within its group.
    public var node: String?
    /// The labels of that node.
    public var labels: [String: String] = [:]
    /// The node's key in hexadecimal, if a node is concerned.
    public var key: String?
    /// Of a mass silence: the name of the group, or `all`.
    public var scope: String?
    /// Of a notice about a carrier, and of a hold of only its nodes: the relay, prober, or gossip agent, in words.
    public var carrier: String?
    /// Of `carrier-silent` and `carrier-heard`: the same carrier, as beacons list it.
    package var carrierID: Carrier?
    /// Of `limit-reached`: the configuration key.
    public var limit: String?
    /// The key that acted or was refused: the comment of its line in a role file, and its fingerprint.
    public var by: String?
    /// Of `incident-opened`, `incident-changed`, and `incident-closed`: the incident.
    public var incident: Incident?
    /// Of `paused`: why the node is paused, and by whom. Of `run-failed`: why the run failed. Nil if no reason was given.
    public var reason: String?
    /// Of `run-failed`: what the run has printed, unless the reason says all of that.
    package var output: String?
    /// Further figures by name, such as `silence_seconds`.
    public var numbers: [String: Double] = [:]
    /// The event in sentences, for people.
    public var explanation = ""

    package var topic: FeedTopic { FeedTopic(level: nil, group: group, node: node) }
}

extension NoticeMessage {
    /// - Parameter levels: Levels of the detector that emitted the notice.
    package init(_ notice: Notice, levels: [Level], at place: EventPosition) {
        kind = .notice
        self.place = place
        code = notice.code.rawValue
        group = notice.node?.group
        if !notice.code.concernsGroup {
            node = notice.node?.name
            key = notice.key.description
            numbers = ["incarnation": Double(notice.incarnation)]
        }
        if let shortfall = notice.shortfall {
            numbers["mistakes_per_heartbeat"] = shortfall.mistakesPerHeartbeat
            numbers["possible_within_seconds"] = shortfall.possibleWithin?.seconds
        }
        if let restart = notice.restart {
            meaning = .restarted(
                NoticeMeaning.Restart(
                    from: restart.oldIncarnation, to: notice.incarnation, life: restart.life,
                    heldSeconds: restart.held?.seconds, overdueSeconds: restart.overdue?.seconds))
            numbers["silence_seconds"] = restart.silence.seconds
        }
        if let grace = notice.grace { meaning = .connectionClosed(graceSeconds: grace.seconds) }
        if let validity = notice.validity { meaning = .heardAgain(seconds: validity.seconds) }
        if let shared = notice.sharedName {
            numbers["senders"] = Double(shared.senders)
            numbers["discarded_share"] = shared.discardedShare
        }
        if case .intervalChanged(let former, let interval) = notice.finding {
            numbers["old_interval_seconds"] = former.seconds
            numbers["new_interval_seconds"] = interval.seconds
        }
        if let silence = notice.silence { numbers["silence_seconds"] = silence.seconds }
        if let pause = notice.pause { numbers["seconds"] = max(0, (pause.until - notice.at).nanoseconds.seconds) }
        if notice.code == .paused, notice.pause?.reason.isEmpty == false { reason = notice.pause?.reason }
        explanation = Explanation.of(notice, level: notice.level.map { levels[$0].name })
    }

    package init(_ hold: HoldChange, at place: EventPosition) {
        kind = hold.phase == .omitted ? .notice : .hold
        self.place = place
        meaning = .hold(hold.phase)
        if hold.phase == .omitted { scope = hold.group ?? "all" }
        group = hold.group
        carrier = hold.carrier?.description
        numbers = [
            "nodes": Double(hold.nodes), "overdue": Double(hold.overdue), "heard": Double(hold.heard),
            "seconds": (hold.at - hold.began).nanoseconds.seconds,
            "silence_seconds": (hold.at - hold.silentSince).nanoseconds.seconds,
        ]
        if hold.closed > 0 { numbers["closed"] = Double(hold.closed) }
        if hold.restarted > 0 { numbers["restarted"] = Double(hold.restarted) }
        explanation = Explanation.of(hold)
    }

    package init(_ change: CarrierChange, at place: EventPosition) {
        self.init(about: change.carrier, isSilent: change.isSilent, at: place)
        numbers = [
            "nodes": Double(change.nodes), "silence_seconds": (change.at - change.lastHeard).nanoseconds.seconds,
        ]
    }

    package init(about carrier: Carrier, isSilent: Bool, at place: EventPosition) {
        self.init(isSilent ? .carrierSilent : .carrierHeard, about: nil, at: place)
        self.carrier = carrier.description
        carrierID = carrier
        explanation =
            isSilent
            ? "The \(carrier) is silent: nothing arrives through it."
            : "The \(carrier) is no longer silent. Nodes that stay silent are down for reasons of their own."
    }
}
