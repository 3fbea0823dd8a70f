import PhiAccrual
import PhiHeartbeatFormat

/// All decisions of a prober: which targets there are, when and where each is probed, and what a detector gets.
///
/// It owns no clock, socket, or resolver. After each call, carry out `dequeueActions()`. At `nextInstant()`, call `expire` and
/// `beginNext`. Instants are nanoseconds of a monotonic clock.
package struct ProbedFleet: Sendable {
    private(set) var plan = ProbePlan()
    let maxTargets: Int
    private(set) var nodes: [ProbedNode?] = []
    /// Two targets under one name would speak for each other.
    private(set) var numbers: [NodeIdentity: Int] = [:]
    var names = KnownNames()
    /// What was logged about listed targets that are not probed, as long as it is true.
    var omissions: Set<ProberNote> = []
    var actions: [ProberAction] = []
    private var free: [Int] = []
    private var starts = TimingWheel()
    private var timeouts = TimingWheel()
    /// Nodes whose probe waits for the first answer about a name.
    var waiting: [ProbeDiscovery.Query: Set<Int>] = [:]
    /// The targets of the plan that share a host, and have no stated names.
    private(set) var sharingHost: Set<NodeIdentity> = []
    private var requests: UInt64 = 0
    /// The running probes beyond the first one of each target.
    private var overlappingProbes = 0
    /// The next free instant for a probe between the slots.
    private var nextExtra = Int64.min
    /// For how long the prober did not run although it should have.
    private var pausedTime: Int64 = 0
    private let civilOffset: Int64

    /// A program is killed at its time limit. If it lives on, its probe has failed after this time, too.
    private static let killingTime: Int64 = 1_000_000_000  // ns
    /// Between the successes that a target needs for its first heartbeat.
    private static let shortPeriod: Int64 = 50_000_000  // ns
    /// For how long a target is probed after DNS has dropped it. Some name servers list only a part in each answer.
    static let timeUnlisted: Int64 = 60_000_000_000  // ns
    /// For how long its goodbye is kept for a detector that was away.
    private static let timeLeft: Int64 = 600_000_000_000  // ns

    /// - Parameter civilOffset: From the monotonic clock to Unix time.
    /// - Throws: `LabelsTooLong`.
    package init(_ plan: ProbePlan, maxTargets: Int, at now: Int64, civilOffset: Int64) throws {
        self.maxTargets = maxTargets
        self.civilOffset = civilOffset
        try change(to: plan, at: now)
    }

    /// Follows another plan. Targets that it does not change go on undisturbed, and those that it lacks say goodbye.
    ///
    /// - Throws: `LabelsTooLong`; then nothing has changed.
    package mutating func change(to new: ProbePlan, at now: Int64) throws {
        try new.checkLabels()
        // Before any name loses a follower, so that its last answer is kept.
        for discovery in new.discoveries { names.follow(discovery.query, into: &actions) }
        let held = nodes.flatMap { $0?.queries ?? [] }
        for query in held { names.follow(query, into: &actions) }
        removeOutdatedTargets(for: new, at: now)
        for discovery in plan.discoveries { names.followNoLonger(discovery.query, into: &actions) }
        plan = new
        sharingHost = new.targetsSharingHost
        var configured: Set<NodeIdentity> = []
        for target in plan.targets {
            guard configured.insert(target.identity).inserted else {
                actions.append(.log(.nameInUse(target.identity)))
                continue
            }
            if numbers[target.identity] == nil { try add(target, origin: .configured, at: now) }
        }
        followListings(at: now)
        for query in held { followNoLonger(query) }
        for number in nodes.indices { updateRemarks(number) }
        for former in plan.formerTargets where numbers[former.identity] == nil {
            dismiss(try add(former.standIn, origin: .removed, at: now), under: plan, at: now)
        }
    }

    /// Leaves only the nodes that the new plan probes in the same way, and those that still have to repeat a goodbye.
    ///
    /// A node that the new plan probes in another way goes without a goodbye, because it is added again at once.
    private mutating func removeOutdatedTargets(for new: ProbePlan, at now: Int64) {
        let configured = Dictionary(new.targets.map { ($0.identity, $0) }) { first, _ in first }
        let remaining = Set(configured.keys).union(discoveredNodes(of: new))
        for case let node? in nodes where !isUnchanged(node, in: new, configuredAs: configured[node.target.identity]) {
            if remaining.contains(node.target.identity) || keepsFailure(node, in: new) {
                remove(node.number)
            } else {
                nodes[node.number]?.origin = .removed
                if !node.hasLeft { dismiss(node.number, under: new, at: now) }
            }
        }
    }

    /// Says goodbye for a target that a plan lacks. A plan without any target stops the prober, which may be a mistake.
    private mutating func dismiss(_ number: Int, under plan: ProbePlan, at now: Int64) {
        nodes[number]?.note(ProbeRemarks(), into: &actions)
        if plan.isEmpty, let node = nodes[number] {
            actions.append(.describe(number, .stoppedProber(of: node.target.identity)))
        }
        sayGoodbye(number, at: now)
    }

    /// The nodes that the names of a plan stand for, as far as DNS has answered.
    private func discoveredNodes(of plan: ProbePlan) -> [NodeIdentity] {
        var ignored: [ProberNote] = []
        let targets = plan.discoveries.flatMap { listed(by: $0, noting: &ignored) ?? [] }
        return (targets + plan.discoveries.compactMap(\.placeholder)).map(\.identity)
    }

    /// - Parameter target: The target of the new plan that has the node's name, if there is one.
    private func isUnchanged(_ node: ProbedNode, in new: ProbePlan, configuredAs target: ProbeTarget?) -> Bool {
        guard new.mode == plan.mode else { return false }
        switch node.origin {
        case .configured: return target == node.target
        case .discovered, .placeholder: return target == nil && new.discoveries == plan.discoveries
        case .removed: return false
        }
    }

    /// DNS may have dropped a failing target because it died. A goodbye would end that failure, although its name is still probed.
    private func keepsFailure(_ node: ProbedNode, in new: ProbePlan) -> Bool {
        guard case .discovered(let index) = node.origin, node.listing != .listed, !node.rule.isSound else {
            return false
        }
        return new.discoveries.contains { $0.query == plan.discoveries[index].query }
    }

    package mutating func dequeueActions() -> [ProberAction] { exchange(&actions, with: []) }

    package mutating func nextInstant() -> Int64? {
        [starts.nextInstant(), timeouts.nextInstant()].compactMap(\.self).min()
    }

    /// The prober did not run for this time. Answers that came meanwhile are still to be read, so the present probes get as much more.
    package mutating func notePause(_ time: Int64) { pausedTime += time }

    /// The prober stops on purpose. A target that fails says no goodbye, because its failure counts.
    package mutating func leave(at now: Int64) {
        for case let node? in nodes where node.rule.isSound && !node.hasLeft {
            actions.append(.describe(node.number, .stoppedProber(of: node.target.identity)))
            node.send(.leaving, at: now, into: &actions)
        }
    }

    // MARK: Targets

    /// Its first probe does not wait for a slot: after a restart of the prober, the detector may be counting the silence.
    @discardableResult
    mutating func add(_ target: ProbeTarget, origin: ProbedNode.Origin, at now: Int64) throws(LabelsTooLong) -> Int {
        let announcement = try NodeAnnouncement(identity: target.identity, labels: target.labels)
        let number = free.popLast() ?? nodes.count
        let node = ProbedNode(
            target, key: announcement.key, number: number, origin: origin, mode: plan.mode, at: now,
            civilOffset: civilOffset)
        if number == nodes.count { nodes.append(node) } else { nodes[number] = node }
        numbers[target.identity] = number
        actions.append(.add(number, announcement, interval: target.probe.period.nanoseconds))
        if let description = node.description { actions.append(.describe(number, description)) }
        for query in node.queries { names.follow(query, into: &actions) }
        probeSoon(number, at: now)
        return number
    }

    /// Without a goodbye.
    mutating func remove(_ number: Int) {
        cancel(number)
        guard let node = nodes[number].take() else { return }
        starts.cancel(number)
        numbers[node.target.identity] = nil
        free.append(number)
        for query in node.queries {
            followNoLonger(query)
            waiting[query]?.remove(number)
            if waiting[query]?.isEmpty == true { waiting[query] = nil }
        }
        actions.append(.remove(number))
    }

    mutating func sayGoodbye(_ number: Int, at now: Int64) {
        cancel(number)
        nodes[number]?.leave(at: now, into: &actions)
    }

    /// A target that DNS drops is probed at once, to learn whether it outlived its record.
    mutating func setListed(_ isListed: Bool, _ number: Int, at now: Int64) {
        guard let node = nodes[number], !node.hasLeft, isListed != (node.listing == .listed) else { return }
        nodes[number]?.listing = isListed ? .listed : .unlisted(since: now, isDraining: false)
        if !isListed { probeSoon(number, at: now) }
    }

    /// Such probes are spaced, so that thousands of them do not make each other time out.
    private mutating func probeSoon(_ number: Int, at earliest: Int64) {
        guard let node = nodes[number] else { return }
        let instant = max(earliest, nextExtra)
        starts.schedule(number, at: min(instant, node.nextSlot))
        guard instant < node.nextSlot else { return }
        nextExtra = instant + (node.rule.present.check.port == nil ? 20_000_000 : 200_000)  // ns
    }

    /// Ends what has an end: the time of a target that DNS no longer lists, and that of its goodbye.
    private mutating func retire(_ number: Int, at now: Int64) {
        guard let node = nodes[number] else { return }
        if case .placeholder = node.origin { return }
        switch node.listing {
        case .unlisted(let since, let isDraining) where now - since >= Self.timeUnlisted:
            if isDraining { return sayGoodbye(number, at: now) }
            // The detector may have only its goodbye from an earlier run of the prober.
            guard !node.rule.isFailing else { return }
            actions.append(.log(.dropped(node.target.identity, saidGoodbye: false)))
            remove(number)
        case .left(let since, _) where now - since >= Self.timeLeft: remove(number)
        default: break
        }
    }

    // MARK: Probes

    /// Each target may have one connection. What that leaves of the limit on open files is for probes that overlap.
    private var hasSpareFiles: Bool { numbers.count + overlappingProbes < maxTargets }

    /// Begins the next probe that is due.
    /// - Parameter isHeard: Whether a detector listens to the node with this number.
    /// - Returns: False if none is due.
    package mutating func beginNext(at now: Int64, isHeard: (Int) -> Bool = { _ in true }) -> Bool {
        guard let number = starts.popDue(at: now) else { return false }
        if nodes[number]?.hasLeft == true { retire(number, at: now) }
        let hasSpareFiles = hasSpareFiles
        nodes[number]?.takeTurn(at: now, hasSpareFiles: hasSpareFiles, into: &actions)
        if nodes[number]?.hasLeft == true, !isHeard(number) { nodes[number]?.noteLostGoodbyes() }
        if let next = nodes[number]?.nextSlot { starts.schedule(number, at: next) }
        beginOverdue(number, at: now)
        return true
    }

    mutating func beginOverdue(_ number: Int, at now: Int64) {
        guard let node = nodes[number], let turn = node.overdue, node.canBegin(hasSpareFiles: hasSpareFiles) else {
            return
        }
        let lookup = addresses(of: node, at: now)
        guard lookup != .pending else { return }
        let probe = node.rule.present
        let limit = probe.timeout.nanoseconds.addingSaturated(probe.check.port == nil ? Self.killingTime : 0)
        var attempt = RunningProbes.Attempt(
            turn: turn, began: now, deadline: now.addingSaturated(limit), pausedBefore: pausedTime)
        if case .found(let entries) = lookup { attempt.addresses = node.addresses.order(entries.map(\.host))[...] }
        let index = node.running.attempts.count
        change(number) { node, _ in node.begin(attempt) }
        if case .failed(let reason) = lookup { return conclude(number, index, .failure(reason), at: now) }
        request(number, index)
    }

    /// The only way to add or remove running probes, or to move their deadlines.
    mutating func change(_ number: Int, _ edit: (inout ProbedNode, inout [ProberAction]) -> Void) {
        guard var node = nodes[number].take() else { return }
        overlappingProbes -= node.running.attempts.dropFirst().count
        edit(&node, &actions)
        overlappingProbes += node.running.attempts.dropFirst().count
        if let deadline = node.running.nextDeadline {
            timeouts.schedule(number, at: deadline)
        } else {
            timeouts.cancel(number)
        }
        nodes[number] = node
    }

    /// - Parameter index: Among the node's running probes, as in the functions below.
    mutating func request(_ number: Int, _ index: Int) {
        requests += 1
        let ticket = ProbeTicket(target: number, request: requests)
        nodes[number]?.running.attempts[index].ticket = ticket
        guard let node = nodes[number] else { return }
        let probe = node.rule.present
        let address = node.running.attempts[index].addresses.first
        if let address { nodes[number]?[addressesOf: index].asked(at: address) }
        let request = ProbeRequest(
            ticket: ticket, node: node.key, probe: probe, host: node.target.host(of: probe.check) ?? "",
            address: address ?? "", redirect: node.running.attempts[index].redirect)
        actions.append(.begin(request))
    }

    func index(of ticket: ProbeTicket) -> Int? {
        guard nodes.indices.contains(ticket.target) else { return nil }
        return nodes[ticket.target]?.running.attempts.firstIndex { $0.ticket == ticket }
    }

    package mutating func note(unexpected answer: String, for ticket: ProbeTicket) {
        if let index = index(of: ticket) { nodes[ticket.target]?.running.attempts[index].unexpectedAnswer = answer }
    }

    /// Applies how a request ended. One that was cancelled is ignored.
    package mutating func finish(_ ticket: ProbeTicket, _ outcome: ProbeOutcome, at now: Int64) {
        let number = ticket.target
        guard let index = index(of: ticket), var attempt = nodes[number]?.running.attempts[index] else { return }
        attempt.addresses = attempt.addresses.dropFirst()
        switch outcome {
        case .success, .failure:
            nodes[number]?.noteAnswer(to: index)
            return conclude(number, index, outcome, at: now)
        case .unreachable: attempt.refusal = attempt.refusal ?? outcome
        case .unknown, .unanswered: break
        }
        nodes[number]?.running.attempts[index] = attempt
        guard attempt.addresses.isEmpty else { return request(number, index) }
        conclude(number, index, attempt.refusal ?? outcome, at: now)
    }

    /// Probes whose time is over have failed, unless the prober was paused meanwhile.
    package mutating func expire(at now: Int64) {
        while let number = timeouts.popDue(at: now) {
            guard let node = nodes[number],
                let index = node.running.attempts.firstIndex(where: { $0.outcome == nil && $0.deadline <= now })
            else { continue }
            let attempt = node.running.attempts[index]
            guard pausedTime <= attempt.pausedBefore else {
                change(number) { [pausedTime] node, _ in
                    node.running.attempts[index].deadline = now.addingSaturated(pausedTime - attempt.pausedBefore)
                    node.running.attempts[index].pausedBefore = pausedTime
                }
                continue
            }
            if let ticket = attempt.ticket { actions.append(.cancel(ticket)) }
            let probe = node.rule.present
            let timeout = probe.timeout.nanoseconds.seconds.formattedDuration
            let outcome = attempt.unexpectedAnswer.map(ProbeOutcome.unanswered)
            conclude(number, index, outcome ?? probe.overtime("no answer within \(timeout)"), at: now)
        }
    }

    private mutating func cancel(_ number: Int) {
        change(number) { node, actions in
            actions += exchange(&node.running.attempts, with: []).compactMap(\.ticket).map(ProberAction.cancel)
        }
    }

    mutating func conclude(_ number: Int, _ index: Int, _ outcome: ProbeOutcome, at now: Int64) {
        guard let began = nodes[number]?.running.attempts[index].began else { return }
        if outcome.isSuccess, nodes[number]?.redirectHosts.isEmpty == false {
            changeRedirectHosts(of: number) { $0.removeUnused(since: began) }
        }
        updateRemarks(number)
        change(number) { node, actions in node.conclude(index, with: outcome, at: now, into: &actions) }
        if nodes[number]?.hasLeft == true { return cancel(number) }
        if case .unlisted(let since, _) = nodes[number]?.listing, began >= since { retire(number, at: now) }
        guard let node = nodes[number] else { return }
        if outcome.isSuccess {
            let soon = node.rule.isPromising ? now + Self.shortPeriod : .max
            starts.schedule(number, at: min(soon, node.nextSlot, starts.instant(of: number)))
        }
        beginOverdue(number, at: now)
    }
}

extension ProbePlan {
    /// - Throws: `LabelsTooLong`.
    package func checkLabels() throws {
        for target in targets { _ = try NodeAnnouncement(identity: target.identity, labels: target.labels) }
        for discovery in discoveries {
            // With the longest name, so that no answer of a name server can bring a target that does not fit.
            let longest = try NodeIdentity(
                group: discovery.template.identity.group, name: String(repeating: "n", count: 64))
            _ = try NodeAnnouncement(identity: longest, labels: discovery.template.labels)
        }
    }
}
