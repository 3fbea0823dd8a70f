import PhiAccrual
import PhiDetectorService
import PhiEvents
import Testing

@testable import PhiDetectorCluster
@testable import WholeServiceTests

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
