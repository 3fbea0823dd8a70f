import PhiAccrual

/// How soon the first level would suspect a node that fails alone, as `explain` says it.
package struct DetectionOutlook: Codable, Hashable, Sendable {
    /// The time from the node's last heartbeat to its suspicion, if it hangs or is cut off.
    package var hangSeconds: Double
    /// The time from a kill of its process to its suspicion; nil if a closed connection would not be found before the timeout.
    package var killSeconds: Double?

    /// - Parameters:
    ///   - timeout: That of the first level, in nanoseconds.
    ///   - grace: The time to connect again after a closing; nil if the node's connection is no evidence.
    package init(timeout: Int64, grace: Duration?) {
        hangSeconds = timeout.seconds
        if let grace, grace.nanoseconds < timeout { killSeconds = grace.nanoseconds.seconds }
    }

    private enum CodingKeys: String, CodingKey {
        case hangSeconds = "hang_seconds"
        case killSeconds = "kill_seconds"
    }

    var sentence: String {
        let timeout = "\(hangSeconds.formattedDuration) after its last heartbeat"
        guard let kill = killSeconds?.formattedDuration else {
            return "If the process is killed or hangs, the node is suspected \(timeout)."
        }
        return "If the process is killed, its connection closes, and the node is suspected \(kill) later. "
            + "If it hangs, the node is suspected \(timeout)."
    }
}

extension LevelPolicyStatus {
    /// Whether the level's stated maximum timeout ends before the node's next heartbeat.
    package var endsBetweenHeartbeats: Bool { warningOfShortTimeout != nil }

    /// Nil unless the level's stated maximum timeout ends before the node's next heartbeat.
    var warningOfShortTimeout: String? {
        let interval = intervalSeconds.map { Int64(saturating: $0 * 1e9) }
        guard let policy = try? Policy(parsing: policy), policy.endsBetweenHeartbeats(interval: interval) else {
            return nil
        }
        return policy.warning(level: name, interval: interval).map { "Warning: \($0)." }
    }
}
