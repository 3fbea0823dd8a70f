import PhiAccrual
import PhiDetectorService
import PhiEvents

/// One detector's part in the votes: what it watches, and what it writes. Pure: it is given its detector's events, the changes in etcd, and the time.
///
/// It compares the keys with what they should be, and proposes the difference. It does not need to know how a transaction ended: the keys are
/// compared again, and each write is conditional on what it was derived from. So a transaction may fail, be lost, or arrive late.
///
/// Only this type changes its state. The exception is `table`, which owns the rules for what is shown, and offers its own operations.
struct ClusterMember: Sendable {
    let name: String
    let levels: [String]
    /// How long a node that no detector knows stays suspected.
    let retention: Duration
    /// How long to wait for a node whose timeout is unknown.
    let joinWithin: Duration
    private(set) var view: ClusterView
    /// Of this detector's keys.
    private(set) var lease: Int64 = 0
    /// When it got its lease, or when the cluster's epoch began, whichever is later.
    private(set) var joined = Instant(nanoseconds: 0)
    private(set) var registration = Registration()
    private(set) var owners = ShardOwners(among: [], replicas: 0)
    var shards = WatchedShards()
    var hearing = Hearing()
    var absences = ClusterAbsences()
    private(set) var tokens: SeenTokens
    var table: FleetTable
    var pending = PendingNodes()
    var pendingGroups: Set<GroupName> = []
    var waits = NodeWaits()
    var requests: [ClusterLink.Request] = []
    var doubts = Doubts()
    /// When it last connected to etcd.
    private(set) var connected = Instant(nanoseconds: 0)
    private(set) var notices = PendingNotices()
    private var packer = OwnTransition.Packer()
    private var notListeningSince: Instant?
    /// False from a change of owners until each node was examined, and has said whether it needs this detector.
    var areNeedsKnown = true

    /// A busy machine pauses a detector for moments. If that cost its vote, another's false suspicion would decide alone.
    private static let toleratedPause = Duration.seconds(1)

    /// - Parameter tokens: Those that an earlier run saw.
    init(
        name: String, cluster: String, levels: [String], retention: Duration, joinWithin: Duration,
        tokens: SeenTokens = SeenTokens()
    ) {
        self.tokens = tokens
        (self.name, self.levels, self.retention, self.joinWithin) = (name, levels, retention, joinWithin)
        table = FleetTable(levels: levels)
        view = ClusterView(ClusterKeys(cluster: cluster))
    }

    var keys: ClusterKeys { view.keys }
    var isRegistered: Bool { view.detectors[name]?.lease == lease }
    /// Why it may not register; nil if it may, or has. The cause may be a detector that has died, and whose lease has not ended yet.
    var obstacle: String? {
        guard !isRegistered else { return nil }
        if view.detectors[name] != nil {
            return "another detector is up under the name \(name): give each detector its own --name"
        }
        return view.tooOldDetectors.first.map {
            "the detector \($0) is older than version 0.9.0: upgrade the whole cluster to 0.9.0 first, "
                + "or stop all older detectors before you start this one"
        }
    }

    var presenceLevel: Int? { view.definition.value?.presence.flatMap(levels.firstIndex) }

    mutating func dequeueRequests() -> [ClusterLink.Request] { exchange(&requests, with: []) }

    // MARK: The detector

    mutating func receive(_ report: ClusterLink.Report, at now: Instant) {
        switch report {
        case .published(let events):
            for event in events {
                receive(event, at: now)
                table.note(own: event, at: now)
            }
        case .restored(let events):
            for event in events {
                receive(event, at: nil)
                table.note(own: event, at: now)
            }
        case .pauses(let plan): table.follow(plan)
        case .absence(let node, let absence):
            absences.note(absence, of: node, isAlone: table.isAlone)
            examineSoon(node, isUrgent: absence?.levels ?? 0 > 0)
        case .silence(let node, let silence): note(silence, of: node)
        default: break
        }
    }

    private mutating func receive(_ event: EventMessage, at now: Instant?) {
        guard let node = event.node else { return }
        if let notice = NodeNotice(event) {
            if notice.change == .relabelled { table[own: node]?.apply(relabelling: notice) }
            return notices.append(notice, heardAt: isWatched(node) ? now : nil)
        }
        guard isWatched(node) else { return }
        switch event {
        case .transition(let transition):
            guard let level = levels.firstIndex(of: transition.level),
                transition.to != .forgotten || table[own: node] != nil
            else { return }
            var local = table[own: node] ?? LocalNode(levels: levels.count)
            local.apply(transition, level: level, packer: &packer, at: now)
            table[own: node] = local
            if level == 0, now != nil { notices.heardAgain.note(own: transition, of: node) }
            if transition.showsHeartbeat { hearing.noteHeartbeat() }
        case .notice(let notice):
            guard case .restarted = notice.meaning else { return }
            table[own: node]?.apply(restart: notice)
        }
        table[own: node]?.heardAtRevision = view.revision
        table[own: node]?.awaited = nil
        // Without etcd, ever new names would fill the memory.
        if table[own: node]?.isForgotten == true, view.nodes[node] == nil {
            table[own: node] = nil
            doubts.missed.note(node, by: [], at: joined)
            waits.answers.remove(node)
            waits.witnesses.remove(node)
            shards.note(nil, of: node, in: 0)
            return pending.remove(node)
        }
        examineSoon(node, isUrgent: event.kind == .notice)
    }

