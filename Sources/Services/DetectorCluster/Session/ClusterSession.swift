import PhiAccrual
import PhiEvents

/// Carries out the orders of a `ClusterPart` at etcd: it reads and watches the keys, renews the leases, and commits transactions.
///
/// It has no clock or connection but those of its store. So tests run it in virtual time.
struct ClusterSession<Store: ClusterStore> {
    typealias Send = (EtcdNews) -> Void

    private let etcd: Store
    private let keys: ClusterKeys
    private let name: String
    private var identity: ClusterIdentity
    /// Nil before the first, and after its end. etcd may grant more time than it is asked for.
    private(set) var lease: (id: Int64, time: Duration)?
    private var nextRenewal = Instant(nanoseconds: .min)
    private var nextProbe = Instant(nanoseconds: .min)
    private var nextHealthCheck = Instant(nanoseconds: .min)
    private var presence = PresenceLeases()
    private var lastCheck: (leases: [Int64], at: Instant)
    private var limits = WriteLimits()
    /// Nil unless it watches.
    private var proof: WatchProof?
    private var needsCopy = true
    /// The epoch of the last copy.
    private var epoch: UInt64 = 0
    /// Whether etcd has lost revisions of that epoch.
    private var isRolledBack = false
    /// Transactions in a row that had no effect.
    private var misses = 0
    /// Whether a watch has stalled, and no later one has brought a change.
    private var hasStalled = false
    /// Whether all members of etcd have failed since it last joined.
    private var isAway = false

    private static var leaseSeconds: Int { 5 }
    /// Other detectors do not win so many races. The copy must be wrong.
    private static var maxMisses: Int { 200 }
    /// The detector has no vote until it has read these, which takes some seconds.
    private static var maxMissedRevisions: Int64 { 20_000 }

    init(name: String, _ identity: ClusterIdentity, etcd: Store) {
        self.name = name
        self.identity = identity
        self.etcd = etcd
        keys = ClusterKeys(cluster: identity.cluster)
        lastCheck = ([], etcd.now)
    }

    /// Call it when an order or bytes of the watch have arrived, and ten times a second.
    mutating func turn(_ orders: [EtcdOrder], send: Send) {
        do {
            var check: EtcdOrder.Check?
            for order in orders {
                switch order {
                case .join(let join): try self.join(join, send)
                case .check(let latest): if proof != nil { check = latest }
                case .commit(let transaction, let hasSharedValues):
                    guard proof != nil else { continue }
                    let revision = try commit(transaction, hasSharedValues: hasSharedValues)
                    send(.committed(revision: revision, limits))
                }
            }
            if let check { try perform(check, send) }
            if proof != nil { try follow(send) }
        } catch let error as EtcdError {
            if error.reason == .compacted { needsCopy = true }
            isAway = etcd.failOver()
            interrupt(.failure(error, isAway: isAway), send)
            if isAway { etcd.backOff() }
        } catch {
            interrupt((error as? ClusterRefusal).map { .refusal($0) } ?? .outdated, send)
            etcd.backOff()
        }
    }

    /// Ends the lease, so that the others take over at once. The member of etcd on this machine may have stopped first.
    mutating func leave(after orders: [EtcdOrder]) {
        guard let lease, !isAway else { return }
        repeat {
            if case .commit(let transaction, _) = orders.last { _ = try? etcd.commit(transaction) }
            if (try? etcd.revoke(lease.id)) != nil { return }
        } while !etcd.failOver()
    }

    private mutating func interrupt(_ interruption: EtcdNews.Interruption, _ send: Send) {
        proof = nil
        etcd.stopWatching()
        send(.interrupted(interruption))
    }

    // MARK: Joining

