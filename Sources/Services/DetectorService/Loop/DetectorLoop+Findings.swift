import HeartbeatProtocol
import PhiAccrual

// What self-observation found, in the log.

extension DetectorLoop {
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

    mutating func warnOfUnreadHeartbeats(at now: Instant) {
        findingLog.count("unread", at: now) { [logger] count in
            logger.warning(
                "heartbeats of a large connection have been unread for a second; its nodes may be suspected although they are alive",
                metadata: [
                    "count": "\(count)", "advice": "give the detector more processor time, or use more shards",
                ])
        }
    }
}
