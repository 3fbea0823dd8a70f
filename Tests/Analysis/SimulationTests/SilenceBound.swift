import PhiAccrual
import PhiSimulation
import PhiTestSupport

/// Checks a simulated run against the bound in `docs/internals/deadlines.md`.
///
/// It sees what the detector received and emitted, and none of its state. Where a history leaves room for doubt, it demands less.
struct SilenceBound {
    /// The maximum timeout of each level.
    let timeouts: [Int64]
    let scenario: Scenario
    /// Whether the policies state no maximum, so that a node without an announced interval has minutes for its first step.
    var allowsStarts = false

    private static let interval = Int64.seconds(1)
    private static let rule = HoldRule()
    /// An interval each for a decision on a hold, the level before, and a contending sender; one and a half for a restart.
    private var slack: Int64 { 9 * max(Self.interval, scenario.network.batch) / 2 + .milliseconds(200) }

    private struct Message {
        var at: Int64
        var incarnation: UInt32
        var report: Heartbeat.Report
        /// Newer than all before it, so that the detector must accept it.
        var isFresh: Bool
    }
    private struct Node {
        var identity: NodeIdentity
        var messages: [Message] = []
        var newest: (incarnation: UInt32, sequence: UInt32)?
        var ownClosings: [Int64] = []
        var sharedClosings: [Int64] = []
        var refusals: [Int64] = []
        var pauses: [(time: Range<Int64>, endsWhenHeard: Bool)] = []
        var transitions: [(at: Int64, change: Transition)] = []
        var restarts: [Int64] = []

        var arrivals: [Message] { messages.filter { $0.report != .failed } }
        func isSuspected(atLevel level: Int, at instant: Int64) -> Bool {
            transitions.last { $0.at <= instant && $0.change.level == level }?.change.to == .suspected
        }
    }
    private struct Hold {
        var group: String?
        var time: Range<Int64>
    }
    private var nodes: [NodeKey: Node] = [:]
    private var keys: [NodeIdentity: NodeKey] = [:]
    private var holds: [Hold] = []

    init(timeouts: [Int64], scenario: Scenario) { (self.timeouts, self.scenario) = (timeouts, scenario) }

    // MARK: What happened

    mutating func note(_ step: Simulation.Step, at now: Int64) {
        switch step {
        case .input(.announcement(let identity, let key, _)), .input(.expectation(let identity, let key, _, _)):
            if nodes[key] == nil { (nodes[key], keys[identity]) = (Node(identity: identity), key) }
        case .input(.heartbeats(let batch, _)): for heartbeat in batch { note(heartbeat, at: now) }
        case .input(.closing(let connection, _)) where !connection.isShared:
            for key in connection.nodes { nodes[key]?.ownClosings.append(now) }
        case .input(.closing(let connection, _)): for key in connection.nodes { nodes[key]?.sharedClosings.append(now) }
        case .input(.refusal(_, let key, _)): nodes[key]?.refusals.append(now)
        case .input(.pause(let key, let until, _, let endsWhenHeard, let at)):
            // A pause replaces the one before.
            if let last = nodes[key]?.pauses.popLast() {
                nodes[key]?.pauses.append((last.time.clamped(to: .min..<now), last.endsWhenHeard))
            }
            let time = now..<now + (until - at).nanoseconds + suspendedTime
            nodes[key]?.pauses.append((time, endsWhenHeard))
        case .event(.transition(let change)):
            if let key = keys[change.node] { nodes[key]?.transitions.append((now, change)) }
        case .event(.notice(let notice)) where notice.code == .restarted: nodes[notice.key]?.restarts.append(now)
        case .event(.hold(let change)) where change.phase == .begins:
            let restart = restarts.first { $0.lowerBound >= now }
            holds.append(Hold(group: change.group, time: now..<(restart?.lowerBound ?? end)))
        case .event(.hold(let change)) where change.phase != .omitted:
            guard let index = holds.lastIndex(where: { $0.group == change.group }) else { return }
            holds[index].time = holds[index].time.clamped(to: .min..<now)
        default: break
        }
    }

    private mutating func note(_ heartbeat: Heartbeat, at now: Int64) {
        let number = (heartbeat.incarnation, heartbeat.sequence)
        let isFresh = nodes[heartbeat.key]?.newest.map { number > $0 } ?? true
        if isFresh, heartbeat.report != .failed { nodes[heartbeat.key]?.newest = number }
        nodes[heartbeat.key]?.messages.append(
            Message(at: now, incarnation: heartbeat.incarnation, report: heartbeat.report, isFresh: isFresh))
    }

