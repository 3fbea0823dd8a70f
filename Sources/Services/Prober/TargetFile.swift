import Logging
import PhiDurableFiles
import PhiProbes

/// Keeps the names of a detector's own targets in its state directory.
///
/// Without it, a target that was removed from the list during a restart would fall silent, and page someone.
struct TargetFile {
    let path: String
    let logger: Logger

    func read() -> [SavedTarget] {
        do {
            return try DurableFile.existingCopies(at: path)?.read().map(SavedTarget.list) ?? []
        } catch {
            logger.warning("ignoring the saved list of probed targets: \(error)", metadata: ["file": "\(path)"])
            return []
        }
    }

    func write(_ targets: [SavedTarget]) {
        do {
            try DurableFile(path: path, layout: .twoCopies).write(SavedTarget.bytes(of: targets))
        } catch {
            logger.warning("cannot save the list of probed targets: \(error)")
        }
    }
}
