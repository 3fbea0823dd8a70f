import PhiAccrual
import PhiEvents

/// What a `ClusterPart` asks its `ClusterSession` to do.
enum EtcdOrder: Sendable {
    struct Join: Sendable {
        /// What the detector knows. It shows whether etcd has lost revisions.
        let view: ClusterView
        let tokens: SeenTokens
        /// Nil if the detector has no history of the cluster.
        let position: FeedPosition?
        let time: Timestamp
    }

    /// Renews the leases, and proves that the watch advances. So the leases end if the detector hangs.
    struct Check: Sendable {
        let number: Int
        let at: Instant
        let presenceLeases: [Int64]
        /// Whether the last write has succeeded, or none was needed.
        let isWorking: Bool
    }

    /// It is needed at the start, and after each interruption.
    case join(Join)
    case check(Check)
    /// `hasSharedValues` says whether `WriteLimits.bytes` applies to the transaction.
    case commit(Transaction, hasSharedValues: Bool)
}

/// What a `ClusterSession` tells its `ClusterPart`.
enum EtcdNews: Sendable {
    /// All keys of the cluster at one revision.
    struct Copy: Sendable {
        var view: ClusterView
        /// The last event of each key of the feed, in order.
        var events: [ClusterEvent] = []
        /// The open incidents of the other detectors.
        var incidents: [UInt8] = []
        /// Whether all events between the position and this copy were delivered.
        var isContinuous = false
    }

    /// Events after the position of the order to join. A copy follows.
    case missed([EventMessage], upTo: FeedPosition)
    /// The watch has begun. Without a copy, it continues that of the detector.
    case joined(Copy?, lease: Int64, leaseTime: Duration, WriteLimits)
    case changes([KeyVersion])
    case renewed(EtcdOrder.Check)
    /// The watch has brought all that was written before the check, when etcd had this revision.
    case current(EtcdOrder.Check, revision: Int64)
    /// The revision is nil if the transaction had no effect.
    case committed(revision: Int64?, WriteLimits)
    case health(EtcdHealth)
    case interrupted(Interruption)

    enum Interruption: Sendable {
        /// Nothing is wrong with the connection, but the detector has to join again.
        case outdated
        case leaseEnded
        /// `isAway` is false while another member of etcd may still work.
        case failure(EtcdError, isAway: Bool)
        case refusal(ClusterRefusal)
    }
}

/// Up to where a detector has the events of its cluster.
struct FeedPosition: Hashable, Sendable {
    let epoch: UInt64
    let revision: Int64
}