    /// Checks the definition and etcd's history, gets a lease, reads all keys if necessary, and begins to watch them.
    private mutating func join(_ order: EtcdOrder.Join, _ send: Send) throws {
        try etcd.connect()
        let (version, present) = try etcd.read(keys.definition, at: 0)
        if !isRolledBack, try !hasHistory(of: order.view, upTo: present) { isRolledBack = true }
        let stored = Stored<ClusterDefinition>(version)
        guard stored.exists else {
            let beginsEpoch = isRolledBack || present < order.tokens.highest
            return try define(
                identity.newDefinition(at: order.time), beginsEpoch: beginsEpoch, inPlaceOf: stored, order, send)
        }
        let definition = try identity.admit(to: stored.value)
        try probe()
        nextRenewal = etcd.now
        if lease != nil, try !renewIfDue() { return interrupt(.leaseEnded, send) }
        let known = order.view.definition
        if lease == nil || isRolledBack || known.value != definition || known.revision != stored.revision {
            needsCopy = true
        }
        if lease == nil { lease = try etcd.grantLease(0, seconds: Self.leaseSeconds) }

        var copy: EtcdNews.Copy?
        if needsCopy {
            var read = try readAll(definition)
            guard read.view.definition.revision == stored.revision else { return interrupt(.outdated, send) }
            // A later epoch means that another detector has noticed already.
            if definition.epoch <= epoch && (isRolledBack || read.view.isBehind(order.view))
                || order.tokens.areAhead(of: read.view)
            {
                return try define(definition, beginsEpoch: true, inPlaceOf: stored, order, send)
            }
            read.isContinuous = try readMissedEvents(after: order.position, before: read, definition, send)
            copy = read
        }
        guard let lease else { return interrupt(.leaseEnded, send) }
        if copy != nil { presence = PresenceLeases() }
        epoch = definition.epoch
        needsCopy = false
        isAway = false
        isRolledBack = false
        misses = 0
        lastCheck = ([], etcd.now)
        let revision = (copy?.view ?? order.view).revision
        proof = WatchProof(after: revision)
        etcd.watch(keys.all, after: revision)
        send(.joined(copy, lease: lease.id, leaseTime: lease.time, limits))
    }

    /// After a restore from a snapshot, etcd uses revisions again, and other programs may have used them up to the present one.
    private mutating func hasHistory(of view: ClusterView, upTo present: Int64) throws(EtcdError) -> Bool {
        guard present >= view.revision else { return false }
        do throws(EtcdError) {
            for change in view.lastChanges {
                let found = try etcd.read(change.key, at: view.revision).version
                guard found == (change.value == nil ? nil : change) else { return false }
            }
        } catch {
            guard error.reason == .compacted else { throw error }
            needsCopy = true
        }
        return true
    }

    private mutating func readAll(_ definition: ClusterDefinition) throws -> EtcdNews.Copy {
        var copy = EtcdNews.Copy(view: ClusterView(keys))
        let start = etcd.now
        let revision = try etcd.read(keys.all) { page in
            for version in page {
                copy.view.apply(version)
                if version.key == keys.incidents { copy.incidents = SharedHistory.incidents(in: version) }
            }
            copy.events += keys.events(in: page.filter { $0.key != keys.history }, epoch: definition.epoch)
            try renewWhileReading(since: start, definition)
        }
        copy.view.revision = revision
        copy.events = copy.events.inOrder(epoch: definition.epoch)
        return copy
    }

    /// - Returns: False if etcd no longer has all of them, or they are too many.
    private mutating func readMissedEvents(
        after position: FeedPosition?, before copy: EtcdNews.Copy, _ definition: ClusterDefinition, _ send: Send
    ) throws -> Bool {
        let position = position ?? FeedPosition(epoch: definition.epoch, revision: 0)
        guard position.epoch == definition.epoch, position.revision <= copy.view.revision else { return false }
        guard let end = copy.view.lastWriter?.revision, end > position.revision else { return true }
        let first = max(position.revision, end - Self.maxMissedRevisions)
        let start = etcd.now
        do {
            // The range has the last writer, so that the watch is sure to reach the end.
            try etcd.replay(KeyRange(start: keys.lastWriter, end: keys.feed.end), after: first, upTo: end) { page in
                if let last = page.last {
                    let events = keys.events(in: page, epoch: definition.epoch).map(\.message)
                    send(.missed(events, upTo: FeedPosition(epoch: definition.epoch, revision: last.revision)))
                }
                try renewWhileReading(since: start, definition)
            }
        } catch let error as EtcdError where error.reason == .compacted {
            return false
        }
        return first == position.revision
    }

    private mutating func renewWhileReading(since start: Instant, _ definition: ClusterDefinition) throws(EtcdError) {
        _ = try renewIfDue()
        // It does not know yet which leases are in use.
        if etcd.now - start > .milliseconds(500), definition.presence != nil {
            try presence.renew(ClusterView.presenceLeases(of: definition), in: etcd)
        }
    }

