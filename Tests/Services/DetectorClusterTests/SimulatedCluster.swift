import PhiAccrual
import PhiDetectorService
import PhiEvents
import Testing

@testable import PhiDetectorCluster

/// The keys of etcd, with its transactions and leases.
struct SimulatedEtcd {
    private(set) var revision: Int64 = 1
    private(set) var keys: [String: KeyVersion] = [:]
    private(set) var history: [KeyVersion] = []
    var leases: Set<Int64> = []

    /// - Returns: What it changed; nil if it needs a lease that does not exist.
    @discardableResult
    mutating func commit(_ transaction: Transaction) -> [KeyVersion]? {
        let changes = changes(by: transaction)
        guard changes.allSatisfy({ $0.lease == 0 || leases.contains($0.lease) }) else { return nil }
        guard !changes.isEmpty else { return [] }
        #expect(Set(changes.map(\.key)).count == changes.count, "etcd refuses two writes of one key")
        #expect(transaction.operations.count <= 128)
        apply(changes)
        return changes
    }

    mutating func end(lease: Int64) {
        leases.remove(lease)
        guard keys.values.contains(where: { $0.lease == lease }) else { return }
        let ended = keys.values.filter { $0.lease == lease }.map(\.key).sorted()
        apply(ended.map { KeyVersion(key: $0, revision: revision + 1) })
    }

    private mutating func apply(_ changes: [KeyVersion]) {
        for change in changes { keys[change.key] = change.value == nil ? nil : change }
        history += changes
        revision += 1
    }

    private func changes(by transaction: Transaction) -> [KeyVersion] {
        guard transaction.conditions.allSatisfy(holds) else { return [] }
        return transaction.operations.flatMap { operation in
            switch operation {
            case .put(let key, let value, let lease):
                [KeyVersion(key: key, value: value, revision: revision + 1, lease: lease)]
            case .touch(let key):
                keys[key].map { [KeyVersion(key: key, value: $0.value, revision: revision + 1, lease: $0.lease)] } ?? []
            case .delete(let key): keys[key] == nil ? [] : [KeyVersion(key: key, revision: revision + 1)]
            case .nested(let inner): changes(by: inner)
            }
        }
    }

    private func holds(_ condition: Transaction.Condition) -> Bool {
        switch condition {
        case .revision(let key, let revision): keys[key]?.revision ?? 0 == revision
        case .lease(let key, let lease): keys[key]?.lease == lease
        case .unchanged(let range, let revision):
            !keys.values.contains { $0.revision > revision && $0.key >= range.start && $0.key < range.end }
        }
    }
}

/// Members of one cluster, with the levels `suspect` and `evict`. Tests say what their detectors publish about the group `g`.
struct SimulatedCluster {
    static let levels = ["suspect", "evict"]
    static let presenceLease: Int64 = 1
    let keys = ClusterKeys(cluster: "c")
    var etcd = SimulatedEtcd()
    var members: [String: ClusterMember] = [:]
    var now = Instant(nanoseconds: 0)
    private var lastLease: Int64 = 1000

    /// Each detector owns every node, unless there are fewer replicas.
    init(_ names: [String], replicas: Int = 9) {
        let definition = ClusterDefinition(
            id: "id", epoch: 7, levels: Self.levels, replicas: replicas, presence: "suspect",
            presenceLease: Self.presenceLease)
        etcd.leases = Set(ClusterView.presenceLeases(of: definition))
        etcd.commit(Transaction(operations: [.put(keys.definition, json: definition)]))
        for name in names { start(name) }
        pass(.seconds(10))
    }

    mutating func pass(_ time: Duration) {
        settle()
        now = now + time
        settle()
    }

    // MARK: Detectors

    /// - Parameter start: Of the node `n`, if its state store says that this is trusted.
    mutating func start(_ name: String, trusting start: UInt32? = nil) {
        members[name] = ClusterMember(
            name: name, cluster: "c", levels: Self.levels, retention: .seconds(3600), joinWithin: .seconds(60))
        members[name]?.note(isListening: true, holds: [], at: now)
        if let start { try? publish(.trusted, start: start, by: name) }
        register(name)
    }

    /// With a new lease and a new copy of the keys.
    mutating func register(_ name: String) {
        lastLease += 1
        etcd.leases.insert(lastLease)
        let view = view
        members[name]?.replace(view, lease: lastLease, at: now)
    }

    mutating func expire(_ name: String) { if let lease = members[name]?.lease { etcd.end(lease: lease) } }

    mutating func kill(_ name: String) {
        expire(name)
        members[name] = nil
    }

    mutating func publish(
        _ verdict: Verdict, of node: String = "n", start: UInt32 = 1, by names: String..., isHeard: Bool = true,
        cause: String? = nil, carrier: String? = nil
    ) throws {
        for level in Self.levels {
            var message = TransitionMessage(about: try NodeIdentity(group: "g", name: node), level: level)
            (message.from, message.to, message.incarnation) = (isHeard ? .trusted : .new, verdict, start)
            (message.labels, message.threshold.seconds) = (["address": "\(node):\(start)"], level == "suspect" ? 3 : 30)
            message.cause = cause
            message.carrier = carrier
            for name in names { members[name]?.receive(.published([.transition(message)]), at: now) }
        }
    }

    // MARK: etcd

    var view: ClusterView {
        var view = ClusterView(keys)
        for version in etcd.keys.values { view.apply(version) }
        view.revision = etcd.revision
        return view
    }

    mutating func deliver(to name: String) {
        guard let seen = members[name]?.view.revision else { return }
        members[name]?.apply(Array(etcd.history.reversed().prefix { $0.revision > seen }.reversed()), at: now)
    }

    mutating func propose(by name: String) -> Transaction? {
        members[name]?.advance(to: now)
        return members[name]?.nextTransaction(
            limit: ClusterMember.maxBatch, at: now, civil: Timestamp(unixNanoseconds: 0))
    }

    /// Lets these members, or all, write until none has anything to write.
    mutating func settle(_ names: [String]? = nil, sourceLocation: SourceLocation = #_sourceLocation) {
        for _ in 0..<100 {
            var isQuiet = true
            for name in names ?? members.keys.sorted() {
                deliver(to: name)
                guard let transaction = propose(by: name) else { continue }
                etcd.commit(transaction)
                isQuiet = false
            }
            if isQuiet { return }
        }
        Issue.record("the members never stop writing", sourceLocation: sourceLocation)
    }

    // MARK: Results

    var events: [ClusterEvent] {
        etcd.history.filter { $0.key.hasPrefix(keys.feed.start) }.compactMap(ClusterEvent.init)
    }

    /// The feed at the first level, such as `suspected 1, life 1, 2 votes`.
    var feed: [String] {
        events.compactMap { event in
            switch event.message {
            case .notice(let notice): notice.code
            case .transition(let change) where change.level == "suspect":
                "\(change.to) \(change.incarnation), life \(change.life ?? 0), \(counted(event.opinions?.agreeing.count ?? 0, "vote"))"
            case .transition: nil
            }
        }
    }

    var present: [String] { view.groups[GroupName("g")]?.present.keys.map(\.name).sorted() ?? [] }
    var leader: Stored<LeaderRecord> { Stored(etcd.keys[keys.leader(GroupName("g"))]) }
}
