import PhiAccrual
import PhiEvents
import PhiStateStore

/// The ends of runs that events have shown, and that the stored jobs may lack after a kill.
///
/// An event does not wait until another thread has stored its job. Without that run, the job would forget why it has failed, or be
/// suspected again for a failure that is over.
struct UnsavedRuns {
    /// What an event says about the end of a run.
    fileprivate struct End {
        /// In Unix nanoseconds.
        let time: Int64
        let status: JobRun.Status
        var reason = ""
        var output = ""
    }

    /// Events state times less exactly than jobs do.
    private static let precision: Int64 = 1_000_000  // ns

    /// For each job, the last run that explains its present verdict.
    private var runs: [NodeIdentity: End] = [:]

    init(in found: StoreContents, firstLevel: String) {
        guard !found.endedCleanly else { return }
        let jobs = Dictionary(found.nodes.values.lazy.filter(\.isJob).map { ($0.node, $0) }) { first, _ in first }
        guard !jobs.isEmpty else { return }
        for packed in found.log where packed.at > found.observedUntil ?? 0 {
            guard case (let level, let group?, let name?) = packed.names, level ?? firstLevel == firstLevel,
                let node = try? NodeIdentity(group: group, name: name), let facts = jobs[node],
                let event = try? EventMessage(packed.unpacked)
            else { continue }
            if case .transition(let change) = event {
                runs[node] = End(endingIn: change)
            } else if case .runFailed(let reason, let output)? = NodeNotice(event)?.change,
                facts[firstLevel]?.verdict == .suspected
            {
                runs[node] = End(time: packed.at, status: .failed, reason: reason, output: output ?? "")
            }
        }
    }

    /// - Returns: The jobs that have lacked their run.
    func apply(to detector: inout Detector, at time: ServiceTime, into events: inout [Event]) -> [NodeKey] {
        var changed: [NodeKey] = []
        for (node, run) in runs.sortedByName() {
            let key = NodeKey(of: node)
            guard let job = detector.inspector.job(of: key, at: time.now), Self.lacks(run, job) else { continue }
            var details = PingDetails()
            details.reason = run.reason
            details.output = run.output
            var ping = JobPing(run.status == .failed ? .failed : .succeeded, of: key, details)
            ping.age = max(0, time.civil.unixNanoseconds.subtractingSaturated(run.time))
            var consequences: [Event] = []
            detector.receive(ping, at: time.now, into: &consequences)
            // The detector has published the failure before it was killed.
            for event in consequences {
                if case .notice(let notice) = event, notice.code == .failureReported { continue }
                events.append(event)
            }
            changed.append(key)
        }
        return changed
    }

    private static func lacks(_ run: End, _ job: JobStatus) -> Bool {
        let last = job.runs.last { $0.status != .unfinished }
        guard last?.time ?? .min < run.time.subtractingSaturated(precision) else { return false }
        // A job that has lost all of its state waits for its next run, because later successes cause no event.
        if run.status == .succeeded { return !job.runs.isEmpty || job.started != nil }
        // A notice is a little later than its run, so the times do not show that the job has that run.
        guard let last, last.status == .failed else { return true }
        return run.reason != last.reason && run.reason != Ping.unknownFailure
    }
}

extension UnsavedRuns.End {
    /// Nil unless the end of a run has caused the transition.
    fileprivate init?(endingIn change: TransitionMessage) {
        if change.to == .suspected, change.cause == Evidence.Cause.failureReported.rawValue,
            let end = change.run?.failed
        {
            self.init(
                time: end.unixNanoseconds, status: .failed, reason: change.failure ?? "",
                output: change.run?.output ?? "")
        } else if change.to.isUp, change.cause == nil, let end = change.run?.lastSuccess {
            self.init(time: end.unixNanoseconds, status: .succeeded)
        } else {
            return nil
        }
    }
}
