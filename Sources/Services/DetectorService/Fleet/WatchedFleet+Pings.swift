import PhiAccrual
import PhiConfiguration
import PhiEvents

// The pings of jobs, from any source.

extension WatchedFleet {
    /// Whether a ping brings a name or labels to `announce`. One without labels keeps those of its node.
    func isNews(inPing node: NodeAnnouncement) -> Bool {
        !detector.hasName(node.key) || !node.labels.isEmpty && node.labels != labels[node.identity]
    }

    /// - Precondition: The ping's node is announced.
    mutating func receive(_ ping: Ping, sentAt: Instant? = nil, at now: Instant) {
        var input = input(for: ping, at: now)
        input.age = max(0, (now - (sentAt ?? now)).nanoseconds)
        if ping.report == .failed { reportUnlessSuspicionWill(ping, at: now) }
        if let reason = ping.reason { note(reason, at: now) }
        apply(.ping(input, at: now))
    }

    /// A ping whose options cannot be used still counts.
    mutating func report(invalidOptions problem: String, of node: NodeIdentity) {
        report(.invalidJobOptions(problem), of: node, labels: labels[node])
    }

    mutating func input(for ping: Ping, at now: Instant) -> JobPing {
        let node = ping.node.identity
        let time = civilTime(of: now).unixNanoseconds
        var details = PingDetails()
        do {
            details.terms = try JobTerms(ping.options, at: time)
        } catch {
            report(invalidOptions: "\(error)", of: node)
            details.terms = JobTerms(withoutZone: ping.options)
        }
        details.terms.completeZone(configured: detector.configuration.rules.jobs[node].zone, at: time)
        details.terms.every = ping.interval > 0 ? ping.interval : nil
        details.reason = ping.reason?.text ?? ""
        details.runID = ping.options.runNumber
        details.output = ping.output
        return ping.heartbeat.map { JobPing(inFormOf: $0, details) } ?? JobPing(.started, of: ping.node.key, details)
    }

    /// A job that is suspected or paused already gets no transition for a failed run, so it gets a notice. In a pause, only a new
    /// reason is worth one.
    private mutating func reportUnlessSuspicionWill(_ ping: Ping, at now: Instant) {
        guard let status = detector.status(of: ping.node.key, at: now) else { return }
        let isNews =
            status.pause == nil ? status.levels[0].verdict == .suspected : ping.reason?.text != failure(of: status)
        guard isNews else { return }
        let reason = ping.reason?.text ?? Ping.unknownFailure
        let node = ping.node.identity
        report(
            .runFailed(reason: reason, output: reason.hasSuffix(ping.output) ? nil : ping.output), of: node,
            labels: labels[node])
    }

    /// For each job that these events suspect, adds why its last run failed.
    func addFailuresOfJobs(in events: [Event], to texts: inout [NodeIdentity: String], at now: Instant) {
        for case .transition(let change) in events where change.run != nil && change.to == .suspected {
            texts[change.node] =
                detector.inspector.job(of: NodeKey(of: change.node), at: now)?.failure ?? texts[change.node]
        }
    }

    /// Why the node's last probe or run failed; nil if none did since its last heartbeat. A job keeps that over a restart.
    func failure(of status: NodeStatus) -> String? {
        if let job = status.job { return job.failure }
        return status.identity.flatMap { failures.text(of: $0, after: status.lastArrival) }
    }
}

extension Ping {
    /// What a notice says of a run that has given no reason.
    static var unknownFailure: String { "a run has failed" }
}
