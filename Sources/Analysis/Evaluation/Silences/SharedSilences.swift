import PhiAccrual
import PhiTuning

/// One suspicion in a replay.
struct SuspicionID: Hashable, Sendable {
    let node: String
    let start: Int64  // ns
}

extension PastAlert {
    var suspicion: SuspicionID { SuspicionID(node: node, start: suspectedAt) }
}

/// The times in which a trace has no heartbeat of any node, as far as they can still make up half of one node's silence.
struct RecentSilences {
    /// Each is longer than all later ones together, so there are at most 64.
    private var silences: [Range<Int64>] = []  // ns

    @inline(__always) mutating func noteArrival(at now: Int64, after last: Int64) {
        guard now > last else { return }
        silences.removeAll { now.subtractingSaturated($0.upperBound) > $0.length }
        silences.append(last..<now)
    }

    /// The silence of all nodes that explains a suspicion: the node has missed a heartbeat in it, it is most of the node's silence,
    /// and the rest would have caused no suspicion.
    /// - Parameter own: The node's silence, which ends with the latest arrival. All times are nanoseconds.
    func explaining(_ own: Range<Int64>, timeout: Int64, usualGap: Int64) -> Range<Int64>? {
        silences.first { silence in
            let rest = own.length - silence.length
            return silence.lowerBound >= own.lowerBound && rest <= min(silence.length, timeout)
                && silence.length / 3 > usualGap / 2
        }
    }
}

/// The suspicions that silences of all nodes have caused. Each such silence counts once, because the recorder probably paused.
struct SharedSilences: Sendable {
    /// The first suspicion of each silence stands for the others.
    private var members: [Range<Int64>: [SuspicionID]] = [:]
    private var silenceOfMember: [SuspicionID: Range<Int64>] = [:]

    /// Further suspicions count by themselves.
    private static let capacity = 500_000

    /// - Returns: Whether another suspicion already stands for this silence.
    mutating func add(_ suspicion: SuspicionID, to silence: Range<Int64>) -> Bool {
        guard silenceOfMember.count < Self.capacity else { return false }
        let isKnown = members[silence] != nil
        members[silence, default: []].append(suspicion)
        silenceOfMember[suspicion] = silence
        return isKnown
    }

    /// The silences that have made several nodes suspected, in order of time.
    var all: [(time: Range<Int64>, suspicions: [SuspicionID])] {
        members.filter { $0.value.count > 1 }.sorted { $0.key.lowerBound < $1.key.lowerBound }.map { ($0, $1) }
    }

    /// Nil if the suspicion is the node's own.
    func silence(of suspicion: SuspicionID) -> Range<Int64>? {
        silenceOfMember[suspicion].flatMap { members[$0, default: []].count > 1 ? $0 : nil }
    }

    /// The suspicion that counts in place of this one, which may be the same.
    func representative(of suspicion: SuspicionID) -> SuspicionID {
        silenceOfMember[suspicion].flatMap { members[$0]?.first } ?? suspicion
    }

    /// Keeps only the first alert of each silence.
    func merging(_ alerts: [PastAlert]) -> [PastAlert] {
        var seen: Set<Range<Int64>> = []
        return alerts.filter { alert in silence(of: alert.suspicion).map { seen.insert($0).inserted } ?? true }
    }

    /// Gives the outages that stand for a silence of all nodes the times of that silence.
    func marking(_ outages: [ReplayedOutage]) -> [ReplayedOutage] {
        let byNode = Dictionary(grouping: all) { $0.suspicions[0].node }
        return outages.map { outage in
            let shared = byNode[outage.node]?.first {
                (outage.lastHeard...max(outage.lastHeard, outage.end ?? .min)).contains($0.suspicions[0].start)
            }
            guard let time = shared?.time else { return outage }
            var marked = ReplayedOutage(node: outage.node, lastHeard: time.lowerBound, end: time.upperBound)
            marked.isShared = true
            return marked
        }
    }
}

extension Range<Int64> {
    /// It cannot overflow, as `count` can.
    package var length: Int64 { upperBound.subtractingSaturated(lowerBound) }
}
