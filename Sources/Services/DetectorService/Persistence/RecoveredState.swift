import Logging
import PhiAccrual
import PhiConfiguration
import PhiDurableFiles
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiStateStore
import PhiZeroMQ

/// What the service finds when it starts: the state store and its contents, or nothing.
struct RecoveredState {
    let store: StoreWriter?
    private let clocks: ServiceClocks
    private let kept: (store: StateStore, found: StoreContents)?

    /// Opens the state store, if one is configured.
    ///
    /// - Throws: `StoreError`, unless the disk is at fault: then the service runs without a state store, and reports
    ///   that. `ZeroMQError` if its thread cannot be started.
    init(of configuration: ServiceConfiguration, clocks: ServiceClocks, driver: StoreWriter.Driver, logger: Logger)
        throws
    {
        self.clocks = clocks
        guard let folder = configuration.state else {
            (store, kept) = (nil, nil)
            return
        }
        let limits = configuration.limits
        let history = HistoryBounds(age: limits.history, size: limits.historySize)
        @Sendable func open() throws(StoreError) -> (store: StateStore, found: StoreContents) {
            try StateStore.open(in: folder, keeping: limits.events, history: history, at: clocks.unixMilliseconds)
        }
        var opened: (store: StateStore, found: StoreContents)?
        do throws(StoreError) { opened = try open() } catch {
            guard case .lost = error else { throw error }
            // The known nodes must be watched even so.
            opened = StateStore.openCopy(of: folder, history: history, at: clocks.unixMilliseconds)
            let database = "\(folder)/phi.sqlite"
            let copied = opened.flatMap { _ in FileIdentity(database) }
            store = try StoreWriter(.failure(error), in: folder, wall: clocks.wall, driver: driver) {
                // The folder is not locked meanwhile, so a backup may have been restored into it.
                let wasCopied = copied != nil && copied == FileIdentity(database)
                return (try? open()).map { ($0.store, $0.found, wasCopied) }
            }
            opened?.found.adoptSuspicions(ofAlertsIn: folder, levels: configuration.levels, clocks)
            kept = opened
            return
        }
        for warning in opened?.found.warnings ?? [] { logger.warning("\(warning)") }
        opened?.found.adoptSuspicions(ofAlertsIn: folder, levels: configuration.levels, clocks)
        store = try opened.map { try StoreWriter(.success($0.store), in: folder, wall: clocks.wall, driver: driver) }
        kept = opened
    }

    /// Begins to restore the log of the earlier run on another thread: it takes nearly as long as the nodes.
    /// - Returns: A function that waits for that log, or gives a new one. Call it once.
    func restoringLog(of configuration: ServiceConfiguration) throws(ZeroMQError) -> () -> EventLog {
        let (levels, capacity) = (configuration.levels.map(\.name), configuration.limits.events)
        let new = EventLog(epoch: clocks.unixMilliseconds, levels: levels, capacity: capacity)
        guard let found = kept?.found else { return { new } }
        let restored = try Mailbox<EventLog>()
        let thread = try SocketThread(name: "phi-restore") {
            restored.put(EventLog(found, levels: levels, capacity: capacity))
        }
        return {
            thread.join()
            return restored.drain().first ?? new
        }
    }

    var labels: NodeLabels { kept.map { NodeLabels(of: $0.found.nodes.values) } ?? NodeLabels() }

    /// By node, the number of levels at which it was away in a pause.
    func awayLevels(among levels: [Level]) -> [NodeIdentity: Int] {
        kept.map { AwayNodes(in: $0.found, levels: levels.map(\.name)).all } ?? [:]
    }

    /// What was reported as the reason why nodes are down.
    var failures: [NodeIdentity: String] {
        var failures: [NodeIdentity: String] = [:]
        for (_, facts) in kept?.found.nodes ?? [:] { failures[facts.node] = facts.verdicts.compactMap(\.failure).first }
        return failures
    }

    /// - Parameter log: As it was restored.
    func earlierEvents(in log: EventLog) -> EarlierEvents {
        EarlierEvents(in: log, nodes: kept?.found.nodes ?? [:], store: kept?.store, writer: store)
    }

    /// The first notices: the end of each hold that was open when the earlier run ended.
    var notices: [ServiceNotice] {
        var open: Set<String?> = []
        // A hold is short, so its beginning is among the latest events.
        let notices = kept?.found.log.filter { $0.verdict == nil && $0.names.node == nil } ?? []
        for event in notices.suffix(1000) {
            guard case .notice(let notice)? = try? EventMessage(event.unpacked), notice.kind == .hold
            else { continue }
            if notice.meaning == .hold(.begins) {
                open.insert(notice.group)
            } else {
                open.remove(notice.group)
            }
        }
        return open.sorted { $0 ?? "" < $1 ?? "" }.map { .holdReleased(group: $0) }
    }

    /// Parses the last transition of each node and level. A restart before the timeout has none, so the incarnation is brought up to date.
    var verdicts: @Sendable () -> [EventMessage] {
        { [found = kept?.found, lives = kept?.found.lives ?? [:]] in
            (found?.presentState ?? []).compactMap { event in
                guard case .transition(var transition)? = try? EventMessage(event.unpacked),
                    let node = try? NodeIdentity(group: transition.group, name: transition.node)
                else { return nil }
                if let life = lives[NodeKey(of: node)] {
                    (transition.incarnation, transition.life) = (life.incarnation, life.life)
                }
                return .transition(transition)
            }
        }
    }

