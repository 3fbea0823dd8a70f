import PhiAccrual
import PhiHeartbeatProtocol

/// Counts the suspicions in a log that have lasted for their `AlertWait`, or would have under longer timeouts.
///
/// The wait of a suspicion depends on the stalls of its group before it. A longer timeout hides short stalls, which then no longer
/// lengthen the waits. So the waits are found anew for each question. The log has no labels, so only a group can be a failure domain.
struct PastAlerts {
    /// What really happened in one group. All instants are nanoseconds, in ascending order.
    private struct Group {
        var starts: [Int64] = []
        var ends: [Int64] = []
        var stalls: [(end: Int64, node: NodeIdentity)] = []

        func suspectedNodes(at time: Int64) -> Int { starts.count(upTo: time) { $0 } - ends.count(upTo: time) { $0 } }
    }

    private let log: SuspicionLog
    private let now: Int64
    private var groups: [String: Group] = [:]

    init(_ log: SuspicionLog, at now: Int64) {
        self.log = log
        self.now = now
        for (name, members) in Dictionary(grouping: log.nodes, by: \.key.group) {
            let all = members.flatMap(\.value)
            var group = Group(starts: all.map(\.start).sorted(), ends: all.compactMap(\.endTime).sorted())
            for (node, suspicions) in members {
                let stalls = suspicions.map { Self.noting(domainIn: group, $0) }.filter(\.lengthensWaits)
                group.stalls += stalls.compactMap(\.endTime).map { ($0, node) }
            }
            group.stalls.sort { $0.end < $1.end }
            groups[name] = group
        }
    }

    private static func noting(domainIn group: Group, _ suspicion: PastSuspicion) -> PastSuspicion {
        let due = suspicion.start.addingSaturated(AlertWaits.usual.nanoseconds)
        guard due <= suspicion.endTime ?? .max, group.suspectedNodes(at: due) >= AlertWaits.minNodesOfDomain else {
            return suspicion
        }
        var shared = suspicion
        shared.noteFailedDomain()
        return shared
    }

    /// By group, when a node last came back from a stall before this instant.
    func lastStalls(before time: Int64) -> [String: Int64] {
        var last = log.earlierStalls.compactMapValues { $0.last(upTo: time) }
        for (name, group) in groups {
            guard let stall = group.stalls.prefix(group.stalls.count(upTo: time) { $0.end }).last else { continue }
            last[name] = max(stall.end, last[name] ?? .min)
        }
        return last
    }

    /// - Parameters:
    ///   - minimums: The nodes that count, each with the shortest timeout to assume, in seconds.
    ///   - period: Suspicions count if they began in it.
    func costs(of minimums: [NodeIdentity: Double], in period: ClosedRange<Int64>) -> PolicyCosts {
        var costs = PolicyCosts(alerts: 0)
        for (name, members) in Dictionary(grouping: minimums, by: \.key.group) {
            guard let group = groups[name] else { continue }
            var counted: [(node: NodeIdentity, suspicion: PastSuspicion)] = []
            var ownStalls: [Int64] = []
            for (node, minimum) in members {
                for real in log.nodes[node] ?? [] {
                    guard let suspicion = Self.noting(domainIn: group, real).delayed(toMinimum: minimum, at: now)
                    else { continue }
                    if suspicion.lengthensWaits, let end = suspicion.endTime { ownStalls.append(end) }
                    if period.contains(real.start) { counted.append((node, suspicion)) }
                }
            }
            counted.sort { $0.suspicion.start < $1.suspicion.start }
            costs.suspicions += counted.count
            costs.alerts? += alerts(among: counted, ownStalls: ownStalls.sorted(), in: group) { minimums[$0] == nil }
        }
        return costs
    }

    /// - Parameters:
    ///   - suspicions: Those of some nodes of the group, in the order of time.
    ///   - ownStalls: The ends of the stalls of these nodes, which replace the real ones.
    private func alerts(
        among suspicions: [(node: NodeIdentity, suspicion: PastSuspicion)], ownStalls: [Int64], in group: Group,
        isOtherNode: (NodeIdentity) -> Bool
    ) -> Int {
        var alerts = 0
        var searched = 0
        var lastOfOthers: Int64?
        for (node, suspicion) in suspicions {
            // The wait is decided when the usual one is over.
            let decision = suspicion.start.addingSaturated(AlertWaits.usual.nanoseconds)
            let known = group.stalls.count(upTo: decision) { $0.end }
            lastOfOthers = group.stalls[searched..<known].last { isOtherNode($0.node) }?.end ?? lastOfOthers
            searched = known
            let lastOwn = ownStalls.prefix(ownStalls.count(upTo: decision) { $0 }).last
            let lastEarlier = log.earlierStalls[node.group]?.last(upTo: decision)
            let last = [lastOfOthers, lastOwn, lastEarlier].compactMap(\.self).max()
            let sinceStall = last.map { Duration.nanoseconds(decision.subtractingSaturated($0)) }
            let wait = log.waits.wait(for: node, suspicion.grounds, sinceStall: sinceStall)
            let duration = (suspicion.endTime ?? now).subtractingSaturated(suspicion.start)
            if duration >= wait.time.nanoseconds { alerts += 1 }
        }
        return alerts
    }
}

/// The stalls of a group whose suspicions a log no longer has. Only the ends of the first and the last stall of the latest series are
/// kept. A series has no break that is long enough for the group to forget its stalls.
struct EarlierStalls: Sendable {
    private var first: Int64
    private var last: Int64

    init(endingAt time: Int64) {
        first = time
        last = time
    }

    mutating func insert(endingAt time: Int64) {
        let memory = AlertWaits.stallMemory.nanoseconds
        if time.subtractingSaturated(last) > memory { self = EarlierStalls(endingAt: time) }
        if first.subtractingSaturated(time) <= memory { first = min(first, time) }
        last = max(last, time)
    }

    /// When the last stall up to this time ended. Within the series that is unknown, but it was recent, so the answer is the time itself.
    func last(upTo time: Int64) -> Int64? { time < first ? nil : min(time, last) }
}

extension Array {
    /// The number of elements whose instant is not after this one.
    /// - Precondition: The instants ascend.
    fileprivate func count(upTo time: Int64, instant: (Element) -> Int64) -> Int {
        partitioningIndex { instant($0) > time }
    }
}
