import OrderedCollections
import PhiAccrual
import PhiAlertTiming
import PhiEvents
import PhiIncidents
import PhiRequests
import PhiTuning

/// What the published events say of each node's past, in 16 bytes for each change. `AvailabilitySurvey` makes figures of it.
///
/// Tell it since when the stored nodes are watched, give it the stored events in their order, and `restore` the nodes' verdicts.
/// Then give it each new event. Times are Unix nanoseconds.
package struct AvailabilityBook: Sendable {
    let levels: [String]
    private let maxAge: Int64
    private let maxChanges: Int
    /// A plain dictionary would take twice the memory, because its many empty places are as large as a timeline.
    private(set) var nodes: OrderedDictionary<NodeIdentity, NodeTimeline> = [:]
    /// When the detector could not judge the nodes of a group; nil: of all groups.
    private var blindTimes: [GroupName?: Spans] = [:]
    private var blindSince: [AvailabilityEvent.Blindness: Int64] = [:]
    /// `.max` before the first event.
    private var horizon = Int64.max
    private var missing = MissingEvents()
    /// When the log before the present one ended, until the start of the detector is known.
    private var endOfEarlierLog: Int64?
    /// Since when each level watches the stored nodes. The history omits first heartbeats, so it may have no event of a healthy node.
    private var watchedSince: [NodeIdentity: [Int64?]] = [:]
    private var eventsSinceTrim = 0
    private var labelPool = LabelPool()
    package private(set) var incidents = PastIncidents()
    /// Those of the first level, for tuning.
    private var suspicions = SuspicionLog()

    /// - Parameters:
    ///   - levels: Transitions of other levels are ignored.
    ///   - maxChanges: Beyond so many, the oldest time is given up. The default is more than a history of 1 GB has.
    package init(levels: [String], maxAge: Duration, maxChanges: Int = 2_000_000) {
        (self.levels, self.maxAge, self.maxChanges) = (levels, maxAge.nanoseconds, maxChanges)
    }

    /// Nothing is known of earlier times.
    func knownSince(at now: Int64) -> Int64 { max(0, min(now, max(horizon, now.subtractingSaturated(maxAge)))) }

    /// - Parameter causesAlerts: Whether alerts follow the first level.
    package func past(under waits: AlertWaits, causesAlerts: Bool, at now: Timestamp) -> FleetPast {
        let now = max(0, now.unixNanoseconds)
        let start = max(knownSince(at: now), now - FleetPast.maxPeriod.nanoseconds)
        var log = suspicions
        log.waits = waits
        return FleetPast(log, from: start, to: now, causesAlerts: causesAlerts)
    }

    func index(ofLevel name: String) -> UInt8? {
        levels.firstIndex { $0.utf8.elementsEqual(name.utf8) }.map(UInt8.init(clamping:))
    }

    /// When the detector could not judge, also for reasons that last; by group, and under nil for all groups.
    func blindTimes(until now: Int64) -> [GroupName?: Spans] {
        blindSince.reduce(into: blindTimes) { $0[$1.key.group, default: Spans()].add(from: $1.value, to: now) }
    }

    // MARK: Events

    package mutating func apply(_ event: AvailabilityEvent) {
        let time = event.at
        if horizon == .max { horizon = time }
        if let last = missing.last, last.epoch != event.epoch { beginLog(at: time, after: last.at) }
        missing.note(epoch: event.epoch, sequence: event.sequence, at: time)
        switch event.content {
        case .transition(let transition): apply(transition, of: event)
        case .forgotten(let node): if nodes[node]?.droppedAt != nil { stopWatching(node, at: time) }
        case .restarted(let node, let incarnation, let held):
            if held > 0 { noteHeldOutage(of: node, since: incarnation, for: held, before: time) }
            if nodes[node] == nil { missing.noteRestart(of: node, from: incarnation) }
            if let labels = event.labels { nodes[node]?.labels = labelPool.shared(labels) }
        case .evidence(let change, let node): suspicions.apply(change, of: node, at: time)
        case .paused(let node, let length):
            suspicions.apply(.closed, of: node, at: time)
            nodes[node, default: NodeTimeline()].pauses.remove(from: time)
            nodes[node]?.pauses.add(from: time, to: time.addingSaturated(length))
        case .resumed(let node):
            restore(pauseOf: node, until: time)
            nodes[node]?.pauses.remove(from: time)
        case .started(let away): start(at: time, away: away)
        case .absent(let length):
            blindTimes[nil, default: Spans()].add(from: time.subtractingSaturated(length), to: time)
        case .blind(let reason): blindSince[reason] = blindSince[reason] ?? time
        case .sighted(let reason): end(reason, at: time)
        case .clockSet(let step): followClock(setBy: step, to: time)
        case .incidentClosed(let json): incidents.append(json, at: time)
        case .other: break
        }
        eventsSinceTrim += 1
        if eventsSinceTrim > maxChanges / 8 { trim(at: Timestamp(unixNanoseconds: time)) }
    }

    private mutating func apply(_ transition: AvailabilityEvent.Transition, of event: AvailabilityEvent) {
        guard let level = index(ofLevel: transition.level), level == 0 || !transition.isJob else { return }
        if level == 0, let change = transition.suspicion { suspicions.apply(change, of: transition.node, at: event.at) }
        if transition.to == .forgotten { suspicions.forget(transition.node) }
        // Taken out, so that its changes are not copied.
        var timeline = exchange(&nodes[transition.node, default: NodeTimeline()], with: NodeTimeline())
        // A job is down when its first level suspects it, as it is for incidents.
        let countsForAll = level == 0 && (transition.isJob || timeline.isJob)
        for index in countsForAll ? 0..<UInt8(clamping: levels.count) : level..<level + 1 {
            apply(transition, at: index, of: event, to: &timeline)
        }
        if level == 0 { timeline.isJob = transition.isJob }
        let isForgotten = transition.to == .forgotten
        if transition.dropsNode || !isForgotten { timeline.droppedAt = transition.dropsNode ? event.at : nil }
        if isForgotten { timeline.pauses.remove(from: event.at) }
        if let labels = event.labels, !isForgotten || !labels.isEmpty { timeline.labels = labelPool.shared(labels) }
        nodes[transition.node] = timeline
    }

    private func apply(
        _ transition: AvailabilityEvent.Transition, at level: UInt8, of event: AvailabilityEvent,
        to timeline: inout NodeTimeline
    ) {
        let (from, to) = (NodeTimeline.Condition(transition.from), NodeTimeline.Condition(transition.to))
        beginWatching(transition.node, at: level, as: from, before: event.at, in: &timeline)
        let last = timeline.last(at: level)
        if from != .unwatched, from != last?.condition, let time = missing.time(before: transition) {
            timeline.set(from, level: level, at: min(max(time, last?.at ?? .min), event.at))
        }
        guard !transition.dropsNode else { return }
        if transition.held > 0 { timeline.beginHeldOutage(of: transition.held, before: event.at, level: level) }
        timeline.set(to, level: level, at: event.at)
    }

    /// Adds the time from a node's first verdict to its first known event, in which its condition was the same.
    ///
    /// - Parameter condition: What that event says of the time before it. If it says nothing, the node was trusted, because the history
    ///   omits nothing else.
    private func beginWatching(
        _ node: NodeIdentity, at level: UInt8, as condition: NodeTimeline.Condition = .trusted, before time: Int64,
        in timeline: inout NodeTimeline
    ) {
        guard let since = watchedSince[node]?[Int(level)], since < time else { return }
        if let last = timeline.last(at: level), last.condition != .unwatched || last.at > since { return }
        timeline.set(condition == .unwatched ? .trusted : condition, level: level, at: since)
    }

    /// A node has restarted during a hold, so its silence was an outage.
    private mutating func noteHeldOutage(
        of node: NodeIdentity, since incarnation: UInt32, for length: Int64, before time: Int64
    ) {
        // The history does not have the first heartbeats of a node that was always trusted.
        let start = min(max(horizon, Int64(incarnation) * 1_000_000_000), time.subtractingSaturated(length))
        var timeline = nodes[node] ?? NodeTimeline()
        for level in levels.indices.map(UInt8.init(clamping:)) {
            beginWatching(node, at: level, before: time, in: &timeline)
            if timeline.last(at: level) == nil { timeline.set(.trusted, level: level, at: start) }
        }
        nodes[node] = timeline
        nodes[node]?.beginHeldOutage(of: length, before: time, level: 0)
        nodes[node]?.set(.trusted, level: 0, at: time)
    }

    private mutating func stopWatching(_ node: NodeIdentity, at time: Int64) {
        for level in levels.indices { nodes[node]?.set(.unwatched, level: UInt8(clamping: level), at: time) }
        nodes[node]?.pauses.remove(from: time)
        nodes[node]?.droppedAt = nil
    }

    /// A new log repeats the verdicts of the nodes that are still watched. Others must not stay trusted, and are not back either.
    private mutating func beginLog(at time: Int64, after end: Int64) {
        endOfEarlierLog = end
        self.end(.stopped, at: time)
        suspicions.closeAll(at: end)
        // A cluster's log repeats its verdicts with their old times, which must not undo what the earlier log has told.
        let start = max(time, end)
        for index in nodes.values.indices {
            let since = watchedSince[nodes.keys[index]]
            for level in levels.indices.map(UInt8.init(clamping:)) where since?[Int(level)] ?? .max > time {
                if nodes.values[index].last(at: level)?.condition == .suspected {
                    nodes.values[index].droppedAt = nodes.values[index].droppedAt ?? start
                } else {
                    nodes.values[index].set(.unwatched, level: level, at: start)
                }
            }
        }
    }

    private mutating func start(at time: Int64, away: Int64?) {
        // A start never reports a negative absence, so 0 means that the clock was set back meanwhile.
        if away == 0 { followClock(setBy: 0, to: time) }
        for (reason, since) in blindSince where since <= time { end(reason, at: time) }
        if let since = [away.map(time.subtractingSaturated), endOfEarlierLog].compactMap(\.self).max() {
            blindTimes[nil, default: Spans()].add(from: since, to: time)
        }
        endOfEarlierLog = nil
    }

    private mutating func end(_ reason: AvailabilityEvent.Blindness, at time: Int64) {
        guard let since = blindSince.removeValue(forKey: reason) else { return }
        blindTimes[reason.group, default: Spans()].add(from: since, to: time)
    }

    /// Time that the clock skipped is unknown. Of time that it shows twice, the second pass counts.
    private mutating func followClock(setBy step: Int64, to time: Int64) {
        horizon = min(horizon, time)
        for index in nodes.values.indices { nodes.values[index].followClock(setBy: step, to: time) }
        for index in blindTimes.values.indices { blindTimes.values[index].remove(from: time) }
        blindSince = blindSince.mapValues { min($0, time) }
        blindTimes[nil, default: Spans()].add(from: time.subtractingSaturated(step), to: time)
    }

    // MARK: The state of an earlier run

    /// Call it before the stored events.
    package mutating func note(_ node: NodeIdentity, watchedAt level: String, since time: Int64) {
        guard let level = index(ofLevel: level) else { return }
        watchedSince[node, default: Array(repeating: nil, count: levels.count)][Int(level)] = time
    }

    /// The history only counts them. In a cluster they may be older than all its events, because it begins with the past in etcd.
    package mutating func note(firstHeartbeatsAt time: Int64) { horizon = min(horizon, time) }

    /// Adds the present verdict of a node at one level, whose event the history may lack.
    package mutating func restore(_ verdict: NodeVerdict, at level: String, isJob: Bool) {
        guard let level = index(ofLevel: level), level == 0 || !isJob else { return }
        let since = verdict.since.unixNanoseconds
        var timeline = exchange(&nodes[verdict.node, default: NodeTimeline()], with: NodeTimeline())
        for index in isJob ? 0..<UInt8(clamping: levels.count) : level..<level + 1 {
            beginWatching(verdict.node, at: index, before: since, in: &timeline)
            let condition = NodeTimeline.Condition(verdict.verdict)
            if timeline.last(at: index)?.condition != condition { timeline.set(condition, level: index, at: since) }
        }
        timeline.isJob = isJob
        timeline.droppedAt = nil
        timeline.labels = labelPool.shared(verdict.labels)
        nodes[verdict.node] = timeline
    }

    /// Adds the nodes that have been down for longer than the history lasts. Only their open incidents remember them.
    package mutating func restore(_ dropped: [NodeIdentity: DroppedNode]) {
        let missing = dropped.filter { nodes[$0.key]?.last(at: 0) == nil }
        for (node, down) in missing.sorted(by: { $0.key.precedes($1.key) }) {
            var timeline = nodes[node] ?? NodeTimeline()
            let since = down.since.unixNanoseconds
            for level in levels.indices { timeline.set(.suspected, level: UInt8(clamping: level), at: since) }
            timeline.droppedAt = since
            timeline.labels = down.labels
            nodes[node] = timeline
        }
    }

    /// Adds a pause, unless its beginning is known: it is older than all events then.
    package mutating func restore(pauseOf node: NodeIdentity, until end: Int64) {
        guard nodes[node]?.pauses.isEmpty ?? true else { return }
        nodes[node, default: NodeTimeline()].pauses.add(from: horizon, to: end)
    }

    /// Frees what only stored events need.
    package mutating func endRestoration() {
        missing.removeAll()
        watchedSince = [:]
    }

    // MARK: Bounds

    /// Drops what is too old, and more while there are too many changes.
    package mutating func trim(at now: Timestamp) {
        eventsSinceTrim = 0
        guard horizon != .max else { return }
        let now = max(0, now.unixNanoseconds)
        horizon = knownSince(at: now)
        while drop(before: horizon) > maxChanges, horizon < now { horizon += (now - horizon) / 4 + 1 }
        suspicions.drop(before: now - FleetPast.maxPeriod.nanoseconds)
        incidents.remove(before: now.subtractingSaturated(maxAge))
    }

    /// - Returns: The size of what is left, in changes.
    private mutating func drop(before time: Int64) -> Int {
        for index in nodes.values.indices { nodes.values[index].trim(before: time) }
        for index in blindTimes.values.indices { blindTimes.values[index].remove(endedBy: time) }
        if nodes.values.contains(where: \.isEmpty) { nodes.removeAll { $0.value.isEmpty } }
        blindTimes = blindTimes.filter { !$0.value.isEmpty }
        return nodes.values.reduce(0) { $0 + $1.excess(levels: levels.count) }
            + blindTimes.values.reduce(0) { $0 + $1.ranges.count }
    }
}

extension AvailabilityEvent.Blindness {
    /// Nil if it concerns all groups.
    fileprivate var group: GroupName? { if case .hold(let group) = self { group } else { nil } }
}
