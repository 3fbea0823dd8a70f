import PhiAccrual
import PhiEvents
import PhiProbes
import PhiTestSupport

/// Compares the verdicts and alerts of a `ProbeWorld` with what its server has done. It knows kubelet's rule and the manual.
struct ProbeJudge {
    let world: ProbeWorld
    let target: ProbeTarget
    let wait: Int64

    private static let longestWaitForResult = Int64.seconds(12)

    var faults: [String] { earlySuspicions + inventedRecoveries + faultsOfAlerts }

    private var earlySuspicions: [String] {
        world.verdicts.filter { $0.verdict == .suspected && !hasFailed(at: $0.at) && !isSilent(at: $0.at) }
            .map { "it answers, and is suspected sooner than by kubelet, at \($0.at.seconds)" }
    }

    /// Kubelet's rule: so many probes in a row have failed, and no later one has succeeded.
    private func hasFailed(at instant: Int64) -> Bool {
        var failures = 0
        for request in world.requests.reversed() where request.ended ?? .max <= instant {
            if case .success = request.reply { break }
            failures += 1
        }
        return failures >= target.probe.failureThreshold
    }

    /// More than one request is unanswered, and no answer has come for three periods. A restart of the prober costs a request.
    private func isSilent(at instant: Int64) -> Bool {
        let lastAnswer = world.requests.compactMap(\.answered).filter { $0 <= instant }.max() ?? .min
        let unanswered = world.requests.count { (lastAnswer - 1...instant).contains($0.began) }
        let restarts = world.restarts.count { $0.kind == .prober && $0.time.overlaps(lastAnswer...instant) }
        return unanswered + restarts > 1 && lastAnswer <= instant - 3 * target.probe.period.nanoseconds
    }

    private var inventedRecoveries: [String] {
        zip(world.verdicts, world.verdicts.dropFirst()).compactMap { before, after in
            guard before.verdict == .suspected, after.verdict != .suspected else { return nil }
            let hasSucceeded = world.requests.contains { request in
                guard case .success = request.reply, let end = request.answered else { return false }
                return (before.at...after.at).contains(end)
            }
            return hasSucceeded ? nil : "it recovers without a success, at \(after.at.seconds)"
        }
    }

    private var faultsOfAlerts: [String] {
        world.changes.filter { $0.change.step == .opened && $0.change.incident.kind == .node }.flatMap { at, change in
            [faultOfText(change.incident.summary), faultOfTime(ofAlertAt: at)].compactMap(\.self)
        }
    }

    private func faultOfText(_ summary: String) -> String? {
        let hasError = summary.contains("status 503") || summary.contains("no answer")
        return hasError && summary.contains(target.location ?? "") ? nil : "an alert lacks error or target: \(summary)"
    }

    private func faultOfTime(ofAlertAt instant: Int64) -> String? {
        guard let suspicion = world.verdicts.last(where: { $0.at <= instant })?.at else { return "no suspicion" }
        // The wait may begin anew with the detector, and a result may be lost in a restart.
        let restart = world.restarts.last { $0.time.overlaps(suspicion...instant) }?.time.upperBound
        let due = suspicion + wait
        let result = world.requests.compactMap(\.ended).filter { $0 > due }.min() ?? .max
        let expected = min(result, due + Self.longestWaitForResult)
        let earliest = restart == nil ? expected : due
        let latest = restart.map { $0 + wait + Self.longestWaitForResult } ?? expected
        if instant < earliest {
            return
                "an alert comes before the next result, at \(instant.seconds), not \(earliest.seconds), suspected at \(suspicion.seconds)"
        }
        return instant > latest ? "an alert comes \((instant - latest).seconds) s late, at \(instant.seconds)" : nil
    }
}

extension ProbeWorld.Request {
    fileprivate var answered: Int64? { if case .nothing = reply { nil } else { ended } }
}
