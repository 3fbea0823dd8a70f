import PhiAccrual
import PhiAlertTiming

/// What is known of each node, and the counts that follow from it for groups and domains.
struct Fleet: Sendable {
    /// A node keeps its slot until it is forgotten.
    typealias Slot = Int32

    /// How a node stands for incidents. A node has an `AlertClock` exactly while it is not `up`.
    enum Phase {
        case up
        /// It is suspected, and there is no sign of life yet.
        case failing
        /// It is heard again, but its alert must still open, or may not end yet.
        case back
    }

    struct Node {
        let identity: NodeIdentity
        /// The detector's.
        var verdict = Verdict.new
        var phase = Phase.up
        var since = Timestamp(unixNanoseconds: 0)
        /// The time of its first trust, as far as this observer knows.
        var appeared = Timestamp.distantPast
        var cause: Evidence.Cause?
        /// What was reported at its last suspicion. It outlasts a recovery, so that the alert of a crash loop has it.
        var failure: String?
        var timeout: Int64 = 0  // ns
        var labels: [String: String] = [:]
        /// The `description` of the carrier that its suspicion names, until that carrier is heard.
        var carrier: String?
        var address: SharedAddress?
        var isJob = false
        /// Whether the detector has paused it, and does not suspect it.
        var isAbsent = false
        /// `Fleet` derives this from its `alertPauses`.
        fileprivate(set) var hasPausedAlerts = false
        /// Whether its present verdict has ended a goodbye.
        var followsGoodbye = false
        /// Whether it came back during its present absence.
        var isBackInPause = false
        /// The process that was last suspected.
        var sender: SuspicionChange.Sender?
        /// How its trouble will end when it is back.
        var endReason = Incident.EndReason.recovered
        /// Until when it counts as heard although the detector keeps it suspected.
        var heardUntil: Instant?
        /// Whether the first level decides about it instead of `incidents.level`: it is a job, or it was down when that setting changed.
        var followsFirstLevel = false
        /// When it last came back from an incident.
        var repairedAt: Instant?
        fileprivate(set) var domains: [Domains.ID] = []
        /// It takes long to compute, so a node gets it only when it is suspected.
        fileprivate var key: NodeKey?

        init(_ identity: NodeIdentity) { self.identity = identity }

        var isSuspected: Bool { phase == .failing }
        /// A learning node counts, because it is healthy by its own timeout.
        var isTrusted: Bool { verdict == .trusted || verdict == .learning }
        var isHeard: Bool { isTrusted && !isSuspected }
        var isDown: Bool { phase != .up }
        /// Whether its last goodbye was a stop, and it is not back, or is still down because of that.
        var isStopped: Bool { cause?.isStop == true }
        /// Whether no one is paged for it.
        var isPaused: Bool { isAbsent || hasPausedAlerts }

        /// The node that the label `parent` names.
        var parent: NodeIdentity? {
            guard let text = labels["parent"]?.utf8, let slash = text.firstIndex(of: UInt8(ascii: "/")) else {
                return nil
            }
            return try? NodeIdentity(
                group: String(Substring(text[..<slash])), name: String(Substring(text[slash...].dropFirst())))
        }

        var member: IncidentState.Member {
            let wasNeverHeard = cause == .joinTimeout && labels.isEmpty
            var member = IncidentState.Member(
                identity, key: key ?? NodeKey(of: identity), labels: wasNeverHeard ? nil : labels)
            member.isPaused = isPaused
            member.failure = isJob ? nil : failure
            return member
        }
    }

    struct Group {
        var slots: Set<Slot> = []
        /// The number of nodes that are trusted or learning.
        var heard = 0
        /// The number of nodes that are not heard, and are paused.
        var excused = 0
    }

    var domains = Domains()
    private(set) var groups: [String: Group] = [:]
    private(set) var slots: [NodeIdentity: Slot] = [:]
    /// How often each node has failed recently. Nodes that never failed have no entry.
    var flapping: [Slot: Flapping] = [:]
    var alerts: AlertClocks
    var alertPauses = AlertPauses()
    /// Only nodes that are down have an entry.
    var onsets: [Slot: Onset] = [:]
    /// Only jobs that are down have an entry.
    var failedRuns: [Slot: FailedRun] = [:]
    var hosts = HostLines()
    var stops = Stops()
    /// When each node was last paused or resumed.
    var resumptions: [Slot: Instant] = [:]
    private var nodes: [Node] = []
    private var freeSlots: [Slot] = []
    /// By parent, the nodes that are down.
    private var downChildren: [NodeIdentity: Set<Slot>] = [:]
    /// By carrier, the nodes whose suspicions name it.
    private var carried: [String: Set<Slot>] = [:]
    /// The carriers that the detector finds silent, by their descriptions. Only these are domains.
    private var silentCarriers: [String: Carrier] = [:]
    /// The labels that may form a domain; nil: all.
    private var domainNames: [String]?

