import DetectorService
import HeartbeatProtocol
import PhiAccrual

/// What makes the detectors of a cluster one installation, beyond their votes: shared records, one sender of alerts, and a list of
/// members. Pure.
struct ClusterSharing: Sendable {
    /// So many detectors survive the loss of one. While fewer are registered, those that have gone are missed.
    private static let enoughDetectors = 3
    /// Each write of the alerts is a revision in etcd, so large ones are written less often.
    private static let alertBytesPerSecond = 50_000

    private(set) var records: RecordExchange
    /// Whether the detector has read the verdicts of the cluster. It needs their labels before it can catch up.
    var knowsVerdicts = false
    /// Whether it has receivers.
    var canSend = false
    /// That of its `listen`.
    var address = ""
    /// What the next sender needs, until etcd has it.
    var unsharedAlerts: [UInt8]?
    /// Whether it has caught up once. Until then, it has no vote.
    var mayVote: Bool { records.hasCaughtUp }
    private var confirmations: [@Sendable (String?) -> Void] = []
    private var history = SharedHistory()
    /// Whether the last transaction is one of `history`.
    private var hasProposedHistory = false
    private let started: Timestamp
    private var watchedShards: Set<UInt8> = []
    private var nextAlertWrite = Instant(nanoseconds: .min)
    /// A third of what etcd accepts by default.
    private var maxBytes = 500_000

    init(_ progress: RecordExchange.Progress?, started: Timestamp) {
        records = RecordExchange(progress)
        self.started = started
    }

    // MARK: The detector

    mutating func receive(_ report: ClusterLink.Report, for member: ClusterMember, at now: Instant) {
        switch report {
        case .changed(let changes): records.note(changes, in: member.view, at: now)
        case .caughtUp:
            records.noteCaughtUp()
        case .confirm(let reply): confirmations.append(reply)
        case .votes(let node, let reply): reply(member.view.votes(on: node))
        case .published(let events):
            // Until it has caught up, it may announce pauses that have ended.
            for event in events where event.isForOtherHistories && (mayVote || !event.dependsOnRequests) {
                history.append(event, of: member)
            }
        case .incidents(let saved): history.unsharedIncidents = saved
        case .restored, .paused, .silence: break
        }
    }

    /// Call it after the member's requests were sent, so that the detector gets its own change back before the client's next one.
    /// - Parameter problem: Why etcd cannot be used.
    mutating func confirm(unless problem: String?) {
        guard records.isSettled || problem != nil else { return }
        for reply in exchange(&confirmations, with: []) { reply(records.isSettled ? nil : problem) }
    }

    func update(_ standing: inout ClusterStanding, of member: ClusterMember, at now: Instant) {
        standing.confirmedAt = now
        standing.problem = nil
        standing.isSender = member.view.sender.lease == member.lease
        standing.inheritance = member.view.alerts ?? []
        standing.missingMembers = member.view.missingMembers
        standing.ties = member.ties.lasting
    }

    // MARK: etcd

    mutating func noteNewCopy() { records.noteGap() }

    /// - Precondition: The member has applied the changes.
    mutating func follow(_ changes: [KeyVersion], for member: inout ClusterMember, at now: Instant) {
        var adopted: [SharedChange] = []
        for version in changes {
            guard let name = member.keys.recordName(of: version.key),
                let change = records.receive(version, named: name, at: now)
            else { continue }
            adopted.append(change)
        }
        if !adopted.isEmpty { member.requests.append(.adopt(adopted)) }
        let shards = member.shards.all ?? []
        if !shards.isSubset(of: exchange(&watchedShards, with: shards)) { records.noteGap() }
        guard records.needsCatchUp, knowsVerdicts, member.isRegistered else { return }
        let since =
            member.registration.since
            ?? member.view.detectors.values.compactMap { $0.value?.since }.reduce(started.unixNanoseconds, min)
        member.registration.since = since
        member.requests.append(.catchUp(records.catchUp(with: member.view, as: member.name, listeningSince: since)))
    }

    /// etcd has refused a transaction as too large.
    /// - Returns: Whether smaller values may help.
    mutating func shrink() -> Bool {
        maxBytes = max(1000, maxBytes / 2)
        return maxBytes > 1000
    }

