import PhiAccrual
import PhiDetectorService
import PhiEvents

/// Replaces the pings of a job in etcd by the state that they have led to, now and then. Pure.
///
/// The detector gets pings and requests through one queue. So its answer to `reportJob` has exactly the pings up to the revision at
/// which it was asked.
struct JobCheckpoints: Sendable {
    private struct Question {
        var mark: CheckpointMark
        /// No other checkpoint may come in between, the job must not be forgotten meanwhile, and etcd not be restored.
        let conditions: [Transaction.Condition]
    }

    /// A checkpoint is as large as several pings, so it is written only after so many keys.
    private static let usualKeys = 14
    /// So many keys are replaced even if a missing detector may have kept earlier pings.
    private static let maxKeys = 100
    /// These stay beside a checkpoint, so that a detector that was away recognises its own copies of their pings.
    private static let keysOfLastRun = 2
    /// etcd limits the operations of a transaction.
    private static let maxDeletions = 20
    /// In this time a detector writes the pings that it has kept, or is found to be missing.
    private static let timeForLatePings = Duration.seconds(15)

    /// The jobs to examine now, and those to examine again in a second.
    private var due: Set<NodeIdentity> = []
    private var postponed: Set<NodeIdentity> = []
    private var amended: Set<NodeIdentity> = []
    /// When each job was forgotten.
    private var gone: [NodeIdentity: Instant] = [:]
    private var questions: [NodeIdentity: Question] = [:]
    private var answers: [NodeIdentity: SharedRecord?] = [:]
    private var latePingsUntil = Instant(nanoseconds: .min)

    mutating func examineSoon(_ node: NodeIdentity) { due.insert(node) }

    mutating func noteChange(of node: NodeIdentity, isGone: Bool, at now: Instant) {
        if isGone { gone[node] = now } else { amended.insert(node) }
        due.insert(node)
    }

    mutating func noteAmendedCheckpoint(of node: NodeIdentity) { amended.remove(node) }

    mutating func note(_ record: SharedRecord?, of node: NodeIdentity) {
        if questions[node] != nil { answers[node] = .some(record) }
    }

    /// Call it about once a second.
    mutating func advance(isComplete: Bool, to now: Instant) {
        if !isComplete { latePingsUntil = now + Self.timeForLatePings }
        due.formUnion(exchange(&postponed, with: []))
    }

    /// Asks the detector for the jobs that need a checkpoint.
    mutating func requests(for member: ClusterMember, _ pings: PingOrder, at now: Instant) -> [ClusterLink.Request] {
        let view = member.view
        return exchange(&due, with: []).sortedByName().compactMap { node in
            if !view.hasJob(node) || !member.isWatched(node) { gone[node] = nil }
            if !member.isWatched(node) { amended.remove(node) }
            guard member.isWatched(node) else { return nil }
            let isNeeded = needsCheckpoint(node, in: view, at: now)
            guard isNeeded || gone[node] != nil else { return nil }
            // The job is examined again until the watch shows that its checkpoint is written, or that it is removed.
            postponed.insert(node)
            guard isNeeded || mayRemove(node, at: now) else { return nil }
            // The detector has applied the kept pings, which have no revision yet.
            guard questions[node] == nil, pings.kept(of: node).isEmpty else { return nil }
            let times = view.pings(of: node, after: 0).map(\.at) + [view.mark(of: node)?.at].compactMap(\.self)
            questions[node] = Question(
                mark: CheckpointMark(revision: view.revision, at: times.max(), isAmended: amended.contains(node)),
                conditions: [
                    view.isUnchanged(.job(node)), view.isUnchanged(.forgotten(node)),
                    .revision(of: view.keys.definition, is: view.definition.revision),
                ])
            return .reportJob(node)
        }
    }

    private func needsCheckpoint(_ node: NodeIdentity, in view: ClusterView, at now: Instant) -> Bool {
        if amended.contains(node) { return true }
        let count = view.runs[node]?.count ?? 0
        if view.records[.job(node)] == nil { return count > 0 }
        let isDue = count >= (now < latePingsUntil ? Self.maxKeys : Self.usualKeys)
        // A checkpoint cannot say that the job has left.
        return isDue && (count >= Self.maxKeys || !view.hasLeft(node))
    }

    /// Until then, a detector that was away may still write pings of the job.
    private func mayRemove(_ node: NodeIdentity, at now: Instant) -> Bool {
        gone[node].map { now >= max($0 + Self.timeForLatePings, latePingsUntil) } ?? false
    }

    /// A job that is larger than the limit stays with the detectors that know it.
    mutating func writes(in view: ClusterView, within limits: WriteLimits, at now: Instant) -> [Transaction] {
        var parts: [Transaction] = []
        var bytes = 0
        for (node, record) in answers.sortedByName() where parts.count < limits.count && bytes < limits.bytes {
            answers.removeValue(forKey: node)
            guard var question = questions.removeValue(forKey: node) else { continue }
            let key = view.keys.record(.job(node))
            let covered = (view.runs[node] ?? []).filter { $0.revision <= question.mark.revision }
            var checkpoint: [UInt8]?
            if let record, case .job(_, let job) = record {
                gone[node] = nil
                question.mark.at = question.mark.at ?? job.lastPing
                let json = question.mark.adding(to: record.json)
                bytes += json.count
                if json.count > limits.bytes { amended.remove(node) } else { checkpoint = json }
            } else {
                amended.remove(node)
                // Otherwise only this detector lacks the job, for example because it is full.
                guard view.records[.job(node)] == nil || mayRemove(node, at: now) || covered.count >= Self.maxKeys
                else { continue }
            }
            let replaced = covered.dropLast(checkpoint == nil ? 0 : Self.keysOfLastRun)
            var operations = replaced.prefix(min(Self.maxDeletions, limits.count)).map {
                Transaction.Operation.delete($0.key)
            }
            operations.append(checkpoint.map { .put(key, $0) } ?? .delete(key))
            parts.append(Transaction(conditions: question.conditions, operations: operations))
        }
        return parts
    }
}
