import PhiPlatform

/// Shows whether a state folder is a copy, whose event log may be older than what subscribers have seen.
///
/// The file contains its own birthmark, which no copy of it has. Each start and each stop replaces it by a new file. So old contents
/// are also noticed if they are written over the present file.
struct OriginFile {
    private let path: String

    init(in folder: String) { path = folder + "/origin" }

    /// False if there is no such file, as in a folder of version 0.3.0.
    var isCopy: Bool {
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else { return false }
        defer { close(file) }
        return readText(of: path, size: 64) != Self.contents(for: file)
    }

    /// Says that the folder is the one in use. If that cannot be written, the old file stays.
    func renew() { replace(by: Self.contents) }

    /// - Returns: Whether it could be written.
    func markAsCopy() -> Bool { replace { _ in "restored\n" } }

    private static func contents(for file: Int32) -> String { "\(birthmark(of: file) ?? 0)\n" }

    @discardableResult
    private func replace(by contents: (Int32) -> String) -> Bool {
        let new = path + ".new"
        unlink(new)
        let file = open(new, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { return false }
        defer { close(file) }
        return writeAndRename(Array(contents(file).utf8), descriptor: file, from: new, to: path)
    }
}
