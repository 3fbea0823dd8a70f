import HeartbeatProtocol

/// Notices that this detector has yet to pass to the cluster's feed.
///
/// No key shows whether a notice was written, so a notice is proposed until a transaction with it has succeeded. If an answer of
/// etcd is lost, the notice is written twice, which does no harm.
struct PendingNotices: Sendable {
    /// Without etcd, further notices are not passed on.
    private static let maxCount = 10_000

    private var notices: [NodeNotice] = []
    /// How many of the first notices the last transaction had.
    private var proposedCount = 0

    var isEmpty: Bool { notices.isEmpty }

    mutating func append(_ notice: NodeNotice) { if notices.count < Self.maxCount { notices.append(notice) } }

    mutating func propose(limit: Int) -> [NodeNotice] {
        proposedCount = min(limit, notices.count)
        return Array(notices.prefix(proposedCount))
    }

    mutating func proposeNone() { proposedCount = 0 }

    /// The last transaction has succeeded.
    mutating func noteCommit() { notices.removeFirst(exchange(&proposedCount, with: 0)) }
}
