import PhiBasics
import Synchronization

/// The nodes whose heartbeats this process sends. A client that pauses one of them marks the pause as the node's own.
///
/// A program makes its publisher and its client apart, and often in different modules, so only the process connects them.
package enum OwnNodes {
    /// By node, the number of its publishers.
    private static let publishers = Mutex<[NodeIdentity: Int]>([:])

    package static func contains(_ node: NodeIdentity) -> Bool { publishers.withLock { $0[node] != nil } }

    package static func add(_ node: NodeIdentity) { publishers.withLock { $0[node, default: 0] += 1 } }

    package static func remove(_ node: NodeIdentity) {
        publishers.withLock { $0[node] = $0[node].flatMap { $0 > 1 ? $0 - 1 : nil } }
    }
}
