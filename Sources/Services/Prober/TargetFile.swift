import Logging
import PhiDurableFiles
import PhiEvents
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

/// Keeps the default names that URLs have had in a detector's state directory.
struct NameFile {
    private let path: String
    private let logger: Logger

    init(in directory: String, logger: Logger) {
        path = "\(directory)/target-names"
        self.logger = logger
    }

    func read() -> NameHistory {
        do {
            return try DurableFile.existingCopies(at: path)?.read().map(NameHistory.init(json:)) ?? NameHistory()
        } catch {
            logger.warning("ignoring the saved names of probed URLs: \(error)", metadata: ["file": "\(path)"])
            return NameHistory()
        }
    }

    /// - Returns: Whether it has succeeded.
    func write(_ history: NameHistory) -> Bool {
        do {
            try DurableFile(path: path, layout: .twoCopies).write(WireJSON.encode(history))
            return true
        } catch {
            logger.warning("cannot save the names of probed URLs: \(error)")
            return false
        }
    }
}

extension NameHistory {
    private struct Unreadable: Error, CustomStringConvertible {
        let description = "they are damaged, or a later version of Phi wrote them"
    }

    init(json: [UInt8]) throws {
        guard let history = try? WireJSON.decode(NameHistory.self, from: json), history.isUnderstood else {
            throw Unreadable()
        }
        self = history
    }
}
