import DetectorService
import DurableFiles
import EventLoop
import PhiAccrual
import PhiConfiguration
import Synchronization

/// The thread that reads the cluster's verdicts for a detector: first those that its history lacks, then the state, and then each change.
struct CommonFeedRun {
    private typealias Position = (epoch: UInt64?, sequence: UInt64)
    /// The detector has no vote until it has read these, which takes some seconds.
    private static let maxMissedRevisions: Int64 = 20_000

    private let link: ClusterLink
    private let access: EtcdAccess
    private let stop: WakeUp
    /// Says how far the history has the events.
    private let file: DurableFile?

    init(_ link: ClusterLink, _ configuration: ServiceConfiguration, stop: WakeUp) {
        self.link = link
        self.stop = stop
        access = configuration.cluster.etcd
        file = configuration.state.map { DurableFile(path: "\($0)/cluster/position", layout: .text) }
    }

    func run() throws {
        let name = link.status.name
        // The verdicts of a cluster that refuses this detector are about other nodes.
        let isAdmitted: @Sendable (String) -> Bool = { [link] id in link.admittedID.withLock { $0 == id } }
        var past = ClusterFeed(cluster: name, etcd: access, from: .beginning, after: storedPosition, stop: stop)
        past.backlogLimit = Self.maxMissedRevisions
        past.needsVotes = { _ in false }
        past.isWanted = isAdmitted
        past.readsHistory = true
        try past.run { item in
            switch item {
            case .event(let event): link.alerts.receive(.past(event.message))
            case .compacted, .rolledBack: link.alerts.receive(.incompletePast)
            case .live, .problem, .note, .lag: break
            }
        }
        link.alerts.receive(.incidents(past.readIncidents()))

        var feed = ClusterFeed(cluster: name, etcd: access, from: .snapshot, after: nil, stop: stop)
        feed.mirrorsState = true
        feed.readsHistory = true
        feed.needsVotes = { _ in false }
        feed.isWanted = isAdmitted
        // A position is stored one round late, when the history surely has all events up to it.
        var reached: Position?
        var nextWrite = MonotonicClock.now
        feed.onProgress = { epoch, sequence in
            guard MonotonicClock.now >= nextWrite else { return }
            nextWrite = MonotonicClock.now + .seconds(3)
            if let reached, storedPosition.map({ $0 != reached }) ?? true { store(reached) }
            reached = (epoch, sequence)
        }
        try feed.run { item in
            switch item {
            case .event(let event): link.alerts.receive(.event(event.message))
            case .live: link.alerts.receive(.live)
            case .compacted, .rolledBack: link.alerts.receive(.gap)
            case .problem, .note, .lag: break
            }
        }
    }

    private var storedPosition: Position? {
        let numbers = String(decoding: (try? file?.read()) ?? [], as: UTF8.self).split(whereSeparator: \.isWhitespace)
            .compactMap { UInt64($0) }
        return numbers.count == 2 ? (numbers[0], numbers[1]) : nil
    }

    /// If this fails, the next run reads some events again, and the history leaves out the verdicts that it has.
    private func store(_ position: Position) {
        try? file?.write(Array("\(position.epoch ?? 0) \(position.sequence)\n".utf8))
    }
}
