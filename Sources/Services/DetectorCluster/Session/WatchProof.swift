import PhiAccrual

/// Tells a watch that has stalled from a cluster in which nothing happens. Pure.
///
/// Each batch of writes changes the key `last-writer`. A plain read of that key therefore says how far the watch must come.
struct WatchProof: Sendable {
    private struct Claim {
        let check: EtcdOrder.Check
        let needed: Int64
        let present: Int64
    }

    private static let maxSilence = Duration.seconds(4)

    private var reached: Int64
    private var needed: Int64 = 0
    private var silentSince: Instant?
    private var claims: [Claim] = []

    init(after revision: Int64) { reached = revision }

    func isStalled(at now: Instant) -> Bool { silentSince.map { now - $0 >= Self.maxSilence } ?? false }

    mutating func expect(_ revision: Int64, at now: Instant) {
        needed = max(needed, revision)
        if needed > reached { silentSince = silentSince ?? now }
    }

    /// - Parameter present: The revision of the whole of etcd at the read.
    mutating func expect(_ revision: Int64, for check: EtcdOrder.Check, present: Int64, at now: Instant) {
        expect(revision, at: now)
        claims.append(Claim(check: check, needed: revision, present: present))
    }

    mutating func noteChanges(upTo revision: Int64, at now: Instant) {
        reached = revision
        silentSince = needed > reached ? now : nil
    }

    /// The latest check that the watch has now passed.
    mutating func dequeueProven() -> (check: EtcdOrder.Check, present: Int64)? {
        guard let index = claims.lastIndex(where: { $0.needed <= reached }) else { return nil }
        defer { claims.removeFirst(index + 1) }
        return (claims[index].check, claims[index].present)
    }
}
