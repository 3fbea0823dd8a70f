import Logging
import PhiAccrual
import PhiDurableFiles
import PhiEventLoop
import PhiGossip
import PhiReceivingService
import PhiZeroMQ

/// Keeps the members of an agent in its state folder. A thread writes them, so that a slow disk delays no counter.
final class MemberFile: Sendable {
    private let file: DurableFile
    private let cluster: String
    private let logger: Logger
    private let versions: Mailbox<SavedMembers>
    private let thread: ServiceThread

    init(in folder: String, cluster: String, logger: Logger) throws(ZeroMQError) {
        let file = DurableFile(path: "\(folder)/members", layout: .twoCopies)
        let (versions, stop) = (try Mailbox<SavedMembers>(), try WakeUp())
        (self.file, self.cluster, self.logger, self.versions) = (file, cluster, logger, versions)
        thread = try ServiceThread(name: "phi-members", owning: (), until: stop) { _ in
            var loop = EventLoop(until: stop)
            var isFailing = false
            loop.add(versions)
            while !loop.isStopped {
                try loop.wait(until: nil)
                guard let newest = versions.drain().last else { continue }
                do {
                    try file.write(newest.encoded(cluster: cluster))
                    isFailing = false
                } catch {
                    if !isFailing { logger.warning("cannot persist the addresses of other agents: \(error)") }
                    isFailing = true
                }
            }
        }
    }

    /// What the last run saved; nil if there is nothing usable.
    func read() -> SavedMembers? {
        do {
            return try file.read().map { try SavedMembers(decoding: $0, cluster: cluster) }
        } catch {
            logger.warning(
                "ignoring the saved addresses of other agents: \(error)", metadata: ["file": "\(file.path)"])
            return nil
        }
    }

    /// Never waits. It replaces a version that is not written yet.
    func save(_ members: SavedMembers) {
        _ = versions.drain()
        versions.put(members)
    }

    /// Returns when the last version is written.
    func close() { thread.stop() }
}
