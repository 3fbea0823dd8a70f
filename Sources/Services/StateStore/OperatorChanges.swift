import PhiAccrual

/// A policy set while the service ran. It names its level, because the levels may differ after a restart.
package struct Tuning: Hashable, Sendable {
    package var level: String
    package var scope: PolicyScope
    package var policy: Policy

    package init(level: String, scope: PolicyScope, policy: Policy) {
        (self.level, self.scope, self.policy) = (level, scope, policy)
    }
}

/// A planned absence of a node.
package struct StoredPause: Hashable, Sendable {
    package var key: NodeKey
    package var node: NodeIdentity
    /// When the pause ends, in Unix nanoseconds.
    package var until: Int64
    /// When it began; 0 if a version before 0.2 stored it.
    package var began: Int64
    /// Whether it ends earlier, with the node's next life.
    package var endsWhenHeard: Bool
    package var reason: String

    package init(
        key: NodeKey, node: NodeIdentity, until: Int64, began: Int64 = 0, endsWhenHeard: Bool = false, reason: String
    ) {
        (self.key, self.node, self.until, self.reason) = (key, node, until, reason)
        (self.began, self.endsWhenHeard) = (began, endsWhenHeard)
    }
}

/// A request to pause or resume a node or a selection, for as long as it has an effect.
package struct StoredSelectionPause: Hashable, Sendable {
    /// When it was requested, in Unix nanoseconds; later than all before it.
    package var id: Int64
    /// In Unix nanoseconds.
    package var until: Int64
    /// The request, as JSON.
    package var request: [UInt8]

    package init(id: Int64, until: Int64, request: [UInt8]) {
        (self.id, self.until, self.request) = (id, until, request)
    }
}

/// A change to persist besides events.
package enum StoreChange: Hashable, Sendable {
    /// A policy was set while the service ran; nil removes it.
    case tuning(level: String, PolicyScope, Policy?)
    /// A node's planned absence. It replaces an earlier one.
    case pause(StoredPause)
    case resumption(NodeKey)
    case selectionPause(StoredSelectionPause)
    /// The planned absence with this ID ended.
    case selectionPauseEnd(Int64)
    /// Deletes a node's facts, its learned state, and its pause. Its tuned policies stay.
    case forgetting(NodeKey)
    /// The same, as an operator has asked for it.
    case requestedForgetting(NodeKey)
    /// What is new of a node's facts.
    case node(NodeFacts)
    /// A node was started again.
    case life(StoredLife)
    /// A node with this life was forgotten. The highest one counts.
    case formerLife(UInt32)

    /// Whether an operator made this change. Operators may not repeat a lost change.
    var isOperatorChange: Bool {
        switch self {
        case .tuning, .pause, .resumption, .selectionPause, .selectionPauseEnd, .requestedForgetting: true
        case .forgetting, .node, .life, .formerLife: false
        }
    }

    package var forgottenNode: NodeKey? {
        switch self {
        case .forgetting(let key), .requestedForgetting(let key): key
        default: nil
        }
    }
}

extension Database {
    /// - Parameter record: The last journal record that the tables contain with these changes.
    func apply(_ changes: [StoreChange], through record: UInt64) throws {
        for change in changes { try apply(change) }
        // The changes of facts carry the number, which saves a page.
        if try !FactTable(self).add(changes, record: record) { try put(StoredNumber(record), into: "journal") }
    }

    /// The number of the last journal record whose content is in the tables.
    func lastAppliedRecord() throws -> UInt64 {
        let ofFacts = try integer(of: "SELECT record FROM node_changes ORDER BY last DESC LIMIT 1") ?? 0
        return max(try number(in: "journal") ?? 0, UInt64(clamping: ofFacts))
    }

    /// Applies a change to all tables but those of `FactTable`.
    func apply(_ change: StoreChange) throws {
        switch change {
        case .node: break
        case .tuning(let level, let scope, let policy?):
            try put(Tuning(level: level, scope: scope, policy: policy), into: "tunings")
        case .tuning(let level, let scope, nil):
            let names = scope.names
            try run(
                #"DELETE FROM tunings WHERE level = ? AND "group" = ? AND node = ?"#,
                [.text(level), .name(names.group), .name(names.node)])
        case .pause(let pause): try put(pause, into: "pauses")
        case .resumption(let key): try delete(key, from: "pauses")
        case .selectionPause(let pause): try put(pause, into: "selection_pauses")
        case .selectionPauseEnd(let id): try run("DELETE FROM selection_pauses WHERE id = ?", [.integer(id)])
        case .forgetting(let key), .requestedForgetting(let key):
            for table in ["learned", "pauses", "lives"] { try delete(key, from: table) }
        case .life(let life): try put(life, into: "lives")
        case .formerLife(let life):
            let known = try number(in: "former_life") ?? 0
            if life > known { try put(StoredNumber(UInt64(life)), into: "former_life") }
        }
    }

    private func delete(_ key: NodeKey, from table: String) throws {
        try run("DELETE FROM \(table) WHERE key = ?", [.key(key)])
    }
}

extension PolicyScope {
    /// Group and node name; both nil for everyone.
    var names: (group: String?, node: String?) {
        switch self {
        case .everyone: (nil, nil)
        case .group(let group): (group, nil)
        case .node(let node): (node.group, node.name)
        }
    }
}

extension Tuning: StoredRow {
    var columns: [StoredValue] {
        [.text(level), .name(scope.names.group), .name(scope.names.node), .text(policy.description)]
    }
    init(from row: inout RowReader) throws(StoreDamage) {
        level = try row.text()
        switch (try row.name(), try row.name()) {
        case (nil, _): scope = .everyone
        case (let group?, nil): scope = .group(group)
        case (let group?, let name?):
            do { scope = .node(try NodeIdentity(group: group, name: name)) } catch { throw StoreDamage("\(error)") }
        }
        do { policy = try Policy(parsing: try row.text()) } catch { throw StoreDamage("\(error)") }
    }
}

extension StoredPause: StoredRow {
    /// The reason is stored as bytes, because SQLite ends a text at a NUL byte.
    var columns: [StoredValue] {
        [
            .key(key), .text(node.group), .text(node.name), .number(until), .number(began),
            .number(endsWhenHeard ? 1 : 0), .bytes(Array(reason.utf8)),
        ]
    }
    init(from row: inout RowReader) throws(StoreDamage) {
        key = try row.key()
        guard let node = try row.identity() else { throw StoreDamage("a pause has no node") }
        (self.node, until, began) = (node, try row.integer(), try row.integer())
        endsWhenHeard = try row.integer(Int.self) != 0
        reason = String(decoding: try row.bytes(), as: UTF8.self)
    }
}

extension StoredSelectionPause: StoredRow {
    var columns: [StoredValue] { [.number(id), .number(until), .bytes(request)] }
    init(from row: inout RowReader) throws(StoreDamage) {
        (id, until, request) = (try row.integer(), try row.integer(), try row.bytes())
    }
}
