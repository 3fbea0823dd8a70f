import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiRoles

/// A machine that has joined is heard, or a person is told the true reason. A mistake that is not repeated, and a stranger, alert no one.
extension AccessControl {
    private var entrance: Entrance {
        Entrance(rules, servers: serverFingerprints, listen: settings.listen, listenKey: listenFingerprint)
    }

    private func survey(at now: Instant) -> Entrance.Survey {
        let version = version
        return senders.survey(at: entrance, version: version, now: now)
    }

    // MARK: What happens to nodes

    /// - Parameter address: Nil for a ping over HTTP.
    package func noteAdmission(
        of node: NodeIdentity, with holder: AccessRules.Holder, from address: String?, isWatched: Bool
    ) {
        var record = SenderBook.Record(of: holder)
        if let address {
            record.address = address
            record.server = holder.isInvited ? listenFingerprint : keyFingerprint
            record.listen = holder.isInvited ? settings.listen?.description : nil
        }
        senders.book.withLock { $0.noteAdmission(of: node, record, isWatched: isWatched) }
        problems.noteAdmission(of: node, holder: holder.fingerprint)
    }

    /// Whether a ping over ZeroMQ needs the key that it lacks. Such a refusal is listed as a problem.
    /// - Parameter node: Nil if its name is unknown.
    package func refusesPingWithoutKey(of node: NodeIdentity?, from descriptor: Int32?) -> Bool {
        guard case .stranger(let user)? = strangers?.holder(of: descriptor), checksLocalUsers else { return false }
        guard let node else { return true }
        let remedy = settings.listen == nil ? "see 'phi keygen --help'" : "make one with 'phi invite \(node.group)'"
        localUsers.noteRefusal(
            of: .report(node), because: localUsers.demand("key", of: user, remedy: remedy), at: MonotonicClock.now)
        return true
    }

    /// The node was heard at an endpoint that needs no key, so its former key no longer matters.
    package func noteAdmissionWithoutKey(of node: NodeIdentity) {
        senders.book.withLock { if $0[node] != nil { $0.forget(node) } }
        localUsers.noteAdmission(of: .report(node))
    }

    /// - Returns: The reason, if the node is suspected and refused.
    package func note(_ transition: Transition) -> String? {
        let node = transition.node
        let verdict = transition.to
        guard verdict == .suspected else {
            if verdict == .forgotten {
                senders.book.withLock { $0.forget(node) }
                // Only an operator dismisses a refusal. The end of retention has a cause.
                if transition.evidence.cause == nil { _ = problems.forgetRefusals { $0 == node } }
            }
            if verdict.isUp || verdict == .left {
                senders.book.withLock { $0.note(verdict == .left ? .left : .up, of: node) }
            }
            return nil
        }
        let reason = reasonForRefusal(of: node)
        senders.book.withLock { $0.note(reason == nil ? .down : .refused, of: node) }
        return reason.map { "it is refused, because \($0)" }
    }

    private func reasonForRefusal(of node: NodeIdentity) -> String? {
        guard let record = senders.book.withLock({ $0[node] }), record.state != .down else { return nil }
        return obstacle(for: node)
    }

    private func obstacle(for node: NodeIdentity) -> String? {
        let entrance = entrance
        return senders.book.withLock { entrance.obstacle(for: node, in: $0) }?.reason
    }

    /// Why a key is refused for a node; nil unless the node has used this very key.
    package func reasonForRefusal(of node: NodeIdentity, with peer: Peer) -> String? {
        senders.book.withLock { $0[node]?.key } == rules[peer.key]?.fingerprint
            ? reasonForRefusal(of: node) : nil
    }

    /// A secret or a token was refused. That is a problem only if a node has used it.
    package func noteRefusal(of token: BearerToken) {
        let user = senders.book.withLock { $0.node(behind: token.fingerprint, at: nil, isAddressShared: true) }
        guard let user, let reason = obstacle(for: user) else { return }
        problems.noteRefusal(of: .node(user), at: MonotonicClock.now, "\(user) is refused: \(reason)")
    }

    /// - Returns: Whether anything was known about the node.
    package func forget(_ node: NodeIdentity) -> Bool {
        let wasKnown = senders.book.withLock { book in
            defer { book.forget(node) }
            return book[node] != nil
        }
        return problems.forgetRefusals { $0 == node } || wasKnown
    }

    // MARK: What people are told

    /// Those that have no incidents.
    package var issues: [HealthIssue] {
        let now = MonotonicClock.now
        let survey = survey(at: now)
        let seen = problems.present(at: now)
        let unseen = survey.refused.filter { node, _ in !seen.contains { $0.node == node } }.prefix(
            Problem.maxOfKind)
        let expiring = rules.expiring(at: Self.now).prefix(Problem.maxOfKind).map { holder in
            let time = max(0, holder.expiry - Self.now.unixNanoseconds).seconds.spokenDuration
            return HealthIssue(.expiringKey, "the key \(holder.name) expires in \(time): replace it, or revoke it")
        }
        let refused = unseen.map { HealthIssue(.refusedSender, "\($0) is refused: \($1)", node: $0) }
        var issues = addresses.problems.map { HealthIssue(.address, $0) }
        issues += lockouts.map { HealthIssue(.refusedSender, $0) }
        issues += seen + refused.sorted { $0.sentence < $1.sentence } + expiring
        issues += status.problems.map {
            HealthIssue(.roles, "invalid role file, whose old rules stay in effect: \($0)")
        }
        return issues + warningsOfRefusedSuccessors.map { HealthIssue(.refusedSuccessor, $0) }
    }

