import CommandSupport
import EventLoop
import HeartbeatProtocol
import Notifications
import PhiAccrual
import PhiClient
import PhiConfiguration
import Platform
import UnixSignals

/// `phi watch --notify`: finds incidents in a feed, and keeps receivers up to date with them.
///
/// It has its own subscription, so that neither the options of the watcher nor its commands change or delay what it reads.
final class WatchNotifier: Sendable {
    enum Source: Sendable {
        case detector(VantagePoint)
        case quorum(Quorum)
        case cluster(String, EtcdAccess)

        init(_ quorum: Quorum, isVoting: Bool, cluster: (String, EtcdAccess)?) {
            self = cluster.map(Source.cluster) ?? (isVoting ? .quorum(quorum) : .detector(quorum.detectors[0]))
        }

        var name: String {
            switch self {
            case .detector(let detector): "the detector at \(detector.events.address)"
            case .quorum(let quorum): "the quorum of \(quorum.detectors.map(\.events.address).joined(separator: ", "))"
            case .cluster(let name, _): "the cluster \(name)"
            }
        }
    }

    private let feed: IncidentFeed
    private let notifier: Notifier
    private let subscriber: SubscriberThread
    private let ticker: SubscriberThread
    private let reloads: Task<Void, Never>

    /// Nil without `--notify`.
    /// - Parameter onEnd: Called if the feed ends by an error, which `stop` then throws.
    init?(_ options: NotifyOptions, reading source: Source, onEnd: @escaping @Sendable () -> Void) async throws {
        guard let file = try InvalidConfiguration.reported(options.read) else { return nil }
        let hangUps = await UnixSignalsSequence(trapping: .sighup)
        let state = try (options.state ?? file.state).map(Self.lockedFile)
        if state == nil { for warning in file.receivers.warningsWithoutState { Console.note(warning) } }
        var incidents = FeedIncidents(file.incidents, source: source.name, at: MonotonicClock.now)
        var ledgers: [UInt8]?
        if let state, let bytes = state.read() {
            do { ledgers = try incidents.restore(bytes, at: MonotonicClock.now) } catch {
                Console.note("\(state.path.escapingControls) is ignored, and open incidents are sent again: \(error)")
            }
        }
        let feed = IncidentFeed(incidents, of: source)
        let notifier = try Notifier(
            file.receivers, restoring: ledgers, canJudge: { feed.canJudge },
            save: { try state?.write(feed.incidents.saved(with: $0)) }, log: { sentence, _ in Console.note(sentence) })
        notifier.update(incidents.tracker.recentlyClosed)
        notifier.synchronize(open: incidents.tracker.open)
        let subscriber = try feed.subscribe()
        (self.feed, self.notifier, self.subscriber) = (feed, notifier, subscriber)
        ticker = try SubscriberThread { stop in
            while !stop.isSignalled {
                let changes = feed.advance()
                notifier.update(changes.map(\.incident))
                for change in changes where change.step != .changed {
                    Console.note("incident \(change.step.rawValue): \(change.incident.summary)")
                }
                stop.wait(milliseconds: 100)
            }
        }
        reloads = Task { for await _ in hangUps { Self.reload(options, feed, notifier) } }
        Task {
            for await _ in subscriber.ended {}
            onEnd()
        }
    }

    func stop() throws {
        reloads.cancel()
        feed.stopAsking()
        try ticker.stop()
        notifier.stop()
        try subscriber.stop()
    }

    private static func reload(_ options: NotifyOptions, _ feed: IncidentFeed, _ notifier: Notifier) {
        do {
            guard let file = try options.read() else { return }
            feed.change { $0.change(file.incidents, at: $1) }
            notifier.reload(file.receivers)
            Console.note("configuration reloaded: \(file.receivers.map(\.name).joined(separator: ", "))")
        } catch {
            for line in (error as? InvalidConfiguration)?.lines ?? ["\(error)"] { Console.note(line) }
            Console.note(
                "configuration not reloaded because of the errors before this line; the old one stays in effect")
        }
    }

    /// The file in a state folder, which stays locked until the program ends. A detector may use the same folder.
    private static func lockedFile(in folder: String) throws(UnusableFolder) -> StateFile {
        let path = "\(folder)/watch.state"
        mkdir(folder, 0o700)
        let lock = open("\(folder)/watch.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else {
            if errno == ENOSPC { return StateFile(path: path) }  // a full disk must not keep it from paging
            throw UnusableFolder(folder: folder, reason: lastErrorText)
        }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            throw UnusableFolder(folder: folder, reason: "another 'phi watch' uses it; give each its own")
        }
        return StateFile(path: path)
    }
}

private struct UnusableFolder: Error, CustomStringConvertible {
    let folder: String
    let reason: String
    var description: String { "cannot use the state folder \(folder.escapingControls): \(reason)" }
}

extension WakeUp {
    fileprivate func wait(milliseconds: Int32) {
        var file = pollfd(fd: fileDescriptor, events: Int16(POLLIN), revents: 0)
        poll(&file, 1, milliseconds)
    }
}
