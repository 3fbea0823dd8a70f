import PhiAccrual
import PhiEvents

// What an explanation says to people.

extension ExplainAnswer {
    /// The current situation in sentences.
    public var sentences: [String] { summary + details }

    /// The verdict, and what decides the timeout.
    package var summary: [String] {
        if isElsewhere == true {
            return [verdict, "This detector has no heartbeats of \(subject), and shows the verdict of its cluster."]
        }
        if let job, let at { return [verdict] + job.sentences(about: subject, at: at) }
        let ofTimeout = [decision, levels.first?.timeoutReason, detection?.sentence]
        return (["\(verdict) \(heard)", host?.explanation] + ofTimeout).compactMap(\.self)
            + levels.compactMap(\.warningOfShortTimeout)
    }

    package var details: [String] {
        let hasHeartbeats = isElsewhere != true && job == nil && node.silenceSeconds != nil
        let losses = target == nil && !missing.isEmpty ? [missing.joined(separator: " ")] : []
        return (hasHeartbeats ? losses + [basis] : []) + (learned ?? []) + levels.map(sentence) + situation
    }

    /// The details that say why the node has its verdict, and when it alerts.
    package var situation: [String] { (alert.map { [$0.explanation] } ?? []) + circumstances + ballot }

    private var ballot: [String] {
        guard let votes, !votes.isEmpty else { return [] }
        let list = votes.sorted { $0.key < $1.key }.map { "\($0): \($1)" }.joined(separator: ", ")
        let missing = votes.values.count { $0 == Verdict.suspected.rawValue }
        let isOverruled =
            node.state == Verdict.trusted.rawValue && missing > 0 && votes.values.contains(Verdict.trusted.rawValue)
        let reason = isOverruled ? " A detector that still hears the node overrules those that miss it." : ""
        return ["For the cluster, the node is \(node.state ?? "new"). The votes are \(list).\(reason)".escapingControls]
    }

    private var subject: String {
        node.node.map { "\(node.group ?? "-")/\($0)" } ?? "The node with key \(node.key), whose name is not known yet,"
    }

    private var verdict: String {
        let state = node.state ?? levels.first?.state ?? "known"
        if let reason = node.reason, reason.hasPrefix(state) { return "\(subject) is \(reason)." }
        let predicate = state == NodeStatus.State.left.rawValue ? "has left" : "is \(state)"
        return "\(subject) \(predicate)\(node.reason.map { " (\($0))" } ?? "")."
    }

    private var heard: String {
        guard let silence = node.silenceSeconds?.formattedDuration else { return "No heartbeat was received yet." }
        if node.silenceIsMinimum == true { return "It was not heard since the detector restarted \(silence) ago." }
        guard let interval = node.expectedSeconds?.formattedDuration else { return "It was last heard \(silence) ago." }
        if let target { return "It was last up \(silence) ago; \(target) is probed every \(interval)." }
        return "It was last heard \(silence) ago; a heartbeat is expected every \(interval)."
    }

    /// What decides the timeout of the first level.
    private var decision: String? {
        guard let level = levels.first, let timeout = level.thresholdSeconds?.formattedDuration,
            let decider = level.decidedBy.flatMap(LevelPolicyStatus.Decider.init)
        else { return nil }
        let stated = (try? Policy(parsing: level.policy).phi).map { " of \($0.formattedToThreeDigits)" } ?? ""
        let cause =
            switch decider {
            case .threshold:
                level.effectivePhi.map {
                    "After that silence, φ reaches the threshold of \($0.formattedToThreeDigits)."
                }
                    ?? "The detector's own rule decides that."
            case .minimum, .maximum: "The \(decider.rawValue) timeout decides that, and not the threshold\(stated)."
            case .fixed: "That is a fixed timeout, whatever φ is."
            case .stalls: "Its recurring stalls decide that, and not the threshold\(stated)."
            case .batches: "The time between its batches of heartbeats decides that, and not the threshold\(stated)."
            case .start: "That is the time that a node gets for its start."
            }
        return "Its timeout is \(timeout). \(cause)"
    }