    init(_ settings: IncidentSettings, at moment: Moment) {
        domainNames = settings.domains
        alerts = AlertClocks(settings.waits, at: moment)
    }

    subscript(slot: Slot) -> Node { nodes[Int(slot)] }

    func parent(of slot: Slot) -> Slot? { self[slot].parent.flatMap { slots[$0] }.flatMap { $0 == slot ? nil : $0 } }

    /// The parent of a node, if it is down, and the node has not outlived it.
    func downParent(of slot: Slot) -> Slot? {
        guard let parent = parent(of: slot), self[parent].isDown else { return nil }
        return hasOutlived(slot, lastFailure(of: parent)) ? nil : parent
    }

    func downChildren(of slot: Slot) -> [Slot] {
        guard !downChildren.isEmpty, let children = downChildren[self[slot].identity] else { return [] }
        return children.filter { !hasOutlived($0, lastFailure(of: slot)) }.sorted()
    }

    /// Whether the node belongs to a parent and its children that are down together, and are as many as a failure domain needs.
    func isDownWithFamily(_ slot: Slot) -> Bool {
        [slot, downParent(of: slot)].contains { parent in
            guard let parent, let children = downChildren[self[parent].identity] else { return false }
            return 1 + children.count >= DomainSearch.minNodes
        }
    }

    /// The node's carrier, if the node has fallen silent with it, and it is still silent.
    func silentCarrier(of slot: Slot) -> Carrier? { self[slot].carrier.flatMap { silentCarriers[$0] } }

    func isDownWithCarrier(_ slot: Slot) -> Bool { silentCarrier(of: slot) != nil }

    var allSilentCarriers: some Sequence<Carrier> { silentCarriers.values }

    func lastFailure(of slot: Slot) -> Timestamp { onsets[slot]?.time ?? self[slot].since }

    /// Whether a cause that began at this time is too old to explain the node's failure.
    func hasOutlived(_ slot: Slot, _ cause: Timestamp) -> Bool { onsets[slot]?.isTooLate(for: cause) ?? false }

    func isFlapping(_ slot: Slot, at now: Instant) -> Bool { flapping[slot]?.isFlapping(at: now) ?? false }

    /// The nodes in the order of their verdicts.
    func chronological(_ slots: some Sequence<Slot>) -> [Slot] {
        slots.map { (self[$0].since.unixNanoseconds, $0) }.sorted(by: <).map(\.1)
    }

    // MARK: Changes

    /// Adds a node, unless it is known. A new node counts nowhere until it has a verdict.
    mutating func slot(for identity: NodeIdentity) -> Slot {
        if let known = slots[identity] { return known }
        let slot = freeSlots.popLast() ?? Slot(nodes.count)
        if slot == nodes.count { nodes.append(Node(identity)) } else { nodes[Int(slot)] = Node(identity) }
        slots[identity] = slot
        groups[identity.group, default: Group()].slots.insert(slot)
        return slot
    }

    /// The only way to change a node, so that all counts stay right.
    mutating func change(_ slot: Slot, at now: Instant, _ edit: (inout Node) -> Void) {
        count(slot, sign: -1)
        let labels = self[slot].labels
        let carrier = self[slot].carrier
        let address = self[slot].address
        let wasDown = self[slot].isDown
        edit(&nodes[Int(slot)])
        nodes[Int(slot)].hasPausedAlerts = alertPauses.pause(of: self[slot].identity, labels: self[slot].labels) != nil
        if wasDown, !self[slot].isDown { forgetFailure(of: slot) }
        assert(self[slot].isDown == (self[clock: slot] != nil), "a node has a clock exactly while it is down")
        if self[slot].isSuspected, self[slot].key == nil { nodes[Int(slot)].key = NodeKey(of: self[slot].identity) }
        if self[slot].domains.isEmpty || self[slot].labels != labels {
            let former = assignDomains(to: slot)
            domains.noteRelabelling(from: former, to: self[slot].domains, at: now)
            for id in former { domains.release(id) }
        } else if self[slot].carrier != carrier || self[slot].address != address {
            for id in assignDomains(to: slot) { domains.release(id) }
        }
        count(slot, sign: 1)
    }

    /// A carrier that is heard is no longer the cause of any node, not even if it falls silent again.
    /// - Returns: The nodes that are or were down with it; nil if the carrier was known to be so.
    mutating func set(_ carrier: Carrier, isSilent: Bool) -> [Slot]? {
        let name = carrier.description
        guard isSilent != (silentCarriers[name] != nil) else { return nil }
        silentCarriers[name] = isSilent ? carrier : nil
        let slots = carried[name, default: []].sorted()
        for slot in slots {
            count(slot, sign: -1)
            if !isSilent { nodes[Int(slot)].carrier = nil }
            for id in assignDomains(to: slot) { domains.release(id) }
            count(slot, sign: 1)
        }
        return slots
    }

