import PhiAccrual
import PhiDetectorService

/// This detector's answers as a witness of an `Inquiry`. Pure.
///
/// Single heartbeats do not reach the cluster's thread. So it asks the detector for a node's last heartbeat when a question is new, and
/// again when the answer would expire.
struct OwnAnswers: Sendable {
    private struct Entry {
        /// By level, as are the answers.
        var questions: [Inquiry.Question?]
        var answers: [Inquiry.Answer?]
        var nextCheck: Instant
    }

    /// How soon the detector is asked again if it has missed the node, or has not replied.
    private static let retry = Duration.seconds(1)

    private var entries: [NodeIdentity: Entry] = [:]
    /// No node is due earlier.
    private(set) var nextCheck = Instant(nanoseconds: .max)

    /// Replaces the questions about a node. An answer stands until the detector has replied to the new question.
    /// - Returns: Nil if there is no answer yet.
    mutating func answers(to questions: [Inquiry.Question?], about node: NodeIdentity, at now: Instant) -> [Inquiry
        .Answer?]?
    {
        guard questions.contains(where: { $0 != nil }) else {
            entries[node] = nil
            return nil
        }
        let former = entries[node]
        let answers = questions.indices.map { questions[$0] == nil ? nil : former?.answers[$0] }
        if former?.questions != questions {
            entries[node] = Entry(questions: questions, answers: answers, nextCheck: now)
            nextCheck = min(nextCheck, now)
        }
        return answers.contains { $0 != nil } ? answers : nil
    }

    mutating func remove(_ node: NodeIdentity) { entries[node] = nil }

    /// The nodes to ask the detector about.
    mutating func dequeueDue(at now: Instant) -> [NodeIdentity] {
        guard now >= nextCheck else { return [] }
        let due = entries.compactMap { $1.nextCheck <= now ? $0 : nil }
        for node in due { entries[node]?.nextCheck = now + Self.retry }
        nextCheck = entries.values.lazy.map(\.nextCheck).min() ?? Instant(nanoseconds: .max)
        return due.sortedByName()
    }

    /// - Returns: Whether an answer has changed.
    mutating func note(_ silence: ClusterLink.Silence, of node: NodeIdentity) -> Bool {
        guard var entry = entries[node] else { return false }
        let before = entry.answers
        var checks: [Instant] = []
        for case (let level, let question?) in entry.questions.enumerated() {
            let wasProven = before[level] == .heard || before[level] == .reached
            if let end = Self.endOfProof(in: silence, for: question, level: level, wasProven: wasProven),
                end > silence.at
            {
                entry.answers[level] = silence.route == .probe ? .reached : .heard
                checks.append(end)
            } else {
                entry.answers[level] = silence.isPaused ? .paused : .missed
                checks.append(silence.at + Self.retry)
            }
        }
        entry.nextCheck = checks.min() ?? entry.nextCheck
        nextCheck = min(nextCheck, entry.nextCheck)
        entries[node] = entry
        return entry.answers != before
    }

    /// Until when the last heartbeat overrules the other detectors; nil if it does not.
    ///
    /// A heartbeat that they have had too is older than their timeout. Only a link that delays it, or a closed connection that cuts
    /// their timeout short, needs the sequence number to show that.
    private static func endOfProof(
        in silence: ClusterLink.Silence, for question: Inquiry.Question, level: Int, wasProven: Bool
    ) -> Instant? {
        guard var start = silence.lastArrival, silence.levels.indices.contains(level) else { return nil }
        if silence.isNumberedBySender, let own = silence.sequence {
            guard question.sequences.allSatisfy({ Int32(bitPattern: own &- $0) > 0 }) else { return nil }
        }
        let (ownTimeout, deadline, _) = silence.levels[level]
        // The deadline leaves out the time in which this detector did not listen.
        if wasProven, let deadline, let ownTimeout { start = max(start, deadline - ownTimeout) }
        return (question.timeout.map(Duration.init(secondsFromEtcd:)) ?? ownTimeout).map { start + $0 }
    }
}

extension Duration {
    /// A time in etcd may be anything.
    init(secondsFromEtcd seconds: Double) { self = .nanoseconds(Int64(saturating: min(max(0, seconds), 1e8) * 1e9)) }
}
