import HeapModule
import PhiAccrual

/// What the heartbeats of a paused node say, while its verdicts say nothing.
package struct Absence: Hashable, Sendable {
    /// The timeouts of the levels at which the node is away, from the first level on.
    package var timeouts: [Duration] = []
    /// False while the node is away, and while the detector cannot tell: it holds the node, or has not heard it since its own start.
    package var isHeard = false

    package static let heard = Absence(isHeard: true)

    /// The number of levels at which the node is away.
    package var levels: Int { timeouts.count }
}

/// Decides which paused nodes are *away*. Members and presence in etcd leave these nodes out. Pure.
///
/// A pause freezes a node's verdicts, so that planned work starts no alert and no failover. But no program may go on using a node that
/// has died in its pause. So a node is away at a level when it has been silent for that level's timeout, as if it had no pause. It stays
/// away until it is heard: the end of a pause gives the node a new timeout, but is no sign of life.
///
/// A node that has paused itself is known to be busy. Its silence counts only from the end of that pause, unless its connection closes.
///
/// Heartbeats do not come here. Each node is looked at when its timeout could be over, and at intervals.
struct PausedNodes {
    private struct Entry {
        let node: NodeIdentity
        /// As it was reported; nil before the first check.
        var absence: Absence?
        var lastHeard: Instant?
        /// Nil until the end of its pause was noted. A later heartbeat makes its verdicts current again.
        var resumedAt: Instant?
        /// When its own pause ends, or has ended.
        var endOfOwnPause: Instant?
        /// A hold gives it until then to be heard.
        var heldUntil: Instant?
        var nextCheck = Instant.never
    }
    private struct Check: Comparable {
        let due: Instant
        let key: NodeKey

        static func < (one: Check, other: Check) -> Bool {
            (one.due, one.key.rawValue) < (other.due, other.key.rawValue)
        }
    }

    /// Checks are due at its multiples, so that they share their wake-ups.
    private static let grid: Int64 = 20_000_000  // ns
    /// No event says that a timeout has become shorter, or that a paused node's connection has closed.
    private static let intervalIfHeard = Duration.seconds(1)
    private static let intervalIfSilent = Duration.milliseconds(250)
    /// These two bound the work of the detector loop while a whole fleet is paused.
    private static let intervalPerNode = Duration.microseconds(50)
    private static let checksPerTurn = 500

    private var entries: [NodeKey: Entry] = [:]
    /// A check that is not its entry's `nextCheck` is outdated.
    private var checks = Heap<Check>()
    /// The detector has received everything that arrived until then.
    private var receivedUntil: Instant
    private var queue: (heartbeats: QueuedHeartbeats, nodes: Set<NodeKey>)?
    /// By group, the number of nodes that would be away without a hold.
    private var heldCounts: [String: Int] = [:]
    /// Only the last change of each node counts. An earlier one would be published after the events that have outdated it.
    private var changes: [NodeIdentity: Absence?] = [:]

    /// Follows the nodes whose pauses the detector has restored.
    init(of detector: Detector, at now: Instant) {
        receivedUntil = now
        for node in detector.inspector.pausedNodes { restore(node, awayAt: 0, in: detector.inspector) }
    }

    func isDue(at now: Instant) -> Bool { checks.min?.due ?? .never <= now }

    /// The earlier of the detector's next deadline and the next check.
    func nextCheck(or deadline: Instant?) -> Instant? {
        guard let check = checks.min.map({ max($0.due, receivedUntil) }) else { return deadline }
        return min(check, deadline ?? check)
    }

    var heldGroups: [String] { heldCounts.isEmpty ? [] : heldCounts.keys.sorted() }

    /// The changes since the last call. The absence is nil once the node's verdicts say all.
    mutating func dequeueChanges() -> [(node: NodeIdentity, absence: Absence?)] {
        changes.isEmpty ? [] : exchange(&changes, with: [:]).sortedByName().map { ($0.key, $0.value) }
    }

    // MARK: What can happen

    /// - Parameter away: By node, the number of levels at which an earlier run has found it away.
    mutating func restore(_ away: [NodeIdentity: Int], in detector: Detector) {
        for (node, levels) in away.sortedByName() { restore(node, awayAt: levels, in: detector.inspector) }
    }

    private mutating func restore(_ node: NodeIdentity, awayAt levels: Int, in detector: Inspector) {
        let key = NodeKey(of: node)
        let silence = detector.unsparedSilence(of: key, at: receivedUntil)
        let absence = Absence(timeouts: silence?.levels.prefix(levels).map(\.timeout) ?? [])
        entries[key] = Entry(node: node, absence: absence, resumedAt: silence?.isPaused == true ? nil : receivedUntil)
        changes[node] = absence
        schedule(key, at: receivedUntil)
    }

    /// Follows the nodes that these events pause, and looks again at those whose verdicts or lives they change.
    mutating func note(_ events: [Event], in detector: Inspector, plan: PausePlan, at now: Instant) {
        for event in events {
            let code: Notice.Code? = if case .notice(let notice) = event { notice.code } else { nil }
            let isAboutPause = code == .paused || code == .resumed
            guard isAboutPause || !entries.isEmpty, let node = event.subject else { continue }
            let key = NodeKey(of: node)
            if isAboutPause { entries[key, default: Entry(node: node)].resumedAt = code == .resumed ? now : nil }
            check(key, in: detector, plan: plan)
        }
    }

