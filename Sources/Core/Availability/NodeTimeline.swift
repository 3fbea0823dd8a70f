import PhiAccrual

/// The verdicts and pauses of one node over time. Times are Unix nanoseconds.
struct NodeTimeline: Sendable {
    enum Condition: UInt8, Sendable {
        /// Heard and not suspected. That includes `learning`, which lasts for hours if the node is an hourly job.
        case trusted
        case suspected, left, unwatched

        init(_ verdict: Verdict) {
            self =
                switch verdict {
                case .learning, .trusted: .trusted
                case .suspected: .suspected
                case .left: .left
                case .new, .forgotten: .unwatched
                }
        }
    }
    struct Change: Sendable {
        var at: Int64
        var level: UInt8
        var condition: Condition
    }

    /// Of all levels, in one array, which is cheaper for a large fleet. Those of each level are in order of time.
    private var changes: [Change] = []
    var pauses = Spans()
    /// When a hold spared the node a suspicion, and the node proved to be down. That time is not unknown.
    var heldOutages = Spans()
    var labels: [String: String] = [:]
    /// Whether its first level counts for all levels.
    var isJob = false
    /// When the detector dropped the node while it was suspected. It stays suspected, but takes memory that no detector bounds.
    var droppedAt: Int64?

    var isEmpty: Bool { changes.isEmpty && pauses.isEmpty }

    /// Its memory, in changes, beyond what every watched node needs.
    func excess(levels: Int) -> Int {
        let isWatched = droppedAt == nil && changes.last.map { $0.condition != .unwatched } ?? false
        return changes.count + pauses.ranges.count + heldOutages.ranges.count + (isWatched ? -levels : 16)
    }

    func last(at level: UInt8) -> Change? { changes.last { $0.level == level } }

    /// The change replaces those that claim to be later: the clock was set back since.
    mutating func set(_ condition: Condition, level: UInt8, at time: Int64) {
        while let index = changes.lastIndex(where: { $0.level == level }), changes[index].at > time {
            changes.remove(at: index)
        }
        guard condition != last(at: level)?.condition ?? .unwatched else { return }
        changes.append(Change(at: time, level: level, condition: condition))
    }

    /// The node was down for so long before `time`, while a hold spared it the suspicion.
    mutating func beginHeldOutage(of length: Int64, before time: Int64, level: UInt8) {
        let start = min(max(time.subtractingSaturated(length), last(at: level)?.at ?? .min), time)
        set(.suspected, level: level, at: start)
        heldOutages.add(from: start, to: time)
    }

    /// Calls `body` with each condition at a level, in order. The last one has no end.
    func forEachCondition(at level: UInt8, _ body: (Condition, _ start: Int64, _ end: Int64?) -> Void) {
        var before: Change?
        for change in changes where change.level == level {
            if let before { body(before.condition, before.at, change.at) }
            before = change
        }
        if let before { body(before.condition, before.at, nil) }
    }

    /// The clock was set by `step`, and shows `time` now. Nothing has happened later, and a pause keeps the time that it had left.
    mutating func followClock(setBy step: Int64, to time: Int64) {
        for index in changes.indices where changes[index].at > time { changes[index].at = time }
        let left = pauses.ranges.last?.upperBound.subtractingSaturated(time.subtractingSaturated(step)) ?? 0
        heldOutages.remove(from: time)
        pauses.remove(from: time)
        pauses.add(from: time, to: time.addingSaturated(left))
    }

    /// Drops what ended before this time.
    mutating func trim(before time: Int64) {
        if let droppedAt, droppedAt <= time { self = NodeTimeline() }
        pauses.remove(endedBy: time)
        heldOutages.remove(endedBy: time)
        var passedLevels: UInt64 = 0
        func isKept(_ change: Change) -> Bool {
            guard change.at <= time else { return true }
            defer { passedLevels |= 1 << change.level }
            return passedLevels & 1 << change.level == 0 && change.condition != .unwatched
        }
        let kept = changes.reversed().filter(isKept)
        if kept.count < changes.count { changes = kept.reversed() }
    }
}