    private var end: Int64 { scenario.learning + scenario.time }
    private var restarts: [Range<Int64>] { blindTimes { $0.kind == .restart } }
    private var suspendedTime: Int64 {
        scenario.detectorFaults.reduce(0) { $0 + ($1.kind == .suspension ? $1.duration : 0) }
    }
    /// The detector's own trouble, each with the time to reconnect.
    private func blindTimes(where isWanted: (DetectorFault) -> Bool = { _ in true }) -> [Range<Int64>] {
        scenario.detectorFaults.filter(isWanted).sorted { $0.at < $1.at }.map {
            let start = scenario.learning + $0.at
            return start..<start + $0.duration + SelfObservation.reconnectionTime.nanoseconds
        }
    }

    // MARK: What must hold

    /// A sentence for each node that was not suspected in time, or without the reason.
    var violations: [String] {
        nodes.values.flatMap { node in
            (lateSuspicions(of: node) + ignoredReports(of: node) + unnamedRefusals(of: node)).map {
                "\(node.identity): \($0)"
            }
        }.sorted()
    }

    /// Nodes that need not be suspected from an instant on: they may be paused or starting, or their last word was a goodbye that counts for good.
    func spared(from instant: Int64) -> [NodeIdentity] {
        nodes.values.filter { node in
            let isGone = node.messages.last(where: \.isFresh)?.report == .leaving && fleet(of: node)?.joinWithin == nil
            return isGone || isStarting(node, after: node.arrivals[...])
                || pauses(of: node).contains { $0.upperBound > instant }
        }.map(\.identity)
    }

    private func fleet(of node: Node) -> Scenario.Fleet? { scenario.fleets.first { $0.group == node.identity.group } }

    /// Whether the node has the allowance of a start. That is so if its life has had only one heartbeat, or two within a tenth of a
    /// second, or if all its heartbeats span less than ten seconds and five gaps.
    private func isStarting(_ node: Node, after arrivals: ArraySlice<Message>) -> Bool {
        var fresh: [Message] = []
        for arrival in arrivals {
            // A prober that is back at once uses the number of its goodbye again.
            let isBack = arrival.report == .alive && fresh.last?.report == .leaving && arrival.incarnation == 0
            if arrival.isFresh || isBack { fresh.append(arrival) }
        }
        guard allowsStarts, fleet(of: node)?.announcesInterval == false, let last = fresh.last else { return false }
        if fresh.count <= 5, last.at - fresh[0].at < .seconds(10) { return true }
        let life = Array(fresh.reversed().prefix { $0.incarnation == last.incarnation && $0.report == .alive })
        return life.count == 1 || life.count == 2 && last.at - life[1].at < .milliseconds(100)
    }

    private func lateSuspicions(of node: Node) -> [String] {
        let fleet = fleet(of: node)
        let (arrivals, pauses) = (node.arrivals, pauses(of: node))
        var (found, hasLeft, heard): ([String], Bool, Int) = ([], false, 0)
        for index in -1..<arrivals.count {
            if index >= 0, arrivals[index].isFresh { heard += 1 }
            if index >= 0, arrivals[index].isFresh || arrivals[index].report == .leaving {
                hasLeft = arrivals[index].report == .leaving
            }
            let start = index < 0 ? 0 : arrivals[index].at
            let next = index + 1 < arrivals.count ? arrivals[index + 1].at : end
            let isAway = index < 0 || hasLeft
            guard next - start > slack, !isAway || fleet?.joinWithin != nil,
                index < 0 || fleet?.announcesInterval == true || heard > 10
            else { continue }
            for level in timeouts.indices {
                var time = max(index < 0 ? 0 : timeouts[level], isAway ? fleet?.joinWithin ?? 0 : 0)
                if isStarting(node, after: arrivals.prefix(index + 1)) { time = Int64.seconds(300) << level }
                let limit = limit(of: node, silentIn: start..<next, time, pauses)
                guard limit < next, !node.isSuspected(atLevel: level, at: limit) else { continue }
                found.append("silent since \(seconds(start)), and not suspected at level \(level) by \(seconds(limit))")
            }
        }
        return found
    }

    private func limit(of node: Node, silentIn silence: Range<Int64>, _ time: Int64, _ pauses: [Range<Int64>]) -> Int64
    {
        // Holds and pauses count once they have begun before the limit.
        var limit = silence.lowerBound
        while true {
            let span = silence.lowerBound..<limit + 1
            let held = holds(of: node).filter { $0.time.overlaps(span) }.map(longestDuration).max() ?? 0
            var left = time + slack + (pauses.contains { $0.overlaps(span) } ? time : 0)
            let mayBeRelay = node.sharedClosings.contains(where: span.contains)
            if held > 0, mayBeRelay || !wasRestartedAfterHold(node, before: silence.lowerBound) { left += held }
            var now = silence.lowerBound
            for spared in (blindTimes() + pauses).sorted(by: { $0.lowerBound < $1.lowerBound })
            where spared.upperBound > now && spared.lowerBound <= now + left {
                left -= max(0, spared.lowerBound - now)
                now = spared.upperBound
            }
            guard now + left > limit else { return limit }
            limit = now + left
        }
    }

