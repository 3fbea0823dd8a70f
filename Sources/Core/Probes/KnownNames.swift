import PhiAccrual

/// What a name server said to one query.
package enum NameAnswer: Hashable, Sendable {
    /// An address, or the host and port of a service.
    package struct Entry: Hashable, Sendable, Comparable {
        package var host: String
        package var port: UInt16?
        package init(host: String, port: UInt16? = nil) { (self.host, self.port) = (host, port) }

        /// Addresses of IPv4 come first: many machines have no route for IPv6.
        package static func < (a: Entry, b: Entry) -> Bool {
            (a.host.contains(":") ? 1 : 0, a.host, a.port ?? 0) < (b.host.contains(":") ? 1 : 0, b.host, b.port ?? 0)
        }
    }
    /// Sorted, and at least one.
    case found([Entry])
    /// The name does not exist, or has no such record. No client would find the host.
    case missing(String)
    /// DNS itself fails. That says nothing about the hosts.
    case unanswered(String)
}

/// What a prober knows of the names that its targets need.
///
/// If a name gets no answer, either its own zone is broken, or the prober's DNS is. Only the other names can tell these cases apart.
/// While they resolve, the name keeps its old addresses for a minute, and then counts as missing. If none resolves, all names keep
/// their addresses, and the prober reports an outage of DNS. Valid answers may be hours old, so a failure has other names asked again.
struct KnownNames: Sendable {
    typealias Query = ProbeDiscovery.Query

    enum Lookup: Equatable {
        /// No answer came yet.
        case pending
        case found([NameAnswer.Entry])
        case failed(String)
    }
    private struct Name {
        var followers = 0
        var last: NameAnswer?
        /// The last that were found.
        var entries: [NameAnswer.Entry] = []
        /// Since when there are none.
        var missing: (since: Int64, reason: String)?
    }
    private var names: [Query: Name] = [:]
    /// The names whose last lookup a name server has answered with entries.
    private var resolving: Set<Query> = []
    /// The names whose last lookup got no answer, each with the instant from which its minute counts.
    private var unanswered: [Query: Int64] = [:]
    private var lastResolution = Int64.min
    private var lastRefresh = Int64.min
    /// Since when lookups fail and no name resolves.
    private var troubleSince: Int64?
    /// Whether that has lasted long enough to be reported.
    private(set) var hasOutage = false

    private static let timeOfOldAddresses: Int64 = 60_000_000_000  // ns
    private static let timeUntilOutage: Int64 = 20_000_000_000  // ns
    private static let refreshInterval: Int64 = 5_000_000_000  // ns

    mutating func follow(_ query: Query, into actions: inout [ProberAction]) {
        if names[query] == nil { actions.append(.follow(query)) }
        names[query, default: Name()].followers += 1
    }

    mutating func followNoLonger(_ query: Query, into actions: inout [ProberAction]) {
        names[query]?.followers -= 1
        guard names[query]?.followers == 0 else { return }
        names[query] = nil
        resolving.remove(query)
        unanswered[query] = nil
        actions.append(.followNoLonger(query))
        if unanswered.isEmpty { endTrouble(into: &actions) }
    }

    /// Whether the last lookup of any name got no answer.
    var hasFailures: Bool { !unanswered.isEmpty }

    func isFollowed(_ query: Query) -> Bool { names[query] != nil }

    /// Whether the name gets no answer, and its former entries still count.
    func usesOldEntries(_ query: Query) -> Bool {
        unanswered[query] != nil && names[query]?.missing == nil && names[query]?.entries.isEmpty == false
    }

