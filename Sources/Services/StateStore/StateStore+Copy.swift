import PhiPlatform
import PhiPlatformFoundation

extension StateStore {
    /// A larger store would take too much memory, so it is copied without its history.
    private static let maxCopiedBytes = 512 << 20

    /// Opens a copy of a state store in memory, with a new event log. SQLite must write even to read, which a full disk prevents.
    ///
    /// - Returns: Nil if the folder has no state store, or if it cannot be copied.
    package static func openCopy(of path: String, history: HistoryBounds, at unixMilliseconds: UInt64) -> (
        store: StateStore, found: StoreContents
    )? {
        let names = ["phi.sqlite", "phi.sqlite-wal", "phi.sqlite-events"].filter {
            FileStatus(of: "\(path)/\($0)") != nil
        }
        let size = names.reduce(0) { $0 + (FileStatus(of: "\(path)/\($1)")?.size ?? 0) }
        var template = Array("/dev/shm/phi-XXXXXX".utf8CString)
        guard size > 0, mkdtemp(&template) != nil else { return nil }
        let copy = String(decoding: template.dropLast().map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self)
        // The open files stay readable.
        defer { try? FileManager.default.removeItem(atPath: copy) }
        func copyFiles(_ names: [String]) -> Bool {
            names.allSatisfy { copyFile("\(path)/\($0)", to: "\(copy)/\($0)") }
        }
        if size <= maxCopiedBytes, copyFiles(names),
            let opened = try? open(in: copy, history: history, at: unixMilliseconds)
        {
            return opened
        }
        try? FileManager.default.removeItem(atPath: copy)
        guard mkdir(copy, 0o700) == 0, copyFiles(names.filter { $0 == "phi.sqlite-events" }),
            (try? Salvage.copy("\(path)/phi.sqlite", to: "\(copy)/phi.sqlite", omitting: ["history"], isExclusive: true))
                != nil
        else { return nil }
        return try? open(in: copy, history: history, at: unixMilliseconds)
    }
}

private func copyFile(_ path: String, to newPath: String) -> Bool {
    let source = open(path, O_RDONLY | O_CLOEXEC)
    let target = open(newPath, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
    defer { for file in [source, target] where file >= 0 { close(file) } }
    var buffer = [UInt8](repeating: 0, count: 1 << 20)
    while true {
        let count = read(source, &buffer, buffer.count)
        guard count > 0 else { return count == 0 }
        guard writeAll(Array(buffer[..<count]), to: target) == nil else { return false }
    }
}
