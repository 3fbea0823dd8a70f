import PhiAccrual
import PhiEvents

extension Database {
    /// Replaces the tables `events` and `state` of the schemas 1 to 5, which have a row with the JSON of each event.
    func convertFormerEventTables() throws {
        var packer = EventPacker()
        var isWhole = true
        func all(of table: String) throws -> [PackedEvent] {
            var events: [PackedEvent] = []
            try forEach(StoredEvent.self, of: table, orderedBy: "rowid") { event in
                if let event { events.append(packer.pack(event)) } else { isWhole = false }
            }
            return events.sorted { $0.sequence < $1.sequence }
        }
        let log = try all(of: "events")
        let state = try all(of: "state")
        try execute("DROP TABLE events; DROP TABLE state")
        let table = EventTable(self)
        if isWhole, state.last?.sequence ?? 0 <= log.last?.sequence ?? 0 {
            return try table.fill(log: log, state: state)
        }
        try table.add(log)
        try table.startLog(at: EventTable.damagedStart)
    }
}

extension StoredEvent: StoredRow {
    var columns: [StoredValue] {
        let (level, group, node) = topic.names
        return [
            .number(sequence), .name(level), .name(group), .name(node), .number(incarnation), .name(verdict?.rawValue),
            .number(at), .bytes(json),
        ]
    }
    init(from row: inout RowReader) throws(StoreDamage) {
        let sequence: UInt64 = try row.integer()
        let topic = try row.topic()
        let incarnation: UInt32 = try row.integer()
        let verdict: Verdict?
        if let text = try row.name() {
            verdict = Verdict(rawValue: text)
            if verdict == nil { throw StoreDamage("unknown verdict \(text)") }
        } else {
            verdict = nil
        }
        self.init(
            sequence: sequence, topic: topic, incarnation: incarnation, verdict: verdict, at: try row.integer(),
            json: try row.bytes())
    }
}
