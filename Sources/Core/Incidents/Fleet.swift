import PhiAccrual

/// The last verdict on each node, and the counts that follow from them.
struct Fleet: Sendable {
    /// A node keeps its slot until it is forgotten.
    typealias Slot = Int32

    struct Node {
        var identity: NodeIdentity
        var verdict: Verdict
        var since: Timestamp
        var isPaused = false
        /// Whether it came back during its present pause.
        var isBackInPause = false
        var domains: [Domains.ID] = []
        var cause: Evidence.Cause?
        /// It is not saved: the snapshot after a restart has it.
        var failure: String?
        /// Empty while it is trusted, unless its group has a minimum: such nodes are many, and their labels are not needed.
        var labels: [String: String] = [:]

        var isDown: Bool { verdict == .suspected }

        /// The node that the label `parent` names.
        var parent: NodeIdentity? {
            guard let text = labels["parent"]?.utf8, let slash = text.firstIndex(of: UInt8(ascii: "/")) else {
                return nil
            }
            return try? NodeIdentity(
                group: String(Substring(text[..<slash])), name: String(Substring(text[slash...].dropFirst())))
        }
    }

    struct Group {
        var trusted = 0
        var learning = 0
        /// Nodes that are not trusted, and paused.
        var excused = 0
        /// Nodes that are suspected or have left.
        var missing: Set<Slot> = []
        /// The other nodes, if their labels are kept.
        var labelled: Set<Slot> = []

        fileprivate var isEmpty: Bool { trusted == 0 && learning == 0 && missing.isEmpty }
    }

    var domains = Domains()
    private(set) var groups: [String: Group] = [:]
    private(set) var slots: [NodeIdentity: Slot] = [:]
    private var nodes: [Node] = []
    private var free: [Slot] = []
    /// By parent, the nodes that are down.
    private var downChildren: [NodeIdentity: Set<Slot>] = [:]

    subscript(slot: Slot) -> Node { nodes[Int(slot)] }

    func downParent(of slot: Slot) -> Slot? {
        self[slot].parent.flatMap { slots[$0] }.flatMap { $0 != slot && self[$0].isDown ? $0 : nil }
    }

    func downChildren(of slot: Slot) -> [Slot] { downChildren[self[slot].identity]?.sorted() ?? [] }

    /// Whether the labels of all these nodes are unknown.
    func areUnheard(_ slots: some Sequence<Slot>) -> Bool {
        slots.allSatisfy { self[$0].cause == .joinTimeout && self[$0].labels.isEmpty }
    }

    /// The nodes in the order of their verdicts.
    func chronological(_ slots: some Sequence<Slot>) -> [Slot] {
        slots.map { (self[$0].since, $0) }.sorted(by: <).map(\.1)
    }

    mutating func set(_ verdict: NodeVerdict, isPaused: Bool, under settings: IncidentSettings, at now: Instant) -> Slot
    {
        var node = Node(identity: verdict.node, verdict: verdict.verdict, since: verdict.since, isPaused: isPaused)
        (node.cause, node.failure) = (verdict.cause.flatMap(Evidence.Cause.init), verdict.failure)
        node.domains = domains.retain(group: verdict.node.group, labels: verdict.labels, names: settings.domains)
        if node.verdict != .trusted || settings.minTrusted[verdict.node.group] != nil { node.labels = verdict.labels }
        let slot: Slot
        if let known = slots[verdict.node] {
            slot = known
            let old = self[slot]
            if old.isDown, node.isDown {
                (node.since, node.cause, node.failure) = (old.since, old.cause, old.failure ?? node.failure)
            }
            node.isBackInPause = isPaused && (old.isDown || old.isBackInPause)
            count(slot, sign: -1)
            domains.noteRelabelling(from: old.domains, to: node.domains, at: now)
            for id in old.domains { domains.release(id) }
        } else {
            slot = free.popLast() ?? Slot(nodes.count)
            slots[verdict.node] = slot
        }
        if slot == nodes.count { nodes.append(node) } else { nodes[Int(slot)] = node }
        count(slot, sign: 1)
        return slot
    }

    mutating func setPaused(_ isPaused: Bool, _ slot: Slot) {
        count(slot, sign: -1)
        nodes[Int(slot)].isPaused = isPaused
        nodes[Int(slot)].isBackInPause = false
        count(slot, sign: 1)
    }

    mutating func remove(_ slot: Slot) {
        count(slot, sign: -1)
        for id in self[slot].domains { domains.release(id) }
        slots[self[slot].identity] = nil
        nodes[Int(slot)] = Node(identity: self[slot].identity, verdict: .forgotten, since: self[slot].since)
        free.append(slot)
    }

    private mutating func count(_ slot: Slot, sign: Int) {
        let node = self[slot]
        domains.count(node, in: slot, sign: Int32(sign))
        var group = groups.removeValue(forKey: node.identity.group) ?? Group()
        switch node.verdict {
        case .trusted: group.trusted += sign
        case .learning: group.learning += sign
        default: if sign > 0 { group.missing.insert(slot) } else { group.missing.remove(slot) }
        }
        if node.verdict == .trusted || node.verdict == .learning, !node.labels.isEmpty {
            if sign > 0 { group.labelled.insert(slot) } else { group.labelled.remove(slot) }
        }
        if node.isPaused, node.verdict != .trusted { group.excused += sign }
        if !group.isEmpty { groups[node.identity.group] = group }
        guard node.isDown, let parent = node.parent else { return }
        if sign > 0 { downChildren[parent, default: []].insert(slot) } else { downChildren[parent]?.remove(slot) }
        if downChildren[parent]?.isEmpty == true { downChildren[parent] = nil }
    }
}
