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
struct KnownNames: Sendable {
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
        /// Since when DNS says that there are none.
        var missing: (since: Int64, reason: String)?
    }
    private var names: [ProbeDiscovery.Query: Name] = [:]

    mutating func follow(_ query: ProbeDiscovery.Query, into actions: inout [ProberAction]) {
        if names[query] == nil { actions.append(.follow(query)) }
        names[query, default: Name()].followers += 1
    }

    mutating func followNoLonger(_ query: ProbeDiscovery.Query, into actions: inout [ProberAction]) {
        names[query]?.followers -= 1
        guard names[query]?.followers == 0 else { return }
        names[query] = nil
        actions.append(.followNoLonger(query))
    }

    /// - Returns: Whether the answer differs from the one before.
    mutating func apply(
        _ answer: NameAnswer, to query: ProbeDiscovery.Query, at now: Int64, into actions: inout [ProberAction]
    ) -> Bool {
        guard var name = names[query], name.last != answer else { return false }
        name.last = answer
        switch answer {
        case .found(let entries): (name.entries, name.missing) = (entries, nil)
        case .missing(let reason):
            name.missing = (name.missing?.since ?? now, reason)
            actions.append(.log(.missing(name: query.name, reason: reason)))
        case .unanswered(let reason): actions.append(.log(.unanswered(name: query.name, reason: reason)))
        }
        names[query] = name
        return true
    }

    /// - Parameter instant: If the name vanished after this instant, its last entries still count.
    func lookUp(_ query: ProbeDiscovery.Query, asOf instant: Int64 = .max) -> Lookup {
        guard let name = names[query], let last = name.last else { return .pending }
        if let missing = name.missing, missing.since <= instant || name.entries.isEmpty {
            return .failed("cannot resolve \(query.name): \(missing.reason)")
        }
        if name.entries.isEmpty, case .unanswered(let reason) = last {
            return .failed("cannot resolve \(query.name): \(reason)")
        }
        return .found(name.entries)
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
