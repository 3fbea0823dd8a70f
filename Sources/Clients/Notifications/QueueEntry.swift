import PhiAccrual

/// An alert that needs a message now. The lower entry goes first.
struct QueueEntry: Comparable {
    /// From the most urgent to the least.
    enum Urgency: Comparable {
        /// It is firing, and the receiver does not know that. Or it is the end that must come before such a page.
        case page
        /// It is firing, and has a further node or a worse state.
        case news
        /// The receiver was told that it is firing, and it has ended or was silenced.
        case end
        /// A repeat, or a change that is no news for people.
        case routine
        /// It ended, or was silenced, before the receiver acknowledged its opening.
        case missed
    }

    let id: Alert.ID
    let urgency: Urgency
    /// How often in a row its message has failed.
    let failures: Int
    /// The most messages that a request with it may have.
    let maxBatchSize: Int
    /// In a storm, a rack or a blind detector does not wait behind single nodes.
    private let isNarrow: Bool
    private let number: Int

    /// - Parameter pages: The topics of all alerts that are firing without the receiver's knowledge.
    init(_ alert: Alert, pages: Set<Alert.Topic>) {
        let record = alert.record
        id = alert.id
        failures = alert.retries.failures
        maxBatchSize = alert.retries.maxBatchSize
        isNarrow = [.node, .unstable].contains(record.incident.kind)
        number = alert.number
        urgency =
            switch record.phase {
            case .firing where record.isPending: .page
            case .firing: record.hasNews && !alert.isTakenOver ? .news : .routine
            case _ where record.acknowledged == nil: .missed
            case _ where !record.isPending: .routine
            default: record.phase == .ended && pages.contains(alert.topic) ? .page : .end
            }
    }

    static func < (a: QueueEntry, b: QueueEntry) -> Bool {
        if a.urgency != b.urgency { return a.urgency < b.urgency }
        if a.isNarrow != b.isNarrow { return b.isNarrow }
        return a.number < b.number
    }
}

/// What the failed attempts of one message have shown. An accepted message starts afresh.
struct Retries: Sendable {
    private(set) var failures = 0
    /// How often it has failed since the receiver accepted a message that came after it; nil until the receiver has done that.
    private(set) var failuresSincePassed: Int?
    /// How often it has failed while the receiver accepted another message.
    private(set) var ownFailures = 0
    /// It halves with each such failure, until the message that the receiver refuses is alone.
    private(set) var maxBatchSize = Int.max
    var notBefore: Instant?

    /// Whether the receiver seems to work, and to refuse just this message.
    var isRefused: Bool { ownFailures > 0 || failuresSincePassed ?? 0 > 0 }

    mutating func noteFailure() {
        failures += 1
        failuresSincePassed? += 1
    }

    mutating func noteSuccessOfAnother() {
        if failures > 0, failuresSincePassed == nil { failuresSincePassed = 0 }
    }

    /// - Parameter until: Is given the number of its own failures.
    mutating func blame(inBatchOf size: Int, until: (Int) -> Instant) {
        ownFailures += 1
        maxBatchSize = max(1, size / 2)
        notBefore = until(ownFailures)
    }
}
