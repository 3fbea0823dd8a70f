import PhiAccrual
import PhiTestSupport

/// A reference detector in its simplest form: at every step it examines each node and emits each changed verdict.
///
/// It has no wheel, no slots, and no stored deadlines. Only the model is shared with `Detector`.
struct NaiveDetector {
    private struct Node {
        var name: String?
        var model: NormalModel
        var arrival: Int64?
        var incarnation: UInt32 = 0
        var sequence: UInt32 = 0
        var heard = 0
        var hasLeft = false
        var isFirstGap = false
        var suspectedAt: Set<Int> = []  // levels
        /// The last heartbeat of a contending sender, and how many arrived in order since the node itself was heard.
        var contender: (last: Heartbeat, inOrder: Int, isReplay: Bool)?
        /// The newest accepted heartbeats of the present incarnation and of the one before.
        var accepted: [Heartbeat] = []
        /// How often contenders postponed the suspicion, and until when, by level.
        var postponements = 0
        var postponed: [Int: Int64] = [:]

        func verdict(atLevel level: Int) -> Verdict {
            // No event is emitted for a node without a name: to subscribers it is still new.
            if name == nil || arrival == nil { return .new }
            if suspectedAt.contains(level) { return .suspected }
            if hasLeft { return .left }
            return heard < 3 ? .learning : .trusted
        }
    }
    private let thresholds: [Double]  // one per level
    private let window: Int
    private let retention: Int64?
    private var nodes: [NodeKey: Node] = [:]

    init(levels: [Level], window: Int, retention: Int64?) {
        (thresholds, self.window, self.retention) = (
            levels.map { NormalModel.levelRule(for: $0.policy) }, window, retention
        )
    }

    mutating func announce(_ name: String, at now: Int64) -> [Emitted] {
        changing(.named(name), at: now) { $0.name = $0.name ?? name }
    }

    mutating func receive(_ heartbeat: Heartbeat, at now: Int64) -> [Emitted] {
        if nodes[heartbeat.key] == nil, heartbeat.isLeaving { return [] }
        let thresholds = thresholds
        return changing(heartbeat.key, at: now) { Self.apply(heartbeat, by: &$0, thresholds, at: now) }
    }

    mutating func advance(to now: Int64) -> [Emitted] {
        var emitted: [Emitted] = []
        while let (instant, key) = nodes.compactMap({ key, node in nextInstant(of: node).map { ($0, key) } })
            .min(by: { $0.0 < $1.0 }), instant <= now
        {
            let (thresholds, retention) = (thresholds, retention)
            var isForgotten = false
            emitted += changing(key, at: instant) { node in
                guard let arrival = node.arrival else { return }
                isForgotten =
                    Self.endOfRetention(of: node, arrival, thresholds, retention).map { instant >= $0 } ?? false
                guard !isForgotten else { return }
                for (level, threshold) in thresholds.enumerated() {
                    if let deadline = Self.deadline(of: node, level, threshold), deadline <= instant {
                        node.suspectedAt.insert(level)
                    }
                }
            }
            if isForgotten, let node = nodes.removeValue(forKey: key), let name = node.name {
                emitted += thresholds.indices.map {
                    .change(name, level: $0, node.verdict(atLevel: $0), .forgotten, at: instant)
                }
            }
        }
        return emitted
    }

    /// Applies a change to a node and emits the verdicts that differ from before.
    private mutating func changing(_ key: NodeKey, at now: Int64, _ change: (inout Node) -> Void) -> [Emitted] {
        let before = nodes[key] ?? Node(model: NormalModel(.init(window: window)))
        var after = before
        change(&after)
        nodes[key] = after
        guard let name = after.name else { return [] }
        return thresholds.indices.compactMap { level in
            let (from, to) = (before.verdict(atLevel: level), after.verdict(atLevel: level))
            return from == to ? nil : .change(name, level: level, from, to, at: now)
        }
    }

