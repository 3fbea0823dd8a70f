import Logging
import PhiAccrual
import PhiConfiguration
import PhiEventLoop

/// Keeps the default names of probed URLs in one key of etcd, so that the detectors of a cluster agree on them.
///
/// These names depend on all earlier lists of targets, and a detector that is new, or was away, has not seen those lists. Nothing else
/// in a cluster depends on the key, so this type has its own thread and connection. It asks etcd only while such URLs are probed.
package final class SharedTargetNames: Sendable {
    /// Gets the value of the key, if it exists, and whether this detector is registered. Returns a new value, or nil to keep it.
    package typealias Merge = @Sendable (_ json: [UInt8]?, _ isMember: Bool) throws -> [UInt8]?

    private let stopping: WakeUp
    private let news: WakeUp

    private static let interval = Duration.seconds(5)
    /// Until an exchange has succeeded, this detector may vote on a URL under another name than the other detectors.
    private static let retryInterval = Duration.milliseconds(500)

    /// Starts. Nil for a detector that is in no cluster.
    package init?(
        in cluster: ClusterSettings, logger: Logger, isNeeded: @escaping @Sendable () -> Bool, merge: @escaping Merge
    ) throws {
        guard let name = cluster.name else { return nil }
        stopping = try WakeUp()
        news = try WakeUp()
        _ = try SocketThread(name: "phi-names") { [stopping, news] in
            let etcd = EtcdClient(cluster.etcd, stop: stopping)
            var exchange = Exchange(
                etcd: etcd, keys: ClusterKeys(cluster: name), detector: cluster.detectorName, merge: merge,
                logger: logger)
            while !etcd.isStopped {
                news.clear()
                let isSettled = !isNeeded() || exchange.attempt()
                etcd.wait(for: isSettled ? Self.interval : Self.retryInterval, orOn: [news])
            }
        }
    }

    /// The list of targets has changed.
    package func exchangeSoon() { news.signal() }

    /// It does not wait for a request that is on its way.
    package func stop() { stopping.signal() }

    private struct Exchange {
        let etcd: EtcdClient
        let keys: ClusterKeys
        let detector: String
        let merge: Merge
        let logger: Logger
        var isConnected = false
        var loggedError: String?

        /// - Returns: False if it is to be repeated soon.
        mutating func attempt() -> Bool {
            do {
                return try perform()
            } catch let error as EtcdError {
                isConnected = false
                if case .tooLarge = error.reason {
                    log(error)
                    return true
                }
                // The detector reports all other trouble with etcd by itself.
                if etcd.failOver() { etcd.backOff() }
                return false
            } catch {
                log(error)
                return true
            }
        }

        private mutating func perform() throws -> Bool {
            if !isConnected { try etcd.connect() }
            isConnected = true
            let key = keys.prefix + "target-names"
            let isMember = try etcd.read(keys.detector(detector)).version != nil
            let found = try etcd.read(key).version
            etcd.noteSuccess()
            guard let json = try merge(found?.value, isMember) else { return isMember }
            let transaction = Transaction(
                conditions: [.revision(of: key, is: found?.revision ?? 0)], operations: [.put(key, json)])
            return try etcd.commit(transaction) != nil
        }

        private mutating func log(_ error: any Error) {
            let text = "cannot share the names of probed URLs with the cluster: \(error)"
            if text != loggedError { logger.warning("\(text)") }
            loggedError = text
        }
    }
}
