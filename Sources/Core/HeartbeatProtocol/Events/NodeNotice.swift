import PhiAccrual

/// A notice about a node that the service has for incidents, and that changes no verdict.
package struct NodeNotice: Hashable, Sendable {
    package enum Change: Hashable, Sendable {
        /// A node has announced other labels.
        case relabelled
        /// An operator has forgotten a node that the detector does not watch. A subscriber may still count it as down.
        case forgotten
        /// An operator has paused a `DroppedNode` for this time.
        case paused(Duration, reason: String)
        case resumed
        /// A run has failed while its job was suspected or paused, so no transition has the reason.
        case runFailed(reason: String, output: String? = nil)
        /// The detector's notice `run-succeeded`, which a cluster passes on.
        case runSucceeded
        /// A ping had options that the detector cannot use. The text says why.
        case invalidJobOptions(String)
    }
    package static let relabelledCode = "relabelled"
    package static let forgottenCode = "forgotten"
    package static let runFailedCode = "run-failed"
    package static let invalidJobOptionsCode = "invalid-job-options"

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
        self.init(code: "", about: notice.node, at: place)
        labels = notice.labels
        switch notice.change {
        case .relabelled:
            code = NodeNotice.relabelledCode
            explanation = "The node has other labels now."
        case .forgotten:
            code = NodeNotice.forgottenCode
            explanation = "An operator has forgotten the node, so it no longer counts as down."
        case .paused(let time, let reason):
            code = Notice.Code.paused.rawValue
            self.reason = reason.isEmpty ? nil : reason
            numbers["seconds"] = time.nanoseconds.seconds
            explanation =
                "The node is paused for \(Explanation.formatted(time.nanoseconds)). It is down, and no longer watched."
        case .resumed:
            code = Notice.Code.resumed.rawValue
            explanation = "The pause has ended. The node is still down, and no longer watched."
        case .runFailed(let reason, let output):
            self.output = output
            code = NodeNotice.runFailedCode
            self.reason = reason
            explanation = "A run has failed. " + Explanation.of(failure: reason)
        case .runSucceeded:
            code = Notice.Code.runSucceeded.rawValue
            explanation = Explanation.ofFirstSuccess
        case .invalidJobOptions(let problem):
            code = NodeNotice.invalidJobOptionsCode
            explanation = "A ping of the job counts without its invalid options: \(problem)."
        }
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
    package var amendsVerdicts: Bool { amendment != nil }

    /// What such a notice says: that a node has other labels, was forgotten, has failed for a new reason, or has succeeded.
    package var amendment: NodeNotice.Change? {
        guard case .notice(let notice) = self else { return nil }
        switch notice.code {
        case NodeNotice.relabelledCode: return .relabelled
        case NodeNotice.forgottenCode: return .forgotten
        case NodeNotice.runFailedCode: return notice.reason.map { .runFailed(reason: $0, output: notice.output) }
        case Notice.Code.runSucceeded.rawValue: return .runSucceeded
        default: return nil
        }
    }
}
