import PhiAccrual

/// Why an observer cannot judge.
package enum Blindness: Hashable, Sendable {
    /// Suspicions are held in a group, or in all.
    case hold(group: String?)
    case overload
    case stateStore
    /// Damage has cost a part of the stored state, and no person has taken note of that yet.
    case lostState
    /// The detector's loop does not turn.
    case stalled
    /// A subscriber lacks what it needs from a source: the beacons of a detector, a quorum, or etcd.
    case source(String)
    /// The detector cannot use the etcd of its cluster, and judges by itself.
    case alone
    /// It cannot use etcd, and cannot judge all nodes by itself either.
    case cutOff
    /// A detector of the cluster has gone.
    case missingMember
    /// A detector of the cluster has trouble, and the others cover for it.
    case impairedMember
    /// A member of the cluster's etcd stays away.
    case missingEtcdMember
    /// The votes of a cluster or a quorum give no verdict on some nodes.
    case undecided
    /// The detector has started without the key, the address, or the role files that known nodes need.
    case lockout
    /// Nodes of a group keep being refused.
    case refusal(group: String)
    /// Nodes of a group use a key that expires soon.
    case expiry(group: String)
    /// The detector was down when jobs of a group ran, and their next runs are far away.
    case unknownRuns(group: String)
    /// The leader of a group may not run one of its jobs.
    case unclaimedLead(group: String)
    /// Another shard has the jobs that this detector had before its start.
    case movedJobs
    /// A prober can resolve no name, and goes on with the old addresses of its targets.
    case dns
    /// A limit keeps new nodes out.
    case limit(ServiceLimit)

    /// The subjects of `lockout`, `refusal`, `expiry`, `unknownRuns`, `unclaimedLead`, and `limit` begin with these.
    fileprivate static let access = "access/"
    fileprivate static let runs = "unknown-runs/"
    fileprivate static let lead = "unclaimed-lead/"
    fileprivate static let limits = "limit/"

    /// All nodes are still watched during these, but a further fault may end that.
    fileprivate static let lostRedundancy: [Blindness] = [.alone, .missingMember, .impairedMember, .missingEtcdMember]

    /// Whether the subject leaves the judgement of all other nodes intact.
    fileprivate static func isAboutSomeNodes(_ subject: String) -> Bool {
        [access, runs, lead, limits].contains(where: subject.hasPrefix) || subject == movedJobs.subject.name
            || subject == dns.subject.name
    }
}

extension Incident {
    /// Whether a node could fail unnoticed while it lasts.
    package var hidesFailures: Bool {
        kind == .blind && !isAbout([.lostState]) && !isAboutRedundancy && !isAboutSomeNodes
    }

    package var isAboutRedundancy: Bool { isAbout(Blindness.lostRedundancy) }

    package var isAboutDNS: Bool { isAbout([.dns]) }

    /// Whether it is about a key that must be replaced. The refusal of its nodes has its own incident.
    package var isAboutExpiry: Bool { isAbout([.expiry(group: group ?? "")]) }

    package var isAboutSomeNodes: Bool { kind == .blind && Blindness.isAboutSomeNodes(subject) }
    /// Whether it says that the detector cannot know if some jobs run, or with which result.
    package var isAboutUnknownRuns: Bool {
        isAbout([.unknownRuns(group: group ?? ""), .unclaimedLead(group: group ?? ""), .movedJobs])
    }

    /// Whether only the detector that has opened it can know of it.
    package var isAboutOneDetector: Bool {
        let common: [Blindness] = [
            .missingMember, .impairedMember, .missingEtcdMember, .undecided, .hold(group: group),
            .refusal(group: group ?? ""), .expiry(group: group ?? ""), .unknownRuns(group: group ?? ""),
            .unclaimedLead(group: group ?? ""), .dns,
        ]
        return kind == .blind && !isAbout(common)
    }

    /// Whether sound detectors of a cluster can make up for it. Detectors usually share their name servers, so a failure of DNS is
    /// common trouble, of which only the sender warns. But it may also hit a single detector.
    package var canBeCovered: Bool { isAboutOneDetector || isAboutDNS }

