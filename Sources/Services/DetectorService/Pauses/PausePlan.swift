import DequeModule
import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiRequests
import PhiStateStore

/// All pauses that operators have requested or maintenance windows have begun. It says which pause a node must have.
///
/// Several requests may cover one node, by its name, its group, or a label, while the detector has room for only one pause. If each
/// request wrote that pause, the last one would win. So the plan keeps the requests, and `pause(of:)` derives their union. The fleet
/// asks again whenever a request, a name, or a label changes. All requests have begun, so their union has no gap and needs no timer.
///
/// A request for the same target as an earlier one corrects that one, and may shorten it. To resume a node ends all pauses that it has
/// at that time. Those of selections go on for the other nodes, so the plan also keeps an entry that exempts the node from them.
///
/// Pauses of alerts form a second union. The detector never learns of them. Incidents get them by `dequeueAlertChanges(at:)`.
struct PausePlan {
    /// Each new node is compared with at most so many selections, besides those of windows.
    static let maxSelections = 100
    /// Stored times have gone through the wall clock, so two that were equal may differ by this much.
    private static let tolerance = Duration.milliseconds(10)
    /// Entries that are over have no effect, so they are removed a few at a time. This many nodes take about a millisecond.
    private static let nodesPerCleaning = 1000

    private var ofSelections = SelectionTable<[PauseEntry]>()
    private var idsOfSelections: Set<Int64> = []
    private var ofNodes: [NodeKey: [PauseEntry]] = [:]
    /// For a restored node, the selection that covered it by a label that the state store did not have.
    private var presumed: [NodeKey: NodeTarget] = [:]
    private var maintenance: MaintenancePlan
    var windows: [NodeSelection] { maintenance.windows.map(\.nodes) }
    private var lastID: Int64 = 0
    /// Rises with each change of the entries.
    private(set) var revision = 0
    /// The nodes whose own pauses of alerts have changed since incidents have got them. It is nil if those of selections may have too.
    private var changedAlerts: Set<NodeIdentity>? = []
    private var alertPauseCount = 0
    /// The keys of `ofNodes`, in the order in which they are cleaned.
    private var cleaningOrder: Deque<NodeKey> = []
    /// What turns an instant into Unix nanoseconds.
    var wallOffset: Int64
    /// Not persisted yet.
    private var changes: [StoreChange] = []
    /// Not passed to a cluster yet. Windows are left out, since each detector has them in its configuration.
    private var sharedChanges: [SharedChange] = []

    init(_ stored: [StoredSelectionPause], windows: [MaintenanceWindow], wallOffset: Int64) {
        maintenance = MaintenancePlan(windows)
        self.wallOffset = wallOffset
        lastID = stored.map(\.id).max() ?? 0
        for entry in stored.compactMap({ PauseEntry($0, wallOffset: wallOffset) }) { insert(entry) }
    }

    var isEmpty: Bool { ofSelections.isEmpty && ofNodes.isEmpty }

    private var allEntries: [PauseEntry] { (Array(ofSelections.values.joined()) + ofNodes.values.joined()).byID }

    // MARK: The pause of a node

    /// The union of all that covers a node, with the reason of the request that ends last; nil if the node must not be paused.
    ///
    /// If any of the requests lasts only until the node is heard, the detector must report that. The others then apply again.
    func pause(of node: NodeIdentity, labels: [String: String], at now: Instant) -> Pause? {
        Self.union(of: entries(covering: node, labels: labels, at: now).filter(\.isAbsence))
    }

    /// The same for the pauses of alerts.
    func alertPause(of node: NodeIdentity, labels: [String: String], at now: Instant) -> Pause? {
        guard alertPauseCount > 0 else { return nil }
        return Self.union(of: entries(covering: node, labels: labels, at: now).filter(\.isAlertsOnly))
    }

    /// Whether the node has a pause of either kind.
    func covers(_ node: NodeIdentity, labels: [String: String], at now: Instant) -> Bool {
        !entries(covering: node, labels: labels, at: now).isEmpty
    }

    /// Nil unless the node has paused itself.
    func endOfOwnPause(of key: NodeKey, at now: Instant) -> Instant? {
        ofNodes[key]?.lazy.filter { $0.isOwn && $0.until > now }.map(\.until).max()
    }

    /// A pause that is over stays in the list until `removeEnded`. By then a window that follows it has begun, so there is no gap.
    func alertPauses(at now: Instant) -> [AlertPause] {
        guard alertPauseCount > 0 else { return [] }
        let all = allEntries
        var resumed: [Int64: Set<NodeIdentity>] = [:]
        for entry in all {
            guard case .exemption(let id) = entry.kind, case .node(let node) = entry.target else { continue }
            resumed[id, default: []].insert(node)
        }
        return all.filter(\.isAlertsOnly).map { $0.alertPause(except: resumed[$0.id] ?? [], wallOffset, at: now) }
    }

