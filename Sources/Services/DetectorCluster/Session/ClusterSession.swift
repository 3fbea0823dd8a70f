import DetectorService
import HeartbeatProtocol
import PhiAccrual

/// Keeps a member's copy of the keys true, renews the leases, and commits what the member proposes.
///
/// It never waits, and has no clock or connection but those of its store. So tests run it in virtual time.
struct ClusterSession<Store: ClusterStore> {
    var member: ClusterMember
    /// Nil for a member that only votes.
    var sharing: ClusterSharing?
    private(set) var identity: ClusterIdentity
    /// Nil before the first, and after its end.
    private(set) var lease: Int64?
    /// Whether the last turn wrote, or found nothing to write.
    private(set) var isWorking = false
    /// Longer than the lease of an earlier run can last, with a change of etcd's leader. etcd may grant more than it is asked for.
    private(set) var nameTimeout = Duration.seconds(12)
    private let etcd: Store
    private var nextRenewal = Instant(nanoseconds: .min)
    private var nextProbe = Instant(nanoseconds: .min)
    private var presence = PresenceLeases()
    private var batch = BatchLimit()
    private var needsSnapshot = true
    /// The last epoch of the member's copy.
    private var epoch: UInt64 = 0
    /// Whether etcd has lost revisions of that epoch.
    private var isRolledBack = false
    /// The next transaction waits until the watch has brought the last one, or for a moment if that had no effect.
    private var awaited: (revision: Int64?, until: Instant)?
    /// Transactions in a row that had no effect.
    private var misses = 0
    /// Whether the last transaction was one of `sharing`.
    private var hasShared = false
    private var nameTakenSince: Instant?
    /// From other detectors.
    private var pings: [Ping] = []

    private static var leaseSeconds: Int { 5 }
    /// Other detectors do not win so many races. The copy must be wrong.
    private static var maxMisses: Int { 200 }

    init(_ member: ClusterMember, _ identity: ClusterIdentity, etcd: Store) {
        (self.member, self.identity, self.etcd) = (member, identity, etcd)
    }

    /// Call `join` next.
    mutating func note(_ error: EtcdError) {
        if error.reason == .compacted { needsSnapshot = true }
    }

    // MARK: Joining

    /// Checks the definition and etcd's history, gets a lease, reads all keys if necessary, and begins to watch them.
    ///
    /// - Parameter onPage: Called now and then while it reads.
    /// - Returns: False if it has to begin anew.
    /// - Throws: `EtcdError` or `ClusterRefusal`.
    mutating func join(onPage: (inout Self) -> Void) throws -> Bool {
        (awaited, nameTakenSince, isWorking) = (nil, nil, false)
        let (version, present) = try etcd.read(member.keys.definition, at: 0)
        if !isRolledBack, try !hasSameHistory(upTo: present) { (isRolledBack, needsSnapshot) = (true, true) }
        let stored = Stored<ClusterDefinition>(version)
        guard stored.exists else {
            var definition = identity.newDefinition(at: etcd.civilTime)
            if isRolledBack || present < member.tokens.highest { beginEpoch(of: &definition) }
            return try define(definition, inPlaceOf: stored)
        }
        var definition = try identity.admit(to: stored.value)
        try probe()
        nextRenewal = etcd.now
        if try !renewIfDue() {
            let granted = try etcd.grantLease(0, seconds: Self.leaseSeconds)
            (lease, nameTimeout, needsSnapshot) = (granted.id, granted.time * 2 + .seconds(2), true)
        }
        if needsSnapshot || member.view.definition.value != definition
            || member.view.definition.revision != stored.revision
        {
            needsSnapshot = true
            let view = try readAll(definition, onPage)
            guard let lease, view.definition.revision == stored.revision else { return false }
            // A later epoch means that another detector has noticed already.
            if definition.epoch <= epoch && (isRolledBack || view.isBehind(member.view))
                || member.tokens.areAhead(of: view)
            {
                beginEpoch(of: &definition)
                return try define(definition, inPlaceOf: stored)
            }
            (epoch, needsSnapshot, isRolledBack, misses) = (definition.epoch, false, false, 0)
            presence = PresenceLeases()
            sharing?.noteNewCopy()
            member.replace(view, lease: lease, at: etcd.now)
        }
        member.connected = etcd.now
        etcd.watch(member.keys.state, after: member.view.revision)
        return true
    }

