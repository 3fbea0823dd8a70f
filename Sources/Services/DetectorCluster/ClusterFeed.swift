import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEventLoop
import PhiEvents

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
        /// The last detector has gone, or one is back.
        case note(String)
        /// This subscriber is behind, or has caught up.
        case lag(FeedLag)
    }
    /// If set, it gets the number of detectors that are registered, at least once a second while the feed is live.
    package var onDetectors: (@Sendable (Int) -> Void)?
    /// If set, it is called after each batch of events, and at least once a second, while the feed is live.
    package var onAllRead: (@Sendable () -> Void)?
    /// If set, it gets the levels and the id of the cluster before its events.
    package var onDefinition: (@Sendable (_ levels: [String], _ id: String) -> Void)?
    /// Whether the subscriber keeps a copy of the state. It then gets the whole state again after a compaction, and the state
    /// includes the notices that amend verdicts.
    package var mirrorsState = false
    /// Whether the subscriber uses the votes on an event. If it does not, the event comes without them.
    package var needsVotes: @Sendable (EventMessage) -> Bool = { _ in true }

    private let reader: ClusterReader
    private let start: PhiEvents.Start
    /// Nil if that of the position is not known.
    private var epoch: UInt64?
    /// The sequence up to which everything was delivered; nil before the start.
    private var position: UInt64?
    /// The newest event that was read. If etcd no longer has it, it was restored.
    private var newest: KeyVersion?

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
            let end = ClusterEvent.lastSequence(of: revision)
            // After a restore, other programs may have moved the revision past the position.
            if let old = position, try epoch ?? definition.epoch != definition.epoch || old > end || isNewestLost() {
                deliver(.rolledBack(to: min(old, end), epoch: definition.epoch))
                (position, newest, isCompacted, needsState) = (nil, nil, false, true)
            }
            epoch = definition.epoch
            onDefinition?(definition.levels, definition.id)
            if isCompacted, let position { deliver(.compacted(after: Int64(position / ClusterEvent.perRevision))) }
            if isCompacted, mirrorsState { position = nil }
            if isCompacted || needsState { try readState(definition, deliver) }
            (isCompacted, needsState) = (false, false)
            do {
                try follow(definition, from: position ?? (start == .now ? end : 0), revision, deliver)
            } catch let error as EtcdError where error.reason == .compacted {
                isCompacted = true
            }
        } onProblem: {
            deliver(.problem($0))
        }
    }

    private func isNewestLost() throws(EtcdError) -> Bool {
        guard let newest else { return false }
        do {
            return try reader.etcd.read(newest.key, at: newest.revision).version != newest
        } catch {
            guard error.reason == .compacted else { throw error }
            return newest.isLost(whereKeyIs: try reader.etcd.read(newest.key).version)
        }
    }

    /// Delivers the last event of each key that is later than the position. Without one, it delivers the present state.
    private mutating func readState(_ definition: ClusterDefinition, _ deliver: (Item) -> Void) throws {
        var events: [ClusterEvent] = []
        var newest: KeyVersion?
        let known = position
        let withAmendments = mirrorsState
        let revision = try reader.etcd.read(reader.keys.feed) { [needsVotes] page in
            for version in page where version.revision > newest?.revision ?? 0 { newest = version }
            events += page.compactMap { ClusterEvent($0, needsVotes: needsVotes) }.filter { event in
                known.map { event.message.place.sequence > $0 } ?? true
            }
        }
        events = events.inOrder(epoch: definition.epoch)
        if known == nil { events = events.presentState(withAmendments: withAmendments) }
        for event in events { deliver(.event(event)) }
        (position, self.newest) = (ClusterEvent.lastSequence(of: revision), newest)
    }

    private mutating func follow(
        _ definition: ClusterDefinition, from start: UInt64, _ present: Int64, _ deliver: (Item) -> Void
    ) throws {
        let (reader, whole) = (reader, Int64((start + 1) / ClusterEvent.perRevision) - 1)
        var last = start
        position = last
        /// etcd does not say when a watch has caught up, so a silent second stands for that. Nil afterwards.
        var lastChange: Instant? = MonotonicClock.now
        var lag = LagMeter()
        try reader.watch(reader.keys.feed, after: whole, in: definition) {
            [onDetectors, onAllRead, needsVotes] changes, news in
            if let news { deliver(.note(news)) }
            if lastChange == nil, let count = reader.detectors { onDetectors?(count) }
            let newestRevision = max(reader.lastRevision, changes.last?.revision ?? 0)
            lag.noteEnd(ClusterEvent.lastSequence(of: newestRevision), at: MonotonicClock.now)
            // Other programs change etcd too, so revisions say neither whether events are missing nor how many.
            if changes.isEmpty, let report = lag.reportWhenIdle(after: .max) { deliver(.lag(report)) }
            let events = changes.compactMap { ClusterEvent($0, needsVotes: needsVotes) }
            for event in events.inOrder(epoch: definition.epoch) where event.message.place.sequence > last {
                if var report = lag.report(before: event.message.place.sequence, at: MonotonicClock.now) {
                    report.events = nil
                    deliver(.lag(report))
                }
                deliver(.event(event))
            }
            if let change = changes.last { last = max(last, ClusterEvent.lastSequence(of: change.revision)) }
            (position, newest) = (last, changes.last { $0.value != nil } ?? newest)
            if !changes.isEmpty, lastChange != nil { lastChange = MonotonicClock.now }
            if lastChange == nil { onAllRead?() }
            guard let since = lastChange,
                last >= ClusterEvent.lastSequence(of: present) || MonotonicClock.now - since >= .seconds(1)
            else { return }
            lastChange = nil
            deliver(.live(epoch: definition.epoch, sequence: last))
        }
    }
}

extension [ClusterEvent] {
    /// Events that outlast a restore of etcd were stored with the epoch before it.
    func inOrder(epoch: UInt64) -> Self {
        var events = sorted { $0.message.place.sequence < $1.message.place.sequence }
        for index in events.indices { events[index].message.place.epoch = epoch }
        return events
    }
}

extension KeyVersion {
    /// Whether the present state of its key shows that this event was undone. A later write may hide that.
    func isLost(whereKeyIs present: KeyVersion?) -> Bool {
        if let present { return present.revision <= revision && present != self }
        guard case .transition(let transition) = ClusterEvent(self)?.message else { return true }
        return transition.to != .forgotten
    }
}
