/// Whether the detector would hear a node in time.
public enum Listening: String, Codable, Hashable, Sendable, CaseIterable {
    /// It hears its nodes in time.
    case yes
    /// It started, or its loop or its machine was stopped, and nodes may still be connecting again.
    case recovering
    /// It has not received yet all that has arrived.
    case catchingUp = "catching-up"
    /// Heartbeats arrive faster than it receives them.
    case overloaded
    /// Its loop no longer turns. Only another thread can say this, with `listening(reported:ago:)`.
    case stalled
}
