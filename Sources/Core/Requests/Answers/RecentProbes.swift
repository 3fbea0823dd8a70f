import PhiAccrual
import PhiEvents

/// How the last probes of a node have ended. Its prober remembers 10 × `failureThreshold` of them.
public struct RecentProbes: Codable, Hashable, Sendable {
    /// The number of these probes.
    public var count: Int
    /// How many of them have failed.
    public var failed: Int
    /// Why the last of the failed probes failed, such as `status 503`; nil if none did.
    public var lastError: String?

    package init(_ tally: ProbeTally) {
        count = tally.count
        failed = tally.failed
        lastError = tally.lastError
    }

    private enum CodingKeys: String, CodingKey {
        case count, failed
        case lastError = "last_error"
    }

    /// For people, without a full stop.
    package var summary: String {
        let probes = count == 1 ? "probe" : "\(count) probes"
        guard let lastError else { return "the last \(probes) succeeded" }
        let subject = failed == count ? "the last \(probes)" : "\(failed) of the last \(probes)"
        return "\(subject) failed; last error: \(lastError)"
    }

    var sentence: String { summary.prefix(1).uppercased() + summary.dropFirst() + "." }
}
