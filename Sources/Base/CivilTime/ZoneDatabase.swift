import PhiPlatform

/// The zones in the time zone database of this machine.
package enum ZoneDatabase {
    /// The largest files have about 4 kB.
    private static let maxFileSize = 1 << 16

    /// The zone with this name, in upper or lower case. Nil if there is none, or if its file is damaged.
    package static func zone(named name: String) -> CivilZone? {
        guard let file = ZoneDirectory.file(named: name),
            let bytes = ReadableFile(path: file.path)?.bytes(upTo: maxFileSize), let offsets = ZoneFile(bytes)
        else { return nil }
        return CivilZone(name: file.name) { offsets.offset(at: $0) }
    }
}
