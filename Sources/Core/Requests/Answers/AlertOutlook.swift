import PhiAccrual
import PhiEvents

/// When an alert about a node would come, and why.
package struct AlertOutlook: Codable, Hashable, Sendable {
    /// The time from the suspicion to the alert. For a node that is not suspected, it is that after mere silence.
    package var waitSeconds: Double
    /// `stated`, `default`, `stalls`, or `loop`.
    package var reason: String
    /// Nil unless the node is suspected.
    package var secondsLeft: Double?
    /// When a node of its group last came back from a stall; nil unless that is the reason.
    package var lastStall: Timestamp?
    package var explanation = ""

    package init(waitSeconds: Double, reason: String) {
        self.waitSeconds = waitSeconds
        self.reason = reason
    }
    private enum CodingKeys: String, CodingKey {
        case reason, explanation
        case waitSeconds = "wait_seconds"
        case secondsLeft = "seconds_left"
        case lastStall = "last_stall"
    }
}
