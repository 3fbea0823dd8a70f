import PhiAccrual
import PhiAlertTiming

/// Incidents of groups that have fewer living nodes than their `min_trusted`.
///
/// A group without that setting needs one node, but only if its last node was stopped. If that node has finished, the work is done.
/// If it has died, it has an alert of its own. A group also counts the times for which stops leave it empty, so that a loop shows even
/// if each node has a new name.
struct Shortages: Sendable {
    typealias Slot = Fleet.Slot

    /// What a group lacks.
    private struct Shortage {
        var minimum: Int
        var since: Instant
        /// When its wait begins.
        var countsFrom: Instant
        var missing: [Slot]
        var isLoop = false
    }

    private var settings: IncidentSettings
    private var minimums: [String: Int] { settings.minTrusted }
    /// By group, the living nodes that a feed does not show.
    private var unseenNodes: [String: Int] = [:]
    private var shortSince: [String: Instant] = [:]
    /// By group, the times for which stops have left it without a node.
    private var absences: [String: RecentAbsences] = [:]
    /// The groups whose incident is about a loop. It stays open until they are steady.
    private var looping: Set<String> = []
    private var dueTimers = Timers<String>()
    /// When the absences of a group no longer count.
    private var absenceTimers = Timers<String>()
    /// When the stops of groups that still have a node will have turned out to be scale-downs.
    private var excuseTimers = Timers<String>()
    /// The groups that have an incident, and whose minimum was changed since their last finding.
    private var reconfigured: Set<String> = []
    private var earliestOpening = Instant(nanoseconds: .min)
    /// The groups that have changed since their last finding.
    var changed: Set<String> = []
    /// The nodes whose stops a finding has excused.
    var excused: [Slot] = []

    init(_ settings: IncidentSettings) {
        self.settings = settings
    }

    var nextDeadline: Instant? { earliest(dueTimers.next, excuseTimers.next) }
    /// Whether a group is short of nodes, and its incident is not due yet.
    var areWaiting: Bool { dueTimers.count > 0 }

    static func subject(of group: String) -> Subject { Subject(.group, group, group: group) }

    mutating func noteChange(in group: String, of fleet: Fleet) {
        // A large deploy must not examine its group after each stop.
        let isStillAlive = excuseTimers[group] != nil && fleet.groups[group]?.heard ?? 0 > 0
        let hasNewsOfStops = fleet.stops.awaited[group] != nil && !isStillAlive
        if minimums[group] != nil || shortSince[group] != nil || looping.contains(group) || hasNewsOfStops {
            changed.insert(group)
        }
    }

    /// The detector may have just started, so its nodes get time to connect.
    /// - Parameter since: Since when observers have had such a snapshot. That is earlier if they keep restarting.
    mutating func noteSnapshot(knownSince since: Instant) {
        earliestOpening = since + IncidentTiming.grace
        for group in minimums.keys where shortSince[group] == nil { shortSince[group] = since }
        changed.formUnion(minimums.keys)
    }

    mutating func note(unseenNodes: [String: Int]) {
        changed.formUnion((Array(minimums.keys) + shortSince.keys).filter { unseenNodes[$0] != self.unseenNodes[$0] })
        self.unseenNodes = unseenNodes
    }

    mutating func change(_ settings: IncidentSettings, in fleet: Fleet) {
        let groups = Set(minimums.keys).union(settings.minTrusted.keys).union(fleet.stops.awaited.keys)
        reconfigured.formUnion(groups.filter { settings.minTrusted[$0] != minimums[$0] })
        changed.formUnion(groups)
        self.settings = settings
    }

    /// An earlier run has had an incident of the group, perhaps under another setting.
    mutating func restore(_ group: String, isAfterStops: Bool) {
        if minimums[group] == 0 || minimums[group] == nil && !isAfterStops { reconfigured.insert(group) }
    }

    mutating func advance(to now: Instant) {
        while let group = dueTimers.popDue(at: now) ?? excuseTimers.popDue(at: now) { changed.insert(group) }
        while let group = absenceTimers.popDue(at: now) { if shortSince[group] == nil { absences[group] = nil } }
    }

