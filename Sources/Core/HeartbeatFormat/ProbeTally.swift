/// How the recent probes of a target have ended. A prober sends it in the labels of a `FailureReason`.
package struct ProbeTally: Hashable, Sendable {
    package enum Stability: String, Sendable {
        /// So many probes fail that a person should know.
        case unstable
        /// So few probes fail that such trouble is over.
        case steady
    }

    /// The number of recent probes, and of those that failed.
    package let count: Int
    package let failed: Int
    /// Nil between the two, and while a new prober knows too little. What was said before then still holds.
    package let stability: Stability?
    /// Why the last of the failed probes failed; nil if none did.
    package let lastError: String?

    private static let maxErrorBytes = 80

    package init(count: Int, failed: Int, stability: Stability?, lastError: String?) {
        self.count = count
        self.failed = failed
        self.stability = stability
        self.lastError = failed > 0 ? lastError?.hidingTokens.escapingControls.prefix(bytes: Self.maxErrorBytes) : nil
    }

    /// - Parameter error: That of the frame, if it is about a failed probe. Such a frame has no room to repeat it.
    init?(labels: [String: String], error: String?) {
        guard let count = labels["probes"].flatMap({ UInt16($0) }),
            let failed = labels["failed"].flatMap({ UInt16($0) }),
            count > 0, failed <= count
        else { return nil }
        self.init(
            count: Int(count), failed: Int(failed), stability: labels["stability"].flatMap(Stability.init),
            lastError: error ?? labels["last_error"])
    }

    func add(to labels: inout [String: String], withError: Bool) {
        labels["probes"] = "\(count)"
        labels["failed"] = "\(failed)"
        labels["stability"] = stability?.rawValue
        labels["last_error"] = withError ? lastError : nil
    }
}
