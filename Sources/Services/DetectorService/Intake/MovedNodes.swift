import PhiAccrual
import PhiConfiguration

/// The nodes of other shards that a detector still receives, because they were down or away when the number of shards changed.
///
/// Their new shard learns of them only when they are heard again. Until then their alerts stay with this detector, which needs
/// their heartbeats to end those alerts.
struct MovedNodes {
    private static let interval = Duration.seconds(1)

    private let shard: Shard
    private var keys: Set<NodeKey>
    /// A subscription has only the first byte of a key, so other nodes of their shards arrive too.
    private(set) var firstBytes: Set<UInt8> = []
    private var firstUpdate: Instant?
    private var nextUpdate = Instant(nanoseconds: .min)

    init(_ keys: Set<NodeKey> = [], besides shard: Shard = .whole) {
        self.keys = keys
        self.shard = shard
    }

    @inline(__always) func excludes(_ key: NodeKey) -> Bool {
        !firstBytes.isEmpty && !shard.contains(key) && !keys.contains(key)
    }

    /// Forgets the nodes that are back.
    /// - Parameter down: The nodes of open incidents. These include nodes that the detector has dropped.
    /// - Returns: Whether `firstBytes` has changed.
    mutating func update(
        down: Set<NodeKey>, in fleet: inout WatchedFleet, at now: Instant
    )
        -> Bool
    {
        guard shard != .whole, now >= nextUpdate else { return false }
        nextUpdate = now + Self.interval
        let start = firstUpdate ?? now
        firstUpdate = start
        var remaining = down.filter { !shard.contains($0) }
        for key in keys where !remaining.contains(key) {
            if fleet.detector.status(of: key, at: now)?.isAbsent(since: start) == true {
                remaining.insert(key)
            } else {
                fleet.forget(key, at: now)
            }
        }
        keys = remaining
        return exchange(&firstBytes, with: Set(keys.map(\.firstByte))) != firstBytes
    }
}

extension NodeStatus {
    var isSuspectedAnywhere: Bool { levels.contains { $0.verdict == .suspected } }
    var hasLeftForLimitedTime: Bool { levels[0].verdict == .left && levels[0].deadline != nil }

    fileprivate func isAbsent(since start: Instant) -> Bool {
        if isSuspectedAnywhere { return true }
        guard job == nil else { return false }
        return levels[0].verdict == .left ? hasLeftForLimitedTime : lastArrival ?? start <= start
    }
}