    mutating func nextTransaction(for member: ClusterMember, limit: Int, at now: Instant, time: Timestamp)
        -> Transaction?
    {
        hasProposedHistory = false
        guard member.isRegistered else { return nil }
        var parts = sending(by: member, at: now)
        if parts.isEmpty {
            parts = records.writes(limit: limit, maxBytes: maxBytes, in: member.view, at: now, time: time)
        }
        if parts.isEmpty, mayVote { parts = Array(membership(of: member).prefix(limit)) }
        if parts.isEmpty, let write = history.nextWrite(for: member, maxBytes: maxBytes, at: now) {
            parts = [write]
            hasProposedHistory = true
        }
        guard !parts.isEmpty else { return nil }
        let keys = member.keys
        return Transaction(
            conditions: [
                .lease(of: keys.detector(member.name), is: member.lease),
                .revision(of: keys.definition, is: member.view.definition.revision),
            ],
            operations: [.put(keys.lastWriter, json: member.name)] + parts.map(Transaction.Operation.nested))
    }

    /// etcd has applied the last transaction.
    mutating func noteCommit() { if hasProposedHistory { history.noteCommit() } }

    private mutating func sending(by member: ClusterMember, at now: Instant) -> [Transaction] {
        let key = member.keys.sender
        let unchanged = [Transaction.Condition.revision(of: key, is: member.view.sender.revision)]
        guard member.view.sender.lease == member.lease else {
            unsharedAlerts = nil
            guard !member.view.sender.exists, canSend, mayVote else { return [] }
            return [Transaction(conditions: unchanged, operations: [.put(key, json: member.name, lease: member.lease)])]
        }
        guard canSend else { return [Transaction(conditions: unchanged, operations: [.delete(key)])] }
        // Without the alerts, a successor sends all open incidents again.
        guard let alerts = unsharedAlerts.map({ $0.count > maxBytes ? Array("null".utf8) : $0 }),
            alerts != member.view.alerts
        else {
            unsharedAlerts = nil
            return []
        }
        guard now >= nextAlertWrite else { return [] }
        nextAlertWrite = now + .seconds(alerts.count) / Self.alertBytesPerSecond
        return [Transaction(conditions: unchanged, operations: [.put(member.keys.alerts, alerts)])]
    }

    private func membership(of member: ClusterMember) -> [Transaction] {
        let view = member.view
        let missing = view.missingMembers.map { Transaction.Operation.delete(view.keys.member($0)) }
        // A new detector replaces a missing one.
        guard view.members[member.name] == address else {
            return [
                Transaction(
                    operations: [.put(view.keys.member(member.name), json: address)]
                        + missing.prefix(view.members[member.name] == nil ? 1 : 0))
            ]
        }
        let areEnough = view.detectors.count >= max(Self.enoughDetectors, view.definition.value?.replicas ?? 0)
        return areEnough ? missing.map { Transaction(operations: [$0]) } : []
    }
}

extension ClusterView {
    /// By detector, its verdict at the first level, or why it has no vote.
    fileprivate func votes(on node: NodeIdentity) -> [String: String] {
        var votes = members.mapValues { _ in "missing" }
        for (name, registration) in detectors {
            let opinion = nodes[node]?.opinions[name].flatMap { isCurrent($0, of: name) ? $0.value : nil }
            votes[name] = opinion?[0].verdict.rawValue ?? "no-opinion"
            if registration.value?.isHolding(GroupName(node.group)) == true { votes[name] = "hold" }
            if registration.value?.isListening != true { votes[name] = "not-listening" }
        }
        return votes
    }

    /// A sentence for each detector that would judge or alert differently.
    func differences(from own: [String: String]) -> [String] {
        detectors.sorted { $0.key < $1.key }.compactMap { name, registration in
            guard let theirs = registration.value?.settings else {
                return
                    "the detector \(name) is older than version 0.5: upgrade it, and until then give it each pause and tune too"
            }
            let keys = Set(own.keys).union(theirs.keys).filter { own[$0] != theirs[$0] }.sorted().joined(
                separator: ", ")
            return keys.isEmpty ? nil : "the detector \(name) has other settings than this one: compare \(keys)"
        }.map(\.escapingControls)
    }
}
