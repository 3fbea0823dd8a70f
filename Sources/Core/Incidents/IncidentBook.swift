import PhiAccrual

/// The life of the incidents of all kinds: their ids, their revisions, their flapping, and their notices.
///
/// Each kind only says what it finds about a subject at present. The book compares that with the incident that is open.
struct IncidentBook: Sendable {
    /// The most open incidents of each kind. Further nodes share an incident.
    static let maxOpen = 1000
    static let maxClosed = 200

    private struct Entry {
        /// Counts the incidents of a run in the order of their opening.
        let number: Int
        var incident: Incident
        /// The version in the last notice.
        var announced: Incident
        /// The last of the versions with the most nodes.
        var largest: Incident
        /// How it ends, if its trouble is over and it only waits because it flaps.
        var pendingEnd: Finding.End?
        /// What receivers have last got; nil if this run has not described the incident yet.
        var state: IncidentState?
    }
    private var entries: [Subject: Entry] = [:]
    /// The oldest first.
    private(set) var closed: [Incident] = []
    /// The ids of the open and the recently closed incidents.
    private var ids: Set<String> = []
    private var lastNumber = 0
    /// How often the incident of each subject has opened recently.
    private(set) var flapping: [Subject: Flapping] = [:]
    private var pruneFlappingAt = Self.maxOpen
    /// When the incidents with a `pendingEnd` will be steady.
    private var steadyTimers = Timers<Subject>()
    private var noticeTimers = Timers<Subject>()
    private var update = IncidentUpdate()

    /// The oldest first.
    var open: [Incident] { entries.values.sorted { $0.number < $1.number }.map(\.incident) }
    var subjects: some Sequence<Subject> { entries.keys }
    var nextDeadline: Instant? { earliest(steadyTimers.next, noticeTimers.next) }

    subscript(subject: Subject) -> Incident? { entries[subject]?.incident }

    func largestVersion(about subject: Subject) -> Incident? { entries[subject]?.largest }

    // MARK: Findings

    mutating func record(_ finding: Finding, about subject: Subject, at moment: Moment) {
        switch finding {
        case .trouble(let trouble): record(trouble, about: subject, at: moment)
        case .end(let end):
            guard entries[subject] != nil else { return }
            flapping[subject]?.recover(at: end.at ?? moment.now)
            // The incidents of single nodes and of unstable ones end only when their nodes are steady.
            let mayWait = end.reason == .recovered && subject.kind != .unstable && subject.kind != .node
            if mayWait, let steadyAt = flapping[subject]?.steadyAt, moment.now < steadyAt {
                entries[subject]?.pendingEnd = end
                steadyTimers[subject] = steadyAt
            } else {
                close(subject, end, at: moment)
            }
        }
    }

    private mutating func record(_ trouble: Finding.Trouble, about subject: Subject, at moment: Moment) {
        var series = flapping[subject] ?? Flapping(at: moment.now)
        if trouble.renewal == .laterFailure || trouble.renewal == .relapse && !series.isFlapping(at: moment.now) {
            let summary = "\(subject.name) has failed again, and has a new incident"
            close(subject, Finding.End(reason: .merged, summary: summary, wasRepaired: true), at: moment)
            if trouble.renewal == .relapse { series.recover(at: moment.now) }
        }
        // A cause that is repaired has recovered, however long its incident waits for the last nodes.
        if trouble.wasRepaired {
            series.recover(at: trouble.lastReturn ?? moment.now)
        } else {
            series.fail(at: moment.now)
        }
        if trouble.hasFlappingNodes, series.isFailing { series.noteFlappingNodes(at: moment.now) }
        flapping[subject] = series
        steadyTimers[subject] = nil
        entries[subject]?.pendingEnd = nil
        pruneFlapping(at: moment.now)

        let state = state(of: trouble, about: subject)
        update.states.append(state)
        defer { entries[subject]?.state = state }
        guard let announced = entries[subject]?.announced else {
            add(state.incident, largest: state.incident)
            return update.notices.append(IncidentChange(.opened, state.incident))
        }
        entries[subject]?.incident = state.incident
        if state.replaces(largest: largestVersion(about: subject)) { entries[subject]?.largest = state.incident }
        if trouble.hasTakenOver || state.incident.isSilenced != announced.isSilenced {
            announceChange(of: subject)
        } else if state.incident.differs(from: announced), noticeTimers[subject] == nil {
            noticeTimers[subject] = moment.now + IncidentTiming.changeDelay
        }
    }

