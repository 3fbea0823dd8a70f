import PhiPlatform

/// The file from which a configuration was read, as it was then.
package struct LoadedFile: Hashable, Sendable {
    package let path: String
    private let contentHash: Int

    /// Nil for a pipe, which can be read only once.
    init?(path: String, contents: [UInt8]) {
        guard FileStatus(of: path)?.isRegular == true else { return nil }
        self.path = path
        contentHash = contents.hashValue
    }

    /// Reads the file again. A file that cannot be read has no new contents that a reload could apply.
    package func hasChanged() -> Bool {
        guard FileStatus(of: path)?.isRegular == true,
            let contents = readBytes(of: path, size: ConfigurationSources.maxFileSize + 1)
        else { return false }
        return contents.hashValue != contentHash
    }
}

extension ServiceConfiguration {
    /// Where the values of a configuration came from.
    package struct Provenance: Hashable, Sendable {
        var profile: String? = "any"
        /// It is no setting, so configurations that differ only in their files are equal.
        package var file: LoadedFile?
        /// Whether there is a file, and it has no key. Comments do not count.
        package var isFileEmpty = false

        package static func == (lhs: Provenance, rhs: Provenance) -> Bool { lhs.profile == rhs.profile }
        package func hash(into hasher: inout Hasher) { hasher.combine(profile) }
    }
}
