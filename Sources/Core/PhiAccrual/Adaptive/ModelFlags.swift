/// The truth values of an `AdaptiveModel`, in one byte.
struct ModelFlags: Sendable {
    private var byte: UInt8 = 0

    /// Whether the unit changed since the last choice, or a level has none yet.
    var needsChoice: Bool {
        get { self[0] }
        set { self[0] = newValue }
    }
    /// Whether the model did not learn from the last gap, such as an outage. It is not stored.
    var isWithheld: Bool {
        get { self[1] }
        set { self[1] = newValue }
    }
    /// Whether any gap so far was two intervals or longer, apart from an outage.
    var hasLongGap: Bool {
        get { self[2] }
        set { self[2] = newValue }
    }
    /// Whether the model started anew with the last gap, and its levels have yet to follow. It is not stored.
    var hasStartedAnew: Bool {
        get { self[3] }
        set { self[3] = newValue }
    }
    /// Whether the last gap was the first step of a life, which is no stall. It is not stored.
    var wasFirstStep: Bool {
        get { self[4] }
        set { self[4] = newValue }
    }

    @inline(__always) private subscript(place: UInt8) -> Bool {
        get { byte & 1 << place != 0 }
        set { byte = byte & ~(1 << place) | (newValue ? 1 << place : 0) }
    }
}
