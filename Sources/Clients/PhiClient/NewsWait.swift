import PhiAccrual

/// Decides how a subscriber of some states hears of new events: by the request `wait`, or by a subscription to their topics. Pure.
///
/// The subscription carries all the unwanted events too. But it also works with a detector that is too old for `wait`, that has too many
/// such requests, or whose control endpoint cannot be reached. So it is in force until a `wait` succeeds, and again after one fails.
/// No event depends on either way, because the next beacon reveals what was missed.
struct NewsWait {
    /// A detector answers within a second. A refused request is repeated after this time too.
    private static let timeout: Duration = .seconds(3)

    private(set) var needsTopics = true
    /// Nil if the last request has succeeded.
    private var askedAt: Instant?

    /// Whether to send a request now.
    mutating func isDue(at now: Instant) -> Bool {
        if let askedAt {
            guard now - askedAt >= Self.timeout else { return false }
            needsTopics = true
        }
        askedAt = now
        return true
    }

    mutating func noteAnswer(isSuccess: Bool) {
        needsTopics = !isSuccess
        if isSuccess { askedAt = nil }
    }
}
