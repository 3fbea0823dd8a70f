import EventLoop
import HeartbeatProtocol
import PhiAccrual
import PhiClient
import PhiConfiguration

/// Reads the verdicts of a cluster from etcd, in order and each once, whichever detectors and members of etcd die.
package struct ClusterFeed: ~Copyable {
    package enum Item: Sendable {
        case event(ClusterEvent)
        /// Everything up to this sequence was delivered.
        case live(epoch: UInt64, sequence: UInt64)
        /// etcd no longer has all events after this revision. The last event of each key that changed since then follows.
        case compacted(after: Int64)
        /// The cluster was created anew, or etcd was restored from a backup. The present state follows.
        case rolledBack(to: UInt64, epoch: UInt64)
        /// Why nothing can be read at present.
        case problem(String)
    }
    /// If set, it gets the number of detectors that are registered, about once a second while the feed is live.
    package var onDetectors: (@Sendable (Int) -> Void)?
    /// If set, it gets the levels of the cluster before their events.
    package var onLevels: (@Sendable ([String]) -> Void)?
    private var reader: ClusterReader
    private let start: PhiEvents.Start
    /// Nil if that of the position is not known.
    private var epoch: UInt64?
    /// The sequence up to which everything was delivered; nil before the start.
    private var position: UInt64?

    /// - Parameter cursor: Where an earlier reader ended. If the cluster has that epoch, `start` does not apply.
    package init(
        cluster: String, etcd: EtcdAccess, from start: PhiEvents.Start,
        after cursor: (epoch: UInt64?, sequence: UInt64)?, stop: WakeUp
    ) {
        reader = ClusterReader(cluster: cluster, etcd: etcd, stop: stop)
        (self.start, epoch, position) = (start, cursor?.epoch, cursor?.sequence)
    }

    /// Returns when `stop` is signalled.
    package mutating func run(_ deliver: (Item) -> Void) throws {
        let reader = reader
        var (isCompacted, needsState) = (false, position == nil && start == .snapshot)
        try reader.repeatSessions { definition, revision in
            if let old = position,
                epoch ?? definition.epoch != definition.epoch || old > ClusterEvent.lastSequence(of: revision)
            {
                deliver(.rolledBack(to: min(old, ClusterEvent.lastSequence(of: revision)), epoch: definition.epoch))
                (position, isCompacted, needsState) = (nil, false, true)
            }
            epoch = definition.epoch
            onLevels?(definition.levels)
            if isCompacted, let position { deliver(.compacted(after: Int64(position / ClusterEvent.perRevision))) }
            if isCompacted || needsState { try readState(deliver) }
            (isCompacted, needsState) = (false, false)
            do {
                try follow(
                    definition, from: position ?? (start == .now ? ClusterEvent.lastSequence(of: revision) : 0),
                    revision, deliver)
            } catch let error as EtcdError where error.reason == .compacted {
                isCompacted = true
            }
        } onFailure: { problem in
            if let problem { deliver(.problem(problem)) }
        }
    }

    /// Delivers the last event of each key that is later than the position. Without one, notices and forgotten nodes are of no interest.
    private mutating func readState(_ deliver: (Item) -> Void) throws {
        var events: [ClusterEvent] = []
        let known = position
        let revision = try reader.etcd.read(reader.keys.feed) { page in
            events += page.compactMap(ClusterEvent.init).filter { event in
                if let known { return event.message.place.sequence > known }
                guard case .transition(let transition) = event.message else { return false }
                return transition.to != .forgotten
            }
        }
        for event in events.sorted(by: { $0.message.place.sequence < $1.message.place.sequence }) {
            deliver(.event(event))
        }
        position = ClusterEvent.lastSequence(of: revision)
    }

    private mutating func follow(
        _ definition: ClusterDefinition, from start: UInt64, _ present: Int64, _ deliver: (Item) -> Void
    ) throws {
        let (reader, whole) = (reader, Int64((start + 1) / ClusterEvent.perRevision) - 1)
        var last = start
        position = last
        /// etcd does not say when a watch has caught up, so a silent second stands for that. Nil afterwards.
        var lastChange: Instant? = MonotonicClock.now
        var nextCount = MonotonicClock.now
        try reader.watch(reader.keys.feed, after: whole, in: definition) { [onDetectors] changes in
            if let onDetectors, lastChange == nil, MonotonicClock.now >= nextCount {
                var count = 0
                // The watch reports why etcd does not answer.
                _ = try? reader.etcd.read(reader.keys.detectors) { count += $0.count }
                onDetectors(count)
                nextCount = MonotonicClock.now + .seconds(1)
            }
            for event in changes.compactMap(ClusterEvent.init).sorted(by: {
                $0.message.place.sequence < $1.message.place.sequence
            })
            where event.message.place.sequence > last {
                deliver(.event(event))
            }
            if let change = changes.last { last = max(last, ClusterEvent.lastSequence(of: change.revision)) }
            position = last
            if !changes.isEmpty, lastChange != nil { lastChange = MonotonicClock.now }
            guard let since = lastChange,
                last >= ClusterEvent.lastSequence(of: present) || MonotonicClock.now - since >= .seconds(1)
            else { return }
            lastChange = nil
            deliver(.live(epoch: definition.epoch, sequence: last))
        }
    }
}
