import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiRequests

/// One detector's part in its cluster. It takes inputs and the time, and returns effects. Pure.
///
/// One thread runs it. The other threads get snapshots: `status`, `standing`, and `fleet`. Each fact has one owner inside it:
///
/// - `FleetTable` has the verdicts, labels, and pauses of nodes, and says which verdict is shown.
/// - `ClusterMember` has the copy of etcd's keys, and votes.
/// - `ClusterSharing` gives the detector commands and pings in etcd's order.
/// - `SenderRole` says who sends the alerts, and `ClusterClock` what time it is.
struct ClusterPart: Sendable {
    private(set) var member: ClusterMember
    private(set) var clock: ClusterClock
    private(set) var memory: ClusterMemory
    private var sharing: ClusterSharing
    private var sender = SenderRole()
    private var incidents: ClusterIncidents
    private var contact = EtcdContact()
    private var participation: Participation
    private var condition = ClusterLink.Condition()
    private var accessProblem: String?
    private var etcdHealth = EtcdHealth()
    /// When it ordered the last renewal of its lease that has succeeded.
    private var renewedAt = Instant(nanoseconds: .min)
    private var now: Instant
    private var nextTick: Instant
    private var effects = ClusterEffects()

    /// - Parameters:
    ///   - address: That of the detector's `listen`; empty without one.
    ///   - incidentLevel: The setting `incidents.level`.
    init(
        _ member: ClusterMember, _ status: ClusterStatus, _ memory: ClusterMemory, address: String,
        incidentLevel: String?, seed: UInt64,
        machineOffset: Int64, at now: Instant
    ) {
        self.member = member
        self.memory = memory
        self.now = now
        nextTick = now
        clock = ClusterClock(machineOffset: machineOffset)
        sharing = ClusterSharing(
            memory.progress, pings: PingOrder(kept: memory.keptPings.values.joined(), firstID: seed), address: address)
        incidents = ClusterIncidents(level: incidentLevel)
        participation = Participation(status, at: now)
    }

    var status: ClusterStatus { participation.status }
    var standing: ClusterStanding { participation.standing }
    var fleet: ShownFleet { member.table.rows.snapshot }

    /// When to take the next step without an input. The detector's condition should be read this often.
    var nextStep: Instant {
        let canVote =
            mayWrite && contact.writers(in: member.view, at: now).contains(.votes) && sharing.records.isCaughtUp
        if canVote, member.hasWork { return now }
        let usual = contact.nextAttempt(after: now) ?? now + .milliseconds(100)
        return contact.isWatching ? max(now, min(usual, member.waits.answers.nextCheck)) : usual
    }

    private var time: Timestamp { clock.time(of: now) }
    private var mayWrite: Bool { condition.listening != .stalled }

    mutating func step(_ inputs: [Input], at now: Instant) -> ClusterEffects {
        // The detector loop counts as stalled only after two seconds.
        sharing.pings.noteGap(from: mayWrite ? self.now : self.now - .seconds(2), to: now)
        participation.standing.advance(to: now)
        self.now = now
        for input in inputs {
            switch input {
            case .detector(let report): receive(report)
            case .condition(let condition): self.condition = condition
            case .machineOffset(let offset): clock.note(machineOffset: offset)
            case .accessProblem(let problem): accessProblem = problem
            case .etcd(let news): receive(news)
            case .peerWorks: participation.standing.peerWorkedAt = now
            }
        }
        advance()
        if mayWrite { order() }
        updateParticipation()
        if now >= nextTick || standing.isAlone(at: now) != member.table.isAlone { tick() }
        passChanges()
        effects.journal += member.absences.dequeueJournalInputs()
        effects.requests += member.dequeueRequests()
        sharing.pings.advance(takesPart: participation.takesPart, to: now, into: &effects)
        let problem = participation.takesPart ? nil : status.problem ?? "this one has not joined its cluster yet"
        effects.answers += contact.dequeueAnswers(sharing.records, problem: problem, at: now)
        remember()
        assert(!participation.takesPart || clock.isSettled && member.table.knowsState && sharing.mayVote)
        assert(!member.registration.isListening || sharing.mayVote, "a detector votes only after it has caught up")
        return exchange(&effects, with: ClusterEffects())
    }

    /// The detector keeps the pings that wait, leaves the alerts to its successor, and says that it will be back.
    mutating func stop() -> ClusterEffects {
        participation.standing.isSender = false
        sharing.pings.advance(takesPart: false, to: now, into: &effects)
        for case .ping(let ping) in effects.requests {
            effects.pingAnswers += ping.answer(.accepted).map { [$0] } ?? []
        }
        remember()
        var parts = [Transaction(operations: [.put(member.keys.stop(of: member.name), json: time.unixNanoseconds)])]
        if member.isSender, let write = sender.write(for: member, maxBytes: contact.limits.bytes, isLast: true, at: now)
        {
            parts.append(write)
        }
        if member.isRegistered { effects.orders.append(.commit(member.fenced(parts), hasSharedValues: true)) }
        return exchange(&effects, with: ClusterEffects())
    }