    /// Afterwards, this or another detector has written a definition, which is to be read.
    private mutating func define(
        _ definition: ClusterDefinition, beginsEpoch: Bool, inPlaceOf stored: Stored<ClusterDefinition>,
        _ order: EtcdOrder.Join, _ send: Send
    ) throws(EtcdError) {
        var definition = definition
        if beginsEpoch { definition.beginEpoch(after: epoch, highestToken: order.tokens.highest, at: order.time) }
        _ = try etcd.commit(
            Transaction(
                conditions: [.revision(of: keys.definition, is: stored.revision)],
                operations: [.put(keys.definition, json: definition)]))
        interrupt(.outdated, send)
    }

    /// Fails if etcd is full, or the user may only read. The detector then lets its leases end, so that all readers notice.
    ///
    /// etcd checks its quota and the permissions before the condition, which is false. So this adds no revision.
    private mutating func probe() throws(EtcdError) {
        nextProbe = etcd.now + .seconds(5)
        _ = try etcd.commit(
            Transaction(
                conditions: [.revision(of: keys.lastWriter, is: .max)], operations: [.put(keys.lastWriter, json: name)])
        )
    }

    /// - Returns: False if the detector has no lease.
    private mutating func renewIfDue() throws(EtcdError) -> Bool {
        guard etcd.now >= nextRenewal else { return lease != nil }
        nextRenewal = etcd.now + .milliseconds(500)
        if let own = lease, try !etcd.keepAlive(own.id) { lease = nil }
        return lease != nil
    }

    // MARK: Taking part

    private mutating func perform(_ check: EtcdOrder.Check, _ send: Send) throws(EtcdError) {
        guard try renewIfDue() else { return interrupt(.leaseEnded, send) }
        if etcd.now >= nextProbe { try probe() }
        let (version, present) = try etcd.read(keys.lastWriter, at: 0)
        proof?.expect(version?.revision ?? 0, for: check, present: present, at: etcd.now)
        send(.renewed(check))
        if etcd.now >= nextHealthCheck {
            nextHealthCheck = etcd.now + .seconds(15)
            if let health = etcd.health() { send(.health(health)) }
        }
        lastCheck = (check.presenceLeases, etcd.now)
    }

    private mutating func follow(_ send: Send) throws(EtcdError) {
        let changes = try etcd.dequeueChanges()
        if changes.contains(where: { $0.key == keys.definition }) || misses >= Self.maxMisses { needsCopy = true }
        // Changes must not pile up before a detector that hangs.
        guard !needsCopy, etcd.now - lastCheck.at < .seconds(10) else { return interrupt(.outdated, send) }
        if let last = changes.last {
            hasStalled = false
            proof?.noteChanges(upTo: last.revision, at: etcd.now)
            send(.changes(changes))
        }
        if let (check, present) = proof?.dequeueProven() {
            if check.isWorking { etcd.noteSuccess() }
            send(.current(check, revision: present))
        }
        if proof?.isStalled(at: etcd.now) == true {
            // If a new watch is no better, the others must get this detector's duties.
            if exchange(&hasStalled, with: true), let lease { try etcd.revoke(lease.id) }
            throw etcd.error(.unreachable("its watch is silent"))
        }
        if etcd.now - lastCheck.at < .seconds(2) { try presence.renew(lastCheck.leases, in: etcd) }
    }

    /// - Returns: Its revision; nil if it had no effect.
    private mutating func commit(_ transaction: Transaction, hasSharedValues: Bool) throws(EtcdError) -> Int64? {
        for id in transaction.leases(below: [keys.presence, keys.leaders]) { try presence.prepare(id, in: etcd) }
        let start = etcd.now
        do throws(EtcdError) {
            let revision = try etcd.commit(transaction)
            limits.noteSuccess(after: etcd.now - start)
            misses = revision == nil ? misses + 1 : 0
            if let revision { proof?.expect(revision, at: etcd.now) }
            return revision
        } catch {
            // A lease may have ended sooner than it should.
            if case .other = error.reason { presence = PresenceLeases() }
            if hasSharedValues, error.reason == .tooLarge(limit: "--max-request-bytes"), limits.shrinkValues() {
                return nil
            }
            guard limits.noteFailure(error.reason, after: etcd.now - start) else { throw error }
            return nil
        }
    }
}

extension Transaction {
    /// Those that its writes to these folders use.
    fileprivate func leases(below folders: [KeyRange]) -> Set<Int64> {
        operations.reduce(into: []) { leases, operation in
            switch operation {
            case .put(let key, _, let lease) where lease != 0 && folders.contains(where: { key.hasPrefix($0.start) }):
                leases.insert(lease)
            case .nested(let transaction): leases.formUnion(transaction.leases(below: folders))
            case .put, .touch, .delete: break
            }
        }
    }
}