    private enum NodeState {
        case discarded
        /// It follows the newest accepted heartbeat.
        case next
        /// A schedule begins: a first heartbeat, a new incarnation, or a contending sender that was accepted.
        case first
    }
    private static func classify(
        of heartbeat: Heartbeat, to node: inout Node, _ thresholds: [Double], at now: Int64
    ) -> NodeState {
        let isOld = node.accepted.dropFirst().contains { isRepeated($0, by: heartbeat) }
        guard node.arrival != nil, heartbeat.incarnation <= node.incarnation || isOld else { return .first }
        let interval = node.model.expectedGap ?? heartbeat.announcedInterval
        let farthest = interval > 0 ? max(1000, .days(1) / interval) : 1000
        let ahead = Int64(Int32(bitPattern: heartbeat.sequence &- node.sequence))
        let isSameStart = heartbeat.incarnation == node.incarnation
        if isSameStart, (1...farthest).contains(ahead) { return .next }
        if isSameStart, isQuickRestart(heartbeat, of: node) { return .first }
        if isSameStart, ahead == 0 { return node.hasLeft && !heartbeat.isLeaving ? .next : .discarded }

        var contender = (last: heartbeat, inOrder: 1, isReplay: false)
        if let known = node.contender, known.last.incarnation == heartbeat.incarnation {
            let further = Int64(Int32(bitPattern: heartbeat.sequence &- known.last.sequence))
            let isLater = known.last.sent == nil || heartbeat.sent.map { $0 > known.last.sent ?? $0 } ?? true
            if further == 0 { contender = known }
            if (1...10).contains(further), isLater {
                (contender.inOrder, contender.isReplay) = (known.inOrder + 1, known.isReplay)
            }
        }
        if let newest = node.accepted.first, isRepeated(newest, by: heartbeat), let sent = newest.sent,
            let other = heartbeat.sent
        {
            let steps = Int64(Int32(bitPattern: heartbeat.sequence &- newest.sequence))
            var schedule = heartbeat.announcedInterval > 0 ? heartbeat.announcedInterval : interval
            if heartbeat.announcedInterval == 0, let last = node.contender?.last,
                last.incarnation == heartbeat.incarnation,
                let before = last.sent, other > before
            {
                let further = Int64(Int32(bitPattern: heartbeat.sequence &- last.sequence))
                if further > 0 { schedule = Int64(clamping: Int128(other) - Int128(before)) / further }
            }
            // Random times can be any numbers.
            let difference = Int128(other) - Int128(sent) - Int128(steps) * Int128(schedule)
            if difference.magnitude <= max(schedule / 50, 1_000_000) { contender.isReplay = true }
        }
        node.contender = contender
        let silence = now - (node.arrival ?? now)
        let isJump = isSameStart && ahead > 0
        let isGone = isJump || node.hasLeft || !node.suspectedAt.isEmpty
        guard let required = required(heartbeat, of: node) else { return .discarded }
        if contender.inOrder >= required, isGone || interval > 0 && silence / 2 > interval { return .first }
        guard interval > 0, required == 3, node.postponements < 3 else { return .discarded }
        node.postponements += 1
        for (level, threshold) in thresholds.enumerated() where !node.suspectedAt.contains(level) {
            guard let deadline = deadline(of: node, level, threshold),
                let timeout = node.model.timeout(under: threshold)
            else { continue }
            node.postponed[level] = max(deadline, now + interval + timeout)
        }
        return .discarded
    }

    /// A first heartbeat that was sent within a second after one of a life of less than a second.
    private static func isQuickRestart(_ heartbeat: Heartbeat, of node: Node) -> Bool {
        guard heartbeat.sequence == 0, heartbeat.incarnation != 0, !heartbeat.isLeaving,
            let newest = node.accepted.first,
            let before = newest.sent, let sent = heartbeat.sent
        else { return false }
        let isYoung = Int128(newest.sequence) * Int128(newest.announcedInterval) < 1_000_000_000
        return isYoung && (10_000_000...1_000_000_000).contains(Int128(sent) - Int128(before))
    }

