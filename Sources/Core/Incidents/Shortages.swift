import PhiAccrual

/// Incidents of groups that have fewer living nodes than their `min_trusted`.
struct Shortages: Sendable {
    private var settings: IncidentSettings
    private var minimums: [String: Int] { settings.minTrusted }
    /// By group, the learning nodes that a feed does not show.
    private var unseenNodes: [String: Int] = [:]
    private var shortSince: [String: Instant] = [:]
    private var dueTimers = Timers<String>()
    /// The groups that have an incident, and whose minimum was changed since their last finding.
    private var reconfigured: Set<String> = []
    private var earliestOpening = Instant(nanoseconds: .min)
    /// The groups that have changed since their last finding.
    var changed: Set<String> = []

    init(_ settings: IncidentSettings) {
        self.settings = settings
    }

    var nextDeadline: Instant? { dueTimers.next }
    /// Whether a group is short of nodes, and its incident is not due yet.
    var areWaiting: Bool { dueTimers.count > 0 }

    static func subject(of group: String) -> Subject { Subject(.group, group, group: group) }

    mutating func noteChange(in group: String) { if minimums[group] != nil { changed.insert(group) } }

    /// The detector may have just started, so its nodes get time to connect.
    /// - Parameter since: Since when observers have had such a snapshot. That is earlier if they keep restarting.
    mutating func noteSnapshot(knownSince since: Instant) {
        earliestOpening = since + IncidentTiming.grace
        for group in minimums.keys where shortSince[group] == nil { shortSince[group] = since }
        changed.formUnion(minimums.keys)
    }

    mutating func note(unseenNodes: [String: Int]) {
        changed.formUnion(minimums.keys.filter { unseenNodes[$0] != self.unseenNodes[$0] })
        self.unseenNodes = unseenNodes
    }

    mutating func change(_ settings: IncidentSettings) {
        reconfigured.formUnion(minimums.keys.filter { settings.minTrusted[$0] != minimums[$0] })
        changed.formUnion(Array(minimums.keys) + settings.minTrusted.keys)
        self.settings = settings
    }

    mutating func advance(to now: Instant) {
        while let group = dueTimers.popDue(at: now) { changed.insert(group) }
    }

    /// Nil while a group has not been short for long enough.
    ///
    /// - Parameter hasIncident: Whether the group's incident is open.
    mutating func finding(about name: String, hasIncident: Bool, in fleet: inout Fleet, at moment: Moment) -> Finding? {
        let group = fleet.groups[name] ?? Fleet.Group()
        let living = group.heard + (unseenNodes[name] ?? 0)
        let minimum = minimums[name] ?? 0
        let isReconfigured = reconfigured.remove(name) != nil || minimum == 0
        dueTimers[name] = nil
        guard living < minimum else {
            shortSince[name] = nil
            let nodes = counted(living, "node")
            return isReconfigured
                ? .end(Finding.End(reason: .reconfigured, summary: "\(name) has \(nodes), and needs no more now"))
                : .end(Finding.End(reason: .recovered, summary: "\(name) has \(nodes) again"))
        }
        let since = shortSince[name] ?? moment.now
        shortSince[name] = since
        let due = max(since + settings.after(inGroup: name), earliestOpening)
        guard hasIncident || moment.now >= due else {
            dueTimers[name] = due
            return nil
        }
        let missing = fleet.chronological(group.slots.filter { !fleet[$0].isHeard }).reversed()
        let awaited =
            hasIncident ? [] : missing.compactMap { fleet.awaitProbe(of: $0, after: due, at: moment.now) }
        if let end = awaited.first {
            dueTimers[name] = end
            return nil
        }
        let began = moment.time(of: since)
        let jobs = group.slots.count { fleet[$0].isJob }
        let remark = jobs == 0 ? "" : " (min_trusted also counts the group's \(counted(jobs, "job")))"
        var trouble = Finding.Trouble(
            summary: "\(name) has \(counted(living, "node")) up, and needs \(minimum)\(remark)", began: began,
            origin: (name, missing.first.map { fleet[$0].since } ?? began))
        trouble.members = missing.map { fleet[$0].member }
        trouble.labelsOfOthers = group.slots.filter { fleet[$0].isHeard }.map { fleet[$0].labels }
        trouble.isSilenced = living + group.excused >= minimum
        trouble.severity = minimum - living
        return .trouble(trouble)
    }
}
