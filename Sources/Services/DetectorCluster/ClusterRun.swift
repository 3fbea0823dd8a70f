import DetectorService
import EventLoop
import HeartbeatProtocol
import Logging
import PhiAccrual
import PhiConfiguration

/// The thread that connects a detector with etcd, and does what `ClusterMember` decides.
///
/// It renews the lease, too, so the lease ends if this thread or the detector hangs.
struct ClusterRun: ~Copyable {
    private let etcd: EtcdClient
    private let link: ClusterLink
    private let cluster: String
    private let logger: Logger
    private var member: ClusterMember
    private var identity: ClusterIdentity
    /// Nil before the first, and after its end.
    private var lease: Int64?
    private var nextRenewal = MonotonicClock.now
    private var needsSnapshot = true
    private var batchLimit = ClusterMember.maxBatch
    /// Then presence must end, because it would go out of date.
    private var isReadOnly = false
    private var isJoined = false
    private var problems = ReportedProblems()
    private var hasEverJoined = false
    private let started = MonotonicClock.now

    private static let leaseSeconds = 5, presenceSeconds = 10
    /// Longer than the lease of an earlier run can last, with a change of etcd's leader.
    private static let nameTimeout = Duration.seconds(12)
    /// How often the detector's listening and holds are read.
    private static let tick = Duration.milliseconds(100)

    init(
        _ member: ClusterMember, _ identity: ClusterIdentity, etcd: EtcdAccess, link: ClusterLink, logger: Logger,
        stop: WakeUp
    ) {
        (self.member, self.identity, self.link, self.logger) = (member, identity, link, logger)
        (self.etcd, cluster) = (EtcdClient(etcd, stop: stop), identity.cluster)
    }

    /// - Throws: `ClusterRefusal` at the start.
    mutating func run() throws {
        while !etcd.isStopped {
            do {
                try etcd.logIn()
                try takePart()
            } catch let error as EtcdError {
                if error.reason == .compacted { needsSnapshot = true }
                isReadOnly = error.reason == .full || error.reason == .forbidden
                receiveIfLate()
                if etcd.failOver() { goOnAlone(because: "\(error)") }
            } catch let error as ClusterRefusal {
                // Later, subscribers may rely on the local feed.
                if !hasEverJoined, MonotonicClock.now - started < .seconds(30) { throw error }
                goOnAlone(because: "\(error)")
                etcd.pause(.seconds(1))
            }
            exchangeWithDetector()
        }
        // The others take over at once.
        if let lease, isJoined { try? etcd.revoke(lease) }
    }

    /// Returns when it has to begin anew.
    private mutating func takePart() throws {
        guard link.listening != .stalled else {
            goOnAlone(because: "the detector no longer receives heartbeats")
            return etcd.pause(.seconds(1))
        }
        guard let (definition, revision) = try join() else { return }
        etcd.watch(member.keys.state, after: member.view.revision)
        /// The next transaction waits until the watch has brought the last one, or for a moment if that had no effect.
        var awaited: (revision: Int64?, until: Instant)?
        var nameTakenSince: Instant?
        while !etcd.isStopped, link.listening != .stalled {
            guard try renewIfDue(definition) else { return }
            member.apply(try etcd.dequeueChanges(), at: MonotonicClock.now)
            guard member.view.definition.revision == revision else { return }
            exchangeWithDetector()
            let now = MonotonicClock.now
            member.advance(to: now)
            nameTakenSince = member.isNameTaken ? nameTakenSince ?? now : nil
            if let since = nameTakenSince, now - since > Self.nameTimeout {
                throw identity.refusal(ofName: member.name)
            }
            if let revision = awaited?.revision, member.view.revision >= revision { awaited = nil }
            if let last = awaited, now >= last.until {
                guard last.revision == nil else { throw etcd.error(.unreachable("its watch is silent")) }
                awaited = nil
            }
            if awaited == nil { awaited = try write(at: now) }
            let time = awaited.map { $0.until - now } ?? (member.hasWork ? .zero : Self.tick)
            etcd.wait(for: min(time, Self.tick), orOn: [link.reports.wakeUp])
        }
    }