    /// Heartbeats in order that a contender needs; nil if it only repeats old ones.
    private static func required(_ heartbeat: Heartbeat, of node: Node) -> Int? {
        guard node.accepted.contains(where: { isRepeated($0, by: heartbeat) }) else {
            guard let newest = node.accepted.first, newest.incarnation != heartbeat.incarnation,
                node.accepted.dropFirst().contains(where: { $0.incarnation == heartbeat.incarnation }),
                let sent = heartbeat.sent, let last = newest.sent
            else { return 3 }
            return sent <= last ? 9 : 3
        }
        guard let sent = heartbeat.sent else { return 9 }
        if node.accepted.allSatisfy({ $0.sent.map { $0 < sent } ?? true }) { return 3 }
        return node.contender?.isReplay == true ? nil : 9
    }
    private static func isRepeated(_ accepted: Heartbeat, by heartbeat: Heartbeat) -> Bool {
        accepted.incarnation == heartbeat.incarnation
            && Int32(bitPattern: heartbeat.sequence &- accepted.sequence) <= 0
    }

    private static func apply(_ heartbeat: Heartbeat, by node: inout Node, _ thresholds: [Double], at now: Int64) {
        switch classify(of: heartbeat, to: &node, thresholds, at: now) {
        case .discarded: return
        case .next where !node.hasLeft:
            let step = Int64(heartbeat.sequence &- node.sequence)
            let gap = now - (node.arrival ?? now)
            if node.isFirstGap, gap < heartbeat.announcedInterval / 4 * 3 {
                node.model.begin(announcedInterval: heartbeat.announcedInterval)
            } else {
                node.model.observe(Arrival(gap: gap, step: step))
            }
            node.isFirstGap = false
            node.contender?.inOrder = 0
            node.accepted = [heartbeat] + node.accepted.dropFirst()
        case .next, .first:
            if heartbeat.announcedInterval == 0, node.model.samples == 0, node.heard < 3 { node.heard = 0 }
            node.model.begin(announcedInterval: heartbeat.announcedInterval)
            (node.contender, node.isFirstGap) = (nil, true)
            node.accepted = [heartbeat] + node.accepted.prefix(1)
        }
        (node.postponements, node.postponed) = (0, [:])
        (node.arrival, node.incarnation, node.sequence) = (now, heartbeat.incarnation, heartbeat.sequence)
        node.hasLeft = heartbeat.isLeaving
        if heartbeat.isLeaving {
            node.suspectedAt = []
        } else {
            node.heard += 1
            // A level whose new deadline has already passed keeps its suspicion.
            node.suspectedAt = node.suspectedAt.filter {
                node.model.timeout(under: thresholds[$0]).map { $0 < 0 } ?? false
            }
        }
    }

    private static func deadline(of node: Node, _ level: Int, _ threshold: Double) -> Int64? {
        guard let arrival = node.arrival, !node.hasLeft else { return nil }
        // Without an interval: five minutes, and twice as long at each later level.
        let timeout = node.model.timeout(under: threshold) ?? .seconds(300) << Int64(level)
        return max(arrival + max(0, timeout), node.postponed[level] ?? .min)
    }
    /// Retention begins with the suspicion at the last level, or with the last heartbeat of a node that left or has no
    /// timeout.
    private static func endOfRetention(
        of node: Node, _ arrival: Int64, _ thresholds: [Double], _ retention: Int64?
    ) -> Int64? {
        guard let retention else { return nil }
        guard let deadline = deadline(of: node, thresholds.count - 1, thresholds.last ?? 0) else {
            return arrival + retention
        }
        return node.suspectedAt.contains(thresholds.count - 1) ? deadline + retention : arrival + .days(366) + retention
    }
    private func nextInstant(of node: Node) -> Int64? {
        guard let arrival = node.arrival else { return nil }
        var instants = [Self.endOfRetention(of: node, arrival, thresholds, retention)]
        for (level, threshold) in thresholds.enumerated() where !node.suspectedAt.contains(level) {
            instants.append(Self.deadline(of: node, level, threshold))
        }
        return instants.compactMap(\.self).min()
    }
}
