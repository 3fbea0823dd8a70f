import PhiAccrual

/// Renews the leases of presence and leaders. Every detector does, so they last while any of them can write.
struct PresenceLeases: Sendable {
    private var renewals: [Int64: (at: Instant, isAlive: Bool)] = [:]
    private var nextRound = Instant(nanoseconds: .min)

    private static let seconds = 10
    /// After that, verdicts and the detector's own lease have their turn.
    private static let timePerTurn = Duration.milliseconds(100)

    /// Many leases are renewed less often, and each still three times before it would end.
    private var interval: Duration { min(max(.seconds(1), .milliseconds(100) * renewals.count), .seconds(3)) }

    /// Renews those that are due, the most urgent first.
    mutating func renew(_ leases: @autoclosure () -> [Int64], in etcd: some ClusterStore) throws(EtcdError) {
        let start = etcd.now
        guard start >= nextRound else { return }
        let (leases, interval) = (Set(leases()), interval)
        renewals = renewals.filter { leases.contains($0.key) || start - $0.value.at < interval }
        let due = leases.map { (at: renewals[$0]?.at ?? start - interval, id: $0) }.filter { start - $0.at >= interval }
        for (_, id) in due.sorted(by: <) {
            guard etcd.now - start < Self.timePerTurn else { return }
            renewals[id] = (etcd.now, try etcd.keepAlive(id))
        }
        nextRound = start + Self.timePerTurn
    }

    /// Makes sure that a lease exists, since a write with one that does not would fail its whole transaction.
    mutating func prepare(_ id: Int64, in etcd: some ClusterStore) throws(EtcdError) {
        if let last = renewals[id], last.isAlive, etcd.now - last.at < interval { return }
        let now = etcd.now
        // Another detector may be faster. Any lasting failure shows at the write.
        if try !etcd.keepAlive(id) { _ = try? etcd.grantLease(id, seconds: Self.seconds) }
        renewals[id] = (now, true)
    }
}
