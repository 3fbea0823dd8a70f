import DetectorService
import EventLoop
import HeartbeatProtocol
import Logging
import PhiAccrual
import PhiConfiguration

/// The thread that connects a detector with etcd: it runs a `ClusterSession`, and says how that goes.
///
/// It renews the lease, too, so the lease ends if this thread or the detector hangs.
struct ClusterRun: ~Copyable {
    private let etcd: EtcdClient
    private let link: ClusterLink
    private let logger: Logger
    private var session: ClusterSession<EtcdClient>
    private var files: ClusterFiles
    private var invitations: SharedInvitations?
    private var isJoined = false
    private var problems = ReportedProblems()
    private var hasEverJoined = false
    private let started = MonotonicClock.now
    private var nextWarningCheck = MonotonicClock.now
    /// When a warning was last logged; nil while there is none.
    private var warned: Instant?
    /// Pings for the jobs of other detectors, which arrived while etcd was away.
    private var keptPings: [Ping] = []

    private static let maxKeptPings = 10_000
    /// How often the detector's listening and holds are read.
    private static let tick = Duration.milliseconds(100)

    init(_ link: ClusterLink, _ configuration: ServiceConfiguration, logger: Logger, stop: WakeUp) {
        let (status, own, levels) = (link.status, configuration.cluster, configuration.levels.map(\.name))
        let (files, etcd) = (ClusterFiles(in: configuration.state, logger: logger), EtcdClient(own.etcd, stop: stop))
        let member = ClusterMember(
            name: status.detector, cluster: status.name, levels: levels, retention: configuration.retention,
            joinWithin: configuration.joinWithin, tokens: files.readTokens())
        let identity = ClusterIdentity(
            cluster: status.name, id: own.id ?? files.id, levels: levels, replicas: own.replicas,
            presence: own.presenceLevel(among: levels))
        session = ClusterSession(member, identity, etcd: etcd)
        session.sharing = ClusterSharing(files.progress, started: etcd.civilTime)
        session.sharing?.address = configuration.security.listen?.advertised.description ?? ""
        invitations = SharedInvitations(configuration)
        link.update { $0.id = identity.id }
        (self.etcd, self.link, self.logger, self.files) = (etcd, link, logger, files)
    }

    /// - Throws: `ClusterRefusal` at the start.
    mutating func run() throws {
        while !etcd.isStopped {
            do {
                try etcd.logIn()
                try takePart()
            } catch let error as EtcdError {
                session.note(error)
                Self.receiveIfLate(&session, link, started: started)
                // A client waits only for three seconds.
                if case .unreachable = error.reason { session.sharing?.confirm(unless: "\(error)") }
                if etcd.failOver() { goOnAlone(because: "\(error)") }
            } catch let error as ClusterRefusal {
                // Later, subscribers may rely on the local feed.
                if !hasEverJoined, MonotonicClock.now - started < session.nameTimeout + .seconds(18) { throw error }
                goOnAlone(because: "\(error)")
                etcd.pause(.seconds(1))
            }
            exchangeWithDetector()
        }
        persist(isUrgent: true)
        // The others take over at once.
        link.alerts.standing.withLock { $0.isSender = false }
        exchangeWithDetector()
        if isJoined, session.sharing?.unsharedAlerts != nil { _ = try? session.act() }
        if let lease = session.lease, isJoined { try? etcd.revoke(lease) }
    }

    /// Returns when it has to begin anew.
    private mutating func takePart() throws {
        guard link.listening != .stalled else {
            goOnAlone(because: "the detector no longer receives heartbeats")
            return etcd.pause(.seconds(1))
        }
        let (lease, epoch) = (session.lease, session.member.view.definition.value?.epoch)
        let hasJoined = try session.join { [link, started] in Self.receiveIfLate(&$0, link, started: started) }
        if lease != nil, session.lease != lease { goOnAlone(because: Self.leaseEnded) }
        guard hasJoined else { return }
        if let epoch, let new = session.member.view.definition.value?.epoch, new != epoch {
            logger.warning(
                "etcd was restored or has lost the keys of the cluster; a new epoch begins",
                metadata: ["epoch": "\(new)"])
        }
        while !etcd.isStopped, link.listening != .stalled, try session.follow() {
            exchangeWithDetector()
            try sharePings()
            let time = try session.act()
            if session.isWorking { noteSuccess() }
            etcd.wait(for: min(time ?? Self.tick, Self.tick), orOn: [link.reports.wakeUp, link.unsharedPings.wakeUp])
        }
        if session.lease == nil { goOnAlone(because: Self.leaseEnded) }
    }
    private static let leaseEnded = "the lease of this detector has ended"

    private mutating func persist(isUrgent: Bool = false) {
        if session.identity.isAdmitted, let id = session.identity.id {
            files.store(id: id)
            link.admittedID.withLock { $0 = id }
            link.update { $0.id = id }
        }
        if let progress = session.sharing?.records.progress { files.store(progress) }
        guard session.member.hasNewTokens else { return }
        session.member.hasNewTokens = !files.store(session.member.tokens, isUrgent: isUrgent) { MonotonicClock.now }
    }

    // MARK: The detector

