import PhiAccrual
import PhiDetectorService
import PhiEvents

/// What makes the detectors of a cluster one installation, beyond their votes: the commands of operators, the pings of jobs, a
/// common history, and a list of members. Pure.
///
/// The detector gets commands and pings through one queue, in the order of their revisions.
struct ClusterSharing: Sendable {
    /// So many detectors survive the loss of one. While fewer are registered, those that have gone are missed.
    private static let enoughDetectors = 3

    var records: RecordExchange
    var pings: PingOrder
    private var checkpoints = JobCheckpoints()
    var history = SharedHistory()
    /// The address of the detector's `listen`; empty without one.
    let address: String
    /// The last notice about each node's pause, until the detector has caught up.
    private var earlyPauses: [NodeIdentity: EventMessage] = [:]
    private var watchedShards: Set<UInt8> = []
    /// Up to this revision, it has looked for late pings. Those from before its start were the task of other detectors.
    private var reviewedRevision = Int64.max

    /// Whether it has caught up once. Until then, it has no vote.
    var mayVote: Bool { records.hasCaughtUp }

    init(_ progress: RecordExchange.Progress?, pings: PingOrder, address: String) {
        records = RecordExchange(progress)
        self.pings = pings
        self.address = address
    }

    // MARK: The detector

    mutating func receive(_ report: ClusterLink.Report, for member: ClusterMember, at now: Instant, time: Timestamp) {
        switch report {
        case .changed(let changes): records.note(changes, in: member.view)
        case .caughtUp:
            records.noteCaughtUp()
            // The end of such a pause will be shared, so its beginning must be too.
            for case (_, .notice(var notice)) in exchange(&earlyPauses, with: [:]).sortedByName()
            where notice.meaning != .resumed {
                notice.place.at = time
                history.append(.notice(notice), of: member)
            }
        case .ping(let ping): pings.receive(ping, at: now, time: time)
        case .applied(let answer): pings.note(answer)
        case .jobChanged(let node, let isGone):
            if !isGone || member.view.hasJob(node) { checkpoints.noteChange(of: node, isGone: isGone, at: now) }
        case .job(let node, let record): checkpoints.note(record, of: node)
        case .downtime(let notice): history.append(.notice(notice), of: member)
        case .incidents(let saved): history.unsharedIncidents = saved
        case .published(let events):
            for event in events where event.isAboutPause || event.kind == .incident && event.isForOtherHistories {
                // Until it has caught up, it may announce pauses that have ended.
                if mayVote || !event.dependsOnRequests {
                    history.append(event, of: member)
                } else if let node = event.node {
                    earlyPauses[node] = event
                }
            }
        default: break
        }
    }

    /// Gives the detector all records and jobs if it may have missed some, and asks it for checkpoints.
    /// - Parameter started: When this run of the detector began.
    mutating func update(_ member: inout ClusterMember, started: Timestamp, at now: Instant, time: Timestamp)
        -> [ClusterLink.Request]
    {
        var requests: [ClusterLink.Request] = []
        let shards = member.shards.all ?? []
        if shards != watchedShards, !shards.isSubset(of: exchange(&watchedShards, with: shards)) { records.noteGap() }
        for node in pings.removeRepeated(in: member.view) where !records.needsCatchUp {
            if let history = history(of: node, for: member, at: time) { requests.append(.replay(history)) }
        }
        if records.isCaughtUp { requests += checkpoints.requests(for: member, pings, at: now) }
        guard records.needsCatchUp, member.isRegistered else { return requests }

        let view = member.view
        let since = member.noteCatchUp(ofRunSince: started)
        var state = records.catchUp(with: view, as: member.name, listeningSince: since)
        for node in view.jobs.union(pings.jobs).sortedByName() where member.isWatched(node) {
            let history = history(of: node, for: member, at: time)
            if let history { state.jobs.append(history) }
            checkpoints.examineSoon(node)
            if history == nil || view.hasLeft(node) && view.nodes[node] == nil {
                checkpoints.noteChange(of: node, isGone: true, at: now)
            }
        }
        return requests + [.catchUp(state)]
    }

    /// Asks the detector for the bad runs that no one was told of.
    mutating func reviewJobs(of member: inout ClusterMember, at now: Instant, time: Timestamp) -> [ClusterLink.Request]
    {
        var requests: [ClusterLink.Request] = []
        let late = member.view.latePings(after: exchange(&reviewedRevision, with: member.view.revision))
        for node in member.table.dequeueJobsToReview(latePings: late, at: now) {
            if let history = history(of: node, for: member, at: time) {
                requests.append(.reviewRuns(history))
            } else {
                member.table.receive(review: [], of: node)
            }
        }
        return requests
    }

    /// Nil if the detector does not watch the job, or nothing has happened to it.
    private func history(of node: NodeIdentity, for member: ClusterMember, at time: Timestamp) -> JobHistory? {
        member.isWatched(node) ? member.view.history(of: node, kept: pings.kept(of: node), at: time) : nil
    }