    /// - Parameter isFromServer: False for an answer from `/etc/hosts`, which does not show that DNS works.
    /// - Returns: Whether a lookup may have another result than before.
    mutating func apply(
        _ answer: NameAnswer, to query: Query, isFromServer: Bool, at now: Int64, into actions: inout [ProberAction]
    ) -> Bool {
        guard let former = names[query] else { return false }
        let isNew = former.last != answer
        names[query]?.last = answer
        resolving.remove(query)
        switch answer {
        case .found(let entries):
            names[query]?.entries = entries
            names[query]?.missing = nil
            unanswered[query] = nil
            if isFromServer {
                resolving.insert(query)
                lastResolution = now
            }
        case .missing(let reason):
            names[query]?.missing = (former.missing?.since ?? now, reason)
            unanswered[query] = nil
            if isNew { actions.append(.log(.missing(name: query.name, reason: reason))) }
        case .unanswered(let reason):
            if isNew { actions.append(.log(.unanswered(name: query.name, reason: reason))) }
            noteFailure(of: query, at: now, into: &actions)
            guard isOverdue(query, at: now) else { return isNew }
            names[query]?.missing = (now, reason)
            actions.append(.log(.abandoned(name: query.name, reason: reason)))
            return true
        }
        if !resolving.isEmpty || unanswered.isEmpty { endTrouble(into: &actions) }
        return isNew
    }

    private mutating func noteFailure(of query: Query, at now: Int64, into actions: inout [ProberAction]) {
        // An outage does not use up the minute of a name, because the names do not all return at the same instant.
        if unanswered[query] == nil || hasOutage { unanswered[query] = now }
        guard resolving.isEmpty else { return refreshOthers(at: now, into: &actions) }
        let since = troubleSince ?? now
        troubleSince = since
        guard !hasOutage, now - since >= Self.timeUntilOutage else { return }
        hasOutage = true
        unanswered = unanswered.mapValues { _ in now }
        actions.append(.log(.dnsOutage(isOver: false)))
    }

    /// One name is enough to show that DNS works. If that one has brought no answer, all are asked.
    private mutating func refreshOthers(at now: Int64, into actions: inout [ProberAction]) {
        guard now >= lastRefresh + Self.refreshInterval else { return }
        let count = lastResolution >= lastRefresh ? 1 : resolving.count
        actions += resolving.sorted { $0.name < $1.name }.prefix(count).map(ProberAction.refresh)
        lastRefresh = now
    }

    /// Whether the name's minute is over, and another name has resolved in the second half of that minute or later.
    private func isOverdue(_ query: Query, at now: Int64) -> Bool {
        guard usesOldEntries(query), let since = unanswered[query] else { return false }
        return now - since >= Self.timeOfOldAddresses && lastResolution >= since + Self.timeOfOldAddresses / 2
    }

    private mutating func endTrouble(into actions: inout [ProberAction]) {
        if hasOutage { actions.append(.log(.dnsOutage(isOver: true))) }
        hasOutage = false
        troubleSince = nil
    }

    /// - Parameter instant: If the name vanished after this instant, its last entries still count.
    func lookUp(_ query: ProbeDiscovery.Query, asOf instant: Int64 = .max) -> Lookup {
        guard let name = names[query], let last = name.last else { return .pending }
        if let missing = name.missing, missing.since <= instant || name.entries.isEmpty {
            return Self.failure(of: query, missing.reason)
        }
        if name.entries.isEmpty, case .unanswered(let reason) = last {
            return Self.failure(of: query, reason)
        }
        return .found(name.entries)
    }

    private static func failure(of query: Query, _ reason: String) -> Lookup {
        .failed("cannot resolve \(query.name): \(Punycode.advice(on: query.name) ?? reason)")
    }

    /// The addresses of a host that needs no lookup; nil for other hosts.
    static func fixedAddresses(of host: String) -> [String]? {
        // As for the endpoints of Phi, whatever DNS says.
        if host == "localhost" { return ["127.0.0.1", "::1"] }
        let parts = host.utf8.split(separator: UInt8(ascii: "."))
        let isAddress = parts.count == 4 && parts.joined().allSatisfy { (0x30...0x39).contains($0) }
        return isAddress || host.contains(":") ? [host] : nil
    }
}
