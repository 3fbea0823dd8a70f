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
