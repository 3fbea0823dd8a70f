import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiDurableFiles
import PhiEventLoop
import PhiEvents
import PhiNotifications
import PhiPlatform
import PhiWatching
import UnixSignals

/// `phi watch --notify`: finds incidents in a feed, and keeps receivers up to date with them.
///
/// It has its own subscription, so that neither the options of the watcher nor its commands change or delay what it reads.
final class WatchNotifier: Sendable {
    /// The setting `incidents.level` at the start.
    let level: String?
    private let host: SubscriberIncidentHost
    private let notifier: Notifier
    private let subscriber: SubscriberThread
    private let incidents: SubscriberThread
    private let reloads: Task<Void, Never>
    /// Nil without a state folder, and on a full disk.
    private let lock: FileLock?

    /// Nil without `--notify`.
    /// - Parameter onEnd: Called if one of its threads ends by an error, which `stop` then throws.
    init?(_ options: NotifyOptions, reading feed: VerdictFeed, onEnd: @escaping @Sendable () -> Void) async throws {
        guard let file = try InvalidConfiguration.reported(options.read) else { return nil }
        level = file.incidents.level
        let hangUps = await UnixSignalsSequence(trapping: .sighup)
        let folder = try options.stateFolder(of: file, reading: feed)
        lock = try folder.flatMap(Self.lock)
        if let folder { Console.note("the state of alerts is in \(folder.escapingControls)") }
        // A detector may use the same folder.
        let files = folder.map {
            AlertFiles(incidents: "\($0)/watch.incidents", ledgers: "\($0)/watch.notifications")
        }
        let scopeFile = folder.map { DurableFile(path: "\($0)/watch.scope", layout: .text) }
        let scope = SubscriberScope(named: file.incidents.scope, feed: feed, file: scopeFile, at: MonotonicClock.now)
        let host = try SubscriberIncidentHost(feed, file: file, scope: scope)
        let notifier = try Notifier(
            file.receivers, files: files, canJudge: { host.canJudge }, log: { sentence, _ in Console.note(sentence) })
        host.notifier.withLock { $0 = notifier }
        self.host = host
        self.notifier = notifier
        incidents = try SubscriberThread { stop in
            var loop = IncidentLoop(
                file.incidents, as: .subscriber, files: files, inputs: host.inputs, notifier: notifier, host: host,
                stop: stop)
            try loop.run()
        }
        var start = VerdictFeed.Start()
        start.mirrorsState = true
        subscriber = try feed.subscribe(from: start) { host.receive($0) }
        try host.poller.start { host.receive($0) }
        reloads = Task { for await _ in hangUps { Self.reload(options, host, notifier) } }
        for thread in [subscriber, incidents] {
            Task {
                for await _ in thread.ended {}
                onEnd()
            }
        }
    }

    func stop() throws {
        reloads.cancel()
        host.poller.stop()
        let endOfIncidents = Result { try incidents.stop() }
        notifier.stop()
        try subscriber.stop()
        try endOfIncidents.get()
    }

    private static func reload(_ options: NotifyOptions, _ host: SubscriberIncidentHost, _ notifier: Notifier) {
        do {
            guard let file = try options.read() else { return }
            host.reload(file)
            notifier.reload(file.receivers)
            Console.note("configuration reloaded: \(file.receivers.map(\.name).joined(separator: ", "))")
        } catch {
            for line in (error as? InvalidConfiguration)?.lines ?? ["\(error)"] { Console.note(line) }
            Console.note(
                "configuration not reloaded because of the errors before this line; the old one stays in effect")
        }
    }

    /// Creates the state folder and locks it. A full disk must not keep the subscriber from paging, so it gives no lock and no error.
    private static func lock(_ folder: String) throws(UnusableFolder) -> FileLock? {
        guard makeDirectory(folder) else {
            if errno == ENOSPC { return nil }
            throw UnusableFolder(folder: folder, reason: lastErrorText)
        }
        do { return try FileLock(path: "\(folder)/watch.lock") } catch {
            if error.isDiskFull { return nil }
            throw UnusableFolder(folder: folder, reason: error.reason(ifInUse: "another 'phi watch' uses it"))
        }
    }
}

private struct UnusableFolder: Error, CustomStringConvertible {
    let folder: String
    let reason: String
    var description: String {
        "cannot use the state directory \(folder.escapingControls): \(reason); \(adviceOnStateDirectory)"
    }
}
