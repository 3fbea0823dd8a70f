import PhiAccrual
import PhiBinaryCoding

/// The `NodeFacts` of all nodes: a row for each node in the table `nodes`, and the later changes in the table `node_changes`.
///
/// Rows are ordered by the nodes' keys, so changing a row at each event would write a page of the database for each event.
/// Changes are appended instead, and `FactMerge` applies many of them to the rows at once.
struct FactTable {
    private static let changesPerBlock = 256

    private let database: Database

    init(_ database: Database) { self.database = database }

    /// The number of the last change that awaits a merge; 0 if none does.
    func lastChange() throws -> Int64 { try database.integer(of: "SELECT max(last) FROM node_changes") ?? 0 }

    /// How many changes await a merge, about.
    func waitingCount() throws -> Int {
        Int(try lastChange() - (try database.integer(of: "SELECT min(last) FROM node_changes") ?? 0))
    }

    func rowCount() throws -> Int { Int(try database.integer(of: "SELECT count(*) FROM nodes") ?? 0) }

    // MARK: Writing

    /// Appends those of the changes that concern the facts of nodes.
    ///
    /// - Parameter record: The last journal record that the tables contain with these changes.
    /// - Returns: Whether there were any.
    func add(_ changes: [StoreChange], record: UInt64) throws -> Bool {
        let entries = changes.compactMap(ChangeBlock.Entry.init)
        guard !entries.isEmpty else { return false }
        var last = try lastChange()
        for start in stride(from: 0, to: entries.count, by: Self.changesPerBlock) {
            let block = entries[start...].prefix(Self.changesPerBlock)
            last += Int64(block.count)
            try database.put(ChangeBlock(block, last: last, record: record), into: "node_changes")
        }
        return true
    }

    /// Applies the changes up to `last` to the rows of the nodes in one part of the keys.
    func merge(changesThrough last: Int64, where isInPart: (NodeKey) -> Bool) throws {
        var changed: [NodeKey: [NodeFacts?]] = [:]
        try forEachChange(through: last, where: isInPart) { changed[$0, default: []].append($1) }
        // Ascending order of keys is cheapest.
        for (key, changes) in changed.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            let rows: [NodeFacts] = try database.select("SELECT * FROM nodes WHERE key = ?", [.key(key)])
            var facts = rows.first
            for change in changes { Self.apply(change, to: &facts) }
            if let facts {
                try database.put(facts, into: "nodes")
            } else {
                try database.run("DELETE FROM nodes WHERE key = ?", [.key(key)])
            }
        }
    }

    /// - Precondition: The rows have these changes.
    func removeChanges(through last: Int64) throws {
        try database.put(StoredNumber(database.lastAppliedRecord()), into: "journal")
        try database.run("DELETE FROM node_changes WHERE last <= ?", [.integer(last)])
    }

    func replaceAll(with nodes: [NodeKey: NodeFacts]) throws {
        try removeChanges(through: .max)
        try database.execute("DELETE FROM nodes")
        for facts in nodes.values.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            try database.put(facts, into: "nodes")
        }
    }

    // MARK: Reading

    func all() throws -> [NodeKey: NodeFacts] {
        var nodes: [NodeKey: NodeFacts] = [:]
        try database.forEach(NodeFacts.self, of: "nodes", orderedBy: "key") { facts in
            if let facts { nodes[facts.key] = facts }
        }
        try forEachChange(through: .max, where: { _ in true }, { Self.apply($1, to: &nodes[$0]) })
        return nodes
    }

    /// - Parameter change: Nil forgets the node.
    private static func apply(_ change: NodeFacts?, to facts: inout NodeFacts?) {
        if let change, facts != nil { facts?.apply(change) } else { facts = change }
    }

    private func forEachChange(
        through last: Int64, where isWanted: (NodeKey) -> Bool, _ body: (NodeKey, NodeFacts?) -> Void
    ) throws {
        try database.run("SELECT * FROM node_changes WHERE last <= ? ORDER BY last", [.integer(last)]) { row in
            guard let block = ChangeBlock(reading: row) else { throw StoreDamage("a change of nodes is damaged") }
            try block.forEach(where: isWanted, body)
        }
    }
}