    /// Nil while a group has not been short for long enough.
    ///
    /// - Parameter hasIncident: Whether the group's incident is open.
    mutating func finding(about name: String, hasIncident: Bool, in fleet: inout Fleet, at moment: Moment) -> Finding? {
        let group = fleet.groups[name] ?? Fleet.Group()
        let living = group.heard + (unseenNodes[name] ?? 0)
        let isReconfigured = reconfigured.remove(name) != nil
        let ofStops = shortageAfterStops(in: name, living: living, in: &fleet, at: moment.now)
        dueTimers[name] = nil
        guard let shortage = ofStops ?? statedShortage(in: name, living: living, in: fleet, at: moment.now) else {
            if let since = shortSince.removeValue(forKey: name), minimums[name] == nil, living > 0 {
                absences[name, default: RecentAbsences()].add(from: since, to: moment.now)
                absenceTimers[name] = moment.now + RecentAbsences.longestBreak
            }
            if living > 0, !isReconfigured, let end = endOfLoop(of: name, at: moment.now) {
                dueTimers[name] = end
                return nil
            }
            looping.remove(name)
            return .end(end(of: name, living: living, isReconfigured: isReconfigured, in: fleet))
        }
        shortSince[name] = shortage.since
        let due = max(shortage.countsFrom + settings.after(inGroup: name), earliestOpening)
        guard hasIncident || moment.now >= due else {
            dueTimers[name] = due
            return nil
        }
        let missing = fleet.chronological(shortage.missing).reversed()
        let awaited =
            hasIncident ? [] : missing.compactMap { fleet.awaitProbe(of: $0, after: due, at: moment.now) }
        if let end = awaited.first {
            dueTimers[name] = end
            return nil
        }
        if shortage.isLoop { looping.insert(name) }
        let began = moment.time(of: shortage.since)
        let jobs = group.slots.count { fleet[$0].isJob }
        let remark = jobs == 0 ? "" : " (min_trusted also counts the group's \(counted(jobs, "job")))"
        let sequel = shortage.isLoop ? "this has happened again and again" : "none has come since"
        let summary =
            ofStops == nil
            ? "\(name) has \(counted(living, "node")) up, and needs \(shortage.minimum)\(remark)"
            : "\(name) has no node up: its last node was stopped, and \(sequel)"
        var trouble = Finding.Trouble(
            summary: summary, began: began, origin: (name, missing.first.map { fleet[$0].since } ?? began))
        trouble.members = missing.map { fleet[$0].member }
        trouble.labelsOfOthers = group.slots.filter { fleet[$0].isHeard }.map { fleet[$0].labels }
        trouble.isSilenced = living + group.excused >= shortage.minimum
        trouble.severity = shortage.minimum - living
        return .trouble(trouble)
    }

    /// Nil unless the group's incident is about a loop, and the group is not steady yet.
    private func endOfLoop(of name: String, at now: Instant) -> Instant? {
        guard looping.contains(name), let series = absences[name].map({ Flapping($0, at: now) }) else { return nil }
        let end = series.lastChange + series.steadyTime
        return end > now ? end : nil
    }

    private func statedShortage(in name: String, living: Int, in fleet: Fleet, at now: Instant) -> Shortage? {
        guard let minimum = minimums[name], living < minimum else { return nil }
        let since = shortSince[name] ?? now
        let missing = fleet.groups[name]?.slots.filter { !fleet[$0].isHeard } ?? []
        return Shortage(minimum: minimum, since: since, countsFrom: since, missing: Array(missing))
    }

    /// Also excuses each stop that has not left the group without a node.
    private mutating func shortageAfterStops(in name: String, living: Int, in fleet: inout Fleet, at now: Instant)
        -> Shortage?
    {
        excuseTimers[name] = nil
        var stops = fleet.stops.awaited[name]?.filter { fleet[$0.key].cause == .stopped } ?? [:]
        guard let last = stops.keys.map({ fleet[$0].since }).max() else { return nil }
        let lastStop = fleet.alerts.instant(of: last, at: now)
        var livedUntil = living > 0 ? now : lastStop
        let hasLaterEnd =
            living == 0 && fleet.groups[name]?.slots.contains { fleet.lastFailure(of: $0) > last } == true
        if hasLaterEnd || minimums[name] != nil || !settings.seesWholeGroups { livedUntil = .never }
        for (slot, deadline) in stops.sorted(by: { $0.key < $1.key }) where deadline <= livedUntil {
            stops[slot] = nil
            fleet.stops.excuse(slot, of: name)
            excused.append(slot)
        }
        guard let deadline = stops.values.max() else { return nil }
        guard living == 0 else {
            excuseTimers[name] = deadline
            return nil
        }
        var shortage = Shortage(minimum: 1, since: lastStop, countsFrom: deadline, missing: Array(stops.keys))
        let wait = settings.after(inGroup: name)
        if let down = absences[name]?.downAt(ifAwaySince: lastStop, isStop: true, wait: wait) {
            // A node that keeps its name has the alert itself by then.
            shortage.countsFrom = min(deadline, down + IncidentTiming.settling - wait)
            shortage.isLoop = true
        }
        return shortage
    }

    private func end(of name: String, living: Int, isReconfigured: Bool, in fleet: Fleet) -> Finding.End {
        let nodes = counted(living, "node")
        if isReconfigured {
            return Finding.End(reason: .reconfigured, summary: "\(name) has \(nodes), and needs no more now")
        }
        if living > 0 { return Finding.End(reason: .recovered, summary: "\(name) has \(nodes) again") }
        if fleet.groups[name]?.slots.contains(where: { fleet[$0].isDown }) == true {
            return Finding.End(reason: .merged, summary: "\(name) still has no node up, and one of them counts as down")
        }
        return Finding.End(reason: .forgotten, summary: "\(name) is no longer expected to have a node")
    }
}
