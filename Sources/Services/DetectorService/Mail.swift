import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiNotifications

/// What one of the service's values has for the others.
struct Mail: Sendable {
    var detection: [Detection.Input] = []
    var alerting: [Alerting.Input] = []
    /// Empty outside a cluster.
    var cluster: [ClusterLink.Report] = []
    /// Deliver it last. It has the replies, and a client may rely on it that the others have got what follows from its request.
    var feed: [Feed.Input] = []

    var isEmpty: Bool { detection.isEmpty && alerting.isEmpty && cluster.isEmpty && feed.isEmpty }
}

/// Work that takes so long that it would delay events.
struct BackgroundJob: Sendable {
    /// Only one replay of each kind runs at a time.
    enum Kind: Sendable { case answer, whatIf, arrivals }

    let kind: Kind
    let run: @Sendable () -> Mail
    /// What to send instead if it cannot run now.
    var refuse: @Sendable (ControlError) -> Mail = { _ in Mail() }

    /// Makes one answer for all sinks.
    static func answer(_ sinks: [ReplySink], with encode: @escaping @Sendable () throws -> [UInt8]) -> BackgroundJob {
        BackgroundJob(kind: .answer) {
            let json = Result(catching: encode)
            return Mail(feed: sinks.map { .reply(Reply(content: .answer { try json.get() }, sink: $0)) })
        }
    }
}

extension Mail {
    /// What the rest of a detector must learn from a step of `Alerting`. The answer to requests is missing, because it needs receipts.
    /// - Parameter isInCluster: The cluster then sends the snapshots, and the events of the past.
    init(after effects: Alerting.Effects, isInCluster: Bool, at now: Instant) {
        if let down = effects.down { detection.append(.down(down)) }
        if !effects.newCommonCause.isEmpty { detection.append(.commonCause(effects.newCommonCause)) }
        if !effects.update.awaitedProbes.isEmpty { detection.append(.awaitedProbes(effects.update.awaitedProbes)) }
        if let bytes = effects.savedForOthers { cluster.append(.incidents(bytes)) }
        feed += effects.update.notices.map { .numbered(.incident($0, at: now)) }
        guard !isInCluster else { return }
        if let isInLoop = effects.isInRestartLoop { feed.append(.answered(.restartLoop(isInLoop))) }
        if effects.needsSnapshot { feed.append(.answered(.snapshot)) }
        if let time = effects.needsEventsSince { feed.append(.answered(.eventsOfUnwatchedNodes(since: time))) }
    }
}

extension Mail {
    /// What the values must learn from a new configuration.
    init(after reload: Reload) {
        let configuration = reload.configuration
        detection = [.request(.reload(reload))]
        if configuration.cluster.name == nil {
            alerting = [.tracker(.settings(configuration.incidentsOfDetector))]
        } else {
            cluster = [.settings(configuration.incidents)]
        }
    }
}