    private func holds(of node: Node) -> [Hold] {
        holds.filter { $0.group ?? node.identity.group == node.identity.group }
    }

    /// One reconnection time if all silent nodes closed their connections while the detector listened.
    private func longestDuration(of hold: Hold) -> Int64 {
        let began = hold.time.lowerBound
        let areClosed = nodes.values.allSatisfy { node in
            guard hold.group ?? node.identity.group == node.identity.group,
                let last = node.messages.last(where: { $0.at <= began && $0.report != .failed }),
                began - last.at > Self.interval / 2
            else { return true }
            let time = last.at..<min(began, last.at + Self.interval)
            return last.isFresh && node.ownClosings.contains(where: time.contains)
                && !(blindTimes() + holds.map(\.time)).contains { $0.overlaps(last.at - Self.interval..<began) }
        }
        return areClosed ? Self.rule.reconnectionTime : Self.rule.maxDuration
    }

    /// Whether a held silence of the node ended with a restart, and no suspicion has ended without one since.
    private func wasRestartedAfterHold(_ node: Node, before instant: Int64) -> Bool {
        let arrivals = node.arrivals
        let cleared = node.transitions.last {
            $0.at <= instant && $0.change.from == .suspected && !node.restarts.contains($0.at)
        }
        return node.restarts.contains { restart in
            guard restart <= instant, restart > cleared?.at ?? .min,
                let last = arrivals.last(where: { $0.at < restart }),
                last.report == .alive, last.isFresh, node.pauses.isEmpty,
                !blindTimes().contains(where: { $0.overlaps(last.at..<restart) })
            else { return false }
            // A queue can deliver heartbeats from before the restart at the same instant. Those end the silence, and show that
            // the network was at fault.
            let wasDelayed = arrivals.contains { $0.at == restart && $0.isFresh && $0.incarnation == last.incarnation }
            if wasDelayed { return false }
            let isHeld =
                holds(of: node).contains { $0.time.contains(restart) } && !node.isSuspected(atLevel: 0, at: restart - 1)
                && restart - last.at > timeouts[0] + 2 * Self.interval
            return isHeld
                || node.transitions.contains {
                    (last.at...restart).contains($0.at) && $0.change.evidence.hold?.reason ?? .undecided != .undecided
                }
        }
    }

    /// The pauses of a node. One that ends when the node is heard does so with the third heartbeat after a silence.
    private func pauses(of node: Node) -> [Range<Int64>] {
        node.pauses.map { time, endsWhenHeard in
            guard endsWhenHeard else { return time }
            let arrivals = node.arrivals
            var heard: Int?
            for (before, arrival) in zip(arrivals, arrivals.dropFirst()) where arrival.at > time.lowerBound {
                let gap = before.at..<arrival.at
                if blindTimes().contains(where: { $0.overlaps(gap) }) {
                    heard = heard.map { _ in 0 }
                } else if heard == nil, gap.count > timeouts[0] + slack, arrival.isFresh,
                    !holds.contains(where: { $0.time.overlaps(gap) })
                {
                    heard = 0
                }
                if arrival.isFresh, arrival.report == .alive { heard = heard.map { $0 + 1 } }
                if heard == 3 { return time.clamped(to: .min..<arrival.at + 1) }
            }
            return time
        }
    }

    private func ignoredReports(of node: Node) -> [String] {
        let spared = pauses(of: node).map { $0.lowerBound..<$0.upperBound + Self.interval } + blindTimes()
        return node.messages.filter { report in
            report.report == .failed && report.isFresh && !node.isSuspected(atLevel: 0, at: report.at)
                && !spared.contains { $0.contains(report.at) }
                && node.messages.count { $0.at == report.at } == 1
        }.map { "not suspected after the report of its failure at \(seconds($0.at))" }
    }

    private func unnamedRefusals(of node: Node) -> [String] {
        node.transitions.filter { at, change in
            guard change.to == .suspected, change.evidence.discarded?.outcome != .keyNotValid,
                let refusal = node.refusals.last(where: { $0 < at })
            else { return false }
            return !node.messages.contains { (refusal...at).contains($0.at) }
                && !restarts.contains { $0.overlaps(refusal..<at) }
        }.map { "the suspicion at \(seconds($0.at)) does not say that heartbeats were refused" }
    }

    private func seconds(_ instant: Int64) -> String { "\(Double((instant - scenario.learning) / 1_000_000) / 1000) s" }
}
