import EventLoop
import HeartbeatProtocol
import PhiAccrual
import StateStore

/// A planned absence of a selection of nodes, also of those that appear while it lasts.
struct SelectionPause: Sendable {
    /// When it was requested, in Unix nanoseconds.
    let id: Int64
    let request: PauseRequest
    let selection: NodeSelection
    let until: Instant

    init(id: Int64, _ request: PauseRequest, of selection: NodeSelection, until: Instant) {
        (self.id, self.request, self.selection, self.until) = (id, request, selection, until)
    }

    /// Nil if the stored request cannot be read.
    init?(_ stored: StoredSelectionPause, civilOffset: Int64) {
        guard let frame = try? WireJSON.decode(ControlFrame.self, from: stored.request),
            case .detector(.pause(let request))? = try? frame.request(), case .all(let selection) = request.target
        else { return nil }
        let until = Instant(nanoseconds: stored.until.subtractingSaturated(civilOffset))
        self.init(id: stored.id, request, of: selection, until: until)
    }

    func stored(civilOffset: Int64) -> StoredSelectionPause? {
        guard let json = try? WireJSON.encode(ControlFrame(.detector(.pause(request)))) else { return nil }
        return StoredSelectionPause(id: id, until: until.nanoseconds.addingSaturated(civilOffset), request: json)
    }
}

/// A request that concerns many nodes, and so takes many turns of the detector loop.
enum LongRequest: Sendable {
    case change(BulkChange)
    case survey(PolicySurvey)
    case fleet(any FleetSurvey, from: Int = 0)

    var isFleetSurvey: Bool { if case .fleet = self { true } else { false } }

    /// Whether all nodes must have their new policies first.
    func needsPolicies(at now: Instant) -> Bool {
        if case .survey(let survey) = self { survey.isWaiting(at: now) } else { false }
    }
}

/// A request that changes all nodes of a selection.
struct BulkChange: Sendable {
    enum Action: Sendable {
        case pause(SelectionPause)
        case resume
        case forget
        /// Forgets the nodes of other shards.
        case release(keeping: Set<UInt8>)
    }
    let action: Action
    let selection: NodeSelection
    /// Who waits for the answer; nil for a maintenance window, and for a cluster.
    let sink: ReplySink?
    /// The slot of the next node.
    var cursor = 0
    /// Number of nodes changed so far.
    var count = 0
}

extension DetectorLoop {
    /// Nodes that one step examines: a millisecond or two, in which no deadline is handled.
    private static var nodesPerStep: Int { 500 }

    /// Planned absences that a new node is compared with.
    private static var maxSelectionPauses: Int { 100 }

    mutating func pause(_ selection: NodeSelection, _ request: PauseRequest, to sink: ReplySink, at now: Instant) {
        endPauses { $0.until <= now || $0.selection == selection }
        guard selectionPauses.count < Self.maxSelectionPauses else {
            publisher.put(
                .refusal(
                    ControlError(
                        .refused,
                        "\(selectionPauses.count) planned absences of groups, patterns, and labels are the maximum: end one with 'phi resume'"
                    ), to: sink))
            return
        }
        let announced = SelectionPause(id: WallClock.now, request, of: selection, until: now + request.duration)
        longRequests.append(.change(BulkChange(action: .pause(announced), selection: selection, sink: sink)))
    }

    /// Pauses the nodes of the maintenance windows that begin.
    mutating func beginMaintenance(at now: Instant) {
        for (window, end) in maintenance.begun(at: WallClock.now) {
            let until = Instant(nanoseconds: end.subtractingSaturated(clocks.civilOffset))
            guard until > now,
                let request = try? PauseRequest(.all(window.nodes), for: until - now, reason: "maintenance window")
            else { continue }
            let announced = SelectionPause(id: WallClock.now, request, of: window.nodes, until: until)
            longRequests.append(.change(BulkChange(action: .pause(announced), selection: window.nodes, sink: nil)))
        }
    }