    /// Whether the other detectors of a cluster must learn of it. They see for themselves that a detector has lost etcd.
    package var impairsDetector: Bool { canBeCovered && !isAbout([.alone, .cutOff]) }

    package func isAbout(_ causes: [Blindness]) -> Bool {
        kind == .blind && causes.contains { $0.subject.name == subject }
    }
}

/// Incidents of an observer that cannot judge.
struct BlindSpots: Sendable {
    private static let overloadSummary = "The detector is overloaded, and suspects no node"

    private struct Spot {
        var summary: String
        let since: Instant
        /// When it has lasted long enough for an incident.
        let due: Instant
        /// How it ends, and when; nil while the cause lasts.
        var end: (finding: Finding.End, at: Instant)?
    }
    private var spots: [Subject: Spot] = [:]
    private var timers = Timers<Subject>()
    /// The groups that are held only behind a carrier. They share the incident of all groups, because they have one cause.
    private var heldCarriers: [String: String] = [:]
    var after: Duration
    /// The groups that the observer's cluster holds. A nil element stands for all groups. Without a list, each hold is reported.
    var holdsOfCluster: [String?]?

    init(after: Duration) { self.after = after }

    var nextDeadline: Instant? { timers.next }

    /// Whether the observer would learn of a node that is heard now. Only trouble with its source or its loop prevents that.
    var canHear: Bool {
        !spots.contains { subject, spot in
            let harmless =
                Blindness.lostRedundancy + [.stateStore, .lostState, .hold(group: subject.group), .undecided, .cutOff]
            return spot.end == nil && !harmless.contains { $0.subject == subject }
                && !Blindness.isAboutSomeNodes(subject.name)
        }
    }

    // MARK: Inputs

    /// - Parameter sentence: Why the observer cannot judge; nil if it can again.
    mutating func set(_ cause: Blindness, _ sentence: String?, at now: Instant) {
        let subject = cause.subject
        guard let summary = sentence?.cut(to: 1000) else {
            return end(subject, Finding.End(reason: .recovered, summary: cause.endSummary), at: now)
        }
        if let spot = spots[subject] {
            guard spot.summary != summary || spot.end != nil else { return }
            spots[subject]?.summary = summary
            spots[subject]?.end = nil
            timers[subject] = max(now, spot.due)
        } else if spots.count < IncidentBook.maxOpen {
            spots[subject] = Spot(summary: summary, since: now, due: now + cause.delay(after: after))
            timers[subject] = spots[subject]?.due
        }
    }

    /// Applies a notice that is about no single node.
    mutating func apply(_ notice: NoticeMessage, at now: Instant) {
        if notice.meaning == .hold(.begins), let group = notice.group, heldCarriers.count < IncidentBook.maxOpen {
            heldCarriers[group] = notice.carrier
        }
        switch notice.meaning {
        case .hold(.begins): beginHold(of: notice.group, at: now)
        case .hold(.expired):
            // It ends when the incident of its nodes is open.
            let summary = "The nodes that are still silent now count as down"
            let subject = Blindness.hold(group: endHold(of: notice.group)).subject
            end(subject, Finding.End(reason: .merged, summary: summary), at: now, delay: after + IncidentTiming.grace)
        case .hold(.released): set(.hold(group: endHold(of: notice.group)), nil, at: now)
        case .overloaded: set(.overload, Self.overloadSummary, at: now)
        case .caughtUp: set(.overload, nil, at: now)
        case .stateStoreLost:
            let reason = notice.explanation.hasSuffix(".") ? String(notice.explanation.dropLast()) : notice.explanation
            set(.stateStore, reason, at: now)
        case .stateStoreRecovered: set(.stateStore, nil, at: now)
        case .detectorStarted:
            endHolds(except: [], at: now)
            for cause in [Blindness.overload, .stateStore, .stalled] { set(cause, nil, at: now) }
        default: break
        }
    }

