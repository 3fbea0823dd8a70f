import PhiBasics

// The names of nodes, as all stored formats have them.

extension NodeKey: BinaryCodable {
    package func write(to writer: inout BinaryWriter) { writer.write(rawValue) }
    package init(from reader: inout BinaryReader) throws(CorruptData) { self.init(rawValue: try reader.integer()) }
}

extension NodeIdentity: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(group)
        writer.write(name)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        let group = try reader.text()
        let name = try reader.text()
        do { try self.init(group: group, name: name) } catch { throw CorruptData("\(error)") }
    }
}