    private func state(of trouble: Finding.Trouble, about subject: Subject) -> IncidentState {
        let earlier = self[subject]
        var incident = earlier ?? newIncident(about: subject, trouble)
        incident.summary = trouble.summary.escapingControls
        incident.times = NamedTimes(trouble.times)
        incident.isSilenced = trouble.isSilenced
        incident.name(trouble.members)
        incident.notePause(of: trouble.members, among: trouble.pauses)
        incident.listValues(of: trouble.members, and: trouble.labelsOfOthers)
        if let earlier { incident.keepValues(of: earlier) }
        var state = IncidentState(incident)
        state.members = trouble.members
        state.labelsOfOthers = trouble.labelsOfOthers
        state.pauses = trouble.pauses
        state.severity = trouble.severity
        state.wasRepaired = trouble.wasRepaired
        state.hasSpread = trouble.hasSpread
        return state
    }

    /// Changes only the lines about machines. To describe the incidents anew would bring other changes forward, and so cause messages.
    mutating func refreshHosts(of subjects: [Subject], in fleet: Fleet) -> [IncidentState] {
        var changed: [IncidentState] = []
        for subject in subjects {
            guard let entry = entries[subject], var state = entry.state else { continue }
            let hosts = state.members.map { fleet.slots[$0.identity].flatMap(fleet.host(of:)) }
            guard hosts != state.members.map(\.host) else { continue }
            for index in hosts.indices { state.members[index].host = hosts[index] }
            state.incident = entry.incident
            state.incident.host = state.members.hostLine
            state.hasSpread = false
            entries[subject]?.incident = state.incident
            entries[subject]?.state = state
            changed.append(state)
        }
        return changed
    }

    private func newIncident(about subject: Subject, _ trouble: Finding.Trouble) -> Incident {
        var incident = Incident()
        incident.kind = subject.kind
        incident.subject = subject.name
        incident.group = subject.group
        incident.node = subject.node?.name
        incident.began = trouble.began
        let hash = FNV1a.hash(of: trouble.origin.name)
        var random = SplitMix64(seed: hash ^ UInt64(truncatingIfNeeded: trouble.origin.at.unixNanoseconds))
        repeat {
            incident.id = "\(subject.kind.rawValue)-\(NodeKey(rawValue: random.next()))"
        } while ids.contains(incident.id)
        return incident
    }

    private mutating func announceChange(of subject: Subject) {
        noticeTimers[subject] = nil
        guard var entry = entries[subject], entry.incident.differs(from: entry.announced) else { return }
        entry.incident.advanceRevision()
        entry.announced = entry.incident
        entries[subject] = entry
        update.notices.append(IncidentChange(.changed, entry.incident))
    }

    /// The end keeps the nodes and the summary of the largest version. The last version may have only the node that came back last.
    private mutating func close(_ subject: Subject, _ end: Finding.End, at moment: Moment) {
        guard let entry = entries.removeValue(forKey: subject) else { return }
        noticeTimers[subject] = nil
        steadyTimers[subject] = nil
        var last = entry.largest
        last.revision = entry.announced.revision
        last.isSilenced = entry.announced.isSilenced
        last.keepValues(of: entry.incident)
        let incident = last.ended(end.reason, summary: end.summary.escapingControls, at: moment.time)
        restore(closed: incident)
        var state = IncidentState(incident)
        state.wasRepaired = end.wasRepaired
        update.states.append(state)
        update.notices.append(IncidentChange(.closed, incident))
    }

    private mutating func add(_ incident: Incident, largest: Incident) {
        lastNumber += 1
        ids.insert(incident.id)
        entries[Subject(of: incident)] = Entry(
            number: lastNumber, incident: incident, announced: incident, largest: largest)
    }

    /// Keeps the memory bounded if names are ever new. It takes constant time on average.
    private mutating func pruneFlapping(at now: Instant) {
        guard flapping.count > pruneFlappingAt else { return }
        flapping = flapping.filter { !$0.value.isOver(at: now) }
        pruneFlappingAt = max(Self.maxOpen, 2 * flapping.count)
    }

    // MARK: Time

    /// What has changed since the last call. Ends come last, so that a node that moves between incidents is never without one.
    mutating func dequeueUpdate(at moment: Moment) -> IncidentUpdate {
        let now = moment.now
        while let subject = steadyTimers.popDue(at: now) {
            if let end = entries[subject]?.pendingEnd { close(subject, end, at: moment) }
        }
        while let subject = noticeTimers.popDue(at: now) { announceChange(of: subject) }
        var finished = exchange(&update, with: IncidentUpdate())
        finished.notices =
            finished.notices.filter { $0.step != .closed } + finished.notices.filter { $0.step == .closed }
        return finished
    }

    // MARK: An earlier run

    /// - Returns: False if its subject has an incident already.
    mutating func restore(open incident: Incident, largest: Incident, flapping series: Flapping) -> Bool {
        let subject = Subject(of: incident)
        guard entries[subject] == nil else { return false }
        add(incident, largest: largest)
        flapping[subject] = series
        return true
    }

    func knows(_ id: String) -> Bool { ids.contains(id) }

    mutating func restore(closed incident: Incident) {
        ids.insert(incident.id)
        closed.append(incident)
        if closed.count > Self.maxClosed { ids.remove(closed.removeFirst().id) }
    }
}