    /// What incidents must learn about the pauses of alerts; nil if nothing has changed.
    mutating func dequeueAlertChanges(at now: Instant) -> IncidentTracker.Input? {
        guard changedAlerts?.isEmpty != true else { return nil }
        guard let nodes = exchange(&changedAlerts, with: []) else { return .alertPauses(alertPauses(at: now)) }
        var pauses: [NodeIdentity: [AlertPause]] = [:]
        for node in nodes {
            let entries = self[.node(node)].filter(\.isAlertsOnly)
            pauses[node] = entries.map { $0.alertPause(except: [], wallOffset, at: now) }
        }
        return .alertPausesOfNodes(pauses)
    }

    private static func union(of covering: [PauseEntry]) -> Pause? {
        guard let longest = covering.max(by: { ($0.until, $0.id) < ($1.until, $1.id) }) else { return nil }
        return Pause(
            until: longest.until, reason: longest.reason, endsWhenHeard: covering.contains(where: \.endsWhenHeard))
    }

    private func entries(covering node: NodeIdentity, labels: [String: String], at now: Instant) -> [PauseEntry] {
        let key = NodeKey(of: node)
        let own = ofNodes[key] ?? []
        var targets = ofSelections.selections(containing: node, labels: labels).map(NodeTarget.all)
        if let presumed = presumed[key], !targets.contains(presumed) { targets.append(presumed) }
        let selecting = targets.flatMap { self[$0] }.byID
        return (own + selecting).filter { entry in
            entry.isPause && entry.until > now && !own.contains { $0.kind == .exemption(from: entry.id) }
        }
    }

    /// Whether the detector's pause of a node needs no change.
    static func isSame(_ present: Pause, _ planned: Pause) -> Bool {
        isSame(present.until, planned.until) && present.reason == planned.reason
            && present.endsWhenHeard == planned.endsWhenHeard
    }

    private static func isSame(_ one: Instant, _ other: Instant) -> Bool {
        max(one, other) - min(one, other) <= tolerance
    }

    // MARK: Requests

    /// - Throws: If there is no room for a further selection. Then nothing changes.
    mutating func add(_ request: PauseRequest, until: Instant, at now: Instant) throws(ControlError) {
        func isCorrected(_ entry: PauseEntry) -> Bool {
            entry.kind == .request && entry.target == request.target && entry.isAlertsOnly == request.isAlertsOnly
                && entry.isOwn == request.isOwn
        }
        func isOther(_ entry: PauseEntry) -> Bool { entry.kind == .request && entry.until > now && !isCorrected(entry) }
        if case .all = request.target, case let others = ofSelections.values.joined().count(where: isOther),
            others >= Self.maxSelections
        {
            throw ControlError(
                .refused,
                "\(others) pauses of groups, patterns, and labels are the maximum: end one with 'phi resume'")
        }
        remove(of: request.target, where: isCorrected)
        add(
            PauseEntry(
                id: nextID(at: now), kind: .request, target: request.target, until: until, reason: request.reason,
                endsWhenHeard: request.endsWhenHeard, isAlertsOnly: request.isAlertsOnly, isOwn: request.isOwn))
    }

    /// Ends the requests and windows of exactly this selection, so that they pause no further node.
    /// - Returns: Whether there were any.
    mutating func resume(_ selection: NodeSelection, at now: Instant) -> Bool {
        let ended = remove(of: .all(selection), where: \.isPause).filter { $0.until > now }
        for window in ended where window.kind == .window { exempt(window.target, from: window, at: now) }
        return !ended.isEmpty
    }

    /// Ends the pauses that a node has now.
    /// - Parameter wasHeard: Whether the node is back, which ends only the requests that waited for that.
    mutating func resume(_ node: NodeIdentity, labels: [String: String], wasHeard: Bool = false, at now: Instant) {
        let isEnded: (PauseEntry) -> Bool = { !wasHeard || $0.endsWhenHeard }
        remove(of: .node(node)) { $0.isPause && isEnded($0) }
        // Exemptions outlive a request that was corrected or ended, and must not pile up.
        remove(of: .node(node)) { [idsOfSelections] entry in
            guard case .exemption(let id) = entry.kind else { return false }
            return !idsOfSelections.contains(id)
        }
        for entry in entries(covering: node, labels: labels, at: now) where isEnded(entry) {
            exempt(.node(node), from: entry, at: now)
        }
        assert(
            !entries(covering: node, labels: labels, at: now).contains(where: isEnded),
            "all these pauses have ended")
    }

