import PhiClient
import PhiDurableFiles
import PhiEvents

/// The file of `phi watch --cursor`: a watcher that starts again goes on where the last one ended.
package final class CursorFile: Sendable {
    private let file: DurableFile
    /// Nil if the disk had no space for it.
    private let lock: FileLock?

    var path: String { file.path }

    /// Locks the file until this value ends.
    /// - Throws: If another watcher uses it, or if its folder cannot be used. A full disk is no error.
    package init(path: String) throws(CursorError) {
        file = DurableFile(path: path, layout: .text)
        lock = try Self.lock(path)
    }

    private static func lock(_ path: String) throws(CursorError) -> FileLock? {
        do { return try FileLock(path: path + ".lock", permissions: 0o644) } catch {
            if error.isDiskFull { return nil }
            throw CursorError(
                path: path, reason: error.reason(ifInUse: "another 'phi watch' uses it; give each its own file"))
        }
    }

    /// Nil if the file does not exist yet.
    package func read() throws(CursorError) -> WatchRecord? {
        let contents: [UInt8]?
        do { contents = try file.read() } catch { throw CursorError(path: path, reason: "\(error)") }
        guard let contents else { return nil }
        guard let record = try? WireJSON.decode(WatchRecord.self, from: contents) else {
            throw CursorError(
                path: path,
                reason: "its contents are damaged; remove it to begin at --start, and expect repeated events")
        }
        return record
    }

    /// Returns when the contents are on the disk.
    func write(_ record: WatchRecord) throws(CursorError) {
        do { try file.write(WireJSON.encode(record) + [UInt8(ascii: "\n")]) } catch {
            throw CursorError(path: path, reason: "\(error)")
        }
    }
}

package struct CursorError: Error, CustomStringConvertible {
    let path: String
    let reason: String
    package var description: String { "cannot use the cursor file \(path): \(reason)" }
}
