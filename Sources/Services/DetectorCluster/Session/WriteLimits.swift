import PhiAccrual

/// How large the next transaction may be. Its number of nodes halves when etcd is in trouble, and grows slowly.
struct WriteLimits: Sendable {
    private(set) var count = ClusterMember.maxBatch
    /// Of all shared values together. At first it is a third of what etcd accepts by default.
    private(set) var bytes = 500_000
    private static let minBytes = 1000

    /// Half of the time after which a request fails.
    private static let slow = Duration.seconds(1)
    /// If even so few are slow, the cause is not their number, and fewer would only make the cluster slower still.
    private static let minWhileSlow = 10

    mutating func noteSuccess(after time: Duration) {
        count =
            time < Self.slow ? min(count + 1, ClusterMember.maxBatch) : max(count / 2, min(count, Self.minWhileSlow))
    }

    /// - Returns: Whether to try again at once.
    mutating func noteFailure(_ reason: EtcdError.Reason, after time: Duration) -> Bool {
        let isTooLarge = if case .tooLarge = reason { true } else { false }
        guard count > 1, isTooLarge || time >= Self.slow else { return false }
        count /= 2
        return isTooLarge
    }

    /// etcd has refused shared values as too large.
    /// - Returns: Whether smaller ones may help.
    mutating func shrinkValues() -> Bool {
        bytes = max(Self.minBytes, bytes / 2)
        count = max(1, count / 2)
        return bytes > Self.minBytes
    }
}
