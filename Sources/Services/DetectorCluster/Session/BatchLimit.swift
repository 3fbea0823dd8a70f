import PhiAccrual

/// How many nodes the next transaction may have. It halves when etcd is in trouble, and grows slowly.
struct BatchLimit: Sendable {
    private(set) var count = ClusterMember.maxBatch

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
}
