import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiDetectorCluster
import PhiEvents
import PhiZeroMQ
import Synchronization

/// Where a subscriber gets its verdicts. All kinds of feed deliver the same items.
package enum VerdictFeed: Sendable {
    case detector(VantagePoint)
    case quorum(Quorum)
    case cluster(String, EtcdAccess)
    /// A cluster, through any of these endpoints for requests.
    case journal(of: String, [Endpoint])

    package enum Item: Sendable {
        /// An event, and its bytes as they are printed.
        case event(EventMessage, json: [UInt8])
        /// An event of a kind that this version does not know.
        case unknown(json: [UInt8])
        /// Everything up to this sequence was delivered.
        case live(epoch: UInt64, sequence: UInt64)
        /// The source has no further event at present. It comes again and again.
        case allRead
        /// The source no longer has the events after this sequence. Its present state follows.
        case gap(after: UInt64, sentence: String)
        /// The source has lost the events after this sequence, which it had delivered. Its present state follows.
        case rolledBack(to: UInt64, epoch: UInt64, sentence: String)
        /// Another detector of the cluster is the source now. Its present state follows.
        case moved
        /// A part of that state which the subscriber knows already.
        case repeated(EventMessage)
        /// Nothing arrives at present, for this reason.
        case interrupted(String)
        /// A sentence for the user.
        case note(String)
        /// This subscriber is behind, or has caught up.
        case lag(FeedLag)
        /// Why a node that failed now would go unnoticed; nil if it would be noticed. It comes again and again.
        case trouble(String?)
        /// All carriers that a cluster finds silent.
        case silentCarriers([Carrier])
        /// The levels and the id of a cluster. They come before its events.
        case definition(levels: [String], id: String)
        /// The levels of a detector or a quorum, sorted by name, if `Start.reportsLevels` is set. They come before the first
        /// transition, and then again and again.
        case levels([String])
    }

    /// Where a subscription begins.
    package struct Start: Sendable {
        package var position = PhiEvents.Start.snapshot
        /// Where an earlier subscriber ended.
        package var cursor: EventCursor?
        /// A revision of etcd to begin after, if there is no cursor.
        package var revision: Int64?
        /// Whether the subscriber keeps a copy of the state, and so needs all of it again after a gap.
        package var mirrorsState = false
        /// If given, it gets the present state of a detector before the first item.
        package var onState: (@Sendable (EventMessage) -> Void)?
        /// The events that are printed; nil if none is. The source may leave out other transitions, or the votes on them.
        package var printed: EventFilter?
        /// The detectors that can take the place of a single one, because they are in its cluster.
        package var others: [FeedEndpoints] = []
        /// Whether the levels of the source come before its first event.
        package var reportsLevels = false

        package init() {}

        fileprivate func reportOfLevels(to deliver: @escaping @Sendable (Item) -> Void) -> (
            @Sendable ([String]) -> Void
        )? {
            guard reportsLevels else { return nil }
            return { deliver(.levels($0)) }
        }
    }

    package init(_ quorum: Quorum, isVoting: Bool, cluster: (String, EtcdAccess)?) {
        self = cluster.map(Self.cluster) ?? (isVoting ? .quorum(quorum) : .detector(quorum.detectors[0]))
    }

    package var name: String {
        switch self {
        case .detector(let detector): "the detector at \(detector.events.address)"
        case .quorum(let quorum): "the quorum of \(quorum.detectors.map(\.events.address).joined(separator: ", "))"
        case .cluster(let name, _), .journal(let name, _): "the cluster \(name)"
        }
    }

    package var clusterName: String? {
        switch self {
        case .cluster(let name, _), .journal(let name, _): name
        case .detector, .quorum: nil
        }
    }

    /// The detectors that answer requests; none for a cluster.
    package var detectors: [VantagePoint] {
        switch self {
        case .detector(let detector): [detector]
        case .quorum(let quorum): quorum.detectors
        case .cluster, .journal: []
        }
    }

    /// Where the source answers requests; nowhere for a cluster that is read from etcd.
    var controls: [Endpoint] {
        if case .journal(_, let endpoints) = self { endpoints } else { detectors.map(\.control) }
    }

    /// - Parameter deliver: It is called on the thread that is returned.
    package func subscribe(from start: Start, deliver: @escaping @Sendable (Item) -> Void) throws -> SubscriberThread {
        var canMove = !start.others.isEmpty
        if case .journal(_, let detectors) = self { canMove = detectors.count > 1 }
        guard canMove, !start.mirrorsState else { return try open(from: start, deliver: deliver) }
        let handover = Mutex(Handover(states: start.printed?.wantedStates ?? .all))
        var recalling = start
        if start.cursor != nil || start.position == .now {
            recalling.onState = { message in
                start.onState?(message)
                let isDone = start.cursor.map {
                    $0.epoch == message.place.epoch && message.place.sequence <= $0.through
                }
                if isDone ?? true { handover.withLock { $0.recall(message) } }
            }
        }
        return try open(from: recalling) { item in deliver(handover.withLock { $0.pass(item) }) }
    }

    private func open(from start: Start, deliver: @escaping @Sendable (Item) -> Void) throws -> SubscriberThread {
        let name = name
        switch self {
        case .detector(let detector): return try open(detector, from: start, deliver: deliver)
        case .quorum(var quorum):
            quorum.forgetsLostNodes = start.mirrorsState
            return try SubscriberThread(
                quorum, skipsState: start.position == .now, onLevels: start.reportOfLevels(to: deliver)
            ) {
                deliver(.allRead)
            } onElement: { element in
                switch element {
                case .live(let epoch, let sequence): deliver(.live(epoch: epoch, sequence: sequence))
                case .event(let event):
                    deliver(.event(event.message, json: event.json))
                    if let hasVotes = event.hasEnoughVotes {
                        deliver(.trouble(hasVotes ? nil : "too few detectors vote in \(name)"))
                    }
                }
            }
        case .journal(let cluster, let detectors):
            return try SubscriberThread { stop in
                var feed = JournalFeed(cluster: cluster, at: detectors, from: start, stop: stop, deliver: deliver)
                try feed.run()
            }
        case .cluster(let cluster, let etcd):
            let afterRevision = start.revision.map {
                (epoch: UInt64?.none, sequence: ClusterEvent.lastSequence(of: $0))
            }
            let position = start.cursor.map { (epoch: Optional($0.epoch), sequence: $0.through) } ?? afterRevision
            return try SubscriberThread { stop in
                var feed = ClusterFeed(cluster: cluster, etcd: etcd, from: start.position, after: position, stop: stop)
                feed.mirrorsState = start.mirrorsState
                feed.needsVotes = { start.printed?.admits($0) ?? false }
                feed.onDefinition = { deliver(.definition(levels: $0, id: $1)) }
                feed.onAllRead = { deliver(.allRead) }
                feed.onDetectors = { deliver(.trouble($0 > 0 ? nil : "\(name) has no detector")) }
                try feed.run { item in
                    if case .problem(let problem) = item { deliver(.trouble("\(name) cannot be read: \(problem)")) }
                    deliver(Item(item, mirrorsState: start.mirrorsState))
                }
            }
        }
    }

    private func open(_ detector: VantagePoint, from start: Start, deliver: @escaping @Sendable (Item) -> Void) throws
        -> SubscriberThread
    {
        let lastEpoch = Mutex(start.cursor?.epoch)
        return try SubscriberThread(
            events: detector.events, control: detector.control, others: start.others, from: start.position,
            after: start.cursor,
            states: start.printed?.wantedStates ?? .all, startingOverAfterGaps: start.mirrorsState,
            onState: start.onState, onLevels: start.reportOfLevels(to: deliver),
            onJudging: { [name] in deliver(.trouble($0 ? nil : "\(name) is unreachable, or cannot judge")) },
            onAllRead: { deliver(.allRead) },
            onItem: { item in
                switch item {
                case .live(let epoch, _): lastEpoch.withLock { $0 = epoch }
                case .gap(_, let epoch) where !start.others.isEmpty:
                    if lastEpoch.withLock({ exchange(&$0, with: epoch) }) != epoch { return deliver(.moved) }
                default: break
                }
                deliver(Item(item))
            })
    }
}