    /// Corrects what the notices of a single detector said about its holds and its listening.
    mutating func apply(_ beacon: Beacon, at now: Instant) {
        if let holds = beacon.holds?.prefix(IncidentBook.maxOpen).map({ $0 == "all" ? nil : $0 }) {
            endHolds(except: holds, at: now)
            for group in holds { beginHold(of: group, at: now) }
        }
        guard let listening = beacon.listening else { return }
        set(.stalled, listening == .stalled ? "The detector is stalled, and suspects no node" : nil, at: now)
        if listening == .overloaded { set(.overload, Self.overloadSummary, at: now) }
        if listening == .yes { set(.overload, nil, at: now) }
    }

    /// The incident of an earlier run ends unless its cause is reported again soon.
    mutating func restore(_ incident: Incident, at now: Instant) {
        let subject = Subject(of: incident)
        spots[subject] = Spot(summary: incident.summary, since: now, due: now)
        let summary = "The observer was restarted, and can judge again"
        // A refused node tries again only every ten seconds, or with its next heartbeat.
        let isRefusal =
            subject == Blindness.refusal(group: subject.group ?? "").subject || subject.name.hasPrefix(Blindness.limits)
        end(
            subject, Finding.End(reason: .recovered, summary: summary), at: now,
            delay: isRefusal ? .seconds(60) : IncidentTiming.grace)
    }

    /// A hold that the cluster does not confirm most likely means that this detector is cut off.
    private mutating func beginHold(of group: String?, at now: Instant) {
        if let holdsOfCluster, !holdsOfCluster.contains(where: { $0 == nil || group == nil || $0 == group }) { return }
        if let carrier = group.flatMap({ heldCarriers[$0] }) {
            return set(.hold(group: nil), "The \(carrier) is silent: the nodes behind it are down or cut off", at: now)
        }
        let nodes = group.map { "Many nodes of group \($0)" } ?? "Many nodes"
        set(.hold(group: group), "\(nodes) fell silent at once: they are down, or cut off from the detector", at: now)
    }

    /// Returns the group in whose incident the hold was told; nil stands for all groups.
    private mutating func endHold(of group: String?) -> String? {
        group.flatMap { heldCarriers.removeValue(forKey: $0) == nil ? $0 : nil }
    }

    /// - Parameter held: The holds that last; nil stands for all groups.
    private mutating func endHolds(except held: [String?], at now: Instant) {
        heldCarriers = heldCarriers.filter { held.contains($0.key) }
        let groups = held.map { $0.flatMap { heldCarriers[$0] == nil ? $0 : nil } }
        let holds = spots.keys.filter(\.isHold)
        for subject in holds.sorted() where !groups.contains(subject.group) {
            set(.hold(group: subject.group), nil, at: now)
        }
    }

    private mutating func end(_ subject: Subject, _ finding: Finding.End, at now: Instant, delay: Duration = .zero) {
        guard let spot = spots[subject], spot.end == nil else { return }
        let instant = now < spot.due ? now : now + delay
        spots[subject]?.end = (finding, instant)
        timers[subject] = instant
    }

    // MARK: Findings

    /// A subject about which there is something new to say.
    mutating func popChanged(at now: Instant) -> Subject? { timers.popDue(at: now) }

    /// Nil if the observer has no such trouble, or not for long enough.
    mutating func finding(about subject: Subject, in fleet: Fleet, at moment: Moment) -> Finding? {
        guard let spot = spots[subject] else { return nil }
        if let end = spot.end, end.at <= moment.now {
            spots[subject] = nil
            return .end(end.finding)
        }
        guard moment.now >= spot.due else { return nil }
        let began = moment.time(of: spot.since)
        var trouble = Finding.Trouble(summary: spot.summary, began: began, origin: (subject.name, began))
        trouble.isSilenced = subject.isHold && fleet.hasMostlyPausedAlerts(in: subject.group)
        return .trouble(trouble)
    }

    /// The pauses of alerts have changed, and those may silence a hold.
    mutating func reviewHolds(at now: Instant) {
        for (subject, spot) in spots where subject.isHold && spot.end == nil { timers[subject] = max(now, spot.due) }
    }
}

extension Subject {
    fileprivate var isHold: Bool { self == Blindness.hold(group: group).subject }
}

