import PhiBinaryCoding

/// Layouts before `StateLayout.silences` have a deadline before each level of a node's model.
package protocol FormerLevels {
    /// - Parameter reader: It stands before a model.
    /// - Returns: One deadline for each stored level; `Instant.never` for none.
    func formerDeadlines(in reader: BinaryReader) throws(CorruptData) -> [Instant]
}

extension CompiledTable {
    func formerDeadlines(in reader: BinaryReader) throws(CorruptData) -> [Instant] {
        var reader = reader
        var deadlines: [Instant] = []
        _ = try Model(table.parameters, from: &reader)
        for _ in 0..<table.levelCount where !reader.isAtEnd {
            deadlines.append(try reader.instant())
            _ = try Policy(from: &reader)
            _ = try Model.LevelState(from: &reader)
        }
        return deadlines
    }
}