    private var basis: String {
        guard let phi = node.phi?.formattedToThreeDigits else {
            return "Timeouts are estimated from \(counted(node.samples, "gap")) between heartbeats."
        }
        let estimate = "φ is \(phi), estimated from \(counted(node.samples, "gap")) between heartbeats."
        let thresholds = levels.compactMap { level in
            level.effectivePhi.map { "\($0.formattedToThreeDigits) at level \(level.name)" }
        }
        guard !thresholds.isEmpty else { return estimate }
        return "\(estimate) The timeouts amount to a threshold of φ of \(thresholds.joined(separator: " and "))."
    }

    private var missing: [String] {
        [
            node.missing == 0 ? nil : "Missing since then: \(counted(Int(node.missing), "heartbeat")).",
            node.lost.flatMap { $0 == 0 ? nil : "Lost since the node started: \(counted(Int($0), "heartbeat"))." },
        ].compactMap(\.self)
    }

    private func sentence(_ level: LevelPolicyStatus) -> String {
        let isDefault = PolicyName.of(level.policy) != level.policy
        return [timeoutSentence(level), isDefault ? nil : level.budgetSchedule].compactMap(\.self).joined(
            separator: " ")
    }

    /// The state at a level and its age, without a full stop.
    private func stateClause(_ level: LevelPolicyStatus) -> String {
        let subject = "At level \(level.name), the node"
        let state = level.state ?? "unknown"
        let hasLeft = state == NodeStatus.State.left.rawValue
        guard let at, let since = level.since else { return hasLeft ? "\(subject) has left" : "\(subject) is \(state)" }
        let age = max(0, at.unixNanoseconds.subtractingSaturated(since.unixNanoseconds)).seconds.formattedDuration
        return hasLeft ? "\(subject) left \(age) ago" : "\(subject) has been \(state) for \(age)"
    }

    private func timeoutSentence(_ level: LevelPolicyStatus) -> String {
        let origin = level.origin
        let name = PolicyName.of(level.policy, interval: level.intervalSeconds)
        let isPlainDefault = name != level.policy && origin == Origin.Source.standard.rawValue
        let policy = isPlainDefault ? "The \(name)" : "Policy \(name) (\(origin))"
        let state = stateClause(level)
        if level.state == NodeStatus.State.left.rawValue, let left = level.secondsLeft {
            return "\(state). The node is expected, and is suspected in "
                + "\(max(0, left).formattedDuration) unless a heartbeat arrives."
        }
        if origin == Origin.Source.job.rawValue {
            guard let left = level.secondsLeft else { return "\(state)." }
            return "\(state). By the job's own rule, it is suspected in "
                + "\(max(0, left).formattedDuration) unless a run succeeds."
        }
        guard let timeout = level.thresholdSeconds?.formattedDuration else {
            // No timeout applies after a goodbye.
            if level.state == NodeStatus.State.suspected.rawValue, node.silenceSeconds != nil, let reason = node.reason
            {
                return "\(state): \(reason)."
            }
            return "\(state). \(policy) has no timeout for the node yet."
        }
        guard let left = level.secondsLeft else {
            return "\(state). \(policy) gives a timeout of \(timeout)."
        }
        return "\(state). \(policy) gives a timeout of \(timeout), "
            + "which expires in \(max(0, left).formattedDuration) unless a heartbeat arrives."
    }

    private var circumstances: [String] {
        [
            failure.map(Explanation.of(failure:)),
            probes?.sentence,
            discarded.map { Explanation.discarded(Int($0.count), because: $0.reason) },
            node.restarts.flatMap { $0 == 0 ? nil : "Restarts since the node was first heard: \($0)." },
            disconnectedSeconds.map { "The node's connection closed \($0.formattedDuration) ago." },
            pause.map { pause in
                let time = pause.secondsLeft.formattedDuration
                return pause.reason.isEmpty
                    ? "Paused for another \(time)."
                    : "Paused for another \(time); reason: \(pause.reason)."
            },
            node.alertPause.map { pause in
                let reason = pause.reason.isEmpty ? "" : "; reason: \(pause.reason)"
                return "Its alerts are paused for another \(pause.secondsLeft.formattedDuration)\(reason)."
            },
            heldSeconds.map {
                "Suspicions of this node have been held back for \($0.formattedDuration): many nodes fell silent at once."
            },
        ].compactMap(\.self)
    }
}