    private mutating func exempt(_ target: NodeTarget, from entry: PauseEntry, at now: Instant) {
        add(PauseEntry(id: nextID(at: now), kind: .exemption(from: entry.id), target: target, until: entry.until))
    }

    /// If a node that an operator has forgotten comes back, it is a new node.
    mutating func forget(_ key: NodeKey) {
        presumed[key] = nil
        if let entry = ofNodes[key]?.first { remove(of: entry.target) { _ in true } }
    }

    // MARK: Restarts

    /// Accounts for the restored pause of a node. The node may have lost its labels, and earlier versions stored no request for a
    /// single node.
    mutating func adopt(_ stored: StoredPause, labels: [String: String], at now: Instant) {
        let until = instant(ofWallTime: stored.until)
        guard until > (pause(of: stored.node, labels: labels, at: now)?.until ?? now) + Self.tolerance else { return }
        let origins = ofSelections.values.joined().filter {
            $0.isAbsence && $0.needsLabels && Self.isSame($0.until, until)
        }
        if let origin = origins.byID.first {
            presumed[stored.key] = origin.target
            return
        }
        remove(of: .node(stored.node)) { $0.isAbsence && !$0.isOwn }
        add(
            PauseEntry(
                id: nextID(at: now), kind: .request, target: .node(stored.node), until: until, reason: stored.reason,
                endsWhenHeard: stored.endsWhenHeard))
    }

    /// Whether the node's pause rests on a label that it has not announced since the restart.
    func presumesLabels(of key: NodeKey) -> Bool { !presumed.isEmpty && presumed[key] != nil }

    mutating func noteLabels(of key: NodeKey) { presumed[key] = nil }

    // MARK: Maintenance windows

    mutating func reload(windows: [MaintenanceWindow]) {
        if windows != maintenance.windows { maintenance = MaintenancePlan(windows) }
    }

    var nextWindow: Instant {
        guard maintenance.nextStart != .max else { return Instant(nanoseconds: .max) }
        return instant(ofWallTime: maintenance.nextStart)
    }

    /// Adds the windows that have begun, and returns their selections. Call `completeWindows` when their nodes are paused.
    mutating func beginWindows(at now: Instant) -> [NodeSelection] {
        let begun = maintenance.begun(at: now.nanoseconds.addingSaturated(wallOffset))
        let latestEnds = Set(maintenance.ends.map { instant(ofWallTime: $0) })
        return begun.compactMap { window, end in
            let until = instant(ofWallTime: end)
            let target = NodeTarget.all(window.nodes)
            func isOfOtherKind(_ entry: PauseEntry) -> Bool {
                entry.isPause && entry.isAlertsOnly != window.isAlertsOnly
            }
            // After a restart or a reload, a window may be known already, or have been ended by an operator.
            let isKnown = self[target].contains { $0.isOfWindow(endingAt: until) && !isOfOtherKind($0) }
            guard !isKnown else { return nil }
            // A window may begin again before it has ended. Its earlier entries must not pile up.
            remove(of: target) { entry in
                let isEarlier = entry.kind != .request && entry.until < until
                return isEarlier && !isOfOtherKind(entry) && !latestEnds.contains(where: entry.isOfWindow)
            }
            insert(
                PauseEntry(
                    id: PauseEntry.id(of: window, endingAt: end), kind: .window, target: target, until: until,
                    reason: PauseEntry.reasonOfWindows, isAlertsOnly: window.isAlertsOnly))
            return window.nodes
        }
    }

    /// A window is stored only now, so that it begins again if the detector stops halfway.
    mutating func completeWindows(of selections: some Sequence<NodeSelection>) {
        for entry in selections.flatMap({ self[.all($0)] }).byID where entry.kind == .window { store(entry) }
    }

    // MARK: A cluster

    var sharedRecords: [SharedRecord] {
        allEntries.compactMap { $0.shared(wallOffset: wallOffset) }
    }

    mutating func dequeueSharedChanges() -> [SharedChange] {
        sharedChanges.isEmpty ? [] : exchange(&sharedChanges, with: [])
    }

