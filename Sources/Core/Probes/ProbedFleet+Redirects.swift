import PhiAccrual

// A redirect is a further request of the same probe. Its host gets addresses in the same way as the first one.

extension ProbedFleet {
    /// Applies a request that has ended with a redirect. One that was cancelled is ignored.
    package mutating func follow(_ redirect: HTTPRedirect, after ticket: ProbeTicket, at now: Int64) {
        let number = ticket.target
        guard let index = index(of: ticket), let node = nodes[number] else { return }
        let host = redirect.url.host
        change(number) { node, _ in
            node.noteAnswer(to: index)
            node.running.attempts[index].ticket = nil
            node.running.attempts[index].refusal = nil
            node.running.attempts[index].redirect = redirect
        }
        if !node.isOwn(host) { changeRedirectHosts(of: number) { $0.use(host, at: now) } }
        continueRedirect(number, index, at: now)
    }

    /// Continues the probes of a node that wait for the address of a redirect's host.
    mutating func continueRedirects(of number: Int, to query: ProbeDiscovery.Query, at now: Int64) {
        while let index = nodes[number]?.running.attempts.firstIndex(where: { $0.awaitsAddress(of: query.name) }) {
            guard continueRedirect(number, index, at: now) else { return }
        }
    }

    /// - Returns: False if DNS has not answered yet.
    @discardableResult
    private mutating func continueRedirect(_ number: Int, _ index: Int, at now: Int64) -> Bool {
        guard let node = nodes[number], let host = node.running.attempts[index].redirect?.url.host else { return false }
        switch node.isOwn(host) ? addresses(of: node, at: now) : addresses(of: host, for: number, asOf: .max) {
        case .pending: return false
        case .failed(let reason): conclude(number, index, .failure(reason), at: now)
        case .found(let entries):
            let addresses = node[addressesOf: index].order(entries.map(\.host))
            change(number) { node, _ in node.running.attempts[index].addresses = addresses[...] }
            request(number, index)
        }
        return true
    }

    mutating func changeRedirectHosts(of number: Int, _ edit: (inout RedirectHosts) -> Void) {
        guard let before = nodes[number]?.queries else { return }
        change(number) { node, _ in edit(&node.redirectHosts) }
        for query in nodes[number]?.queries ?? [] { names.follow(query, into: &actions) }
        for query in before { followNoLonger(query) }
    }
}

extension RunningProbes.Attempt {
    fileprivate func awaitsAddress(of host: String) -> Bool {
        ticket == nil && outcome == nil && redirect?.url.host == host.lowercased()
    }
}

extension ProbeOutcome {
    /// The outcome of a probe whose last request has followed a redirect. The target has answered with that redirect, so a host that
    /// cannot be reached is an error of the target.
    /// - Parameter host: Nil if the redirect has stayed within the target's host.
    func afterRedirect(to host: String?) -> ProbeOutcome {
        let place = host.map { "; the last redirect led to \($0)" } ?? ""
        return switch self {
        case .failure(let reason), .unreachable(let reason, _): .failure(reason + place)
        case .unanswered(let reason): .unanswered(reason + place)
        case .success, .unknown: self
        }
    }
}