    mutating func change(domainNames: [String]?) {
        guard domainNames != self.domainNames else { return }
        self.domainNames = domainNames
        for slot in slots.values.sorted() {
            count(slot, sign: -1)
            for id in assignDomains(to: slot) { domains.release(id) }
            count(slot, sign: 1)
        }
    }

    mutating func remove(_ slot: Slot) {
        count(slot, sign: -1)
        let identity = self[slot].identity
        for id in self[slot].domains { domains.release(id) }
        groups[identity.group]?.slots.remove(slot)
        if groups[identity.group]?.slots.isEmpty == true { groups[identity.group] = nil }
        slots[identity] = nil
        flapping[slot] = nil
        resumptions[slot] = nil
        stops.remove(slot, of: identity.group)
        alerts.forget(slot)
        forgetFailure(of: slot)
        nodes[Int(slot)] = Node(identity)
        freeSlots.append(slot)
    }

    /// Keeps what a suspicion says about the failure. Call it before the node or its flapping is changed.
    mutating func noteFailure(of slot: Slot, _ suspicion: NodeVerdict) {
        let node = self[slot]
        hosts.note(suspicion, of: slot)
        if !node.isSuspected {
            let hasFirstVerdict =
                node.isHeard && (flapping[slot] == nil || node.followsGoodbye) && node.cause != .restored
            onsets[slot] = Onset(suspicion, start: hasFirstVerdict ? node.since : nil)
        }
        guard var run = FailedRun(suspicion) else { return }
        // An incident of version 0.4 has only the text of the job's last failure.
        if node.isSuspected, failedRuns[slot] == nil, let failure = node.failure { run.reason = failure }
        failedRuns[slot, default: run].follow(run)
    }

    private mutating func forgetFailure(of slot: Slot) {
        onsets[slot] = nil
        self[clock: slot] = nil
        failedRuns[slot] = nil
        hosts.forget(slot)
    }

    /// - Returns: The node's former domains, which the caller must release.
    private mutating func assignDomains(to slot: Slot) -> [Domains.ID] {
        var new = domains.retain(domainsOf: self[slot], names: domainNames)
        if let carrier = silentCarrier(of: slot) { new.append(domains.retain(.carrier(carrier))) }
        return exchange(&nodes[Int(slot)].domains, with: new)
    }

    /// - Parameter sign: 1 adds the node to all counts, and -1 removes it.
    private mutating func count(_ slot: Slot, sign: Int) {
        let node = self[slot]
        guard node.verdict != .new else { return }
        domains.count(node, sign: Int32(sign))
        if node.isHeard {
            groups[node.identity.group]?.heard += sign
        } else if node.isPaused {
            groups[node.identity.group]?.excused += sign
        }
        if let carrier = node.carrier {
            if sign > 0 { carried[carrier, default: []].insert(slot) } else { carried[carrier]?.remove(slot) }
            if carried[carrier]?.isEmpty == true { carried[carrier] = nil }
        }
        guard node.isDown, let parent = node.parent else { return }
        if sign > 0 { downChildren[parent, default: []].insert(slot) } else { downChildren[parent]?.remove(slot) }
        if downChildren[parent]?.isEmpty == true { downChildren[parent] = nil }
    }
}

extension Fleet.Node {
    /// A node that is down keeps the beginning of its trouble. Only its clock says when that trouble is over.
    mutating func adopt(_ new: NodeVerdict) {
        let isSuspicion = new.verdict == .suspected
        let staysSuspected = isSuspected && isSuspicion
        if verdict == .new, new.isTrust { appeared = new.since }
        if !isDown { since = new.since }
        followsGoodbye = verdict == .left || followsGoodbye && isHeard
        if !isDown || isSuspicion && !staysSuspected { cause = new.cause.flatMap(Evidence.Cause.init) }
        if !staysSuspected { carrier = isSuspicion ? new.carrier : nil }
        if !new.isTrust { failure = staysSuspected ? failure ?? new.failure : new.failure }
        // A repeated suspicion has the labels of its own time. A detector that never heard the node knows none.
        let hasOlderLabels = staysSuspected && new.since <= since
        let lacksLabels = new.labels.isEmpty && (staysSuspected || isSuspicion && cause == .joinTimeout)
        if !hasOlderLabels, !lacksLabels { labels = new.labels }
        address = new.address ?? address
        if new.timeout > .zero { timeout = new.timeout.nanoseconds }
        verdict = new.verdict
        isJob = new.isJob
        heardUntil = nil
        guard isSuspicion else { return }
        phase = .failing
        sender = new.sender ?? sender
        endReason = .recovered
    }
}