    /// A sentence for each address from which a sender is refused while nodes of that address have said goodbye. The sender may be
    /// one of them with a new key, and no timeout would show that.
    private var warningsOfRefusedSuccessors: [String] {
        problems.refusedNeighbours(at: MonotonicClock.now).compactMap { address, refusal in
            let nodes = senders.book.withLock { $0.leftNodes(at: address) }
            guard let first = nodes.map(\.description).min() else { return nil }
            let subject =
                nodes.count > 1 ? "\(first) and \(counted(nodes.count - 1, "other node")) have" : "\(first) has"
            return "\(subject) said goodbye, and a sender at the same address, \(address), is refused: \(refusal)"
        }
    }

    /// - Parameter number: Of the key in the `rules`; nil without keys.
    package func carrier(withKey number: Int?, at address: String?) -> Carrier {
        let host = address.flatMap { InternetAddress($0)?.description } ?? "localhost"
        return Carrier(keyName: number.flatMap { rules[$0]?.name }, address: host)
    }

    /// A sentence for each way in which the detector's start has shut out known nodes.
    package var lockouts: [String] {
        survey(at: MonotonicClock.now).lockedOut.map { cause, nodes in
            let first = nodes.map(\.description).min() ?? ""
            let others = nodes.count > 1 ? " and \(counted(nodes.count - 1, "other node"))" : ""
            return "known nodes are refused (\(first)\(others)), because \(cause)"
        }.sorted()
    }

    /// The issues that have incidents, and the suspected nodes for which those about refusals speak.
    /// - Parameter former: Those of the last call, among others.
    package func alerts(after former: [HealthIssue], at now: Instant) -> (
        issues: [HealthIssue], refused: Set<NodeIdentity>
    ) {
        let survey = survey(at: now)
        let open = Set(former.filter { $0.kind == .refusal }.compactMap(\.topic.detail))
        let refusals = refusalAlerts(in: survey, after: open, at: now)
        var issues = expiryAlerts(in: survey)
        issues += refusals.map { HealthIssue(.refusal, about: $0, $1) }
        issues.add(.lockout, addresses.lastingProblem(at: now) ?? lockouts.first)
        return (issues, Set(survey.refused.keys.filter { refusals[$0.group] != nil }))
    }

    /// At most one for each group.
    private func expiryAlerts(in survey: Entrance.Survey) -> [HealthIssue] {
        let rules = rules
        var alerts: [String: HealthIssue] = [:]
        for holder in rules.expiring(at: Self.now).reversed() {
            let time = Timestamp(unixNanoseconds: holder.expiry)
            for group in survey.users[holder.fingerprint, default: [:]].keys {
                let sentence =
                    "The key \(holder.name) expires at \(time.forPeople), and nodes of group \(group) still use it: give them a new one, and restart them"
                alerts[group] = HealthIssue(.expiry, about: group, sentence, times: [time])
            }
        }
        // A job is not suspected before its next run, so the warning must outlast the expiry.
        for (key, groups) in survey.users {
            guard let holder = rules.lapsed(key) else { continue }
            for group in groups.keys {
                let sentence =
                    "The key \(holder.name) has expired, and nodes of group \(group) still use it: give them a new one"
                alerts[group] = HealthIssue(.expiry, about: group, sentence)
            }
        }
        return Array(alerts.values)
    }

    /// By group.
    private func refusalAlerts(in survey: Entrance.Survey, after open: Set<String>, at now: Instant)
        -> [String: String]
    {
        var alerts: [String: String] = [:]
        var refused = Dictionary(uniqueKeysWithValues: survey.refused.map { ($0, "\($0) is refused: \($1)") })
        for (node, text) in problems.repeatedRefusals(at: now) where refused[node] == nil {
            let state = senders.book.withLock { $0[node]?.state }
            // If a node that is up can still get in, the refused sender is another one.
            if state == .up ? reasonForRefusal(of: node) != nil : state != .refused { refused[node] = text }
        }
        for (group, nodes) in Dictionary(grouping: refused.keys, by: \.group) {
            // The alert of a single node names the refusal already.
            let isTold = nodes.count == 1 && survey.refused[nodes[0]] != nil && !open.contains(group)
            guard !isTold, let text = nodes.compactMap({ refused[$0] }).min() else { continue }
            alerts[group] =
                "Phi does not hear \(counted(nodes.count, "node")) of group \(group): \(text)"
        }
        return alerts
    }
}
