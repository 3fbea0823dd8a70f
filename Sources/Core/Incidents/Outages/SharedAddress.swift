import PhiHeartbeatProtocol

/// An address through which several nodes may fail together. Incidents treat it as a label.
struct SharedAddress: Hashable, Sendable {
    let labelName: String
    let value: String

    /// Nil if the event has no address that can be a failure domain.
    init?(_ transition: TransitionMessage) { nil }
}
