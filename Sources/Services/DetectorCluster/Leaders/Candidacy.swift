import PhiAccrual

/// Whether the job of this process may run under the present leader.
package enum Claim: Hashable, Sendable {
    /// The process claims nothing: it is no candidate, another node leads, or it may not write.
    case none
    /// The job may run with this token. If it follows a job that is known to have ended, it need not wait.
    case own(token: Int64, followsEndedJob: Bool = false)
    /// The next answer will tell.
    case pending
    case taken(by: Candidate)
}

/// Keeps the key of a candidate in etcd, and claims its job whenever its node leads.
///
/// Each job of a group has one claim. One process can hold it, and the claim gives one token, for one start of the job. If that job is
/// gone and a candidate of the same node wants to start it again, the candidate writes the claim anew. The node then keeps the lead,
/// and the job gets a higher token. If the node has no candidate left, the detectors pass the lead on.
///
/// The job without a name has the leader's token, which programs read from etcd. A *term* lasts from one write of the leader's key to
/// the next, so a new start of that job writes the leader's key too. A named job has the revision of its own claim as its token.
/// So no job is interrupted when another one starts again.
///
/// It has no clock or connection but those of its store. So tests run it in virtual time.
struct Candidacy<Store: ClusterStore> {
    /// False once etcd has denied the permission. The job then runs without a claim.
    private(set) var mayWrite = true
    private let candidate: Candidate
    private let group: GroupName
    private let keys: ClusterKeys
    private let etcd: Store
    private var lease: Int64?
    private var nextRenewal = Instant(nanoseconds: .min)
    /// The revision at which it wrote its own key.
    private var registration = Int64.max
    /// Of the last claim that was granted. It is kept, because etcd may compact the revisions that show it.
    private var succession: (token: Int64, followsEndedJob: Bool)?

    /// Longer than `Leadership.validity`, so that no job is taken from a leader that could still run it.
    private static var leaseSeconds: Int { 10 }
    private static var renewalInterval: Duration { .seconds(2) }

    init(_ candidate: Candidate, in group: GroupName, keys: ClusterKeys, etcd: Store) {
        self.candidate = candidate
        self.group = group
        self.keys = keys
        self.etcd = etcd
    }

    private var ownKey: String { keys.candidate(candidate.id, in: group) }
    private var claimKey: String { keys.claim(group, job: candidate.jobName) }

    /// The keys for which the user of etcd needs `readwrite`, in words.
    var neededKeys: String {
        "\(keys.leader(group)), \(claimKey), and the prefix \(keys.candidate("", in: group))"
    }

    /// Call it about once a second, with the leader that etcd has just given.
    /// - Parameter spentToken: The token of a job that had to stop.
    mutating func claim(_ leader: Stored<LeaderRecord>, spentToken: Int64?) throws(EtcdError) -> Claim {
        guard mayWrite else { return .none }
        do {
            try renewIfDue()
            guard let record = leader.value, record.isNode(of: candidate) else { return .none }
            return try claimJob(under: leader, as: candidate.claim(under: record), spentToken: spentToken)
        } catch {
            if error.reason == .forbidden { mayWrite = false }
            throw error
        }
    }

    /// Call it when the job is gone. Without it, the next leader waits for the end of the lease.
    /// - Parameters:
    ///   - isClean: False if the job has failed. The detectors then warn if no other job follows.
    ///   - endedToken: As in `Leadership`.
    mutating func withdraw(isClean: Bool, endedToken: Int64?) {
        guard let lease = lease.take() else { return }
        do {
            if isClean { try markClaimAsStopped(endedToken: endedToken) }
            try etcd.revoke(lease)
        } catch {}
    }

