/// How a probe ended.
package enum ProbeOutcome: Hashable, Sendable {
    case success(warning: String? = nil)
    /// With the reason, such as `status 503`.
    case failure(String)
    /// A failure to connect. Another address of the host may answer.
    case unreachable(String)
    /// The prober could not ask, for this reason. That says nothing about the target.
    case unknown(String)

    package var isSuccess: Bool { if case .success = self { true } else { false } }

    /// Why it is no success, for events.
    var reason: String? {
        switch self {
        case .success: nil
        case .failure(let reason), .unreachable(let reason): reason
        case .unknown(let reason): "the prober could not ask: \(reason)"
        }
    }
}

/// Identifies one request to a target: the answer to an earlier one may still come.
package struct ProbeTicket: Hashable, Sendable {
    /// Number of the target. It is used again after the target's removal.
    package var target: Int
    package var request: UInt64
}
