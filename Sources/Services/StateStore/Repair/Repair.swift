import PhiAccrual
import PhiPlatform

/// Replaces a damaged database by one that has all of its intact rows, and notes what is lost.
///
/// The new database is finished under another name first. So a kill leaves the damaged database or the repaired one, and never none.
struct Repair {
    /// What a person loses with rows of these tables. The other tables have only what the store needs for itself.
    private static let contents: [(tables: Set<String>, phrase: String)] = [
        (["nodes", "node_changes"], "the times at which some nodes were first watched, and perhaps their labels"),
        (["tunings"], "some policies that 'phi tune' has set"),
        (["pauses", "selection_pauses"], "some pauses"),
        (["lives", "former_life"], "the number of restarts of some nodes"),
        (["group_learned"], "what was learned about some groups"),
        (eventTables.union(["history"]), "a part of the history"),
    ]
    private static let eventTables: Set = ["event_blocks", "log_start", "events", "state"]
    private static let maxNamedNodes = 8

    private let database: Database
    private let damaged: Set<String>

    /// - Parameter keepsRows: False gives an empty database.
    /// - Returns: The path of the damaged database from now on.
    static func run(
        in folder: borrowing StateFolder, keepsRows: Bool = true, history: HistoryBounds, at unixMilliseconds: UInt64
    ) throws -> String {
        let new = folder.repaired + ".new"
        Database.remove(at: new)
        defer { Database.remove(at: new) }
        let damaged = keepsRows ? try Salvage.copy(folder.database, to: new) : nil
        let file = try StoreDatabase(new, needsCheck: false)
        _ = try file.catchUp(with: EventJournal(folder.journal, in: folder.path), keeping: history)
        var losses = [LossNote.everything]
        try file.writeDurably { database in
            if let damaged { losses = try Repair(database: database, damaged: damaged).mend() }
        }
        try file.emptyLog()
        file.close()
        try LossNote(in: folder.path).add(losses)
        guard rename(new, folder.repaired) == 0 else { throw StoreError.cannotOpen(new, in: folder.path, errno) }
        return try folder.adoptRepaired(at: unixMilliseconds) ?? folder.database
    }

    /// Makes the tables agree with each other again.
    /// - Returns: What is lost.
    private func mend() throws -> [String] {
        var learned: Set<NodeKey> = []
        try database.run("SELECT key FROM learned") {
            learned.insert(NodeKey(rawValue: UInt64(bitPattern: $0.integer(at: 0))))
        }
        let nodes = try mendFacts(learned: learned)
        if !damaged.isDisjoint(with: Self.eventTables) { try EventTable(database).markAsDamaged() }
        // A life that decreases would mislead those who fence by it.
        if !damaged.isDisjoint(with: ["lives", "former_life"]),
            let life = try database.integer(of: "SELECT max(life) FROM lives")
        {
            try database.apply(.formerLife(UInt32(clamping: life)))
        }
        let others = Self.contents.filter { !$0.tables.isDisjoint(with: damaged) }.map(\.phrase)
        guard damaged.contains("learned") else { return others }
        return [Self.describeLoss(ofLearned: nodes.values.filter { !learned.contains($0.key) })] + others
    }

    /// Takes from the events what the rows have lost, or what an earlier version has not stored in rows.
    private func mendFacts(learned: Set<NodeKey>) throws -> [NodeKey: NodeFacts] {
        let table = FactTable(database)
        let intact = try table.all()
        guard intact.isEmpty || !damaged.isDisjoint(with: ["nodes", "node_changes"]) else { return intact }
        let derived = try database.derivedFacts(from: EventTable(database).contents().state)
        // The lost changes may have forgotten nodes, and damaged events may be older than the rows.
        var nodes = intact.filter { derived[$0.key] != nil || learned.contains($0.key) }
        for (key, facts) in derived where nodes[key] == nil || damaged.isDisjoint(with: Self.eventTables) {
            nodes[key, default: facts].apply(facts)
        }
        try table.replaceAll(with: nodes)
        return nodes
    }

    private static func describeLoss(ofLearned nodes: [NodeFacts]) -> String {
        let names = [true, false].flatMap { isJob in nodes.filter { $0.isJob == isJob }.map(\.node.description).sorted()
        }
        let rest = names.count > maxNamedNodes ? " and \(counted(names.count - maxNamedNodes, "other node"))" : ""
        let subject = names.isEmpty ? "some nodes" : names.prefix(maxNamedNodes).joined(separator: ", ") + rest
        let jobs = nodes.contains(where: \.isJob) ? ", including the schedules and runs of jobs" : ""
        return "what was learned about \(subject)\(jobs)"
    }
}
