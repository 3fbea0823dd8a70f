import PhiBinaryCoding

// Stored tables of values by scope: the number of a group, or nil for all nodes.

extension BinaryWriter {
    /// Writes the number of scopes, then each scope and its value, in an order that depends on nothing else.
    mutating func write<Value>(_ table: [UInt16?: Value], _ body: (inout BinaryWriter, Value) -> Void) {
        write(UInt32(table.count))
        for (scope, value) in table.sorted(by: { ($0.key.map(Int.init) ?? -1) < ($1.key.map(Int.init) ?? -1) }) {
            write(scope: scope)
            body(&self, value)
        }
    }
    mutating func write(scope: UInt16?) { write(scope) { $0.write($1) } }
}

extension BinaryReader {
    mutating func scope() throws(CorruptData) -> UInt16? {
        try optional { reader throws(CorruptData) in try reader.integer(UInt16.self) }
    }
}
