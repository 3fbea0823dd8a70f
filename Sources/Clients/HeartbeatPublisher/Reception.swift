import PhiBasics
import PhiZeroMQ

/// Decides when a node says that no detector hears it. It does so once for each outage, and not for a quick restart of the detector.
struct Reception: Sendable {
    /// When to warn if no detector has subscribed by then.
    private(set) var warningDue: Instant?
    private var hasWarned = false
    private let problem: String
    private let patience: Duration

    /// - Parameters:
    ///   - problem: The text of the warning.
    ///   - patience: How long an outage must last.
    init(problem: String, patience: Duration) {
        self.problem = problem
        self.patience = patience
    }

    mutating func update(isHeard: Bool, at now: Instant) -> HeartbeatPublisher.LogMessage? {
        if isHeard {
            warningDue = nil
            guard hasWarned else { return nil }
            hasWarned = false
            return HeartbeatPublisher.LogMessage(isWarning: false, text: "a detector receives the heartbeats now")
        }
        guard !hasWarned else { return nil }
        let due = warningDue ?? now + patience
        warningDue = due
        return now >= due ? takeWarning() : nil
    }

    /// The warning that is pending, even if it is not due yet. A node that ends cannot wait for it.
    mutating func takeWarning() -> HeartbeatPublisher.LogMessage? {
        guard warningDue != nil else { return nil }
        warningDue = nil
        hasWarned = true
        return HeartbeatPublisher.LogMessage(isWarning: true, text: problem)
    }
}

extension [Endpoint] {
    /// What a sender says if no detector subscribes at these endpoints.
    package var noDetectorSentence: String {
        let addresses = map(\.address).joined(separator: ", ")
        return "no detector receives the heartbeats at \(addresses): check that 'phi detect' runs there, "
            + "that this is its endpoint of heartbeats, and that no detector of a cluster or shard is left out"
    }
}