    /// Checks the definition, gets a lease, and reads all keys if necessary. Nil if it has to begin anew.
    private mutating func join() throws -> (ClusterDefinition, revision: Int64)? {
        let key = member.keys.definition
        let (version, present) = try etcd.read(key)
        guard let version else {
            let creation = Transaction(
                conditions: [.revision(of: key, is: 0)], operations: [.put(key, json: identity.newDefinition)])
            _ = try etcd.commit(creation)
            return nil
        }
        let stored = Stored<ClusterDefinition>(version)
        let definition = try identity.admit(to: stored.value, logger: logger)
        nextRenewal = MonotonicClock.now
        if try !renewIfDue(definition) { (lease, needsSnapshot) = (try etcd.grant(seconds: Self.leaseSeconds), true) }
        // After a restore from a backup, revisions are used again.
        if needsSnapshot || member.view.definition.value != definition
            || member.view.definition.revision != stored.revision
            || present < member.view.revision
        {
            var view = ClusterView(member.keys)
            let revision = try etcd.read(member.keys.state) { page in
                for version in page { view.apply(version) }
                receiveIfLate()
                _ = try renewIfDue(definition)
            }
            guard let lease else { return nil }
            (view.revision, needsSnapshot) = (revision, false)
            member.replace(view, lease: lease, at: MonotonicClock.now)
        }
        return (definition, stored.revision)
    }

    /// - Returns: False if the detector has no lease.
    private mutating func renewIfDue(_ definition: ClusterDefinition) throws(EtcdError) -> Bool {
        guard MonotonicClock.now >= nextRenewal else { return lease != nil }
        nextRenewal = MonotonicClock.now + .seconds(1)
        if let own = lease, try !etcd.keepAlive(own) {
            lease = nil
            goOnAlone(because: "the lease of this detector has ended")
        }
        if definition.presence != nil, !isReadOnly, try !etcd.keepAlive(definition.presenceLease) {
            // Another detector may be faster. Any lasting failure shows at the next write.
            _ = try? etcd.grant(definition.presenceLease, seconds: Self.presenceSeconds)
        }
        return lease != nil
    }

    private mutating func write(at now: Instant) throws(EtcdError) -> (revision: Int64?, until: Instant)? {
        let civil = Timestamp(unixNanoseconds: WallClock.now)
        guard let transaction = member.nextTransaction(limit: batchLimit, at: now, civil: civil) else {
            if !member.hasWork { noteSuccess() }
            return nil
        }
        do throws(EtcdError) {
            let revision = try etcd.commit(transaction)
            batchLimit = min(batchLimit + 1, ClusterMember.maxBatch)
            noteSuccess()
            return (revision, MonotonicClock.now + (revision == nil ? .milliseconds(20) : .seconds(5)))
        } catch {
            guard case .tooLarge = error.reason, batchLimit > 1 else { throw error }
            batchLimit /= 2
            return nil
        }
    }

    // MARK: The detector

    private mutating func exchangeWithDetector() {
        for report in link.reports.drain() {
            switch report {
            case .published(let events): for event in events { member.receive(event) }
            case .heard(let node, let arrival): member.noteHeartbeat(of: node, at: arrival)
            case .restored(let events): for event in events() { member.receive(event) }
            }
        }
        member.note(
            isListening: link.listening == .yes, holds: link.heldGroups.map { $0.map(GroupName.init) ?? .all },
            at: MonotonicClock.now)
        link.send(member.dequeueRequests())
        link.update {
            ($0.detectors, $0.shards) = (isJoined ? member.view.detectors.count : 0, member.watched?.count ?? 0)
        }
    }

    /// Restored nodes must be heard before their deadlines, however long etcd takes to say which.
    private mutating func receiveIfLate() {
        if MonotonicClock.now - started > .seconds(1), !member.locals.isEmpty { member.goOnAlone() }
        exchangeWithDetector()
    }

    private mutating func noteSuccess() {
        etcd.noteSuccess()
        isReadOnly = false
        guard !isJoined, member.isRegistered else { return }
        (isJoined, hasEverJoined, problems) = (true, true, ReportedProblems())
        logger.info("joined the cluster", metadata: ["cluster": "\(cluster)", "name": "\(member.name)"])
        link.update { ($0.scope, $0.problem) = (.cluster, nil) }
        link.publish(.clusterJoined(cluster))
    }

    private mutating func goOnAlone(because reason: String) {
        guard !etcd.isStopped else { return }
        member.goOnAlone()
        link.update { ($0.scope, $0.problem) = (.local, reason) }
        if problems.isEmpty { link.publish(.clusterLost(reason)) }
        isJoined = false
        guard problems.note(reason) else { return }
        logger.warning("verdicts are local until the cluster can be used: \(reason)")
    }
}
