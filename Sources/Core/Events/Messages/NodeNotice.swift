import PhiAccrual

/// A notice about a node that the service has for incidents, and that changes no verdict.
package struct NodeNotice: Hashable, Sendable {
    package enum Change: Hashable, Sendable {
        /// A node has announced other labels.
        case relabelled
        /// An operator has forgotten a node that has no verdict. A subscriber may still count it as down.
        case forgotten
        /// An operator has paused a `DroppedNode` for this time.
        case paused(Duration, reason: String)
        case resumed
        /// A run has failed while its job was suspected or paused, so no transition has the reason.
        case runFailed(reason: String, output: String? = nil)
        /// The detector's notice `run-succeeded`, which a cluster passes on.
        case runSucceeded
        /// The detector's notice `connection-closed`, which a cluster passes on.
        case connectionClosed(graceSeconds: Double)
        /// The detector's notice `failure-reported`, which a cluster passes on.
        case failureReported(reason: String?)
        /// The detector's notice `heard-again`, which a cluster passes on.
        case heardAgain(seconds: Double)
        /// The detector's notice `silent-again`, which a cluster passes on.
        case silentAgain(silenceSeconds: Double)
        /// A probe of a suspected node has failed, and its alert needs the reason or waits for that result.
        case probeFailed(reason: String)
        /// Most of a node's probes fail. That holds for this time, unless it is said again.
        case probesUnstable(reason: String, seconds: Double)
        case probesSteady
        /// A ping had options that the detector cannot use. The text says why.
        case invalidJobOptions(String)
    }

    package let change: Change
    package let node: NodeIdentity
    package let labels: [String: String]

    package init(_ change: Change, _ node: NodeIdentity, labels: [String: String] = [:]) {
        self.change = change
        self.node = node
        self.labels = labels
    }
}

extension NoticeMessage {
    package init(_ notice: NodeNotice, at place: EventPosition) {
        self.init(.other(code: ""), about: notice.node, at: place)
        labels = notice.labels
        switch notice.change {
        case .relabelled:
            meaning = .relabelled
            explanation = "The node has other labels now."
        case .forgotten:
            meaning = .forgotten
            explanation = "An operator has forgotten the node, so it no longer counts as down."
        case .paused(let time, let reason):
            meaning = .paused(seconds: time.nanoseconds.seconds)
            self.reason = reason.isEmpty ? nil : reason
            explanation =
                "The node is paused for \(Explanation.formatted(time.nanoseconds)). It is down, and no longer watched."
        case .resumed:
            meaning = .resumed
            explanation = "The pause has ended. The node is still down, and no longer watched."
        case .runFailed(let reason, let output):
            self.output = output
            meaning = .runFailed
            self.reason = reason
            explanation = "A run has failed. " + Explanation.of(failure: reason)
        case .runSucceeded:
            meaning = .runSucceeded
            explanation = Explanation.ofFirstSuccess
        case .connectionClosed(let grace):
            meaning = .connectionClosed(graceSeconds: grace)
            explanation = Explanation.ofLateClosing
        case .failureReported(let reason):
            meaning = .failureReported
            explanation = Explanation.ofLateFailure
            if let reason { quote(failure: reason) }
        case .heardAgain(let seconds):
            meaning = .heardAgain(seconds: seconds)
            explanation = Explanation.ofHeardAgain
        case .silentAgain(let silence):
            meaning = .silentAgain(silenceSeconds: silence)
            explanation = Explanation.ofSilentAgain(after: Int64(saturating: silence * 1e9))
        case .probeFailed(let reason):
            meaning = .probeFailed
            explanation = "A further probe of the suspected node has failed."
            quote(failure: reason)
        case .probesUnstable(let reason, let seconds):
            meaning = .probesUnstable(seconds: seconds)
            self.reason = reason
            explanation = "The node counts as unstable. Recent results: \(reason)."
        case .probesSteady:
            meaning = .probesSteady
            explanation = "The node is stable again: few of its probes fail."
        case .invalidJobOptions(let problem):
            code = "invalid-job-options"
            explanation = "A ping of the job counts without its invalid options: \(problem)."
        }
    }
}

extension NoticeMessage {
    /// Adds what a report of a failure has said.
    package mutating func quote(failure: String) {
        reason = failure
        explanation += " " + Explanation.of(failure: failure)
    }
}

extension EventMessage {
    /// The node that it is about; nil if it is about none, or the name is invalid.
    package var node: NodeIdentity? {
        switch self {
        case .transition(let transition): try? NodeIdentity(group: transition.group, name: transition.node)
        case .notice(let notice): notice.node.flatMap { try? NodeIdentity(group: notice.group ?? "", name: $0) }
        }
    }

    /// Whether it is a notice that a subscriber needs beside the last verdicts.
    package var amendsVerdicts: Bool { meaning?.amendsVerdicts ?? false }
}

extension NodeNotice {
    /// Nil unless the event amends the verdicts on a node.
    package init?(_ event: EventMessage) {
        guard case .notice(let notice) = event, let node = event.node else { return nil }
        let change: Change
        switch notice.meaning {
        case .relabelled: change = .relabelled
        case .forgotten: change = .forgotten
        case .runSucceeded: change = .runSucceeded
        case .connectionClosed(let grace): change = .connectionClosed(graceSeconds: grace)
        case .failureReported: change = .failureReported(reason: notice.reason)
        case .heardAgain(let seconds): change = .heardAgain(seconds: seconds)
        case .silentAgain(let silence): change = .silentAgain(silenceSeconds: silence)
        case .probeFailed: change = .probeFailed(reason: notice.reason ?? "")
        case .probesUnstable(let seconds): change = .probesUnstable(reason: notice.reason ?? "", seconds: seconds)
        case .probesSteady: change = .probesSteady
        case .runFailed:
            guard let reason = notice.reason else { return nil }
            change = .runFailed(reason: reason, output: notice.output)
        default: return nil
        }
        self.init(change, node, labels: notice.labels)
    }
}
