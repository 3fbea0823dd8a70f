import Platform

/// The time zone database of this machine, which the package `tzdata` installs.
package enum ZoneDatabase {
    /// The largest files have about 4 kB.
    private static let maxFileSize = 1 << 16

    /// Nil if the machine has no database. The wheel brings one beside its program, for machines without their own.
    static var folder: String? {
        let besideProgram = ownProgramPath.map { "/\($0.split(separator: "/").dropLast().joined(separator: "/"))" }
        let folders = [
            environmentValue("TZDIR"), "/usr/share/zoneinfo",
            besideProgram.map { $0 + "/../share/phi-detector/zoneinfo" },
        ]
        return folders.compactMap { $0 }.first { FileStatus(of: $0 + "/UTC") != nil }
    }

    /// The zone with this name, in any case. Nil if there is none.
    package static func zone(named name: String) -> CivilZone? {
        guard let folder else { return nil }
        // Only names that a directory lists are followed, so no name leads out of the database.
        var parts: [String] = []
        for part in name.split(separator: "/", omittingEmptySubsequences: false) {
            guard let entry = entry(like: part, in: ([folder] + parts).joined(separator: "/")) else { return nil }
            parts.append(entry)
        }
        let name = parts.joined(separator: "/")
        guard let bytes = ReadableFile(path: "\(folder)/\(name)")?.bytes(upTo: maxFileSize), let file = ZoneFile(bytes)
        else { return nil }
        return CivilZone(name: name) { file.offset(at: $0) }
    }

    private static func entry(like name: Substring, in folder: String) -> String? {
        guard !name.hasPrefix("."), let directory = opendir(folder) else { return nil }
        defer { closedir(directory) }
        let wanted = name.lowercased()
        while let entry = readdir(directory) {
            let found = entry.pointer(to: \.d_name).map {
                String(cString: UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
            }
            if found?.lowercased() == wanted { return found }
        }
        return nil
    }
}