    private mutating func note(_ silence: ClusterLink.Silence?, of node: NodeIdentity) {
        if let arrival = silence?.lastArrival { noteHeartbeat(of: node, at: arrival) }
        if let silence { table[own: node]?.note(silence) }
        if let silence, table[own: node]?.missedGoodbye == .asked {
            table[own: node]?.missedGoodbye = .due(silence.joinWithin.map { silence.at + $0 })
            examineSoon(node)
        }
        // While the detector does not listen, heartbeats may wait in its queues.
        guard notListeningSince == nil else { return }
        if let silence {
            doubts.missed.note(silence.route, of: node)
            if waits.answers.note(silence, of: node) { examineSoon(node, isUrgent: true) }
        }
        if let arrival = silence?.lastArrival { notices.heardAgain.noteHeartbeat(of: node, at: arrival) }
    }

    mutating func noteHeartbeat(of node: NodeIdentity, at arrival: Instant) {
        guard let (since, revision) = table[own: node]?.awaited, arrival > since else { return }
        table[own: node]?.heardAtRevision = revision
        table[own: node]?.awaited = nil
        if let success = noticeOfAwaitedRun(of: node) { notices.append(success) }
        examineSoon(node)
    }

    /// - Parameter started: When this run of the detector began.
    /// - Returns: Since when some detector of the cluster has always listened, in Unix nanoseconds.
    mutating func noteCatchUp(ofRunSince started: Timestamp) -> Int64 {
        let others = view.detectors.values.compactMap { $0.value?.since }
        let since = registration.since ?? others.reduce(started.unixNanoseconds, min)
        registration.since = min(since, started.unixNanoseconds)
        return since
    }

    mutating func note(settings: [String: String]) { registration.settings = settings }

    mutating func note(isListening: Bool, holds: [GroupName], at now: Instant) {
        notListeningSince = isListening ? nil : notListeningSince ?? now
        if notListeningSince.map({ now - $0 >= Self.toleratedPause }) ?? true { registration.isListening = isListening }
        registration.holds = holds.sorted { $0.description < $1.description }
        registration.isDeaf = hearing.isDeaf ? true : nil
    }

    // MARK: etcd

    mutating func noteConnection(at now: Instant) { connected = now }

    /// An event of the cluster's feed.
    mutating func receive(common event: EventMessage, at now: Instant) {
        notices.note(common: event, at: now)
        notices.heardAgain.note(common: event, firstLevel: levels[0], at: now)
        notices.dropFailure(quotedIn: event, own: table)
        table.receive(common: event, at: now)
    }

    /// Replaces all verdicts of the cluster. `FleetTable` explains the parameters.
    mutating func receive(state: [EventMessage], restoredUpTo: UInt64, at now: Instant, time: Timestamp) {
        for event in state {
            notices.note(common: event, at: nil)
            let age = max(0, time.unixNanoseconds.subtractingSaturated(event.place.at.unixNanoseconds))
            notices.heardAgain.note(common: event, firstLevel: levels[0], age: .nanoseconds(age), at: now)
        }
        table.receive(state: state, restoredUpTo: restoredUpTo, at: now, time: time)
    }

    /// The notices that the cluster's feed lacks, and that still hold.
    mutating func noticesToWrite(at now: Instant) -> [NodeNotice] {
        notices.dropOutdated(in: table)
        // A closed connection or a reported failure follows the `silent-again` that it has caused.
        return notices.heardAgain.notices(at: now) + notices.pending
    }

    /// Continues with a new copy of all keys.
    mutating func replace(_ view: ClusterView, lease: Int64, at now: Instant) {
        let isNewEpoch = view.definition.value?.epoch != self.view.definition.value?.epoch
        if lease != self.lease || isNewEpoch { joined = now }
        // Its revisions say nothing about those of another epoch.
        for node in table.ownNodes where isNewEpoch {
            table[own: node]?.heardAtRevision = 0
            table[own: node]?.awaited = nil
        }
        (self.view, self.lease) = (view, lease)
        tokens.noteAll(in: view)
        pendingGroups = Set(view.groups.keys)
        followDetectors(at: now)
    }

