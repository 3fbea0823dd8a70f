import PhiBasics
import PhiPlatform

/// A small file that is always written whole. A crash leaves the old contents or the new ones, and a full disk rarely keeps it
/// from being written.
package struct DurableFile: Sendable {
    package enum Layout: Sendable {
        /// The file has just the contents, so that people and other programs can read it. They must be text that may end in spaces.
        case text
        /// Two files with checksums, `PATH.0` and `PATH.1`, that reserve their disk space in advance.
        case twoCopies
    }
    private enum Storage {
        case text(TextFile)
        case twoCopies(TwoCopies)
    }

    package let path: String
    private let storage: Storage

    package init(path: String, layout: Layout) {
        self.path = path
        storage = layout == .text ? .text(TextFile(path: path)) : .twoCopies(TwoCopies(path: path))
    }

    /// A file in the layout `twoCopies`; nil, and nothing is created, unless it exists.
    package static func existingCopies(at path: String) -> DurableFile? {
        FileStatus(of: "\(path).0").map { _ in DurableFile(path: path, layout: .twoCopies) }
    }

    /// Nil if nothing was written yet.
    package func read() throws(FileError) -> [UInt8]? {
        switch storage {
        case .text(let file): try file.read()
        case .twoCopies(let copies): try copies.read()
        }
    }

    /// Returns when the contents are on the disk.
    package func write(_ contents: [UInt8]) throws(FileError) {
        try writeWithoutFlush(contents)
        try flush()
    }

    /// The contents then outlast a crash of the process. Call `flush` next, so that they outlast a power failure too.
    /// A file in the layout `text` is flushed at once.
    package func writeWithoutFlush(_ contents: [UInt8]) throws(FileError) {
        switch storage {
        case .text(let file): try file.write(contents)
        case .twoCopies(let copies): try copies.write(contents)
        }
    }

    package func flush() throws(FileError) {
        if case .twoCopies(let copies) = storage { try copies.flush() }
    }
}

/// Why a file cannot be used.
package struct FileError: Error, Hashable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }

    init(cannotWrite path: String, code: Int32 = errno) {
        description = "cannot write \(path.escapingControls): \(String(cString: strerror(code)))"
    }
}

/// What a user can do about a state directory that cannot be used.
package let adviceOnStateDirectory =
    "name a writable directory with --state DIR, or keep nothing over a restart with --state none"

/// Creates a directory and its parents, for their owner alone, unless it exists.
///
/// - Returns: False if that fails; `errno` says why.
package func makeDirectory(_ path: String) -> Bool {
    if mkdir(path, 0o700) == 0 || errno == EEXIST { return true }
    guard errno == ENOENT, let parent = parentDirectory(of: path), makeDirectory(parent) else { return false }
    return mkdir(path, 0o700) == 0 || errno == EEXIST
}

/// Nil if the path has only one part.
private func parentDirectory(of path: String) -> String? {
    let slash = UInt8(ascii: "/")
    let parent = path.utf8.reversed().drop { $0 == slash }.drop { $0 != slash }.reversed()
    return parent.isEmpty ? nil : String(decoding: parent, as: UTF8.self)
}
