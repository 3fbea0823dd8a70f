import PhiAccrual
import PhiRequests

/// Incidents of an observer that cannot judge.
struct BlindSpots: Sendable {
    private static let overloadSummary = "The detector is overloaded, and suspects no node"

    private struct Spot {
        var summary: String
        var times: [Timestamp] = []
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
    /// By the group of each hold, what has fallen silent. A nil key stands for all groups.
    private var heldSources: [String?: HoldLoops.Source] = [:]
    var loops = HoldLoops()
    var after: Duration
    /// The groups that the observer's cluster holds. A nil element stands for all groups. Without a list, each hold is reported.
    var holdsOfCluster: [String?]?

    init(after: Duration) { self.after = after }

    var nextDeadline: Instant? { earliest(timers.next, loops.nextDeadline) }

    /// Whether the observer would learn of a node that is heard now. Only trouble with its source or its loop prevents that.
    var canHear: Bool {
        !spots.contains { subject, spot in spot.end == nil && subject.rule.harm == .deafness }
    }

    // MARK: Inputs

    /// - Parameter sentence: Why the observer cannot judge; nil if it can again.
    mutating func set(
        _ kind: HealthIssue.Kind, about detail: String? = nil, _ sentence: String?, times: [Timestamp] = [],
        at now: Instant
    ) {
        guard let rule = kind.rule.incident else { return assertionFailure("\(kind) has no incident") }
        let subject = Subject(rule, about: detail, isGroup: kind != .source)
        guard let summary = sentence?.cut(to: 1000) else {
            return end(subject, Finding.End(reason: .recovered, summary: rule.end(detail)), at: now)
        }
        begin(subject, summary, at: now)
        spots[subject]?.times = times
    }

    private mutating func begin(_ subject: Subject, _ summary: String, at now: Instant) {
        if let spot = spots[subject] {
            guard spot.summary != summary || spot.end != nil else { return }
            spots[subject]?.summary = summary
            spots[subject]?.end = nil
            timers[subject] = max(now, spot.due)
        } else if spots.count < IncidentBook.maxOpen {
            spots[subject] = Spot(summary: summary, since: now, due: now + subject.rule.wait.length(after: after))
            timers[subject] = spots[subject]?.due
        }
    }

    /// Applies a notice that is about no single node.
    mutating func apply(_ notice: NoticeMessage, at now: Instant) {
        if notice.meaning == .hold(.begins), let group = notice.group, heldCarriers.count < IncidentBook.maxOpen {
            heldCarriers[group] = notice.carrier
        }
        switch notice.meaning {
        case .hold(.begins): beginHold(of: notice.group, after: Duration(bounding: notice.silenceSeconds), at: now)
        case .hold(.expired):
            endAbsence(of: notice.group, hasExpired: true, at: now)
            // It ends when the incident of its nodes is open.
            let summary = "The nodes that are still silent now count as down"
            let subject = Subject(holdOf: endHold(of: notice.group))
            end(subject, Finding.End(reason: .merged, summary: summary), at: now, delay: after + IncidentTiming.grace)
        case .hold(.released):
            endAbsence(of: notice.group, at: now)
            set(.hold, about: endHold(of: notice.group), nil, at: now)
        case .overloaded: set(.overload, Self.overloadSummary, at: now)
        case .caughtUp: set(.overload, nil, at: now)
        case .stateStoreLost:
            let reason = notice.explanation.hasSuffix(".") ? String(notice.explanation.dropLast()) : notice.explanation
            set(.stateStore, reason, at: now)
        case .stateStoreRecovered: set(.stateStore, nil, at: now)
        case .detectorStarted:
            endHolds(except: [], at: now)
            for kind in [HealthIssue.Kind.overload, .stateStore, .stalled] { set(kind, nil, at: now) }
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
        end(
            subject, Finding.End(reason: .recovered, summary: summary), at: now,
            delay: subject.rule.showsOnRetry ? .seconds(60) : IncidentTiming.grace)
    }

    /// A hold that the cluster does not confirm most likely means that this detector is cut off.
    /// - Parameter silence: For how long its nodes have been silent, as far as that is known.
    private mutating func beginHold(of group: String?, after silence: Duration = .zero, at now: Instant) {
        if let holdsOfCluster, !holdsOfCluster.contains(where: { $0 == nil || group == nil || $0 == group }) { return }
        let carrier = group.flatMap { heldCarriers[$0] }
        if heldSources[group] == nil, heldSources.count < IncidentBook.maxOpen {
            let source = carrier.map(HoldLoops.Source.carrier) ?? .group(group)
            heldSources[group] = source
            loops.begin(source, awaySince: now - silence, at: now)
        }
        if let carrier {
            return set(.hold, "The \(carrier) is silent: the nodes behind it are down or cut off", at: now)
        }
        let nodes = group.map { "Many nodes of group \($0)" } ?? "Many nodes"
        set(.hold, about: group, "\(nodes) fell silent at once: they are down, or cut off from the detector", at: now)
    }

    private mutating func endAbsence(of group: String?, hasExpired: Bool = false, at now: Instant) {
        guard let source = heldSources.removeValue(forKey: group), !heldSources.values.contains(source) else { return }
        loops.end(source, hasExpired: hasExpired, wait: after, at: now)
    }

    /// Returns the group in whose incident the hold was told; nil stands for all groups.
    private mutating func endHold(of group: String?) -> String? {
        group.flatMap { heldCarriers.removeValue(forKey: $0) == nil ? $0 : nil }
    }

    /// - Parameter held: The holds that last; nil stands for all groups.
    private mutating func endHolds(except held: [String?], at now: Instant) {
        for group in heldSources.keys.sorted(by: { $0 ?? "" < $1 ?? "" }) where !held.contains(group) {
            endAbsence(of: group, at: now)
        }
        heldCarriers = heldCarriers.filter { held.contains($0.key) }
        let groups = held.map { $0.flatMap { heldCarriers[$0] == nil ? $0 : nil } }
        let holds = spots.keys.filter(\.isHold)
        for subject in holds.sorted() where !groups.contains(subject.group) {
            set(.hold, about: subject.group, nil, at: now)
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
    mutating func popChanged(at now: Instant) -> Subject? {
        while let (source, state) = loops.popChanged(wait: after, at: now) {
            show(.holdLoop, of: source, state, isOpen: state == .down, at: now)
            show(.repeatedHolds, of: source, state, isOpen: state == .unstable, at: now)
        }
        return timers.popDue(at: now)
    }

    private mutating func show(
        _ kind: HealthIssue.Kind, of source: HoldLoops.Source, _ state: HoldLoops.State, isOpen: Bool, at now: Instant
    ) {
        guard let rule = kind.rule.incident else { return }
        let subject = Subject(rule, about: source.name, isGroup: source.group != nil)
        if isOpen { return begin(subject, source.summary(of: state), at: now) }
        let finding =
            state == .down || loops.loops[source]?.hasPassedToNodes == true
            ? Finding.End(reason: .merged, summary: "The nodes that are still in trouble have incidents of their own")
            : Finding.End(reason: .recovered, summary: rule.end(source.name))
        end(subject, finding, at: now)
    }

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
        trouble.times = spot.times
        trouble.isSilenced = subject.isAboutHolds && fleet.hasMostlyPausedAlerts(in: subject.group)
        return .trouble(trouble)
    }

    /// The pauses of alerts have changed, and those may silence a hold.
    mutating func reviewHolds(at now: Instant) {
        for (subject, spot) in spots where subject.isAboutHolds && spot.end == nil {
            timers[subject] = max(now, spot.due)
        }
    }
}
