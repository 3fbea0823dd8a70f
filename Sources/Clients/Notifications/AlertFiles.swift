import PhiBinaryCoding
import PhiDurableFiles

/// The files in which open incidents, and what receivers have acknowledged, outlast a restart.
package struct AlertFiles: Sendable {
    let incidents: DurableFile
    let ledgers: DurableFile
    /// The one file in which a subscriber of version 0.3 kept both. It counts until the others have been written.
    private let former: DurableFile?

    /// The arguments are paths.
    package init(incidents: String, ledgers: String, former: String? = nil) {
        self.incidents = DurableFile(path: incidents, layout: .twoCopies)
        self.ledgers = DurableFile(path: ledgers, layout: .twoCopies)
        self.former = former.flatMap(DurableFile.existingCopies)
    }

    /// Nil if nothing was saved.
    func readIncidents() throws -> [UInt8]? { try incidents.read() ?? readFormer()?.incidents }
    func readLedgers() throws -> [UInt8]? { try ledgers.read() ?? readFormer()?.ledgers }

    private func readFormer() throws -> (incidents: [UInt8], ledgers: [UInt8])? {
        guard let bytes = try former?.read() else { return nil }
        var reader = BinaryReader(bytes)
        guard try reader.integer(UInt8.self) == 1 else { throw CorruptData("its version is unknown") }
        _ = try reader.text()  // the name of the first level
        return (Array(try reader.bytes()), Array(try reader.bytes()))
    }
}
