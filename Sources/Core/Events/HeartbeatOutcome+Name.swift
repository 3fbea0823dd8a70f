import PhiAccrual

extension HeartbeatOutcome {
    /// The outcome's name in events and replies.
    package var name: String {
        switch self {
        case .fresh: "fresh"
        case .coalesced: "coalesced"
        case .duplicate: "duplicate"
        case .outOfOrder: "out-of-order"
        case .staleIncarnation: "stale-incarnation"
        case .implausibleJump: "implausible-jump"
        case .unknownGoodbye: "unknown-goodbye"
        case .tooManyNodes: "too-many-nodes"
        case .failureReport: "failure-report"
        case .keyNotValid: "key-not-valid"
        case .keyNotAllowed: "key-not-allowed"
        }
    }
}