    /// - Returns: The changes that this version knows, with what they mean.
    @discardableResult
    mutating func apply(_ changes: [KeyVersion], at now: Instant) -> [KeyChange] {
        var known: [KeyChange] = []
        var detectorsChanged = false
        for change in changes {
            waits.failedJobs.note(change, in: view, at: now)
            guard let meaning = view.apply(change) else { continue }
            known.append((meaning, change))
            switch meaning {
            case .detector: detectorsChanged = true
            case .node(let node), .opinion(let node, _), .record(.forgotten(let node)): examineSoon(node)
            case .leader(let group):
                pendingGroups.insert(group)
                tokens.note(view.groups[group]?.leader, of: group)
            case .claim(let group, let job):
                pendingGroups.insert(group)
                tokens.note(view.groups[group]?.claims[job], of: job, in: group)
            case .candidate(_, let group): pendingGroups.insert(group)
            case .presence(let node):
                examineSoon(node)
                pendingGroups.insert(GroupName(node.group))
            case .definition, .formerLife, .hold, .record, .member, .stop, .sender, .alerts, .report,
                .runs, .silentCarrier, .targets:
                break
            }
        }
        if detectorsChanged { followDetectors(at: now) }
        return known
    }

    /// A restore of etcd brings back the labels of its snapshot. Those that this detector has heard are newer.
    mutating func repeatLabels(lostIn events: [ClusterEvent]) {
        let updated = Set(events.filter { $0.revision ?? 0 > view.definition.revision }.compactMap(\.message.node))
        for row in table.rows.all where row.isShown && !updated.contains(row.identity) {
            guard let own = row.own, own.isHeard, own.labels != row.labels else { continue }
            notices.append(NodeNotice(.relabelled, row.identity, labels: own.labels))
        }
    }

    /// Without etcd, a detector keeps its shards. If it has none yet, it watches all.
    mutating func goOnAlone(at now: Instant) {
        if shards.all == nil { changeShards { $0.own(Set(UInt8.min ... .max), at: now) } }
    }

    /// Ends handovers, and finds nodes that are due.
    mutating func advance(to now: Instant) {
        requests += waits.answers.dequeueDue(at: now).map(ClusterLink.Request.reportSilence)
        guard now >= waits.nextSweep else { return }
        waits.nextSweep = now + .seconds(1)
        doubts.advance(to: now)
        requests += doubts.missed.nodesWithoutRoute.map(ClusterLink.Request.reportSilence)
        notices.advance(to: now)
        requests += notices.heardAgain.contradictedNodes.map(ClusterLink.Request.reportSilence)
        pendingGroups.formUnion(waits.lostCandidates.keys)
        pendingGroups.formUnion(waits.failedJobs.advance(to: now))
        if areNeedsKnown { changeShards { $0.followNeeds(at: now) } }
        hearing.note(isAlone: view.detectors.keys.allSatisfy(view.isDeaf), for: joinWithin, at: now)
        for node in waits.due.filter({ $0.value <= now }).keys.sortedByName() { examineSoon(node) }
    }

    // MARK: Shards

    func isWatched(_ node: NodeIdentity) -> Bool { shards.contains(NodeKey(of: node).firstByte) }

    private mutating func followDetectors(at now: Instant) {
        owners = ShardOwners(
            among: Set(view.detectors.keys).union([name]), deaf: Set(view.detectors.keys.filter(view.isDeaf)),
            replicas: view.definition.value?.replicas ?? 1)
        let owned = owners.shards(of: name)
        changeShards { $0.own(owned, at: now) }
        let doubted = doubts.unheard.lasting
        let known = Set(view.nodes.keys).union(table.ownNodes + doubted).union(shards.needingNodes)
        for node in known.sortedByName() { examineSoon(node) }
        areNeedsKnown = pending.isEmpty
    }

    private mutating func changeShards(_ change: (inout WatchedShards) -> Void) {
        let before = shards.all
        change(&shards)
        guard let all = shards.all, all != before else { return }
        requests.append(.watch(all))
        for node in table.ownNodes where !isWatched(node) {
            table[own: node] = nil
            examineSoon(node)
        }
        for node in Set(waits.expected.keys).union(shards.needingNodes).sortedByName() { examineSoon(node) }
    }

    mutating func examineSoon(_ node: NodeIdentity, isUrgent: Bool = false) {
        let (own, record) = (table[own: node]?.opinion, view.nodes[node]?.record.value)
        let isDisputed = own.flatMap { record.map($0.contradicts) }
        pending.insert(node, isUrgent: isUrgent || isDisputed == true)
    }
}

/// What a member waits for, apart from changes.
struct NodeWaits: Sendable {
    /// Since when it waits for nodes that the cluster trusts, and that this detector has not heard yet.
    var expected: [NodeIdentity: Instant] = [:]
    /// When to examine nodes again without a change.
    var due: [NodeIdentity: Instant] = [:]
    /// When to forget nodes on which no detector has an opinion.
    var orphans: [NodeIdentity: Instant] = [:]
    /// Since when the leaders of these groups have had no candidate for the terms that they claimed.
    var lostCandidates: [GroupName: Instant] = [:]
    var failedJobs = JobFailures()
    /// When to look for what is due.
    var nextSweep = Instant(nanoseconds: .min)
    var answers = OwnAnswers()
    var witnesses = WitnessWaits()
}
