import PhiAccrual

// Sentences about the runs of jobs.

extension Explanation {
    static let ofFirstSuccess = "A run has succeeded. It is the first one since the detector started."

    /// Nil where the sentence for any node fits, such as after a goodbye, or if a policy decides.
    static func ofJob(_ transition: Transition) -> String? {
        let evidence = transition.evidence
        guard transition.run != nil else { return nil }
        switch (transition.to, evidence.cause) {
        case (.learning, nil), (.trusted, nil): return arrival(transition)
        case (_, .reconfigured): return "Under its new settings, the job is not late yet."
        case (.suspected, .failureReported): return "The job reported a failed run. " + lastSuccess(transition)
        case (.suspected, .runTimeout):
            return "A run began \(formatted(evidence.job?.running ?? 0)) ago, and has not ended."
        case (.suspected, .timeout), (.suspected, .joinTimeout):
            guard transition.effectivePolicy.origin.source == .job else { return nil }
            return missedRun(transition)
        default: return nil
        }
    }

    private static func arrival(_ transition: Transition) -> String {
        if transition.evidence.job?.running != nil, transition.evidence.silence == 0, transition.from != .suspected {
            return "A run has begun."
        }
        let success =
            transition.from == .suspected
            ? "A run succeeded, after \(formatted(transition.evidence.silence)) without one." : "A run succeeded."
        guard transition.evidence.timeout == nil else { return success }
        return success + " A missed run is not found until the job's schedule or interval is stated or learned."
    }

    private static func missedRun(_ transition: Transition) -> String {
        let evidence = transition.evidence
        guard let expected = evidence.expected else {
            return "No run has succeeded for \(formatted(evidence.silence)). The job's interval is not known."
        }
        let late = formatted(max(0, evidence.silence.subtractingSaturated(expected)))
        let limit = evidence.job?.hasGrace == true ? "and its grace has passed" : "and the job is usually not so late"
        return "A run was due \(late) ago, \(limit). " + lastSuccess(transition)
    }

    private static func lastSuccess(_ transition: Transition) -> String {
        guard transition.evidence.job?.hasSucceeded == true else { return "No run has succeeded yet." }
        return "The last successful run was \(formatted(transition.evidence.silence)) ago."
    }

    static func of(_ finding: JobFinding, about node: String) -> String {
        switch finding {
        case .intervalChanged(let former, let interval):
            return
                "\(node) now runs every \(formatted(interval)) instead of every \(formatted(former)), and is expected "
                + "at that interval. If that is not intended, state its schedule or interval."
        case .restsRegularly(let recurrence): return "\(node) " + advice(for: recurrence)
        }
    }

    package static func ownRule(ofJobs count: Int) -> String {
        "\(counted(count, "job")) \(count == 1 ? "follows its" : "follow their") own rule, a due time and a grace time, "
            + "which a policy for a single job replaces."
    }

    /// A sentence without its subject.
    package static func advice(for recurrence: RegularRests.Recurrence) -> String {
        let example = recurrence == .daily ? "0 9-17 * * *" : "0 6 * * 1-5"
        return
            "misses its runs at the same time of every \(recurrence == .daily ? "day" : "week"). If it rests then, give it "
            + "its cron expression as a schedule, such as \"\(example)\", and these alarms will end."
    }
}