    /// After a restore from a snapshot, etcd uses revisions again, and other programs may have used them up to the present one.
    private mutating func hasSameHistory(upTo present: Int64) throws(EtcdError) -> Bool {
        guard present >= member.view.revision else { return false }
        do throws(EtcdError) {
            for change in member.view.lastChanges {
                let found = try etcd.read(change.key, at: member.view.revision).version
                guard found == (change.value == nil ? nil : change) else { return false }
            }
        } catch {
            guard error.reason == .compacted else { throw error }
            needsSnapshot = true
        }
        return true
    }

    private mutating func readAll(_ definition: ClusterDefinition, _ onPage: (inout Self) -> Void) throws
        -> ClusterView
    {
        var (view, isLong) = (ClusterView(member.keys), false)
        let revision = try etcd.read(member.keys.state) { page in
            for version in page { view.apply(version) }
            onPage(&self)
            _ = try renewIfDue()
            // It does not know yet which leases are in use.
            if isLong, definition.presence != nil {
                try presence.renew(ClusterView.presenceLeases(of: definition), in: etcd)
            }
            isLong = true
        }
        view.revision = revision
        return view
    }

    private func beginEpoch(of definition: inout ClusterDefinition) {
        definition.beginEpoch(after: epoch, highestToken: member.tokens.highest, at: etcd.civilTime)
    }

    /// - Returns: False: this or another detector has written a definition, which is to be read.
    private func define(_ definition: ClusterDefinition, inPlaceOf stored: Stored<ClusterDefinition>) throws(EtcdError)
        -> Bool
    {
        let key = member.keys.definition
        _ = try etcd.commit(
            Transaction(
                conditions: [.revision(of: key, is: stored.revision)], operations: [.put(key, json: definition)]))
        return false
    }

    /// Fails if etcd is full, or the user may only read. The detector then lets its leases end, so that all readers notice.
    ///
    /// etcd checks its quota and the permissions before the condition, which is false. So this adds no revision.
    private mutating func probe() throws(EtcdError) {
        nextProbe = etcd.now + .seconds(5)
        _ = try etcd.commit(
            Transaction(
                conditions: [.revision(of: member.keys.lastWriter, is: .max)],
                operations: [.put(member.keys.lastWriter, json: member.name)]))
    }

    /// - Returns: False if the detector has no lease.
    private mutating func renewIfDue() throws(EtcdError) -> Bool {
        guard etcd.now >= nextRenewal else { return lease != nil }
        nextRenewal = etcd.now + .seconds(1)
        if let own = lease, try !etcd.keepAlive(own) { lease = nil }
        return lease != nil
    }

    // MARK: Taking part

    /// Renews the leases, and applies the changes that have arrived.
    /// - Returns: False if it has to join again.
    mutating func follow() throws(EtcdError) -> Bool {
        guard try renewIfDue(), let definition = member.view.definition.value else { return false }
        let revision = member.view.definition.revision
        let changes = try etcd.dequeueChanges()
        let (folder, own) = (member.keys.pings.start, member.keys.pings(at: member.name))
        for change in changes where change.key.hasPrefix(folder) && change.key != own {
            pings += change.value.map(SharedPing.pings) ?? []
        }
        member.apply(changes, at: etcd.now)
        guard member.view.definition.revision == revision, !needsSnapshot else {
            needsSnapshot = true
            return false
        }
        sharing?.follow(changes, for: &member, at: etcd.now)
        if etcd.now >= nextProbe { try probe() }
        let inUse = member.view.leases
        try presence.renew(ClusterView.presenceLeases(of: definition).filter { inUse[$0] != nil }, in: etcd)
        return true
    }

