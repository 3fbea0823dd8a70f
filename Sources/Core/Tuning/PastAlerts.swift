import PhiAccrual
import PhiAlertTiming
import PhiRequests

/// A suspicion in a log that has alerted. Instants are nanoseconds.
package struct PastAlert: Sendable {
    package var node: String
    package let suspectedAt: Int64
    package let openedAt: Int64
}

/// Gives each suspicion in a log its `AlertClock`, to find those that have alerted, or would have under longer timeouts.
///
/// The wait of a suspicion depends on the stalls of its group before it. A longer timeout hides stalls, which then no longer
/// lengthen the waits. So the clocks are made anew for each question. The log has no labels, so only a group can be a failure domain.
struct PastAlerts {
    private struct Entry {
        let node: NodeIdentity
        /// When the real suspicion began, in nanoseconds.
        let realStart: Int64
        let isRenewal: Bool
        let clock: AlertClock
        /// Nil unless it was a stall.
        let endOfStall: Int64?
    }
    /// What really happened in one group. All instants are nanoseconds, in ascending order.
    private struct Group {
        var starts: [Int64] = []
        var ends: [Int64] = []
        var stalls: [(end: Int64, node: NodeIdentity)] = []

        func isDown(at time: Int64) -> Bool {
            starts.count(upTo: time) { $0 } - ends.count(upTo: time) { $0 } >= AlertWaits.minNodesOfDomain
        }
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
                let entries = Self.entries(of: suspicions, node, in: group, under: log.waits)
                group.stalls += entries.compactMap(\.endOfStall).map { ($0, node) }
            }
            group.stalls.sort { $0.end < $1.end }
            groups[name] = group
        }
    }

    /// When each of the stalls among some suspicions of one node has ended.
    static func endsOfStalls(among suspicions: [PastSuspicion], of node: NodeIdentity, under waits: AlertWaits)
        -> [Int64]
    {
        entries(of: suspicions, node, in: Group(), under: waits).compactMap(\.endOfStall)
    }

    /// - Parameter change: Gives the suspicion that the same silence would have caused; nil if there had been none.
    private static func entries(
        of suspicions: [PastSuspicion], _ node: NodeIdentity, in group: Group, under waits: AlertWaits,
        change: (PastSuspicion) -> PastSuspicion? = { $0 }
    ) -> [Entry] {
        let rules = waits.rules(for: node, sinceStall: nil)
        var debt = SilenceDebt.none
        return suspicions.compactMap { real in
            guard var clock = change(real)?.clock(debt: debt) else { return nil }
            let due = clock.opening(rules).until
            if group.isDown(at: due.nanoseconds) { clock.noteEvidence(at: due) }
            debt = clock.debt ?? debt
            let endOfStall = clock.isStall(rules) ? clock.backAt?.nanoseconds : nil
            return Entry(
                node: node, realStart: real.start, isRenewal: real.isRenewal, clock: clock, endOfStall: endOfStall)
        }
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
        let outcome = outcome(of: minimums, in: period)
        return PolicyCosts(suspicions: outcome.suspicions, alerts: outcome.alerts.count)
    }

    /// The parameters are those of `costs`.
    func outcome(of minimums: [NodeIdentity: Double], in period: ClosedRange<Int64>) -> (
        suspicions: Int, alerts: [PastAlert]
    ) {
        var suspicions = 0
        var alerts: [PastAlert] = []
        for (name, members) in Dictionary(grouping: minimums, by: \.key.group) {
            guard let group = groups[name] else { continue }
            let all = members.flatMap { node, minimum in
                Self.entries(of: log.nodes[node] ?? [], node, in: group, under: log.waits) {
                    $0.delayed(toMinimum: minimum, at: now)
                }
            }
            let counted = all.filter { period.contains($0.realStart) }.sorted { $0.clock.began < $1.clock.began }
            let ownStalls = all.compactMap(\.endOfStall).sorted()
            suspicions += counted.count { !$0.isRenewal }
            alerts += self.alerts(among: counted, ownStalls: ownStalls, in: group) { minimums[$0] == nil }
        }
        return (suspicions, alerts)
    }

    /// - Parameters:
    ///   - entries: Those of some nodes of the group, in the order of time.
    ///   - ownStalls: The ends of the stalls of these nodes, which replace the real ones.
    private func alerts(
        among entries: [Entry], ownStalls: [Int64], in group: Group, isOtherNode: (NodeIdentity) -> Bool
    ) -> [PastAlert] {
        var searched = 0
        var lastOfOthers: Int64?
        return entries.compactMap { entry in
            // The wait is decided when the usual one is over.
            let decision = (entry.clock.began + AlertWaits.usual).nanoseconds
            let known = group.stalls.count(upTo: decision) { $0.end }
            lastOfOthers = group.stalls[searched..<known].last { isOtherNode($0.node) }?.end ?? lastOfOthers
            searched = known
            // A stall that has ended at the decision is this suspicion itself.
            let lastOwn = ownStalls.prefix(ownStalls.count(upTo: decision - 1) { $0 }).last
            let lastEarlier = log.earlierStalls[entry.node.group]?.last(upTo: decision)
            let last = [lastOfOthers, lastOwn, lastEarlier].compactMap(\.self).max()
            let sinceStall = last.map { Duration.nanoseconds(decision.subtractingSaturated($0)) }
            let opening = entry.clock.opening(log.waits.rules(for: entry.node, sinceStall: sinceStall)).until
            guard opening <= entry.clock.backAt ?? Instant(nanoseconds: now) else { return nil }
            return PastAlert(
                node: entry.node.description, suspectedAt: entry.clock.began.nanoseconds, openedAt: opening.nanoseconds)
        }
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
