import PhiAccrual
import PhiEvents

// What a detector writes besides the keys of single nodes.

extension ClusterMember {
    /// etcd allows 128 operations, of which a node's own take some.
    static var maxBatch: Int { 100 }
    /// Nodes that one call examines, so that the lease is renewed in time.
    private static var maxExamined: Int { 2000 }

    /// Whether `nextTransaction` may find something without a further change.
    var hasWork: Bool {
        let hasNotices = !notices.pending.isEmpty || notices.heardAgain.hasUnwritten
        return isRegistered && (hasNotices || !pending.isEmpty || !pendingGroups.isEmpty)
    }

    /// The next writes. Call it again once the view has them, or if they failed.
    /// - Parameter limit: Maximum number of nodes or groups in it.
    mutating func nextTransaction(limit: Int, at now: Instant, civil: Timestamp) -> Transaction? {
        guard let definition = view.definition.value, obstacle == nil else { return nil }
        let key = keys.detector(name)
        guard isRegistered, view.detectors[name]?.value == registration else {
            return Transaction(
                conditions: [.revision(of: key, is: view.detectors[name]?.revision ?? 0)],
                operations: [.put(key, json: registration, lease: lease)])
        }
        var events = EventWriter(epoch: definition.epoch, at: civil)
        // Apart, so that no node is elected in the revision that ends its presence.
        var parts = holds(&events, limit: limit)
        if parts.isEmpty { parts = view.writesOfCarriers(&events, limit: limit) }
        if parts.isEmpty { parts = elections(definition, limit: limit, at: now) }
        if parts.isEmpty { parts = nodeWrites(definition, &events, limit: limit, at: now) }
        var conditions: [Transaction.Condition] = []
        if parts.isEmpty {
            // Another detector may have written the same notices.
            conditions = [.unchanged(keys.nodeNotices, since: view.revision)]
            parts = noticesToWrite(at: now).prefix(limit).map {
                Transaction(operations: [events.put($0, after: view.revision, in: keys)])
            }
        }
        guard !parts.isEmpty else { return nil }
        // It must not have missed a change of who has a vote.
        return fenced(parts, if: conditions + [.unchanged(keys.detectors, since: view.revision)])
    }

    /// Nothing is written by a detector that has lost its lease, or that has missed a change of the epoch.
    func fenced(_ parts: [Transaction], if conditions: [Transaction.Condition] = []) -> Transaction {
        Transaction(
            conditions: conditions + [
                .lease(of: keys.detector(name), is: lease),
                .revision(of: keys.definition, is: view.definition.revision),
            ],
            // `WatchProof` needs the last writer. And an older etcd counts only writes at the top towards its quota.
            operations: [.put(keys.lastWriter, json: name)] + parts.map(Transaction.Operation.nested))
    }

    /// A hold of the cluster lasts from when most detectors have it until none does.
    private func holds(_ events: inout EventWriter, limit: Int) -> [Transaction] {
        let detectors = view.detectors.values.compactMap(\.value)
        var parts: [Transaction] = []
        for scope in Set(detectors.flatMap(\.holds)).union(view.holds.keys).sorted() where parts.count < limit {
            let (count, began) = (detectors.count { $0.isHolding(scope) }, view.holds[scope])
            let begins = 2 * count > detectors.count && (scope == .all || view.holds[.all] == nil)
            guard began == nil ? begins : count == 0 else { continue }
            let notice = events.hold(scope, begins: began == nil, holding: count, of: detectors.count)
            parts.append(
                Transaction(
                    conditions: [.revision(of: keys.hold(scope), is: began ?? 0)],
                    operations: [
                        began == nil ? .put(keys.hold(scope), notice) : .delete(keys.hold(scope)),
                        .put(keys.holdNotice(scope), notice),
                    ]))
        }
        return parts
    }

    private mutating func nodeWrites(
        _ definition: ClusterDefinition, _ events: inout EventWriter, limit: Int, at now: Instant
    ) -> [Transaction] {
        var (parts, unfinished, formerLife) = ([Transaction](), [NodeIdentity](), view.formerLife.value ?? 0)
        let presenceLease = view.leaseForPresence(in: definition)
        for _ in 0..<Self.maxExamined {
            guard unfinished.count < limit, let node = pending.dequeue() else { break }
            if let record = view.nodes[node]?.record.value, record.isForgotten, record.life > view.formerLife.value ?? 0
            {
                // Before its keys are deleted: if it returns, its life must be higher.
                formerLife = max(formerLife, record.life)
            } else if let part = writes(for: node, presenceLease: presenceLease, &events, at: now) {
                parts.append(part)
            } else {
                continue
            }
            unfinished.append(node)
        }
        if pending.isEmpty { areNeedsKnown = true }
        for node in unfinished { examineSoon(node) }
        guard formerLife > view.formerLife.value ?? 0 else { return parts }
        let raise = Transaction(
            conditions: [.revision(of: keys.formerLife, is: view.formerLife.revision)],
            operations: [.put(keys.formerLife, json: formerLife)])
        return parts + [raise]
    }
}
