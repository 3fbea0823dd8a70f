import PhiAccrual

/// The nodes that as many detectors suspect as trust. Their last verdict stays, and may be wrong.
struct Ties: Sendable {
    /// Two detectors rarely decide at the same instant.
    private static let patience = Duration.seconds(30)

    private var since: [NodeIdentity: Instant] = [:]
    private(set) var lasting: [NodeIdentity] = []

    mutating func note(_ node: NodeIdentity, isTied: Bool, at now: Instant) {
        since[node] = isTied ? since[node] ?? now : nil
    }
    mutating func advance(to now: Instant) { lasting = since.compactMap { now - $1 >= Self.patience ? $0 : nil } }
}
