import PhiAccrual

/// Turns verdicts into incidents: one for each cause.
///
/// It owns no clock. Apply a snapshot and then each event; call `advance` after each batch of inputs and at `nextDeadline`. Equal
/// inputs give equal changes. An event takes time in proportion to its labels, and memory grows only with the nodes.
package struct IncidentTracker: Sendable {
    /// How long a node that was down gets to reappear at a detector that has lost its state.
    private static let timeToReappear = Duration.seconds(900)
    /// How long a node stays down after the detector has dropped it of its own accord.
    private static let timeToReturn = Duration.seconds(30 * 86400)
    /// Further nodes that the detector drops are forgotten at once.
    private static let maxDropped = 10_000
    /// Larger incidents take too long to describe at each request.
    private static let maxNodesOfPresent = 2000

    package private(set) var settings: IncidentSettings
    /// The name of the level whose verdicts count.
    package private(set) var level: String
    var fleet = Fleet()
    var book = IncidentBook()
    var outages: Outages
    var shortages: Shortages
    var unstable = UnstableNodes()
    var blindSpots = BlindSpots()
    var pauses = Timers<NodeIdentity>()
    /// The log and the level of the last snapshot.
    var source: (epoch: UInt64, level: String)?
    /// Until the first snapshot, restored incidents stay as they are, and only blindness opens one.
    private var hasSnapshot = false
    /// Nodes in trouble on which the detector has no verdict, with the end of the wait for one.
    var vanished = Timers<NodeIdentity>()
    /// Of those, the verdicts that a new level assumes until it has watched them.
    private var assumed: [NodeIdentity: NodeVerdict] = [:]
    /// The instant of the last input.
    var now = Instant(nanoseconds: 0)

    /// - Parameter firstLevel: The name of the detector's first level.
    package init(_ settings: IncidentSettings, firstLevel: String) {
        self.settings = settings
        level = settings.level ?? firstLevel
        outages = Outages(after: settings.after)
        shortages = Shortages(settings)
    }

    // MARK: Results

    /// The open incidents as they were last published, the oldest first.
    package var open: [Incident] { book.tickets.compactMap { book[$0] } }

    /// The same with the counts and sentences of this moment.
    package var present: [Incident] {
        book.tickets.compactMap { ticket in
            guard let published = book[ticket] else { return nil }
            guard hasSnapshot, published.count <= Self.maxNodesOfPresent, let draft = draft(ticket) else {
                return published
            }
            return published.updated(to: draft)
        }
    }

    /// The oldest first.
    package var recentlyClosed: [Incident] { book.closed }

    /// The incident that explains why a node is down, else the one that says it is unstable, else that of a group that misses it.
    package func incident(of node: NodeIdentity) -> Incident? {
        guard let slot = fleet.slots[node] else { return nil }
        let shortage = fleet[slot].verdict == .trusted ? nil : shortages.ticket(of: node.group)
        return (outages.ticket(of: slot) ?? unstable.ticket(of: node) ?? shortage).flatMap { book[$0] }
    }

    /// When to call `advance` at the latest. It may have passed.
    package var nextDeadline: Instant? {
        guard hasSnapshot else { return earliest(blindSpots.nextDeadline, book.nextDeadline) }
        return earliest(
            outages.hasChanges || shortages.hasChanges || unstable.hasChanges ? now : nil, outages.nextDeadline,
            shortages.nextDeadline, unstable.nextDeadline, blindSpots.nextDeadline, book.nextDeadline, pauses.next,
            vanished.next)
    }

    /// - Parameter time: The wall clock at `now`. It decides nothing.
    /// - Returns: What to publish, in this order.
    package mutating func advance(to now: Instant, time: Timestamp) -> [IncidentChange] {
        self.now = now
        let moment = Moment(now: now, time: time)
        if hasSnapshot {
            while let node = pauses.popDue(at: now) { setPause(of: node, until: nil) }
            while let node = vanished.popDue(at: now) {
                if let verdict = assumed[node] { set(verdict, relief: .reconfigured) } else { forget(node) }
            }
            outages.advance(to: moment, fleet: &fleet, book: &book)
            shortages.advance(to: moment, fleet: fleet, book: &book)
            unstable.advance(to: moment, fleet: fleet, outages: outages, book: &book)
        }
        blindSpots.advance(to: moment, book: &book)
        while let ticket = book.popDueUpdate(at: now) {
            if let draft = draft(ticket) { book.update(ticket, to: draft) }
        }
        return book.drainChanges()
    }

    private func draft(_ ticket: IncidentBook.Ticket) -> Incident? {
        guard let incident = book[ticket] else { return nil }
        return switch incident.kind {
        case .node, .domain: outages.outages[ticket]?.draft(in: fleet)
        case .group: shortages.draft(incident.subject, in: fleet)
        case .unstable: unstable.draft(ticket, in: fleet)
        case .blind: blindSpots.draft(incident.subject)
        }
    }

    // MARK: Inputs

    /// Replaces what is known of the nodes. Apply one at the start, and after events were missed.
    ///
    /// - Parameters:
    ///   - snapshot: The verdicts on all nodes at `level`.
    ///   - epoch: Of the event log. In the same log and level, a node that is missing was forgotten. Else it may not be known yet.
    package mutating func apply(snapshot: some Sequence<NodeVerdict>, epoch: UInt64, at now: Instant) {
        self.now = now
        let isNewLog = source?.epoch != epoch
        let isNewLevel = source.map { $0.level != level } ?? false
        source = (epoch, level)
        var missing = Set(fleet.slots.values)
        for verdict in snapshot where verdict.verdict != .new {
            if let slot = fleet.slots[verdict.node] { missing.remove(slot) }
            guard !deferAssumption(verdict, isNewLevel: isNewLevel) else { continue }
            set(verdict, relief: isNewLevel ? .reconfigured : .recovered)
        }
        for node in missing.sorted().map({ fleet[$0] }) where vanished[node.identity] == nil {
            let isInTrouble = node.isDown || unstable.ticket(of: node.identity) != nil
            if isNewLog || isNewLevel, isInTrouble {
                vanished[node.identity] = now + Self.timeToReappear
            } else {
                forget(node.identity)
            }
        }
        shortages.noteSnapshot(isFirst: isNewLog || !hasSnapshot, at: now)
        hasSnapshot = true
    }

    /// Replaces all pauses.
    ///
    /// - Parameter pauses: The time that is left of each.
    package mutating func apply(pauses: [NodeIdentity: Duration], at now: Instant) {
        self.now = now
        for (node, slot) in fleet.slots where fleet[slot].isPaused && pauses[node] == nil {
            setPause(of: node, until: nil)
        }
        for (node, left) in pauses { setPause(of: node, until: now + left) }
    }

    /// Applies any event of the detector, of any level.
    package mutating func apply(_ event: EventMessage, at now: Instant) {
        self.now = now
        switch event {
        case .transition(let transition):
            guard transition.level == level, let verdict = NodeVerdict(transition) else { return }
            guard !deferAssumption(verdict, isNewLevel: false), let suspicion = set(verdict, relief: .recovered),
                pauses[verdict.node] == nil
            else { return }
            unstable.note(.flap(suspicion), of: verdict.node, labels: verdict.labels, after: settings.after, at: now)
        case .notice(let notice):
            if let name = notice.node, let node = try? NodeIdentity(group: notice.group ?? "", name: name) {
                apply(notice, about: node)
            } else {
                apply(notice)
            }
        }
    }

    /// Corrects what the notices of a single detector said about its holds and its listening.
    package mutating func apply(_ beacon: Beacon, at now: Instant) {
        if let holds = beacon.holds?.prefix(IncidentBook.maxOpen).map({ $0 == "all" ? nil : $0 }) {
            blindSpots.endHolds(except: holds, at: now)
            for group in holds { beginHold(of: group, at: now) }
        }
        guard let listening = beacon.listening else { return }
        setBlind(.stalled, listening == .stalled ? "The detector is stalled, and suspects no node" : nil, at: now)
        if listening == .overloaded { setBlind(.overload, Self.overload, at: now) }
        if listening == .yes { setBlind(.overload, nil, at: now) }
    }

    /// - Parameter sentence: Why the observer cannot judge; nil if it can again.
    package mutating func setBlind(_ cause: Blindness, _ sentence: String?, at now: Instant) {
        self.now = now
        guard let sentence else { return blindSpots.end(cause, at: now) }
        blindSpots.begin(cause, sentence.cut(to: 1000), after: settings.after, at: now)
    }

    /// - Returns: Whether a new snapshot is needed, because another level or other labels count.
    @discardableResult
    package mutating func change(_ settings: IncidentSettings, firstLevel: String, at now: Instant) -> Bool {
        let needsSnapshot =
            settings.level ?? firstLevel != level || settings.domains != self.settings.domains
            || settings.minTrusted.keys.contains { self.settings.minTrusted[$0] == nil }
        (self.now, self.settings, level) = (now, settings, settings.level ?? firstLevel)
        outages.change(after: settings.after)
        shortages.change(settings)
        return needsSnapshot
    }

    // MARK: Nodes

    /// A new level begins by trusting a restored node that the old one suspected. That is no sign of life.
    ///
    /// - Returns: Whether the verdict is of this kind, and waits for a real one.
    private mutating func deferAssumption(_ verdict: NodeVerdict, isNewLevel: Bool) -> Bool {
        let node = verdict.node
        guard verdict.cause == Evidence.Cause.restored.rawValue, [.trusted, .learning].contains(verdict.verdict),
            isNewLevel || vanished[node] != nil, isDown(node)
        else { return false }
        assumed[node] = verdict
        vanished[node] = vanished[node] ?? now + Self.timeToReappear
        return true
    }

    private func isDown(_ node: NodeIdentity) -> Bool { fleet.slots[node].map { fleet[$0].isDown } ?? false }

    /// - Parameter relief: Why an incident ends if the node is heard.
    /// - Returns: The duration of a suspicion that ends, unless a domain or a parent was its cause.
    @discardableResult
    private mutating func set(_ verdict: NodeVerdict, relief: Incident.EndReason) -> Duration? {
        let node = verdict.node
        guard verdict.verdict != .new else { return nil }
        guard verdict.verdict != .forgotten else {
            let cause = verdict.cause.flatMap(Evidence.Cause.init)
            if cause == .retention || cause == .displaced, isDown(node), vanished.count < Self.maxDropped {
                (vanished[node], assumed[node]) = (now + Self.timeToReturn, nil)
            } else {
                forget(node)
            }
            return nil
        }
        (vanished[node], assumed[node]) = (nil, nil)
        let known = fleet.slots[node]
        let wasDown = isDown(node)
        var flap: Duration?
        if let known { outages.noteChange(of: known, in: fleet) }
        if let known, wasDown, verdict.verdict != .suspected {
            let isFlap = verdict.verdict != .left && !outages.explains(known, in: fleet)
            let time = outages.clear(known, verdict.verdict == .left ? .left : relief, in: fleet, at: now)
            if isFlap { flap = time }
        }
        let slot = fleet.set(verdict, isPaused: pauses[node] != nil, under: settings, at: now)
        if !wasDown, verdict.verdict == .suspected {
            outages.suspect(slot, silence: verdict.silence, patience: unstable.patience(with: node), in: fleet, at: now)
        }
        outages.noteChange(of: slot, in: fleet)
        shortages.noteChange(in: node.group)
        if let ticket = shortages.ticket(of: node.group) {
            book.noteMember(of: ticket, group: node.group, labels: verdict.labels, at: now)
        }
        return flap
    }

    private mutating func forget(_ node: NodeIdentity) {
        (pauses[node], vanished[node], assumed[node]) = (nil, nil, nil)
        guard let slot = fleet.slots[node] else { return }
        outages.noteChange(of: slot, in: fleet)
        _ = outages.clear(slot, .forgotten, in: fleet, at: now)
        unstable.remove(node, .forgotten)
        shortages.noteChange(in: node.group)
        fleet.remove(slot)
    }

    mutating func setPause(of node: NodeIdentity, until end: Instant?) {
        pauses[node] = end
        guard let slot = fleet.slots[node], fleet[slot].isPaused != (end != nil) else { return }
        fleet.setPaused(end != nil, slot)
        outages.noteChange(of: slot, in: fleet)
        shortages.noteChange(in: node.group)
        unstable.notePause(of: node)
    }

    // MARK: Notices

    private static let overload = "The detector is overloaded, and suspects no node"

    private mutating func apply(_ notice: NoticeMessage, about node: NodeIdentity) {
        switch Notice.Code(rawValue: notice.code) {
        case .paused:
            let left = Int64(saturating: (notice.numbers["seconds"] ?? .infinity) * 1e9)
            setPause(of: node, until: now + .nanoseconds(left))
        case .resumed: setPause(of: node, until: nil)
        case .restarted:
            guard let slot = fleet.slots[node] else { return }
            let isPlanned = fleet[slot].verdict == .left || fleet[slot].cause == .notBack || pauses[node] != nil
            // A quick restart makes no transition, but may bring other labels.
            if fleet[slot].verdict == .trusted && vanished[node] == nil || assumed[node] != nil {
                set(NodeVerdict(node, .trusted, since: fleet[slot].since, labels: notice.labels), relief: .recovered)
            }
            guard !isPlanned else { return }
            unstable.note(.restart, of: node, labels: notice.labels, after: settings.after, at: now)
        case .flapping:
            guard let slot = fleet.slots[node] else { return }
            unstable.note(.damped, of: node, labels: notice.labels, after: settings.after, at: now)
            // The notice may follow its suspicion.
            outages.extendPatience(with: slot, to: unstable.patience(with: node))
        default: break
        }
    }

    private mutating func apply(_ notice: NoticeMessage) {
        switch (notice.kind, notice.code) {
        case (.hold, HoldChange.Phase.begins.rawValue): beginHold(of: notice.group, at: now)
        case (.hold, HoldChange.Phase.expired.rawValue):
            blindSpots.expireHold(of: notice.group, at: now + settings.after + .seconds(5))
        case (.hold, _): setBlind(.hold(group: notice.group), nil, at: now)
        case (_, "overloaded"): setBlind(.overload, Self.overload, at: now)
        case (_, "caught-up"): setBlind(.overload, nil, at: now)
        case (_, "state-store-lost"):
            let reason = notice.explanation.hasSuffix(".") ? String(notice.explanation.dropLast()) : notice.explanation
            setBlind(.stateStore, reason, at: now)
        case (_, "detector-started"):
            blindSpots.endHolds(except: [], at: now)
            for cause in [Blindness.overload, .stateStore, .stalled] { setBlind(cause, nil, at: now) }
        default: break
        }
    }

    private mutating func beginHold(of group: String?, at now: Instant) {
        let nodes = group.map { "Many nodes of group \($0)" } ?? "Many nodes"
        setBlind(.hold(group: group), "\(nodes) fell silent at once, and their suspicions are held", at: now)
    }
}
