import PhiBasics

/// Spaces out an action that peers can ask for: the first request is served at once, and a flood about once a second.
///
/// No request is lost. One action serves all requests before it.
package struct Pacer: Sendable {
    private var isRequested = false
    private var last: Instant?
    private var pause = Self.pauses.lowerBound

    private static let pauses: ClosedRange<Duration> = .milliseconds(25) ... .milliseconds(800)
    /// After this time without an action, the pause is the shortest again.
    private static let quietTime: Duration = .seconds(2)

    package init() {}

    package mutating func request() { isRequested = true }
    /// Forgets the requests so far. Returns whether there were any.
    @discardableResult package mutating func cancel() -> Bool {
        defer { isRequested = false }
        return isRequested
    }

    /// When a request that waits may be served.
    package var due: Instant? { isRequested ? last.map { $0 + pause } ?? Instant(nanoseconds: 0) : nil }

    /// Returns whether to act now.
    package mutating func admit(at now: Instant) -> Bool {
        guard let due, due <= now else { return false }
        let isBusy = last.map { now - $0 < Self.quietTime } ?? false
        pause = isBusy ? min(pause * 2, Self.pauses.upperBound) : Self.pauses.lowerBound
        (isRequested, last) = (false, now)
        return true
    }
}
