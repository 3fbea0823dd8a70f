import Logging
import PhiAccrual
import PhiEvents
import PhiRequests

/// Writes what operators look for at night to the log: suspicions and their ends, holds, restarts, and changes by operators.
/// First heartbeats are for debugging.
struct OperatorLog {
    let logger: Logger
    /// When a whole fleet falls silent, the lines must not delay the events.
    private var folding = NoticeFolding(period: .seconds(1), limit: 50)

    init(logger: Logger) { self.logger = logger }

    mutating func log(_ message: EventMessage, at now: Instant) {
        switch message {
        case .transition(let change) where [change.from, change.to].contains(.suspected) || change.to == .left:
            guard folding.admits(at: now) else { return }
            let metadata = Self.metadata(of: change)
            switch change.to {
            case .suspected: logger.info("node suspected", metadata: metadata)
            case .left: logger.info("node left", metadata: metadata)
            case .forgotten: logger.info("suspected node removed", metadata: metadata)
            case .new, .learning, .trusted: logger.info("node no longer suspected", metadata: metadata)
            }
        case .transition(let change):
            logger.debug("verdict changed to \(change.to.rawValue)", metadata: Self.metadata(of: change))
        case .notice(let notice):
            guard folding.admits(at: now) else { return }
            var metadata: Logger.Metadata = ["event": "\(notice.place.sequence)", "code": "\(notice.code)"]
            metadata["incident"] = notice.incident.map { "\($0.id)" }
            logger.info("\(notice.explanation.escapingControls)", metadata: metadata)
        }
    }

    private static func metadata(of change: TransitionMessage) -> Logger.Metadata {
        [
            "event": "\(change.place.sequence)", "node": "\(change.group)/\(change.node)",
            "suspicion_level": "\(change.level)",
            "silence": "\(change.silenceSeconds)", "explanation": "\(change.explanation)",
        ]
    }

    mutating func logSum(at now: Instant) {
        guard let sum = folding.takeSum(at: now) else { return }
        logger.info("\(counted(sum.count, "more event")) in the same second", metadata: ["count": "\(sum.count)"])
    }

    func logBackup(from address: String?) {
        var metadata: Logger.Metadata = ["request": "backup"]
        metadata["from"] = address.map { "\($0)" }
        logger.info("operator request", metadata: metadata)
    }

    /// Logs a request that changes something, and where it came from.
    func log(_ request: DetectorRequest, from address: String?) {
        var metadata: Logger.Metadata = ["request": "\(ControlFrame(.detector(request)).action)"]
        switch request {
        case .tune(let tuning):
            metadata["policy"] = tuning.edit.map { "\($0)" }
            metadata["suspicion_level"] = "\(tuning.level)"
            metadata["scope"] = "\(tuning.scope)"
        case .pause(let pause):
            metadata["nodes"] = "\(pause.target)"
            metadata["seconds"] = "\(pause.duration.nanoseconds.seconds)"
        case .resume(let target), .forget(let target): metadata["nodes"] = "\(target)"
        case .forgetInStates(let selection, let states):
            metadata["nodes"] = "\(selection)"
            metadata["state"] = "\(states.map(\.rawValue).sorted().joined(separator: ","))"
        case .record(let isOn): metadata["on"] = "\(isOn)"
        case .status, .nodes, .matchingNodes, .overview, .review, .groups, .node, .explain, .policies, .whatIf,
            .suggest:
            return
        }
        metadata["from"] = address.map { "\($0)" }
        logger.info("operator request", metadata: metadata)
    }
}
