import DetectorCluster
import EventLoop
import HeartbeatProtocol
import Notifications
import PhiAccrual
import PhiClient
import Platform
import Synchronization

/// Passes what a source says to `FeedIncidents`, from several threads.
final class IncidentFeed: Sendable {
    private let source: WatchNotifier.Source
    private let state: Mutex<FeedIncidents>
    private let lastAdvance = Mutex(MonotonicClock.now)
    /// Whether a snapshot came since the detector was asked for its pauses.
    private let lacksPauses = Atomic(true)
    private let isOver = Atomic(false)

    init(_ incidents: FeedIncidents, of source: WatchNotifier.Source) {
        state = Mutex(incidents)
        self.source = source
    }

    var incidents: FeedIncidents { state.withLock { $0 } }
    var canJudge: Bool {
        state.withLock { $0.blindness == nil } && MonotonicClock.now - lastAdvance.withLock { $0 } < .seconds(5)
    }

    func change(_ body: (inout FeedIncidents, _ now: Instant) -> Void) {
        state.withLock { body(&$0, MonotonicClock.now) }
    }

    func advance() -> [IncidentChange] {
        lastAdvance.withLock { $0 = MonotonicClock.now }
        return state.withLock { $0.advance(to: MonotonicClock.now, time: Timestamp(unixNanoseconds: WallClock.now)) }
    }

    func subscribe() throws -> SubscriberThread {
        let name = source.name
        switch source {
        case .detector(let detector):
            try keepAsking([detector], isQuorum: false)
            return try SubscriberThread { [self] stop in
                var subscriber = try FeedSubscriber(
                    events: detector.events, control: detector.control, startingOverAfterGaps: true, wakeUp: stop)
                while !subscriber.isStopped {
                    if let item = try subscriber.next(timeout: .milliseconds(500)) { receive(item) }
                    let trouble = subscriber.detectorCanJudge ? nil : "\(name) is unreachable, or cannot judge"
                    change { incidents, _ in incidents.note(trouble: trouble) }
                }
            }
        case .quorum(let quorum):
            try keepAsking(quorum.detectors, isQuorum: true)
            return try SubscriberThread(quorum, skipsState: false) { [self] item in
                receive(item)
                guard case .event(.notice(let notice), _) = item, let voting = notice.numbers["voting"],
                    let required = notice.numbers["required"]
                else { return }
                change { incidents, _ in
                    incidents.note(trouble: voting < required ? "too few detectors vote in \(name)" : nil)
                }
            }
        case .cluster(let cluster, let etcd):
            return try SubscriberThread { [self] stop in
                var feed = ClusterFeed(cluster: cluster, etcd: etcd, from: .snapshot, after: nil, stop: stop)
                feed.onLevels = { levels in self.change { $0.note(levels: levels, at: $1) } }
                feed.onDetectors = { count in
                    self.change { incidents, _ in incidents.note(trouble: count == 0 ? "\(name) has no detector" : nil)
                    }
                }
                try feed.run(receive)
            }
        }
    }

    private func receive(_ item: FeedSubscriber.Item) {
        change { incidents, now in
            switch item {
            case .event(let message, _): incidents.receive(message, at: now)
            case .live(let epoch, _): incidents.noteLive(epoch: epoch, at: now)
            case .gap, .rolledBack:
                incidents.noteGap()
                lacksPauses.store(true, ordering: .relaxed)
            case .unknown, .feedSilent, .controlSilent, .listening: break
            }
        }
    }

    private func receive(_ item: ClusterFeed.Item) {
        change { incidents, now in
            switch item {
            case .event(let event): incidents.receive(event.message, at: now)
            case .live(let epoch, _): incidents.noteLive(epoch: epoch, at: now)
            case .rolledBack: incidents.noteGap()
            case .compacted, .note: break
            case .problem(let problem): incidents.note(trouble: "\(source.name) cannot be read: \(problem)")
            }
        }
    }

    // MARK: What feeds lack

    func stopAsking() { isOver.store(true, ordering: .relaxed) }

    /// Asks for the order of the levels, and for the pauses. The feed of one detector has their changes, and that of a quorum has not.
    private func keepAsking(_ detectors: [VantagePoint], isQuorum: Bool) throws {
        _ = try SocketThread(name: "phi-ask") { [self] in
            while !isOver.load(ordering: .relaxed) {
                let needsPauses = lacksPauses.exchange(false, ordering: .relaxed) || isQuorum
                let answers = detectors.compactMap { try? Self.ask($0, forPauses: needsPauses) }
                change { incidents, now in
                    if let first = answers.first { incidents.note(levels: first.levels, at: now) }
                    guard needsPauses else { return }
                    guard !answers.isEmpty else { return lacksPauses.store(true, ordering: .relaxed) }
                    incidents.note(pauses: Dictionary(answers.flatMap(\.pauses), uniquingKeysWith: max), at: now)
                }
                sleep(answers.isEmpty ? 1 : 3)
            }
        }
    }

    private static func ask(_ detector: VantagePoint, forPauses: Bool) throws -> (
        levels: [String], pauses: [(NodeIdentity, Duration)]
    ) {
        var client = try ControlClient(endpoint: detector.control)
        let levels = try client.status(within: .seconds(2)).levels.map(\.name)
        var pauses: [(NodeIdentity, Duration)] = []
        var cursor: Int? = forPauses ? 0 : nil
        while let start = cursor {
            var request = ControlFrame(.detector(.nodes(from: start, limit: ControlRequest.pageLimit)))
            request.state = NodeStatus.State.paused.rawValue
            let page: NodesAnswer = try client.request(request, within: .seconds(5))
            for node in page.nodes {
                guard let pause = node.pause,
                    let identity = try? NodeIdentity(group: node.group ?? "", name: node.node ?? "")
                else { continue }
                pauses.append((identity, .nanoseconds(Int64(saturating: pause.secondsLeft * 1e9))))
            }
            cursor = page.cursor.flatMap { $0 > start ? $0 : nil }
        }
        return (levels, pauses)
    }
}
