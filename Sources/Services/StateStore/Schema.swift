/// The tables of the state store, by schema version. A released version never changes.
enum Schema {
    /// Each makes the tables of one version from those of the version before. The first makes version 1.
    private static let migrations: [@Sendable (Database) throws -> Void] = [
        makeTables, makeAppliedPosition, makeLives, makeHistory, makeSelectionPauses, makeEventBlocks, makeNodeFacts,
    ]
    /// The table of the versions whose migrations have run. Its name is a part of the stored format.
    static let versions = "grdb_migrations"

    /// Brings the tables to a version, by default the present one, with one transaction for each version.
    ///
    /// - Throws: `StoreError.tooNew` if a later release has migrated them.
    static func migrate(_ database: Database, at path: String, to last: Int = .max) throws {
        try database.execute("CREATE TABLE IF NOT EXISTS \(versions) (identifier TEXT NOT NULL PRIMARY KEY)")
        var done: Set<String> = []
        try database.run("SELECT identifier FROM \(versions)") { done.insert($0.text(at: 0)) }
        let known = (1...migrations.count).map(String.init)
        guard done.isSubset(of: known) else { throw StoreError.tooNew(file: path) }
        for (version, migration) in zip(known, migrations.prefix(last)) where !done.contains(version) {
            try database.write { database in
                try migration(database)
                try database.run("INSERT INTO \(versions) VALUES (?)", [.text(version)])
            }
        }
    }

    /// The names of the tables whose rows have checksums.
    static func tables(in database: Database) throws -> [String] {
        var names: [String] = []
        let query = "SELECT name FROM sqlite_master WHERE type = 'table' AND sql LIKE '%checksum INTEGER%'"
        try database.run(query) { names.append($0.text(at: 0)) }
        return names
    }

    /// Every row ends with its checksum. `meta` has one row, `events` has the newest events, and `state` has the last
    /// event of each topic.
    @Sendable private static func makeTables(in database: Database) throws {
        let event = """
            level TEXT NOT NULL, "group" TEXT NOT NULL, node TEXT NOT NULL, incarnation INTEGER NOT NULL,
            verdict TEXT NOT NULL, at INTEGER NOT NULL, json BLOB NOT NULL, checksum INTEGER NOT NULL
            """
        try database.execute(
            """
            CREATE TABLE meta (
                id INTEGER PRIMARY KEY, epoch INTEGER NOT NULL, boot TEXT NOT NULL, clean INTEGER NOT NULL,
                checksum INTEGER NOT NULL);
            CREATE TABLE events (sequence INTEGER PRIMARY KEY, \(event));
            CREATE TABLE state (sequence INTEGER NOT NULL, \(event), UNIQUE ("group", node, level));
            CREATE TABLE learned (
                key INTEGER PRIMARY KEY, "group" TEXT NOT NULL, node TEXT NOT NULL, model TEXT NOT NULL,
                state BLOB NOT NULL, last_arrival INTEGER NOT NULL, checksum INTEGER NOT NULL);
            CREATE TABLE group_learned (
                "group" TEXT NOT NULL PRIMARY KEY, model TEXT NOT NULL, state BLOB NOT NULL,
                checksum INTEGER NOT NULL);
            CREATE TABLE tunings (
                level TEXT NOT NULL, "group" TEXT NOT NULL, node TEXT NOT NULL, policy TEXT NOT NULL,
                checksum INTEGER NOT NULL, PRIMARY KEY (level, "group", node));
            CREATE TABLE pauses (
                key INTEGER PRIMARY KEY, "group" TEXT NOT NULL, node TEXT NOT NULL, until INTEGER NOT NULL,
                reason BLOB NOT NULL, checksum INTEGER NOT NULL);
            """)
    }

    /// One row: the number of the last journal record whose content is in the other tables.
    @Sendable private static func makeAppliedPosition(in database: Database) throws {
        try database.execute(
            "CREATE TABLE journal (id INTEGER PRIMARY KEY, settled INTEGER NOT NULL, checksum INTEGER NOT NULL)")
    }

    /// The last published life of each node that was started again, and in one row the highest life of a forgotten node.
    @Sendable private static func makeLives(in database: Database) throws {
        try database.execute(
            """
            CREATE TABLE lives (
                key INTEGER PRIMARY KEY, life INTEGER NOT NULL, restarts INTEGER NOT NULL,
                incarnation INTEGER NOT NULL, checksum INTEGER NOT NULL);
            CREATE TABLE former_life (id INTEGER PRIMARY KEY, life INTEGER NOT NULL, checksum INTEGER NOT NULL);
            """)
    }

    /// Events of weeks, each with the sum of all sizes up to it.
    @Sendable private static func makeHistory(in database: Database) throws {
        try database.execute(
            """
            CREATE TABLE history (
                id INTEGER PRIMARY KEY, at INTEGER NOT NULL, level TEXT NOT NULL, "group" TEXT NOT NULL,
                node TEXT NOT NULL, first_heartbeats INTEGER NOT NULL, bytes INTEGER NOT NULL, json BLOB NOT NULL,
                checksum INTEGER NOT NULL);
            CREATE INDEX history_by_time ON history (at);
            """)
    }

    /// Planned absences of selections, and more about those of single nodes.
    @Sendable private static func makeSelectionPauses(in database: Database) throws {
        let pauses = try database.readable(FormerPause.self, of: "pauses", orderedBy: "key").values
        try database.execute(
            """
            CREATE TABLE selection_pauses (
                id INTEGER PRIMARY KEY, until INTEGER NOT NULL, request BLOB NOT NULL, checksum INTEGER NOT NULL);
            DROP TABLE pauses;
            CREATE TABLE pauses (
                key INTEGER PRIMARY KEY, "group" TEXT NOT NULL, node TEXT NOT NULL, until INTEGER NOT NULL,
                began INTEGER NOT NULL, ends_when_heard INTEGER NOT NULL, reason BLOB NOT NULL,
                checksum INTEGER NOT NULL);
            """)
        for former in pauses { try database.put(former.pause, into: "pauses") }
    }

    /// The blocks of `EventTable`, and two tables of one row: where the log starts, and until when the detector has listened.
    @Sendable private static func makeEventBlocks(in database: Database) throws {
        try database.execute(
            """
            CREATE TABLE event_blocks (last INTEGER PRIMARY KEY, events BLOB NOT NULL, checksum INTEGER NOT NULL);
            CREATE TABLE log_start (id INTEGER PRIMARY KEY, sequence INTEGER NOT NULL, checksum INTEGER NOT NULL);
            CREATE TABLE observed (id INTEGER PRIMARY KEY, until INTEGER NOT NULL, checksum INTEGER NOT NULL);
            """)
        try database.convertFormerEventTables()
    }

    /// The two tables of `FactTable`. `StoreRecovery` fills them from the events, once it has applied the journal.
    @Sendable private static func makeNodeFacts(in database: Database) throws {
        try database.execute(
            """
            CREATE TABLE nodes (key INTEGER PRIMARY KEY, facts BLOB NOT NULL, checksum INTEGER NOT NULL);
            CREATE TABLE node_changes (
                last INTEGER PRIMARY KEY, record INTEGER NOT NULL, changes BLOB NOT NULL, checksum INTEGER NOT NULL);
            """)
    }
}
