import PhiAccrual
import PhiIncidents
import PhiRequests
import Synchronization

/// The nodes that incidents call down, for the detector loop. So the page, `forget`, and `pause` mean the same nodes as the alerts.
final class DownNodes: Sendable {
    private let downKeys = Mutex<Set<NodeKey>>([])
    private let keysWithCommonCause = Mutex<Set<NodeKey>>([])
    private let droppedNodes = Mutex<[NodeIdentity: DroppedNode]>([:])
    /// The dead nodes whose places others have taken.
    let replaced = Mutex<Set<NodeIdentity>>([])
    /// What a person could set to be paged less.
    let advice = Mutex<[String]>([])
    /// The warning about the targets of probers that have stopped.
    let unprobed = Mutex<String?>(nil)
    /// From the detector loop: what probers have remarked about their targets.
    let probeWarnings = Mutex(ProbeWarnings())
    /// The warning about the receivers that an empty configuration file has removed at the start.
    let goneReceivers = Mutex<String?>(nil)
    /// From the detector's start: the warning about the jobs that it has left to other shards, and when that warning ends.
    let movedJobs = Mutex<(summary: String, until: Instant)?>(nil)
    /// When the other nodes would be called down.
    let forecast = Mutex(AlertForecast())
    /// From the detector loop: by group, a summary of the runs of which people must be told that their result is unknown.
    let unknownRuns = Mutex<[String: String]>([:])

    var keys: Set<NodeKey> { downKeys.withLock { $0 } }
    /// Those that the detector no longer watches.
    var dropped: [NodeIdentity: DroppedNode] { droppedNodes.withLock { $0 } }

    /// Nil if the node is down already.
    func outlook(of node: NodeIdentity, explainedBy answer: ExplainAnswer) -> AlertOutlook? {
        guard !keys.contains(NodeKey(of: node)) else { return nil }
        return forecast.withLock { $0 }.outlook(of: node, explainedBy: answer)
    }

    func replace(down keys: Set<NodeKey>) { _ = downKeys.withLock { exchange(&$0, with: keys) } }

    /// - Returns: The nodes that had no common cause before.
    func replace(withCommonCause keys: Set<NodeKey>) -> [NodeKey] {
        Array(keys.subtracting(keysWithCommonCause.withLock { exchange(&$0, with: keys) }))
    }

    func replace(dropped nodes: [DroppedNode]) {
        var byName: [NodeIdentity: DroppedNode] = [:]
        for node in nodes {
            if let identity = try? NodeIdentity(group: node.group, name: node.node) { byName[identity] = node }
        }
        _ = droppedNodes.withLock { exchange(&$0, with: byName) }
    }
}
