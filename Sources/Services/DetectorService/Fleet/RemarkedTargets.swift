import PhiAccrual
import PhiEvents
import PhiRequests

/// The targets about which their probers have remarks.
struct RemarkedTargets: Sendable {
    private struct Entry {
        var remarks: ProbeRemarks
        /// A prober repeats its remarks, so those of a prober that has died end at this instant.
        var end: Instant
    }
    private var entries: [NodeIdentity: Entry] = [:]
    private var hasChanged = false
    private var nextExpiry = Instant(nanoseconds: .min)

    static let kinds: [HealthIssue.Kind] = [.oldAddress, .unnamedURLs, .dns]
    private static let minLifetime = Duration.seconds(300)
    private static let lifetimeInPeriods = 3
    private static let maxNamed = 5

    /// - Parameter period: The time between the target's probes, as far as it is known.
    mutating func note(_ remarks: ProbeRemarks, of node: NodeIdentity, period: Duration, at now: Instant) {
        guard !remarks.isEmpty else { return remove(node) }
        if entries[node]?.remarks != remarks { hasChanged = true }
        let lifetime = Self.minLifetime + min(period, .seconds(86_400)) * Self.lifetimeInPeriods
        entries[node] = Entry(remarks: remarks, end: now + lifetime)
    }

    /// A node that has left, or was forgotten, needs no warning.
    mutating func remove(nodesGoneIn events: [Event]) {
        guard !entries.isEmpty else { return }
        for case .transition(let change) in events where change.to == .left || change.to == .forgotten {
            remove(change.node)
        }
    }

    private mutating func remove(_ node: NodeIdentity) {
        if entries.removeValue(forKey: node) != nil { hasChanged = true }
    }

    mutating func keep(where isKept: (NodeIdentity) -> Bool) {
        entries = entries.filter { isKept($0.key) }
        hasChanged = true
    }

    /// Nil if nothing has changed since the last call.
    mutating func dequeueIssues(at now: Instant) -> [HealthIssue]? {
        guard hasChanged || !entries.isEmpty && now >= nextExpiry else { return nil }
        entries = entries.filter { now < $0.value.end }
        hasChanged = false
        nextExpiry = now + .seconds(30)
        var issues: [HealthIssue] = []
        if let names = list(where: { $0.dns == .oldAddress }) {
            issues.add(.oldAddress, "DNS gives no address for \(names): the old addresses are probed for a minute")
        }
        if let names = list(where: \.sharesHost) {
            issues.add(
                .unnamedURLs,
                "URLs that share a host and port have default names: \(names). Give each a name with 'node'")
        }
        if let names = list(where: { $0.dns == .outage }) {
            issues.add(.dns, "DNS resolves no name for the prober, so it goes on with the old addresses of \(names)")
        }
        return issues
    }

    /// Nil if no target has such a remark.
    private func list(where isChosen: (ProbeRemarks) -> Bool) -> String? {
        let (first, count) = firstNodes(where: isChosen)
        guard count > 0 else { return nil }
        let rest = count > first.count ? ", and \(count - first.count) more" : ""
        return first.map(\.description).joined(separator: ", ") + rest
    }

    /// The detector loop calls this, so it does not sort thousands of names.
    private func firstNodes(where isChosen: (ProbeRemarks) -> Bool) -> (first: [NodeIdentity], count: Int) {
        var first: [NodeIdentity] = []
        var count = 0
        for (node, entry) in entries where isChosen(entry.remarks) {
            count += 1
            first.insert(node, at: first.firstIndex(where: node.precedes) ?? first.count)
            if first.count > Self.maxNamed { first.removeLast() }
        }
        return (first, count)
    }
}