    /// What the detector's part in a cluster must know of the earlier run.
    var reportsForCluster: [ClusterLink.Report] { [.restored(verdicts()), .paused(Array(nodePauses.keys))] }

    /// The planned absences of nodes that are not over.
    var nodePauses: [NodeIdentity: Incident.Pause] {
        let now = clocks.wall()
        let pauses = (kept?.found.pauses ?? []).filter { $0.until > now }
        let shown = pauses.map {
            ($0.node, Incident.Pause(until: Timestamp(unixNanoseconds: $0.until), reason: $0.reason))
        }
        return Dictionary(shown, uniquingKeysWith: Incident.Pause.later)
    }

    func pausePlan(windows: [MaintenanceWindow], labels: NodeLabels, isWatched: (NodeKey) -> Bool) -> PausePlan {
        var plan = PausePlan(kept?.found.selectionPauses ?? [], windows: windows, wallOffset: clocks.civilOffset)
        let now = clocks.now
        for pause in kept?.found.pauses ?? [] {
            if isWatched(pause.key) {
                plan.adopt(pause, labels: labels[pause.node], at: now)
            } else {
                plan.forget(pause.key)
            }
        }
        return plan
    }

    /// The configured policies with the tuned ones. Removes tunings that no longer apply.
    func policies(over configured: PolicyTable, for model: DetectorSpec, logger: Logger) -> PolicyTable {
        guard let kept else { return configured }
        let (policies, dropped) = kept.found.policies(over: configured, for: model)
        for tuning in dropped {
            logger.warning(
                "dropped a policy set by 'phi tune': its level no longer exists, or the detector does not support it",
                metadata: ["level": "\(tuning.level)", "policy": "\(tuning.policy)", "scope": "\(tuning.scope)"])
        }
        forget(dropped.map { .tuning(level: $0.level, $0.scope, nil) })
        return policies
    }

    /// Restores the nodes of the earlier run into a new detector.
    ///
    /// - Parameter members: Nodes that a gossip agent expects, besides the configured ones.
    /// - Returns: What has become of the nodes, and how long no detector ran.
    func restore(
        into detector: inout Detector, of configuration: ServiceConfiguration, members: [NodeIdentity],
        logger: Logger
    ) -> (nodes: NodeRecovery.Result, away: Duration?) {
        guard let kept else { return (NodeRecovery.Result(), nil) }
        let (now, reconnection) = (clocks.now, SelfObservation.reconnectionTime)
        let deadlines = NodeRecovery.RejoinDeadlines(
            now: now, soonest: now + reconnection, latest: now + max(reconnection, configuration.joinWithin))
        let nodes = NodeRecovery(kept.found, levels: detector.levels, expected: Set(configuration.expected + members))
        var result = nodes.restore(
            into: &detector, of: configuration.shard, from: kept.store, deadlines, civilOffset: clocks.civilOffset,
            logger: logger)
        forget(result.obsoleteChanges)
        // A cluster has the pings themselves.
        if configuration.cluster.name == nil {
            let runs = UnsavedRuns(in: kept.found, firstLevel: configuration.levels[0].name)
            result.unpersisted += runs.apply(to: &detector, at: clocks.time, into: &result.events)
        }
        if detector.nodeCount == 0, kept.found.lastSequence == 0 {
            logger.info("state store created")
        } else {
            logger.info(
                "state restored after a restart",
                metadata: [
                    "nodes": "\(detector.nodeCount)", "epoch": "\(kept.found.epoch)",
                    "event": "\(kept.found.lastSequence)",
                    "seconds": "\((clocks.now - now).nanoseconds.seconds)",
                ])
        }
        // A run that was killed wrote its last sign of life some seconds before.
        let last = max(result.lastArrival, kept.found.observedUntil ?? 0, kept.found.log.last?.at ?? 0)
        let away =
            last > 0 ? max(0, now.nanoseconds.addingSaturated(clocks.civilOffset).subtractingSaturated(last)) : nil
        return (result, away.map { .nanoseconds($0) })
    }

    private func forget(_ changes: [StoreChange]) { store?.append([], with: changes) }
}

extension ServiceClocks {
    /// The number of a new epoch.
    fileprivate var unixMilliseconds: UInt64 { UInt64(clamping: wall() / 1_000_000) }
}

extension StoreContents {
    /// A new log may lack the last verdicts, and the record of alerts may have them. A node with an open alert stays suspected until it
    /// is heard. The incident tracker judges jobs by their runs instead.
    fileprivate mutating func adoptSuspicions(ofAlertsIn folder: String, levels: [Level], _ clocks: ServiceClocks) {
        let time = Timestamp(unixNanoseconds: clocks.wall())
        guard log.isEmpty, let bytes = try? DurableFile(path: "\(folder)/incidents", layout: .twoCopies).read(),
            let down = try? IncidentTracker.suspicions(savedIn: bytes, at: time)
        else { return }
        let last = levels.firstIndex { $0.name == down.level } ?? 0
        for suspicion in down.nodes {
            for level in levels[...last] {
                suspect(suspicion.node, at: level.name, since: suspicion.since.unixNanoseconds)
            }
        }
    }
}