    /// Call it about once a second.
    /// - Parameter isComplete: Whether all detectors take part.
    mutating func advance(isComplete: Bool, to now: Instant, time: Timestamp) {
        checkpoints.advance(isComplete: isComplete, to: now)
        pings.forgetForeignPings(at: time)
    }

    /// The ends of pauses and the times of jobs must be read again.
    mutating func noteJumpOfClock(to offset: Int64, in view: ClusterView) {
        records.noteGap()
        pings.correctTimes(offset: offset)
        pings.removeWritten(in: view, after: 0)
    }

    // MARK: From etcd

    /// - Parameter revision: Up to which the former copy had the same history; nil if etcd was restored.
    mutating func noteNewCopy(_ view: ClusterView, after revision: Int64?) {
        records.noteNewCopy(isRestored: revision == nil)
        pings.noteNewCopy()
        reviewedRevision = min(reviewedRevision, view.revision)
        pings.removeWritten(in: view, after: revision ?? 0)
    }

    /// - Precondition: The member has applied the changes.
    mutating func follow(_ changes: [KeyChange], for member: ClusterMember, at now: Instant, time: Timestamp)
        -> [ClusterLink.Request]
    {
        var requests: [ClusterLink.Request] = []
        var adopted: [SharedChange] = []
        // A history has all of these changes, so it comes last.
        var replayed: Set<NodeIdentity> = []
        // These jobs are back after a goodbye. A detector that was away until then lacks their earlier runs.
        var returned: Set<NodeIdentity> = []
        for (meaning, version) in changes {
            switch meaning {
            case .runs(let node) where version.value != nil:
                checkpoints.examineSoon(node)
                let mayApply = !replayed.contains(node) && !records.needsCatchUp
                guard let next = pings.receive(version, of: node, mayApply: mayApply, time: time) else {
                    replayed.insert(node)
                    continue
                }
                if !adopted.isEmpty { requests.append(.adopt(exchange(&adopted, with: []))) }
                requests += next.map(ClusterLink.Request.ping)
                let verdict = member.table[own: node]?.transitions[0]?.to
                if verdict == nil || verdict == .left, member.view.records[.job(node)] != nil { returned.insert(node) }
            case .node(let node) where version.value == nil && member.view.hasJob(node):
                checkpoints.noteChange(of: node, isGone: true, at: now)
            case .record(.job(let node)) where version.value != nil:
                let mark = Stored<CheckpointMark>(version).value
                if mark?.isAmended == true { checkpoints.noteAmendedCheckpoint(of: node) }
                if mark?.isAmended != false { replayed.insert(node) }
            case .record(let name):
                if let change = records.receive(version, named: name, in: member.view) { adopted.append(change) }
                if case .forgotten(let node) = name, member.view.hasJob(node) {
                    checkpoints.noteChange(of: node, isGone: true, at: now)
                }
            default: break
            }
        }
        guard !records.needsCatchUp else { return [] }
        if !adopted.isEmpty { requests.append(.adopt(adopted)) }
        for node in replayed.union(returned).sortedByName() {
            if let history = history(of: node, for: member, at: time) { requests.append(.replay(history)) }
        }
        return requests
    }

    // MARK: To etcd

    mutating func writes(for member: ClusterMember, within limits: WriteLimits, at now: Instant, time: Timestamp)
        -> [Transaction]
    {
        var parts = records.writes(limit: limits.count, maxBytes: limits.bytes, in: member.view, at: now, time: time)
        if parts.isEmpty, mayVote { parts = Array(membership(of: member).prefix(limits.count)) }
        if parts.isEmpty { parts = checkpoints.writes(in: member.view, within: limits, at: now) }
        return parts
    }

    private func membership(of member: ClusterMember) -> [Transaction] {
        let view = member.view
        let missing = view.missingMembers.map { Transaction.Operation.delete(view.keys.member($0)) }
        // A new detector replaces a missing one.
        guard view.members[member.name] == address else {
            return [
                Transaction(
                    operations: [.put(view.keys.member(member.name), json: address)]
                        + missing.prefix(view.members[member.name] == nil ? 1 : 0))
            ]
        }
        let areEnough = view.detectors.count >= max(Self.enoughDetectors, view.definition.value?.replicas ?? 0)
        let pastStops = view.stops.keys.sorted().filter { $0 == member.name || view.members[$0] == nil }
        let deletions = (areEnough ? missing : []) + pastStops.map { .delete(view.keys.stop(of: $0)) }
        return deletions.map { Transaction(operations: [$0]) }
    }
}

extension ClusterView {
    /// By detector, its verdict at the first level, or why it has no vote.
    func votes(on node: NodeIdentity) -> [String: String] {
        var votes = members.mapValues { _ in "missing" }
        for (name, registration) in detectors {
            let opinion = nodes[node]?.opinions[name].flatMap { isCurrent($0, of: name) ? $0.value : nil }
            votes[name] = opinion?[0].verdict.rawValue ?? "no-opinion"
            if registration.value?.isHolding(GroupName(node.group)) == true { votes[name] = "hold" }
            if registration.value?.isListening != true { votes[name] = "not-listening" }
        }
        return votes
    }

}