    mutating func receive(_ report: ClusterLink.Report, at now: Instant) {
        member.receive(report, at: now)
        sharing?.receive(report, for: member, at: now)
    }

    mutating func dequeuePings() -> [Ping] { exchange(&pings, with: []) }

    /// Writes pings to this detector's key for them. Each value replaces the one before, and the watch of every detector brings all.
    /// - Returns: False without a lease.
    func share(_ pings: [Ping]) throws(EtcdError) -> Bool {
        guard let lease else { return false }
        let key = member.keys.pings(at: member.name)
        return try etcd.commit(Transaction(operations: [.put(key, json: pings.map(SharedPing.init), lease: lease)]))
            != nil
    }

    /// Commits at most one transaction.
    /// - Returns: How long to wait for changes at most; nil if there is nothing to do without them.
    /// - Throws: `EtcdError` or `ClusterRefusal`.
    mutating func act() throws -> Duration? {
        let now = etcd.now
        isWorking = false
        member.advance(to: now)
        nameTakenSince = member.isNameTaken ? nameTakenSince ?? now : nil
        if let since = nameTakenSince, now - since > nameTimeout { throw identity.refusal(ofName: member.name) }
        if let revision = awaited?.revision, member.view.revision >= revision { awaited = nil }
        if let last = awaited, now >= last.until {
            guard last.revision == nil else { throw etcd.error(.unreachable("its watch is silent")) }
            awaited = nil
        }
        // Its opinions may be about nodes that were forgotten while it was away.
        if sharing?.records.isCatchingUp == true { return .milliseconds(20) }
        if awaited == nil { try write(at: now) }
        return awaited.map { $0.until - now } ?? (member.hasWork ? .zero : nil)
    }

    private mutating func write(at now: Instant) throws(EtcdError) {
        // The two take turns, so that neither many jobs nor many verdicts keep the others waiting.
        let isTurnOfVotes = hasShared && member.hasWork
        let shared =
            isTurnOfVotes
            ? nil : sharing?.nextTransaction(for: member, limit: batch.count, at: now, time: etcd.civilTime)
        hasShared = shared != nil
        guard let transaction = shared ?? member.nextTransaction(limit: batch.count, at: now, civil: etcd.civilTime)
        else {
            if !member.hasWork { (isWorking, misses) = (true, 0) }
            return
        }
        for id in transaction.leases where id != lease { try presence.prepare(id, in: etcd) }
        let start = etcd.now
        do throws(EtcdError) {
            let revision = try etcd.commit(transaction)
            batch.noteSuccess(after: etcd.now - start)
            if revision != nil, !hasShared { member.notices.noteCommit() }
            if revision != nil, hasShared { sharing?.noteCommit() }
            (isWorking, misses) = (true, revision == nil ? misses + 1 : 0)
            if misses >= Self.maxMisses { needsSnapshot = true }
            awaited = (revision, etcd.now + (revision == nil ? .milliseconds(20) : .seconds(5)))
        } catch {
            // A lease may have ended sooner than it should.
            if case .other = error.reason { presence = PresenceLeases() }
            if hasShared, error.reason == .tooLarge(limit: "--max-request-bytes"), sharing?.shrink() == true { return }
            guard batch.noteFailure(error.reason, after: etcd.now - start) else { throw error }
        }
    }
}

extension Transaction {
    /// Those that its writes use.
    fileprivate var leases: Set<Int64> {
        operations.reduce(into: []) { leases, operation in
            switch operation {
            case .put(_, _, let lease) where lease != 0: leases.insert(lease)
            case .nested(let transaction): leases.formUnion(transaction.leases)
            case .put, .delete: break
            }
        }
    }
}
