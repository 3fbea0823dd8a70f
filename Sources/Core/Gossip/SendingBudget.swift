import PhiAccrual

/// Limits what an agent sends: a token bucket that holds the bytes of one second.
struct SendingBudget: Sendable {
    private let rate: Double  // bytes per second
    private var tokens: Double
    private var filledAt: Instant

    init(rate: Int, at now: Instant) {
        self.rate = Double(rate)
        (tokens, filledAt) = (self.rate, now)
    }

    /// How many bytes may be sent now.
    mutating func available(at now: Instant) -> Int {
        tokens = min(rate, tokens + max(0, Double((now - filledAt).nanoseconds) / 1e9) * rate)
        filledAt = max(filledAt, now)
        return Int(max(0, tokens))
    }
    mutating func spend(_ bytes: Int) { tokens -= Double(bytes) }
}
