import PhiAccrual

extension Detector {
    /// The detector of the next run of a service with a state store, which was shut down at `stop`.
    func restarted(after stop: Instant, at now: Instant, expecting expected: Set<NodeKey>, into events: inout [Event])
        -> Detector
    {
        var configuration = configuration
        configuration.policies = policies
        var next = Detector(configuration)
        for (group, bytes) in persistedGroups { try? next.restore(group: group, bytes: bytes) }
        let soonest = now + SelfObservation.reconnectionTime
        for node in inspector.persistedNodes(from: 0, limit: .max, at: stop).page {
            guard let status = status(of: node.key, at: stop) else { continue }
            let joinWithin = Duration.nanoseconds(configuration.rules[node.identity.group].joinWithin ?? 0)
            next.restore(
                node.identity, key: node.key, bytes: node.bytes,
                verdicts: status.levels.map { $0.verdict == .new ? nil : $0.verdict }, incarnation: status.incarnation,
                life: (status.life, status.restarts), lastHeard: node.lastArrival, persistedArrival: node.lastArrival,
                isExpected: expected.contains(node.key), soonest: soonest, latest: max(soonest, now + joinWithin),
                at: now, into: &events)
            guard let pause = status.pause else { continue }
            next.restore(
                Pause(began: pause.began, until: pause.until, reason: pause.reason, endsWhenHeard: pause.endsWhenHeard),
                of: node.key)
        }
        return next
    }
}