extension Blindness {
    /// Nil without nodes.
    package static func sentence(undecidedOn nodes: [NodeIdentity], advice: String) -> String? {
        guard let first = nodes.map(\.description).min() else { return nil }
        let others = nodes.count > 1 ? " and \(counted(nodes.count - 1, "other node"))" : ""
        return "The detectors reach no verdict on \(first)\(others): \(advice)"
    }

    fileprivate var subject: Subject {
        switch self {
        case .hold(let group): Subject(.blind, group.map { "hold/\($0)" } ?? "hold", group: group)
        case .overload: Subject(.blind, "overload")
        case .stateStore: Subject(.blind, "state-store")
        case .lostState: Subject(.blind, "lost-state")
        case .stalled: Subject(.blind, "stalled")
        case .source(let name): Subject(.blind, "source/\(name)")
        case .alone: Subject(.blind, "etcd")
        case .cutOff: Subject(.blind, "cut-off")
        case .missingMember: Subject(.blind, "members")
        case .impairedMember: Subject(.blind, "impaired-members")
        case .missingEtcdMember: Subject(.blind, "etcd-members")
        case .undecided: Subject(.blind, "undecided")
        case .unknownRuns(let group): Subject(.blind, Self.runs + group, group: group)
        case .unclaimedLead(let group): Subject(.blind, Self.lead + group, group: group)
        case .movedJobs: Subject(.blind, "moved-jobs")
        case .dns: Subject(.blind, "dns")
        case .limit(let limit): Subject(.blind, Self.limits + limit.rawValue.dropFirst("limits.".count))
        case .lockout: Subject(.blind, Self.access + "lockout")
        case .refusal(let group): Subject(.blind, Self.access + "refused/\(group)", group: group)
        case .expiry(let group): Subject(.blind, Self.access + "expiring/\(group)", group: group)
        }
    }

    /// How long it must last. With the defaults, a hold expires earlier, and only its nodes make an incident.
    fileprivate func delay(after: Duration) -> Duration {
        switch self {
        case .stateStore, .lostState, .undecided, .movedJobs: .zero
        case .stalled, .source, .alone, .impairedMember, .lockout, .refusal, .expiry, .unknownRuns, .dns: after
        // A large fleet that starts at once needs some time to get past the limit on new nodes.
        case .unclaimedLead, .limit(.newNodes): .seconds(30)
        case .limit: min(after, .seconds(30))
        case .missingMember: max(after, .seconds(45))
        case .missingEtcdMember: max(after, IncidentTiming.reboot)
        case .hold, .overload, .cutOff: max(after, min(after * 4, .seconds(60)))
        }
    }

    fileprivate var endSummary: String {
        switch self {
        case .hold(let group): "Suspicions in \(group.map { "group \($0)" } ?? "all groups") are no longer held"
        case .overload: "The detector has caught up"
        case .stateStore: "The detector persists its state again"
        case .lostState: "The loss of stored state was dealt with"
        case .stalled: "The detector runs again"
        case .source(let name): "Verdicts arrive from \(name) again"
        case .alone: "The detector takes part in its cluster again"
        case .cutOff: "The detector is no longer cut off"
        case .missingMember: "No detector of the cluster is missing any more"
        case .impairedMember: "No detector of the cluster needs the others to cover for it any more"
        case .missingEtcdMember: "No member of etcd is reported as missing any more"
        case .undecided: "The detectors reach a verdict on each node again"
        case .unknownRuns(let group): "No job of group \(group) is waiting with an unknown result any more"
        case .unclaimedLead(let group):
            "The leader of group \(group) has claimed its jobs, or no 'phi lead' waits for it any more"
        case .movedJobs: "The jobs that have moved are now left to their new shard"
        case .dns: "No prober reports a failure of DNS any more"
        case .limit(let limit): "The limit \(limit.rawValue) no longer keeps new nodes out"
        case .lockout: "No known node is shut out any more"
        case .refusal(let group): "No node of group \(group) is refused any more"
        case .expiry(let group): "The key of group \(group) is no longer in use by a node that is up"
        }
    }
}
