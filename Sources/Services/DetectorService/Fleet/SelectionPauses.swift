import HeartbeatProtocol
import PhiAccrual
import PhiConfiguration
import StateStore

/// Planned absences of selections, for nodes that appear while they last.
struct SelectionPauses {
    /// Planned absences that a new node is compared with.
    static let maxCount = 100

    private var pauses: [SelectionPause]
    private var maintenance: MaintenancePlan
    /// Not persisted yet.
    private var changes: [StoreChange] = []

    init(_ pauses: [SelectionPause], windows: [MaintenanceWindow]) {
        (self.pauses, maintenance) = (pauses, MaintenancePlan(windows))
    }

    var isEmpty: Bool { pauses.isEmpty }

    /// The longest pause that covers a node.
    mutating func pause(of node: NodeIdentity, labels: [String: String], at now: Instant) -> SelectionPause? {
        end { $0.until <= now }
        return pauses.filter { $0.selection.contains(group: node.group, node: node.name, labels: labels) }
            .max { $0.until < $1.until }
    }

    /// Ends the pauses that an operator's pause of this selection replaces. Operators may shorten a pause; a window does not.
    /// - Throws: If there is no room for it. Then none is ended.
    mutating func makeRoom(for selection: NodeSelection, at now: Instant) throws(ControlError) {
        end { $0.until <= now }
        guard pauses.count(where: { $0.selection != selection }) < Self.maxCount else {
            throw ControlError(
                .refused,
                "\(pauses.count) planned absences of groups, patterns, and labels are the maximum: end one with 'phi resume'"
            )
        }
        resume(selection)
    }

    mutating func add(_ pause: SelectionPause, civilOffset: Int64) {
        pauses.append(pause)
        if let stored = pause.stored(civilOffset: civilOffset) { changes.append(.selectionPause(stored)) }
    }

    /// - Returns: Whether the selection was paused.
    @discardableResult
    mutating func resume(_ selection: NodeSelection) -> Bool { end { $0.selection == selection } }

    /// What to persist.
    mutating func dequeueChanges() -> [StoreChange] { changes.isEmpty ? [] : exchange(&changes, with: []) }

    @discardableResult
    private mutating func end(where isOver: (SelectionPause) -> Bool) -> Bool {
        let ended = pauses.filter(isOver)
        guard !ended.isEmpty else { return false }
        pauses.removeAll(where: isOver)
        changes += ended.map { .selectionPauseEnd($0.id) }
        return true
    }

    // MARK: Maintenance

    mutating func reload(windows: [MaintenanceWindow]) {
        if windows != maintenance.windows { maintenance = MaintenancePlan(windows) }
    }

    /// The pauses of the maintenance windows that began since the last call. They count once they are added.
    /// - Parameter civilOffset: From instants to Unix time, in nanoseconds.
    mutating func beginWindows(at now: Instant, civilOffset: Int64) -> [SelectionPause] {
        let civilTime = now.nanoseconds.addingSaturated(civilOffset)
        return maintenance.begun(at: civilTime).enumerated().compactMap { index, begun in
            let (nodes, until) = (begun.window.nodes, Instant(nanoseconds: begun.end.subtractingSaturated(civilOffset)))
            guard until > now,
                let request = try? PauseRequest(.all(nodes), for: until - now, reason: "maintenance window")
            else { return nil }
            return SelectionPause(id: civilTime.addingSaturated(Int64(index)), request, of: nodes, until: until)
        }
    }
}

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