    /// Applies the changes of other detectors, and returns whether any was new.
    mutating func follow(_ shared: [SharedChange]) -> Bool {
        let own = sharedChanges
        defer { sharedChanges = own }
        let count = changes.count
        var ended: Set<Int64> = []
        for change in shared {
            if case .remove(.pause(let id)) = change { ended.insert(id) }
            guard case .put(.pause(let id, let until, let request)) = change,
                let entry = PauseEntry(
                    StoredSelectionPause(id: id, until: until, request: request), wallOffset: wallOffset)
            else { continue }
            ended.remove(id)
            if let known = self[entry.target].first(where: { $0.id == id }) {
                // Its end is wrong if it was restored while the clock was.
                guard max(known.until, entry.until) - min(known.until, entry.until) > .seconds(1) else { continue }
                remove(of: known.target) { $0.id == id }
            }
            if case .exemption = entry.kind {
                remove(of: entry.target) { $0.kind == .window && $0.isOfWindow(endingAt: entry.until) }
            }
            add(entry)
        }
        for entry in ended.isEmpty ? [] : allEntries where ended.contains(entry.id) {
            remove(of: entry.target) { $0.id == entry.id }
        }
        return changes.count > count
    }

    // MARK: Entries

    /// What to persist.
    mutating func dequeueChanges() -> [StoreChange] { changes.isEmpty ? [] : exchange(&changes, with: []) }

    mutating func removeEnded(at now: Instant) {
        for entry in ofSelections.values.joined().filter({ $0.until <= now }).byID {
            remove(of: entry.target) { $0.id == entry.id }
        }
        for _ in 0..<min(cleaningOrder.count, Self.nodesPerCleaning) {
            let key = cleaningOrder.removeFirst()
            if let ended = ofNodes[key]?.first(where: { $0.until <= now }) {
                remove(of: ended.target) { $0.until <= now }
            }
            if ofNodes[key]?.isEmpty == false { cleaningOrder.append(key) } else { ofNodes[key] = nil }
        }
        assert(cleaningOrder.count == ofNodes.count)
        if ofSelections.isEmpty { presumed = [:] }
    }

    private func instant(ofWallTime time: Int64) -> Instant {
        Instant(nanoseconds: time.subtractingSaturated(wallOffset))
    }

    private mutating func nextID(at now: Instant) -> Int64 {
        lastID = max(lastID.addingSaturated(1), now.nanoseconds.addingSaturated(wallOffset))
        return lastID
    }

    private mutating func add(_ entry: PauseEntry) {
        insert(entry)
        store(entry)
        if let record = entry.shared(wallOffset: wallOffset) { sharedChanges.append(.put(record)) }
    }

    private mutating func insert(_ entry: PauseEntry) {
        revision += 1
        if entry.isAlertsOnly { alertPauseCount += 1 }
        noteChange(of: entry)
        switch entry.target {
        case .all(let selection):
            ofSelections[selection] = self[entry.target] + [entry]
            idsOfSelections.insert(entry.id)
        case .node(let node):
            let key = NodeKey(of: node)
            if ofNodes[key] == nil { cleaningOrder.append(key) }
            ofNodes[key, default: []].append(entry)
        }
    }

    /// The entries with exactly this target.
    private subscript(target: NodeTarget) -> [PauseEntry] {
        switch target {
        case .all(let selection): ofSelections[selection] ?? []
        case .node(let node): ofNodes[NodeKey(of: node)] ?? []
        }
    }

    private mutating func noteChange(of entry: PauseEntry) {
        if case .node(let node) = entry.target, entry.isAlertsOnly {
            changedAlerts?.insert(node)
        } else if entry.isAlertsOnly || !entry.isPause && alertPauseCount > 0 {
            changedAlerts = nil
        }
    }

    /// Damage may have cost the state store some entries.
    mutating func storeAll() {
        for entry in allEntries { store(entry) }
    }

    private mutating func store(_ entry: PauseEntry) {
        if let stored = entry.stored(wallOffset: wallOffset) { changes.append(.selectionPause(stored)) }
    }

    @discardableResult
    private mutating func remove(of target: NodeTarget, where isRemoved: (PauseEntry) -> Bool) -> [PauseEntry] {
        var removed: [PauseEntry] = []
        func keep(_ entry: PauseEntry) -> Bool {
            guard entry.target == target, isRemoved(entry) else { return true }
            removed.append(entry)
            return false
        }
        switch target {
        case .all(let selection):
            let kept = self[target].filter(keep)
            ofSelections[selection] = kept.isEmpty ? nil : kept
            idsOfSelections.subtract(removed.map(\.id))
        case .node(let node):
            let key = NodeKey(of: node)
            ofNodes[key] = ofNodes[key]?.filter(keep)
        }
        revision += removed.count
        for entry in removed { noteChange(of: entry) }
        alertPauseCount -= removed.count(where: \.isAlertsOnly)
        changes += removed.map { .selectionPauseEnd($0.id) }
        sharedChanges += removed.map { .remove(.pause($0.id)) }
        return removed
    }
}