    // MARK: From the detector

    private mutating func receive(_ report: ClusterLink.Report) {
        member.receive(report, at: now)
        sharing.receive(report, for: member, at: now, time: time)
        passChanges()
        switch report {
        case .published(let events):
            let notices = events.filter { $0.isOnlyForOwnIncidents && !member.table.announces($0) }
            if !notices.isEmpty { effects.incidents.append(.events(notices)) }
        case .paused(let nodes): member.table.note(restoredPauses: nodes)
        case .reviewed(let node, let transitions): member.table.receive(review: transitions, of: node)
        case .caughtUp:
            member.table.noteCaughtUp(at: now)
            passChanges()
            effects.journal.append(
                .listening(since: member.registration.since.map(Timestamp.init(unixNanoseconds:)) ?? time))
        case .settings(let settings): incidents.change(settings, member.table, into: &effects)
        case .alerts(let json): sender.unsharedAlerts = json
        case .synchronize(let ticket): contact.synchronize(ticket, at: now)
        case .confirm(let ticket): contact.confirm(ticket)
        case .votes(let node, let ticket): effects.answers.append(.init(to: ticket, votes: member.view.votes(on: node)))
        default: break
        }
    }

    // MARK: From etcd

    private mutating func receive(_ news: EtcdNews) {
        switch news {
        case .missed(let events, let position):
            if member.table.knowsState { receive(common: events) } else { incidents.pass(past: events, into: &effects) }
            memory.position = position
        case .joined(let copy, let lease, let leaseTime, let limits):
            if let copy { receive(copy, lease: lease) }
            participation.leaseTime = leaseTime
            member.noteConnection(at: now)
            contact.noteJoin(limits, at: now)
        case .changes(let versions):
            let changes = member.apply(versions, at: now)
            for case (.report(let name), let version) in changes {
                clock.receive(
                    Stored<MemberReport>(version).value?.clock, of: name, isOwn: name == member.name,
                    in: version.revision, at: now)
            }
            if changes.contains(where: { $0.meaning == .alerts }) { rememberAlerts() }
            request(sharing.follow(changes, for: member, at: now, time: time))
            receive(common: member.keys.events(in: versions, epoch: member.view.epoch).map(\.message))
            memory.note(revision: member.view.revision, in: member.view)
        case .renewed(let check): renewedAt = check.at
        case .current(let check, let revision):
            contact.noteProof(of: check)
            participation.standing.currentAt = check.at
            memory.note(revision: revision, in: member.view)
        case .committed(let revision, let limits):
            let writer = contact.noteCommit(in: revision, limits, at: now)
            if let revision, writer == .pings { sharing.pings.noteCommit(in: revision) }
            if revision != nil, writer == .history { sharing.history.noteCommit() }
            if revision != nil, writer == .records { sharing.records.noteCommit() }
        case .health(let health): etcdHealth = health
        case .interrupted(let interruption): receive(interruption)
        }
    }

    private mutating func receive(_ interruption: EtcdNews.Interruption) {
        contact.noteInterruption()
        switch interruption {
        case .outdated: break
        case .leaseEnded: participation.goOnAlone(because: "the lease of this detector has ended", into: &effects)
        case .refusal(let refusal): participation.note(refusal, at: now, into: &effects)
        case .failure(let error, let isAway):
            if isAway { participation.goOnAlone(because: "\(error)", into: &effects) }
            // A client waits only for three seconds.
            if case .unreachable = error.reason {
                effects.answers += contact.dequeueAnswers(sharing.records, problem: "\(error)", at: now)
            }
        }
    }

    private mutating func receive(_ copy: EtcdNews.Copy, lease: Int64) {
        let view = copy.view
        let isFirst = !member.table.knowsState
        let isRestored = !isFirst && view.epoch != member.view.epoch
        if isRestored {
            let text = "etcd was restored or has lost the keys of the cluster; a new epoch begins"
            effects.log.append(.init(text: text, metadata: ["epoch": "\(view.epoch)"]))
        }
        sharing.noteNewCopy(view, after: isRestored ? nil : member.view.revision)
        clock.noteNewCopy(view)
        member.replace(view, lease: lease, at: now)
        memory.id = view.definition.value?.id
        participation.status.id = memory.id
        rememberAlerts()

        let isNewEpoch = memory.position?.epoch ?? view.epoch != view.epoch
        let known = memory.position?.epoch == view.epoch ? memory.position?.revision ?? 0 : 0
        memory.position = FeedPosition(epoch: view.epoch, revision: view.revision)
        guard isFirst || !copy.isContinuous else { return }
        if isFirst, !copy.isContinuous {
            effects.journal.append(.incompletePast)
            incidents.pass(past: copy.events.filter { $0.revision ?? 0 > known }.map(\.message), into: &effects)
        }
        effects.incidents.append(.incidentsOfOthers(copy.incidents, time))
        let state = copy.events.presentState(withAmendments: true).map(\.message)
        let restoredUpTo = isRestored ? ClusterEvent.lastSequence(of: view.definition.revision) : 0
        member.receive(state: state, restoredUpTo: restoredUpTo, at: now, time: time)
        if isNewEpoch { member.repeatLabels(lostIn: copy.events) }
        passChanges()
        incidents.beginTracking(member.table, into: &effects)
        if isFirst { effects.journal.append(.stateComplete(fleet)) }
    }