    private mutating func exchangeWithDetector() {
        Self.exchange(&session, link)
        link.apply(session.dequeuePings())
        let (detectors, shards) = (isJoined ? session.member.view.detectors.count : 0, session.member.shards.count)
        let view = isJoined ? session.member.view : nil
        if let view, let changes = invitations?.reconcile(with: view, at: MonotonicClock.now) {
            session.receive(.changed(changes), at: MonotonicClock.now)
        }
        var differences = view?.differences(from: session.member.registration.settings ?? [:])
        if let problem = invitations?.problem { differences?.append(problem) }
        link.update { status in
            status.detectors = detectors
            status.shards = shards
            status.members = view?.detectors.keys.sorted()
            status.sender = view?.sender.value
            status.differences = differences
        }
        session.sharing?.confirm(unless: link.status.problem)
        persist()
        reportWarning(at: MonotonicClock.now)
    }

    private mutating func sharePings() throws(EtcdError) {
        while !keptPings.isEmpty, try session.share(Array(keptPings.prefix(ClusterMember.maxBatch))) {
            keptPings.removeFirst(min(keptPings.count, ClusterMember.maxBatch))
        }
        var rest = link.unsharedPings.drain()[...]
        defer { keep(rest) }
        while !rest.isEmpty {
            let batch = rest.prefix(ClusterMember.maxBatch)
            guard try session.share(batch.map(\.ping)) else { return }
            for pending in batch { pending.receipt?.noteShared() }
            rest = rest.dropFirst(batch.count)
        }
    }

    /// A job that this detector watches has the ping with its true time, and is shared as a whole when etcd is back.
    private mutating func keep(_ pings: ArraySlice<PendingPing>) {
        for pending in pings {
            if !session.member.isWatched(pending.ping.node.identity) { keptPings.append(pending.ping) }
            pending.receipt?.noteShared()
        }
    }

    private static func exchange(_ session: inout ClusterSession<EtcdClient>, _ link: ClusterLink) {
        let now = MonotonicClock.now
        let isListening = link.listening == .yes && session.sharing?.mayVote == true
        session.member.note(
            isListening: isListening, holds: link.heldGroups.map { $0.map(GroupName.init) ?? .all }, at: now)
        for report in link.reports.drain() { session.receive(report, at: now) }
        session.member.registration.settings = link.settings.withLock { $0 }
        session.sharing?.knowsVerdicts = link.alerts.knowsVerdicts
        session.sharing?.canSend = link.alerts.canSend
        if let alerts = link.alerts.unshared.withLock({ $0.take() }) { session.sharing?.unsharedAlerts = alerts }
        link.send(session.member.dequeueRequests())
    }

    /// Restored nodes must be heard before their deadlines, however long etcd takes to say which.
    private static func receiveIfLate(
        _ session: inout ClusterSession<EtcdClient>, _ link: ClusterLink, started: Instant
    ) {
        let now = MonotonicClock.now
        if now - started > .seconds(1), !session.member.locals.isEmpty { session.member.goOnAlone(at: now) }
        exchange(&session, link)
    }

    /// The status has it while it lasts, and the log every ten minutes.
    private mutating func reportWarning(at now: Instant) {
        guard now >= nextWarningCheck else { return }
        nextWarningCheck = now + .seconds(2)
        let warning = session.member.warning?.escapingControls
        link.update { $0.warning = warning }
        guard let warning else { return warned = nil }
        guard warned.map({ now - $0 >= .seconds(600) }) ?? true else { return }
        warned = now
        logger.warning("\(warning)")
    }

    private mutating func noteSuccess() {
        etcd.noteSuccess()
        guard session.member.isRegistered, let sharing = session.sharing, sharing.mayVote else { return }
        link.alerts.standing.withLock { [member = session.member] in
            sharing.update(&$0, of: member, at: MonotonicClock.now)
        }
        guard !isJoined, sharing.records.isCaughtUp else { return }
        (isJoined, hasEverJoined, problems) = (true, true, ReportedProblems())
        let (cluster, name) = (session.identity.cluster, session.member.name)
        logger.info("joined the cluster", metadata: ["cluster": "\(cluster)", "name": "\(name)"])
        link.update { ($0.scope, $0.problem) = (.cluster, nil) }
        link.publish(.clusterJoined(cluster))
    }

    private mutating func goOnAlone(because reason: String) {
        guard !etcd.isStopped else { return }
        session.member.goOnAlone(at: MonotonicClock.now)
        link.update { ($0.scope, $0.problem) = (.local, reason) }
        link.alerts.standing.withLock { $0.problem = reason }
        // Further pings wait in their mailbox, and are refused when that is full.
        if keptPings.count < Self.maxKeptPings { keep(link.unsharedPings.drain()[...]) }
        if problems.isEmpty { link.publish(.clusterLost(reason)) }
        isJoined = false
        guard problems.note(reason) else { return }
        logger.warning("verdicts are local until the cluster can be used: \(reason)")
    }
}

extension EtcdClient: ClusterStore {
    var now: Instant { MonotonicClock.now }
    var civilTime: Timestamp { Timestamp(unixNanoseconds: WallClock.now) }
}