    mutating func note(_ heartbeats: QueuedHeartbeats) {
        queue = entries.isEmpty ? nil : (heartbeats, Set(heartbeats.nodes))
    }

    /// - Parameter now: Everything that arrived until then was received.
    mutating func advance(to now: Instant, in detector: borrowing Detector, plan: borrowing PausePlan) {
        receivedUntil = max(receivedUntil, now)
        if isDue(at: now) { checkDue(in: detector.inspector, plan: copy plan) }
    }

    private mutating func checkDue(in detector: Inspector, plan: PausePlan) {
        for _ in 0..<Self.checksPerTurn {
            guard let next = checks.min, next.due <= receivedUntil else { break }
            checks.removeMin()
            guard entries[next.key]?.nextCheck == next.due else { continue }
            entries[next.key]?.nextCheck = .never
            check(next.key, in: detector, plan: plan)
        }
    }

    // MARK: The rule

    private mutating func check(_ key: NodeKey, in detector: Inspector, plan: PausePlan) {
        guard var entry = entries[key] else { return }
        let now = receivedUntil
        guard let silence = detector.unsparedSilence(of: key, at: now), silence.isPaused || !silence.isGone else {
            return store(nil, for: key)
        }
        let isNewSilence = exchange(&entry.lastHeard, with: silence.lastHeard) != silence.lastHeard
        if isNewSilence { entry.heldUntil = nil }
        if !silence.isPaused, let end = entry.resumedAt, let heard = silence.lastHeard, heard > end {
            return store(nil, for: key)
        }
        entry.endOfOwnPause = plan.endOfOwnPause(of: key, at: now) ?? entry.endOfOwnPause.map { min($0, now) }

        var absence = Absence(timeouts: isNewSilence ? [] : entry.absence?.timeouts ?? [])
        let deadlines = deadlines(in: silence, of: key, endOfOwnPause: entry.endOfOwnPause)
        if absence.levels == 0, let first = deadlines.first, first <= now {
            if let limit = detector.unsparedHold(of: key, at: now) {
                entry.heldUntil = min(now + SelfObservation.reconnectionTime, first + limit)
            }
            entry.heldUntil = entry.heldUntil.flatMap { $0 > now ? $0 : nil }
        } else {
            entry.heldUntil = nil
        }
        while entry.heldUntil == nil, absence.levels < deadlines.count, deadlines[absence.levels] <= now {
            absence.timeouts.append(silence.levels[absence.levels].timeout)
        }
        absence.isHeard = silence.lastHeard != nil && absence.levels == 0 && entry.heldUntil == nil
        // Subscribers may have got the life that this heartbeat has begun, so they must learn of its end too.
        if isNewSilence, absence.levels > 0 { entry.absence = nil }
        if exchange(&entry.absence, with: absence) != absence { changes[entry.node] = absence }
        store(entry, for: key)

        let nextDeadline = deadlines.dropFirst(absence.levels).first { $0 > now } ?? .never
        let interval = absence.isHeard ? Self.intervalIfHeard : Self.intervalIfSilent
        schedule(key, at: min(nextDeadline, now + max(interval, Self.intervalPerNode * entries.count)))
    }

    /// When the node is away at each level.
    private func deadlines(in silence: UnsparedSilence, of key: NodeKey, endOfOwnPause: Instant?) -> [Instant] {
        var deadlines = silence.levels.map(\.deadline)
        for (index, level) in silence.levels.enumerated() {
            if let end = endOfOwnPause, silence.lastHeard ?? end <= end {
                if !silence.isDisconnected {
                    deadlines[index] = max(level.deadline, end + level.timeout)
                } else if index == 0 {
                    deadlines[index] = min(level.deadline, receivedUntil)
                }
            }
            if let queue, deadlines[index] > queue.heartbeats.since, queue.nodes.contains(key) {
                deadlines[index] = max(deadlines[index], queue.heartbeats.until)
            }
        }
        return deadlines
    }

    private mutating func store(_ entry: Entry?, for key: NodeKey) {
        guard let former = exchange(&entries[key], with: entry) else { return }
        if entry == nil { changes.updateValue(nil, forKey: former.node) }
        let isHeld = entry?.heldUntil != nil
        guard isHeld != (former.heldUntil != nil) else { return }
        let count = heldCounts[former.node.group, default: 0] + (isHeld ? 1 : -1)
        heldCounts[former.node.group] = count > 0 ? count : nil
    }

    /// An earlier check stays, and schedules the next one itself.
    private mutating func schedule(_ key: NodeKey, at instant: Instant) {
        let due = Instant(nanoseconds: instant.nanoseconds.addingSaturated(Self.grid - 1) / Self.grid * Self.grid)
        guard let present = entries[key]?.nextCheck, due < present else { return }
        entries[key]?.nextCheck = due
        checks.insert(Check(due: due, key: key))
    }
}