    private mutating func receive(common events: [EventMessage]) {
        for event in events {
            if event.isAboutPause {
                // Only the history needs it. Incidents follow the plan of pauses, which the detector also has without etcd.
                passChanges()
                effects.journal.append(.events([event]))
            } else if !event.isForOtherHistories {
                member.receive(common: event, at: now)
            }
        }
    }

    private mutating func passChanges() { incidents.pass(member.table.dequeueChanges(), time: time, into: &effects) }

    /// The member's earlier requests go first, because they say which nodes the detector watches.
    private mutating func request(_ more: [ClusterLink.Request]) { effects.requests += member.dequeueRequests() + more }

    // MARK: Time

    private mutating func advance() {
        let holds = condition.heldGroups.map { $0.map(GroupName.init) ?? .all }
        member.note(isListening: condition.listening == .yes && sharing.mayVote, holds: holds, at: now)
        member.note(settings: condition.settings)
        // Restored nodes must be heard before their deadlines, however long etcd takes to say which.
        let isLate =
            member.shards.count == 0 && now - participation.started > .seconds(1) && !member.table.ownNodes.isEmpty
        if isLate || status.problem != nil { member.goOnAlone(at: now) }
        clock.advance(in: member.view, as: member.name, to: now)
        member.table.note(hasClusterTime: clock.isSettled, at: now, time: time)
        if clock.dequeueJump() { sharing.noteJumpOfClock(to: clock.offset, in: member.view) }
        guard contact.isWatching else { return }
        member.advance(to: now)
        sender.advance(member, receivers: condition.receivers, isBehind: standing.isBehind(at: now), to: now)
        if clock.isSettled {
            request(sharing.update(&member, started: clock.time(of: participation.started), at: now, time: time))
        }
    }

    private mutating func tick() {
        nextTick = now + .seconds(1)
        let isAlone = standing.isAlone(at: now)
        sharing.advance(isComplete: participation.takesPart && member.view.missingMembers.isEmpty, to: now, time: time)
        let aloneSince = isAlone ? clock.time(of: standing.currentAt) : nil
        effects.asksPeers = standing.mayBecomeAlone(at: now)
        // A detector passes a ping on only if etcd does not take it, and only to a `listen`.
        let getsPings = !sharing.address.isEmpty || member.view.members.count == 1
        member.table.advance(
            aloneSince: aloneSince, holds: member.registration.holds,
            getsPingsSince: getsPings ? standing.peerWorkedAt : nil, to: now, time: time)
        for node in member.absences.followOwn(in: member.table.isolation, at: now) { member.examineSoon(node) }
        if participation.takesPart, now - member.connected >= ClusterMember.timeToShareJobs {
            request(sharing.reviewJobs(of: &member, at: now, time: time))
        }
        // Labels that only this detector has heard go to etcd first.
        if participation.takesPart, member.notices.pending.isEmpty {
            request(member.table.dequeueMissedLabels(at: now))
        }
        passChanges()
        if isAlone {
            incidents.beginTracking(member.table, into: &effects)
            effects.journal.append(.listening(since: time))
        }
        effects.incidents += ClusterIncidents.blindness(alone: member, status, standing, at: now)
        effects.incidents += ClusterIncidents.blindness(ofCluster: member, status, etcdHealth, time: time)
        let view = participation.takesPart ? member.view : nil
        participation.status.silentCarriers = view?.agreedSilentCarriers
        effects.incidents += incidents.state(
            in: view, failedJobs: member.waits.failedJobs, ownCarriers: isAlone ? condition.silentCarriers : nil)
        noteProblems()
    }

