import Logging
import PhiAccrual
import PhiEvents
import PhiReceivingService

/// What the detector loop logs about itself and its policies, at a limited rate.
struct LoopLog {
    private let logger: Logger
    private var findingLog = RateLimitedLog<String>()
    private var policyLog = RateLimitedLog<String>()

    init(_ logger: Logger) { self.logger = logger }

    mutating func log(_ finding: SelfObservation.Finding, at now: Instant) {
        switch finding {
        case .paused(let time):
            findingLog.count("paused", at: now) { [logger] count in
                logger.warning(
                    "detector was paused for \(time.nanoseconds.seconds.formattedDuration); node timeouts extended",
                    metadata: ["seconds": "\(time.nanoseconds.seconds)", "count": "\(count)"])
            }
        case .overloaded:
            logger.warning(
                """
                overloaded: heartbeats arrive faster than the detector can process them; \
                no node is suspected until it has caught up
                """
            )
        case .caughtUp(let time):
            logger.info(
                """
                caught up after \(time.nanoseconds.seconds.formattedDuration) of overload; \
                silent nodes can be suspected again
                """,
                metadata: ["seconds": "\(time.nanoseconds.seconds)"])
        case .machineSuspended(let time):
            logger.warning(
                "machine was suspended for \(time.nanoseconds.seconds.formattedDuration); node timeouts extended",
                metadata: ["seconds": "\(time.nanoseconds.seconds)"])
        case .clockStepped(let time):
            logger.warning(
                "wall clock jumped by \(time.nanoseconds.seconds.formattedDuration); verdicts do not depend on it",
                metadata: ["seconds": "\(time.nanoseconds.seconds)"])
        }
    }

    /// A maximum timeout can be compared with the interval once a node is trusted. If it is too short for that, the node is suspected first.
    mutating func warnOfShortMaximum(_ transition: Transition, in fleet: borrowing WatchedFleet) {
        let policy = transition.effectivePolicy.policy
        let interval = transition.evidence.expected
        let isFirstTrust = transition.to == .trusted && transition.from == .learning
        let isBlamedInVain = transition.to == .suspected && policy.endsBetweenHeartbeats(interval: interval)
        guard isFirstTrust || isBlamedInVain, transition.effectivePolicy.origin.source != .job,
            let warning = policy.warning(level: fleet.detector.levels[transition.level].name, interval: interval)
        else { return }
        policyLog.count("within", at: transition.at) { [logger] count in
            logger.warning("\(warning)", metadata: ["node": "\(transition.node)", "count": "\(count)"])
        }
    }

    /// A node that sends less often than once in the retention time is forgotten between two heartbeats, and starts anew
    /// each time.
    mutating func warnOfRetention(_ transition: Transition, in fleet: borrowing WatchedFleet) {
        guard transition.level == 0, transition.from == .suspected,
            let retention = fleet.detector.configuration.rules[transition.node.group].retention,
            let interval = transition.evidence.expected,
            interval > retention, transition.evidence.silence < interval
        else { return }
        policyLog.count("interval", at: transition.at) { [logger] count in
            logger.warning(
                "node forgotten between two heartbeats: its interval is longer than the retention time",
                metadata: [
                    "node": "\(transition.node)", "interval": "\(interval.seconds)",
                    "retention": "\(retention.seconds)", "count": "\(count)",
                ])
        }
    }
}
