/// Finds files in the time zone database of this machine, which the package `tzdata` installs.
package enum ZoneDirectory {
    package struct File: Equatable {
        /// The name of the zone as the database spells it, such as `Europe/Berlin`.
        package let name: String
        package let path: String
    }

    /// Nil if the machine has no database. The wheel brings one beside its program, for machines without their own.
    package static var path: String? {
        let besideProgram = ownProgramPath.map { "/\($0.split(separator: "/").dropLast().joined(separator: "/"))" }
        let candidates = [
            environmentValue("TZDIR"), "/usr/share/zoneinfo",
            besideProgram.map { $0 + "/../share/phi-detector/zoneinfo" },
        ]
        return candidates.compactMap { $0 }.first { FileStatus(of: $0 + "/UTC") != nil }
    }

    /// The file of the zone with this name, in upper or lower case. Nil if there is none.
    package static func file(named name: String) -> File? {
        guard let root = path else { return nil }
        // Only names that a directory lists are followed, so no name leads out of the database.
        var parts: [String] = []
        for part in name.split(separator: "/", omittingEmptySubsequences: false) {
            guard let entry = entry(like: part, in: ([root] + parts).joined(separator: "/")) else { return nil }
            parts.append(entry)
        }
        let spelling = parts.joined(separator: "/")
        let file = File(name: spelling, path: "\(root)/\(spelling)")
        return FileStatus(of: file.path)?.isRegular == true ? file : nil
    }

    /// The last line of a zone's file, which has its present rule; nil if there is none. Source: RFC 9636, section 3.3.
    package static func rule(inFile path: String) -> String? {
        let newline = UInt8(ascii: "\n")
        guard let bytes = ReadableFile(path: path)?.bytes(upTo: 1 << 16), bytes.starts(with: "TZif".utf8),
            bytes.last == newline,
            let start = bytes.dropLast().lastIndex(of: newline)
        else { return nil }
        let line = bytes[(start + 1)...].dropLast()
        return line.isEmpty ? nil : String(decoding: line, as: UTF8.self)
    }

    private static func entry(like name: Substring, in path: String) -> String? {
        guard !name.hasPrefix(".") else { return nil }
        let wanted = name.lowercased()
        return names(inFolder: path)?.first { $0.lowercased() == wanted }
    }
}
