import PhiHeartbeatFormat

/// Which of a target's last probes have failed, and whether that makes it unstable.
///
/// A target is unstable if over half of its last 10 × `failureThreshold` probes have failed, and steady again at a quarter.
/// An outage has its own alert, and must not cause a second one when it ends. So the longest row of failures counts as at most
/// `failureThreshold` of them.
package struct ProbeHistory: Sendable {
    private let threshold: Int
    /// The oldest first.
    private var failures: [Bool] = []
    private var lastError: String?

    /// It bounds the memory and the time for each probe.
    private static let maxThreshold = 1000

    package init(failureThreshold: Int) { threshold = min(failureThreshold, Self.maxThreshold) }

    private var length: Int { 10 * threshold }

    /// Nil before the first probe.
    package private(set) var tally: ProbeTally?

    /// - Parameter error: Nil for a success.
    package mutating func record(error: String?) {
        if error == nil, tally?.failed == 0, failures.count == length { return }
        if failures.count == length { failures.removeFirst() }
        failures.append(error != nil)
        lastError = error ?? lastError
        let failed = failures.count { $0 }
        tally = ProbeTally(count: failures.count, failed: failed, stability: stability(failed), lastError: lastError)
    }

    private func stability(_ failed: Int) -> ProbeTally.Stability? {
        let longestRow = failures.split(separator: false).map(\.count).max() ?? 0
        let counted = failed - max(0, longestRow - threshold)
        if 2 * counted > length { return .unstable }
        let unknown = length - failures.count
        return failures.last == false && 4 * (counted + unknown) <= length ? .steady : nil
    }
}
