/// How a probe ended.
package enum ProbeOutcome: Hashable, Sendable {
    case success(warning: String? = nil)
    /// With the reason, such as `status 503`.
    case failure(String)
    /// A failure to connect. Another address of the host may answer. Unless the host has refused, the network may be at fault.
    case unreachable(String, isRefusal: Bool)
    /// Its time has run out.
    case unanswered(String)
    /// The prober could not ask, for this reason. That says nothing about the target.
    case unknown(String)

    package var isSuccess: Bool { if case .success = self { true } else { false } }

    /// Whether the target has answered with an error. No delay or loss in the network can cause that.
    var isDefiniteError: Bool {
        switch self {
        case .failure: true
        case .unreachable(_, let isRefusal): isRefusal
        case .success, .unanswered, .unknown: false
        }
    }

    /// Why it is no success, for events.
    var reason: String? {
        switch self {
        case .success: nil
        case .failure(let reason), .unreachable(let reason, _), .unanswered(let reason): reason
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
