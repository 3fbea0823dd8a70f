import PhiBinaryCoding
import PhiDurableFiles

/// The file `watch.state`, in which a subscriber of version 0.3 kept both its incidents and its ledgers. Each part counts until
/// its own file has been written.
struct FormerWatchState {
    let incidents: [UInt8]
    let ledgers: [UInt8]

    /// Nil if these are not the files of a subscriber, or if its folder has no such file.
    init?(replacedBy files: AlertFiles) throws {
        let name = "/watch.incidents"
        guard files.incidents.path.hasSuffix(name) else { return nil }
        let folder = files.incidents.path.dropLast(name.count)
        guard let bytes = try DurableFile.existingCopies(at: "\(folder)/watch.state")?.read() else { return nil }
        var reader = BinaryReader(bytes)
        guard try reader.integer(UInt8.self) == 1 else { throw CorruptData("its version is unknown") }
        _ = try reader.text()  // the name of the first level
        incidents = Array(try reader.bytes())
        ledgers = Array(try reader.bytes())
    }
}