extension VerdictFeed.Item {
    fileprivate init(_ item: FeedSubscriber.Item) {
        self =
            switch item {
            case .event(let message, let json): .event(message, json: json)
            case .unknown(let json): .unknown(json: json)
            case .live(let epoch, let sequence): .live(epoch: epoch, sequence: sequence)
            case .gap(let sequence, _):
                .gap(after: sequence, sentence: "some events after event \(sequence) are no longer available")
            case .rolledBack(let sequence, let epoch):
                .rolledBack(
                    to: sequence, epoch: epoch,
                    sentence: "the detector lost its events after event \(sequence), for example in a crash")
            case .feedSilent:
                .interrupted("no events received: check that 'phi detect' runs with this endpoint as --events")
            case .controlSilent:
                .interrupted(
                    "events received, but no answer to requests: check that --control is an endpoint of the same 'phi detect'"
                )
            case .listening(let listening): .note(listening.sentence)
            case .lag(let lag): .lag(lag)
            }
    }

    fileprivate init(_ item: ClusterFeed.Item, mirrorsState: Bool) {
        self =
            switch item {
            case .event(let event): .event(event.message, json: event.json)
            case .live(let epoch, let sequence): .live(epoch: epoch, sequence: sequence)
            case .compacted(let revision) where mirrorsState:
                .gap(
                    after: ClusterEvent.lastSequence(of: revision),
                    sentence: "etcd has compacted the events after revision \(revision)")
            case .compacted(let revision):
                .note(
                    "etcd has compacted the events after revision \(revision); "
                        + "the last change of each node since then follows, unless it was forgotten")
            case .rolledBack(let sequence, let epoch):
                .rolledBack(to: sequence, epoch: epoch, sentence: "etcd was restored or has lost its data")
            case .problem(let problem): .interrupted(problem)
            case .note(let sentence): .note(sentence)
            case .lag(let lag): .lag(lag)
            }
    }
}

extension QuorumEvent {
    /// Whether enough detectors vote; nil unless it is a notice about their votes.
    fileprivate var hasEnoughVotes: Bool? {
        guard case .votesChanged(_, let voting, let required) = message.meaning else { return nil }
        return voting >= required
    }
}

extension Listening {
    fileprivate var sentence: String {
        switch self {
        case .yes: "the detector is watching its nodes"
        case .recovering:
            "the detector has just started or resumed, and gives its nodes a few seconds to connect"
        case .catchingUp: "the detector is working through a backlog of heartbeats: suspicions may be late"
        case .overloaded:
            "heartbeats arrive faster than the detector can process them: no node is suspected until it has caught up"
        case .stalled:
            "the detector no longer receives heartbeats, though it still answers: do not rely on its verdicts, and restart it"
        }
    }
}
