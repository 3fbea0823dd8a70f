/// The other hosts to which the probes of one target were redirected.
///
/// The prober follows their names as it does the target's own name, so a failure of DNS has the same effect on both.
struct RedirectHosts: Sendable {
    private struct Host {
        var lastUse: Int64
        var addresses = AddressChoice()
    }
    private var hosts: [String: Host] = [:]

    /// A server can name another host in each answer. Two probes with the most redirects fit.
    private static let maxCount = 20

    var isEmpty: Bool { hosts.isEmpty }
    var names: [String] { hosts.keys.sorted() }

    /// Nil for a host that is not among them.
    subscript(host: String) -> AddressChoice? {
        get { hosts[host]?.addresses }
        set { if let newValue { hosts[host]?.addresses = newValue } }
    }

    mutating func use(_ host: String, at now: Int64) {
        hosts[host, default: Host(lastUse: now)].lastUse = now
        guard hosts.count > Self.maxCount else { return }
        let others = hosts.filter { $0.key != host }
        if let oldest = others.min(by: { ($0.value.lastUse, $0.key) < ($1.value.lastUse, $1.key) }) {
            hosts[oldest.key] = nil
        }
    }

    mutating func removeUnused(since instant: Int64) { hosts = hosts.filter { $0.value.lastUse >= instant } }
}
