/// A pause as schema version 1 stores it.
struct FormerPause: StoredRow {
    var pause: StoredPause

    var columns: [StoredValue] { pause.columns }
    init(from row: inout RowReader) throws(StoreDamage) {
        let key = try row.key()
        guard let node = try row.identity() else { throw StoreDamage("a pause has no node") }
        let until: Int64 = try row.integer()
        pause = StoredPause(
            key: key, node: node, until: until, reason: String(decoding: try row.bytes(), as: UTF8.self))
    }
}
