import PhiAccrual
import PhiDetectorService
import PhiEvents

/// Which pings the checkpoint of a job has. These fields stand beside those of the job. Version 0.5 does not write them.
struct CheckpointMark: Codable, Sendable {
    let revision: Int64
    /// The time of its last ping, in Unix nanoseconds.
    var at: Int64?
    /// Whether it has something that does not follow from the pings, such as an excused run.
    let isAmended: Bool

    private enum CodingKeys: String, CodingKey {
        case revision, at
        case isAmended = "amended"
    }

    func adding(to object: [UInt8]) -> [UInt8] {
        guard let fields = try? WireJSON.encode(self) else { return object }
        return Array(object.dropLast()) + ",".utf8 + fields.dropFirst()
    }
}

extension ClusterView {
    var jobs: Set<NodeIdentity> {
        Set(records.keys.compactMap { if case .job(let node) = $0 { node } else { nil } }).union(runs.keys)
    }

    func isUnchanged(_ name: SharedRecord.Name) -> Transaction.Condition {
        .revision(of: keys.record(name), is: records[name]?.revision ?? 0)
    }

    func mark(of node: NodeIdentity) -> CheckpointMark? { Stored(records[.job(node)]).value }

    /// False for a checkpoint of version 0.5, and for one from before a restore of etcd.
    func hasCompleteCheckpoint(of node: NodeIdentity) -> Bool {
        mark(of: node) != nil && records[.job(node)]?.revision ?? 0 > definition.revision
    }

    func pings(of node: NodeIdentity, after revision: Int64) -> [OrderedPing] {
        (runs[node] ?? []).filter { $0.revision > revision }.flatMap { OrderedPing.all(in: $0.value) }
    }

    /// By job, when the first ping was sent that has been written late after this revision.
    func latePings(after revision: Int64) -> [NodeIdentity: Timestamp] {
        var times: [NodeIdentity: Timestamp] = [:]
        for (node, keys) in runs where keys.last?.revision ?? 0 > revision {
            times[node] = pings(of: node, after: revision).filter(\.isLate).map(\.at).min().map(
                Timestamp.init(unixNanoseconds:))
        }
        return times
    }

    /// Whether the last ping of a job was a goodbye. The job stays in etcd until it is forgotten, because it may come back.
    func hasLeft(_ node: NodeIdentity) -> Bool {
        OrderedPing.all(in: runs[node]?.last?.value).last?.ping.report == .leaving
    }

    /// What has happened to a job since it was last forgotten; nil if nothing.
    /// - Parameter kept: The pings that only this detector has so far.
    func history(of node: NodeIdentity, kept: [OrderedPing], at time: Timestamp) -> JobHistory? {
        guard let unlabelled = try? NodeAnnouncement(identity: node, labels: [:]) else { return nil }
        var history = JobHistory(of: unlabelled)
        // What is earlier than these two is forgotten, or is in the checkpoint.
        var firstRevision = records[.forgotten(node)]?.revision ?? 0
        var firstTime = Int64.min
        if case .forgotten(_, let at)? = record(.forgotten(node)) { firstTime = at }
        let mark = mark(of: node)
        if let written = records[.job(node)]?.revision, written > firstRevision,
            case .job(let labelled, let job)? = record(.job(node))
        {
            history.node = labelled
            history.checkpoint = job
            history.isComplete = hasCompleteCheckpoint(of: node)
            firstRevision = mark?.revision ?? firstRevision
            firstTime = mark?.at ?? job.lastPing
        }
        // A time from a clock that was ahead would hide the pings that have come since.
        if firstTime > time.unixNanoseconds + SharedJob.maxDelay { firstTime = .min }

        // Usually the revision says whether a ping is new. Its time must say so in two cases: a late ping has got its revision after
        // newer pings, and a checkpoint of version 0.5 names no revision.
        let lacksMark = history.checkpoint != nil && mark == nil
        var ordered: [OrderedPing] = []
        for entry in pings(of: node, after: firstRevision) + kept
        where entry.at > firstTime || !entry.isLate && !lacksMark {
            // A late ping goes before those that have overtaken it.
            let place = entry.isLate ? ordered.firstIndex { $0.at > entry.at } : nil
            ordered.insert(entry, at: place ?? ordered.endIndex)
        }
        history.pings = ordered.enumerated().map { index, entry in
            guard entry.ping.report == .started, let waited = entry.waited else {
                return JobHistory.Entry(entry.ping, at: entry.at)
            }
            // A job waits for the answer to its start before it begins its work.
            let next = ordered.dropFirst(index + 1).first?.at ?? .max
            return JobHistory.Entry(entry.ping, at: min(entry.at.addingSaturated(waited), next))
        }
        if let last = history.pings.last(where: { $0.ping.node.identity == node && !$0.ping.node.labels.isEmpty }) {
            history.node = last.ping.node
        }
        return history.checkpoint == nil && history.pings.isEmpty ? nil : history
    }
}