    private mutating func noteProblems() {
        guard participation.takesPart else {
            return participation.note(problems: ownProblems, warnings: [], at: now, into: &effects)
        }
        let reports = member.view.reports.sorted { $0.key < $1.key }
        var problems = ownProblems + reports.filter { $0.key != member.name }.flatMap(\.value.problems)
        if standing.isBehind(at: now) {
            problems.append("this detector gets the changes in etcd late, so its verdicts may be out of date")
        }
        let redundancy = Redundancy(view: member.view, time: time)
        participation.standing.hasSoundPeers = redundancy.covers(member.name)
        let differences = Differences(in: member.view, from: condition.settings)
        participation.status.differences = differences.problems
        let warnings = reports.map(\.value.warning) + [redundancy.reboots, etcdHealth.missingMembers]
        participation.note(
            problems: problems, warnings: warnings.compactMap(\.self) + differences.warnings, at: now, into: &effects)
    }

    private var ownProblems: [String] {
        [clock.problem(of: member.name), accessProblem, etcdHealth.quotaProblem].compactMap(\.self)
    }

    private mutating func updateParticipation() {
        participation.note(obstacle: contact.isWatching ? member.obstacle : nil, at: now, into: &effects)
        if !mayWrite {
            participation.goOnAlone(because: "the detector no longer receives heartbeats", into: &effects)
        } else if contact.isWorking, member.isRegistered, sharing.mayVote, standing.currentAt >= member.connected {
            participation.standing.confirmedAt = max(standing.confirmedAt, renewedAt)
            participation.standing.isSender = member.isSender
            participation.standing.isSteppingBack = sender.isSteppingBack
            if sharing.records.isCaughtUp { participation.noteSuccess(into: &effects) }
        }
        let view = participation.takesPart ? member.view : nil
        participation.status.detectors = view?.detectors.count ?? 0
        participation.status.shards = member.shards.count
        participation.status.members = view?.detectors.keys.sorted()
        participation.status.sender = view?.sender.value
        guard view == nil || status.differences == nil else { return }
        participation.status.differences = view.map { Differences(in: $0, from: condition.settings).problems }
    }

    // MARK: To etcd

    private mutating func order() {
        if contact.beginJoining() {
            effects.orders.append(
                .join(.init(view: member.view, tokens: member.tokens, position: memory.position, time: time)))
        }
        let writers = contact.writers(in: member.view, at: now)
        if !write(forFirstOf: writers), writers.contains(.votes), !member.hasWork { contact.isWorking = true }
        if let check = contact.dueCheck(in: member.view, at: now) { effects.orders.append(.check(check)) }
    }

    /// - Returns: False if none of them has anything to write.
    private mutating func write(forFirstOf writers: [EtcdContact.Writer]) -> Bool {
        // While it catches up, its opinions may be about nodes that were forgotten.
        for writer in writers where !sharing.records.isCatchingUp || writer == .detector {
            guard let transaction = transaction(of: writer) else { continue }
            contact.noteWrite(by: writer)
            effects.orders.append(.commit(transaction, hasSharedValues: writer != .votes))
            return true
        }
        return false
    }

    private mutating func transaction(of writer: EtcdContact.Writer) -> Transaction? {
        let limits = contact.limits
        guard member.isRegistered || writer == .votes else { return nil }
        var parts: [Transaction] = []
        switch writer {
        case .votes:
            guard !member.isRegistered || sharing.records.isCaughtUp else { return nil }
            return member.nextTransaction(limit: limits.count, at: now, civil: time)
        case .pings: if sharing.records.isCaughtUp { parts = sharing.pings.writes(for: member, within: limits) }
        case .records: parts = sharing.writes(for: member, within: limits, at: now, time: time)
        case .history:
            if sharing.mayVote, let write = sharing.history.nextWrite(for: member, maxBytes: limits.bytes, at: now) {
                parts = [write]
            }
        case .detector:
            let targets = condition.targets.write(for: member, maxBytes: limits.bytes)
            if let targets { return member.fenced([targets]) }
            if let report = changedReport() {
                let key = member.keys.report(of: member.name)
                parts = [Transaction(operations: [.put(key, json: report, lease: member.lease)])]
            }
            if sharing.mayVote, let write = sender.write(for: member, maxBytes: limits.bytes, at: now) {
                parts.append(write)
            }
        }
        return parts.isEmpty ? nil : member.fenced(parts)
    }

    /// Nil if the others know all that it has to say.
    private mutating func changedReport() -> MemberReport? {
        let report = MemberReport(
            of: member, sender, condition, problems: ownProblems,
            clock: clock.reading(after: member.view.revision, at: now))
        return clock.owesReading || report.hasNews(after: member.view.reports[member.name]) ? report : nil
    }

    // MARK: To the state folder

    private mutating func rememberAlerts() {
        if let ledgers = memory.note(alertsIn: member.view) { participation.standing.inheritance = ledgers }
    }

    private mutating func remember() {
        memory.tokens = member.tokens
        memory.keptPings = sharing.pings.kept
        memory.progress = sharing.records.progress
    }
}