    /// Does the next step of the first request that can go on. Views of the fleet come last.
    mutating func continueLongRequest(at now: Instant) {
        let isChanging = detector.detector.isChangingPolicies
        let urgent = longRequests.firstIndex { !$0.isFleetSurvey && (!isChanging || !$0.needsPolicies(at: now)) }
        guard let index = urgent ?? longRequests.firstIndex(where: \.isFleetSurvey) else { return }
        switch longRequests.remove(at: index) {
        case .change(let change): proceed(with: change, at: now)
        case .fleet(var survey, let cursor): proceed(with: &survey, from: cursor)
        case .survey(var survey):
            if survey.advance(in: detector.detector) {
                longRequests.prepend(.survey(survey))
            } else {
                survey.answer(through: publisher)
            }
        }
    }

    private mutating func proceed(with change: BulkChange, at now: Instant) {
        var change = change
        let (page, next) = detector.detector.identities(from: change.cursor, limit: Self.nodesPerStep)
        for (key, identity) in page
        where change.selection.contains(group: identity.group, node: identity.name, labels: labels[identity]) {
            if apply(change, to: key, at: now) { change.count += 1 }
        }
        publishEvents()
        if let next {
            change.cursor = next
            return longRequests.prepend(.change(change))
        }
        if let answer = finish(change) { publisher.put(answer) }
    }

    /// - Returns: Whether the node was changed.
    private mutating func apply(_ change: BulkChange, to key: NodeKey, at now: Instant) -> Bool {
        switch change.action {
        case .pause(let announced):
            // Operators may shorten a pause; a window that overlaps with it does not.
            let isExtended = change.sink != nil || !isPaused(key, until: announced.until, at: now)
            guard isExtended else { return false }
            pause(key, announced.request, until: announced.until, at: now)
        case .resume:
            guard detector.detector.status(of: key, at: now)?.pause != nil else { return false }
            detector.apply(.resumption(key, at: now), into: &events)
        case .release(let shards) where shards.contains(key.firstByte): return false
        case .forget, .release: detector.apply(.forgetting(key, at: now), into: &events)
        }
        return true
    }

    private func isPaused(_ key: NodeKey, until end: Instant, at now: Instant) -> Bool {
        guard let pause = detector.detector.status(of: key, at: now)?.pause else { return false }
        return pause.until >= end - .seconds(1)  // clocks are slewed
    }

    mutating func pause(_ key: NodeKey, _ request: PauseRequest, until end: Instant, at now: Instant) {
        detector.apply(
            .pause(key, until: end, reason: request.reason, endsWhenHeard: request.endsWhenHeard, at: now),
            into: &events)
    }

    /// - Returns: The answer; nil for a maintenance window.
    private mutating func finish(_ change: BulkChange) -> EventPublisherInput? {
        var until: Timestamp?
        switch change.action {
        case .pause(let announced) where change.count > 0 || change.sink == nil:
            selectionPauses.append(announced)
            if let stored = announced.stored(civilOffset: clocks.civilOffset) {
                publisher.put(.changed([.selectionPause(stored)]))
            }
            until = civilTime(of: announced.until)
        case .resume:
            let hasEnded = endPauses { $0.selection == change.selection }
            if change.count == 0, hasEnded { return change.sink.map { .answer(SelectionAnswer(nodes: 0), to: $0) } }
        case .pause, .forget, .release: break
        }
        guard let sink = change.sink else { return nil }
        guard change.count > 0 else {
            return .refusal(
                ControlError(.noMatch, "no node matches \(change.selection), so nothing was changed"), to: sink)
        }
        return .answer(SelectionAnswer(nodes: change.count, until: until), to: sink)
    }

    /// - Returns: Whether there was one.
    @discardableResult
    private mutating func endPauses(where isOver: (SelectionPause) -> Bool) -> Bool {
        let ended = selectionPauses.filter(isOver)
        guard !ended.isEmpty else { return false }
        selectionPauses.removeAll(where: isOver)
        publisher.put(.changed(ended.map { .selectionPauseEnd($0.id) }))
        return true
    }

    /// A new node may belong to a selection whose absence is planned.
    mutating func pauseIfSelected(_ identity: NodeIdentity, _ key: NodeKey, at now: Instant) {
        endPauses { $0.until <= now }
        let announced = selectionPauses.filter {
            $0.selection.contains(group: identity.group, node: identity.name, labels: labels[identity])
        }.max { $0.until < $1.until }
        if let announced { pause(key, announced.request, until: announced.until, at: now) }
    }
}