    private func markClaimAsStopped(endedToken: Int64?) throws(EtcdError) {
        let leader = Stored<LeaderRecord>(try etcd.read(keys.leader(group), at: 0).version)
        let claim = Stored<Candidate>(try etcd.read(claimKey, at: 0).version)
        guard var own = claim.value, own.id == candidate.id, leader.isClaimed(by: claim) else { return }
        own.stopped = true
        // A process that has not started its job yet may still be waiting for an earlier job to end.
        if let endedToken, endedToken == claim.token ?? leader.token { own.ended = true }
        _ = try etcd.commit(
            Transaction(
                conditions: [
                    .revision(of: keys.leader(group), is: leader.revision),
                    .revision(of: claimKey, is: claim.revision),
                ],
                operations: [.put(claimKey, json: own)]))
    }

    private mutating func renewIfDue() throws(EtcdError) {
        let now = etcd.now
        guard now >= nextRenewal else { return }
        if let known = lease, try !etcd.keepAlive(known) { lease = nil }
        // A restore of etcd, or an operator, may have removed the key and left the lease.
        let stored = try etcd.read(ownKey, at: 0).version
        if lease == nil || stored?.lease != lease { try register() }
        nextRenewal = now + Self.renewalInterval
    }

    private mutating func register() throws(EtcdError) {
        // A candidate that cannot claim would keep the lead from all others. etcd checks permissions before the condition, which is false.
        _ = try etcd.commit(
            Transaction(
                conditions: [.revision(of: ownKey, is: .max)],
                operations: [.touch(keys.leader(group)), .put(claimKey, json: candidate)]))
        let id = if let lease { lease } else { try etcd.grantLease(0, seconds: Self.leaseSeconds).id }
        lease = id
        registration = try etcd.commit(Transaction(operations: [.put(ownKey, json: candidate, lease: id)])) ?? .max
    }

    private mutating func grant(_ claim: Stored<Candidate>, under leader: Stored<LeaderRecord>) -> Claim {
        guard let token = claim.token ?? leader.token else { return .pending }
        if succession?.token != token {
            succession = (token, (try? followsEndedJob(claim, under: leader)) ?? false)
        }
        return .own(token: token, followsEndedJob: succession?.followsEndedJob == true)
    }

    /// Whether the claim before this one says that its job has ended, and no other job can have started since.
    ///
    /// A process that may only read runs its job without a claim, so no other node must have led in between. A restore of etcd can
    /// bring back an old claim, so this process must have been a candidate when that job ended, and the tokens must be of one epoch.
    private func followsEndedJob(_ claim: Stored<Candidate>, under leader: Stored<LeaderRecord>) throws(EtcdError)
        -> Bool
    {
        let former = Stored<Candidate>(try etcd.read(claimKey, at: claim.revision - 1).version)
        guard former.value?.ended == true, former.revision > registration else { return false }
        if leader.revision < former.revision { return true }
        let formerLeader = Stored<LeaderRecord>(try etcd.read(keys.leader(group), at: leader.revision - 1).version)
        return formerLeader.exists && formerLeader.revision < former.revision
            && formerLeader.value?.tokenOffset == leader.value?.tokenOffset
    }

    private mutating func claimJob(under leader: Stored<LeaderRecord>, as ownClaim: Candidate, spentToken: Int64?)
        throws(EtcdError) -> Claim
    {
        let claim = Stored<Candidate>(try etcd.read(claimKey, at: 0).version)
        var write = Transaction(
            conditions: [
                .revision(of: keys.leader(group), is: leader.revision), .revision(of: claimKey, is: claim.revision),
                .lease(of: ownKey, is: lease ?? 0),
            ], operations: [.put(claimKey, json: ownClaim)])
        guard leader.isClaimed(by: claim) else {
            guard let revision = try etcd.commit(write) else { return .pending }
            return grant(Stored(value: ownClaim, revision: revision), under: leader)
        }

        if let holder = claim.value, holder.id != candidate.id {
            let key = keys.candidate(holder.id, in: group)
            if try etcd.read(key, at: 0).version != nil { return .taken(by: holder) }
            write.conditions.append(.revision(of: key, is: 0))
        } else if claim.value != nil, claim.token ?? leader.token != spentToken {
            return grant(claim, under: leader)
        }
        if candidate.job == nil { write.operations.append(.touch(keys.leader(group))) }
        _ = try etcd.commit(write)
        return .pending
    }
}