/// Merges the waiting changes into the rows of a `FactTable`.
///
/// It begins when there are twice as many changes as rows, so that each change costs constant time. Pings wait for the database, so each
/// step merges only a part of the keys. The changes are removed after the last step. A kill before that only repeats the work.
struct FactMerge: Sendable {
    private static let minChanges = 1024
    private static let changesPerStep = 4096
    private static let maxSteps = 64

    private struct Round {
        let lastChange: Int64
        let steps: Int
        var step = 0
    }
    private var round: Round?
    /// Nil until the rows are counted.
    private var threshold: Int?

    /// - Parameter isBusy: Whether events wait for the tables. They go first, unless that has lasted for very long.
    mutating func stepIfDue(in file: StoreDatabase, isBusy: Bool) throws {
        let threshold = try threshold ?? max(Self.minChanges, 2 * file.read { try FactTable($0).rowCount() })
        self.threshold = threshold
        let (waiting, last) = try file.read { (try FactTable($0).waitingCount(), try FactTable($0).lastChange()) }
        guard waiting >= (isBusy ? 4 * max(threshold, 100_000) : threshold) else { return }
        var round = round ?? Round(lastChange: last, steps: min(Self.maxSteps, 1 + waiting / Self.changesPerStep))
        let isLastStep = round.step + 1 == round.steps
        try file.write { database in
            let table = FactTable(database)
            try table.merge(changesThrough: round.lastChange) {
                Int($0.rawValue >> 56) * round.steps / 256 == round.step
            }
            if isLastStep { try table.removeChanges(through: round.lastChange) }
        }
        round.step += 1
        self.round = round
        if isLastStep { self = FactMerge() }
    }
}

/// A row of `node_changes`. Each of its entries has a key and a length, so that a merge can skip it.
private struct ChangeBlock: StoredRow {
    struct Entry {
        let key: NodeKey
        /// Nil forgets the node.
        let facts: NodeFacts?

        init?(_ change: StoreChange) {
            if case .node(let facts) = change {
                key = facts.key
                self.facts = facts
            } else if let forgotten = change.forgottenNode {
                key = forgotten
                facts = nil
            } else {
                return nil
            }
        }
    }

    private let last: Int64
    private let record: UInt64
    private let bytes: [UInt8]

    init(_ entries: ArraySlice<Entry>, last: Int64, record: UInt64) {
        var writer = BinaryWriter()
        var content = BinaryWriter()
        for entry in entries {
            content.removeAll(keepingCapacity: true)
            if let facts = entry.facts { content.write(facts) }
            writer.write(entry.key)
            writer.write(bytes: content.bytes)
        }
        self.last = last
        self.record = record
        bytes = writer.bytes
    }

    init(from row: inout RowReader) throws(StoreDamage) {
        last = try row.integer()
        record = try row.integer()
        bytes = try row.bytes()
    }

    var columns: [StoredValue] { [.number(last), .number(record), .bytes(bytes)] }

    func forEach(where isWanted: (NodeKey) -> Bool, _ body: (NodeKey, NodeFacts?) -> Void) throws(CorruptData) {
        var reader = BinaryReader(bytes[...])
        while !reader.isAtEnd {
            let key = NodeKey(rawValue: try reader.integer())
            var content = BinaryReader(try reader.bytes())
            if isWanted(key) { body(key, content.isAtEnd ? nil : try content.state(NodeFacts.self)) }
        }
    }
}

extension NodeFacts: StoredRow {
    var columns: [StoredValue] {
        var writer = BinaryWriter()
        writer.write(self)
        return [.key(key), .bytes(writer.bytes)]
    }

    init(from row: inout RowReader) throws(StoreDamage) {
        _ = try row.key()
        var reader = BinaryReader(try row.bytes()[...])
        do { self = try reader.state() } catch { throw StoreDamage(error.reason) }
    }
}
