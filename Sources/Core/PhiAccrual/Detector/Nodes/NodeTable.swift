import PhiBinaryCoding

/// The nodes that a detector watches: which slot a key has, which slots are free, and which group and plan each node has. Nothing else
/// decides any of these.
///
/// A slot is an index into dense arrays: a record that every heartbeat reads and writes, a model with its levels, and state that is
/// rarely needed. Only this table adds and frees slots. Models change only through it, so a record always has the gap that its model expects.
struct NodeTable: Sendable {
    let levelCount: Int
    /// The highest life of a node that was forgotten. New nodes begin above it, so that the life of a name never decreases.
    private(set) var highestFormerLife: UInt32 = 0
    private let capacity: Int
    private var keys: KeyTable
    private var vacant: [Int] = []  // the next one to use is last
    private var end = 0  // the slots from here on are free
    private var records: [WatchedNode] = []
    private(set) var models: any Models
    var coldStates = SlotArray<NodeColdState>()
    var sharedNames = SharedNames()
    var carriers = CarrierTable()
    private(set) var groups: GroupTable
    var settings: NodeSettings

    init(_ configuration: DetectorConfiguration) {
        self.init(configuration, groups: GroupTable(), models: configuration.makeModels())
    }

    /// - Parameter models: They have the state of these groups, and no nodes.
    init(_ configuration: DetectorConfiguration, groups: GroupTable, models: any Models) {
        levelCount = configuration.policies.levels.count
        capacity = configuration.capacity
        keys = KeyTable(seed: configuration.seed)
        self.groups = groups
        self.models = models
        settings = NodeSettings(configuration, groups: groups.names)
        settings.introduce(settings.plans.unnamed, to: &self.models)
    }

    /// Number of nodes.
    var count: Int { keys.count }
    var isFull: Bool { count >= capacity }
    /// All slots, with those that are free.
    var slots: Range<Int> { records.indices }

    func slot(of key: NodeKey) -> Int? { keys[key.rawValue] }
    /// The slots with nodes among at most `limit` slots from `cursor` on, and the next cursor; nil after the last slot.
    func page(from cursor: Int, limit: Int) -> (slots: [Int], next: Int?) {
        let first = min(max(0, cursor), slots.count)  // slots may have been removed since the last page
        let end = first + min(limit, slots.count - first)
        return ((first..<end).filter(isInUse), end < slots.count ? end : nil)
    }
    /// A free slot has the key 0, which a node may have too. No other key needs a look-up, which would miss the cache.
    func isInUse(_ slot: Int) -> Bool { records[slot].key != 0 || keys[0] == slot }

    @inline(__always) subscript(slot: Int) -> WatchedNode {
        @inline(__always) _read { yield records[slot] }
        @inline(__always) _modify { yield &records[slot] }
    }

    func place(of slot: Int) -> ModelPlace {
        ModelPlace(slot: slot, plan: records[slot].plan, group: records[slot].group)
    }

    // MARK: Slots

    /// Gives a new node the slot that was freed last, or a new slot if none is free. It is in group 0, and has the
    /// policies of all nodes.
    ///
    /// - Precondition: The key is unknown.
    /// - Returns: Nil if the table is full.
    mutating func add(_ key: NodeKey) -> Int? {
        assert(keys[key.rawValue] == nil, "a key has one slot")
        guard !isFull else { return nil }
        let slot = vacant.popLast() ?? slots.count
        var record = WatchedNode(key: key)
        record.plan = retainPlan(for: nil)
        fill(slot, with: record, NodeColdState())
        end = max(end, slot + 1)
        groups.join(slot, 0)
        keys.insert(key.rawValue, slot: slot)
        assert(vacant.count + count == slots.count, "each slot is either free or in use")
        return slot
    }

    /// Forgets the node. A later node gets its slot.
    mutating func free(_ slot: Int) {
        assert(isInUse(slot), "a slot is freed once")
        noteFormerLife(coldStates[slot].life)
        settings.releasePlan(records[slot].plan)
        keys.remove(records[slot].key)
        groups.leave(slot, records[slot].group)
        carriers.remove(slot)
        vacate(slot)
        vacant.append(slot)
        while end > 0, !isInUse(end - 1) { end -= 1 }
    }

    mutating func noteFormerLife(_ life: UInt32) { highestFormerLife = max(highestFormerLife, life) }

    /// Begins the first life of a node, above those of all forgotten nodes.
    mutating func beginLife(_ slot: Int) { coldStates[slot].beginLife(above: highestFormerLife) }

    /// Number of slots from which on memory is given back: less than this is worth no copy.
    static var minReleased: Int { 16_384 }
    /// Whether most slots are free and lie behind all nodes, as after many short-lived nodes.
    var hasExcess: Bool { slots.count >= Self.minReleased && end <= slots.count / 4 }

    /// Removes the free slots behind the last node, and gives their memory back. Slots with nodes keep their numbers.
    ///
    /// - Complexity: Linear in the number of slots that stay.
    mutating func releaseExcess() {
        let end = end
        records.release(from: end)
        models.release(from: end)
        coldStates.elements.release(from: end)
        groups.release(from: end)
        carriers.release(from: end)
        vacant = vacant.filter { $0 < end }
        keys.shrink()
    }

    private mutating func vacate(_ slot: Int) {
        fill(slot, with: WatchedNode(key: NodeKey(rawValue: 0)), NodeColdState())
        models.pack(slot)
    }

    /// Gives a slot this state and a new model. The slot may be the one behind the last.
    private mutating func fill(_ slot: Int, with record: WatchedNode, _ coldState: NodeColdState) {
        if slot == slots.count {
            records.appendForRandomAccess(record)
            coldStates.elements.append(coldState)
            groups.appendSlot()
        } else {
            records[slot] = record
            coldStates[slot] = coldState
        }
        apply(.reset, to: slot)
    }

    // MARK: Plans

    /// Nodes keep their plans until they are given others.
    mutating func replace(_ policies: PolicyTable) { settings.replace(policies, in: &models) }

    mutating func retainPlan(for identity: NodeIdentity?) -> UInt32 { settings.retainPlan(for: identity, in: &models) }

    /// - Parameter changedLevels: The levels at which the plan has another policy. They start anew.
    mutating func move(_ slot: Int, toPlan plan: UInt32, changedLevels: [Int]) {
        records[slot].plan = plan
        for level in changedLevels { apply(.resetLevel(level), to: slot) }
    }

    // MARK: Groups

    /// Makes room for a group with this name, as `GroupTable` says.
    mutating func reassignGroupNumber(to name: String, isInUse: (UInt16) -> Bool) -> UInt16? {
        let number = groups.reassignNumber(to: name, isInUse: isInUse)
        if let number { beginGroup(number) }
        return number
    }

    private mutating func number(ofGroupNamed name: String) -> UInt16 {
        let count = groups.names.count
        let number = groups.number(named: name)
        if groups.names.count > count { beginGroup(number) }
        return number
    }

    private mutating func beginGroup(_ number: UInt16) {
        models.resetGroup(number)
        replace(settings.rules)
    }

    mutating func replace(_ rules: RuleTable) { settings.replace(rules, groups: groups.names) }

    /// Number of the slots of a group, or of all slots, with those that are free.
    func slotCount(in scope: ActiveHolds.Scope) -> Int {
        guard let scope else { return slots.count }
        return groups.memberCount(of: scope)
    }
    func slot(_ index: Int, in scope: ActiveHolds.Scope) -> Int {
        guard let scope else { return index }
        return groups.member(index, of: scope)
    }
    func name(of scope: ActiveHolds.Scope) -> String? { scope.map { groups.names[Int($0)] } }
    /// The group and the carrier by which holds can cover the node.
    func scopes(of slot: Int) -> ActiveHolds.ScopesOfNode {
        ActiveHolds.ScopesOfNode(group: records[slot].group, carrier: carriers.number(of: slot))
    }

    /// Moves a node to the group with this name, or to group 0 if there are too many groups.
    mutating func move(_ slot: Int, toGroupNamed name: String) {
        let number = number(ofGroupNamed: name)
        groups.leave(slot, records[slot].group)
        groups.join(slot, number)
        records[slot].group = number
    }

    /// Reads what a group has learned.
    /// - Parameter name: Empty for group 0.
    /// - Returns: The group's number.
    mutating func readGroup(named name: String, from reader: inout BinaryReader) throws(CorruptData) -> UInt16 {
        let number = name.isEmpty ? 0 : number(ofGroupNamed: name)
        try models.readGroup(number, from: &reader)
        return number
    }

    @inline(__always) mutating func noteArrival(in group: UInt16, at now: Int64) {
        groups.noteArrival(in: group, at: now)
    }

    /// The node's newest heartbeat is this one, and the conditions of its last silence end.
    @inline(__always) mutating func record(_ heartbeat: Heartbeat, _ slot: Int, at now: Instant) {
        records[slot].record(heartbeat, at: now)
        records[slot].flags.subtract([.exempt, .coalesced, .closed])
        if records[slot].confirmations >= WatchedNode.establishedHeartbeats {
            noteArrival(in: records[slot].group, at: now.nanoseconds)
        }
        if heartbeat.isLeaving { leave(slot) } else { records[slot].confirm() }
    }

    mutating func leave(_ slot: Int) {
        self[verdictsOf: slot].leave()
        JobKeeper.leave(slot, in: &self)
    }

    // MARK: Learning

    /// The node's model and its group learn a gap, and the node's levels get new timeouts.
    @inline(always) mutating func learn(_ arrival: Arrival, _ slot: Int, timestampUncertainty: Nanoseconds) -> Outlook {
        noteLateness(of: arrival, slot)
        let outlook = models.learn(arrival, at: place(of: slot), timestampUncertainty: timestampUncertainty)
        records[slot].expectedGap = outlook.expectedGap
        return outlook
    }

    @discardableResult
    mutating func apply(_ step: ModelStep, to slot: Int) -> Outlook {
        if case .observe(let arrival) = step { noteLateness(of: arrival, slot) }
        let outlook = models.apply(step, at: place(of: slot))
        records[slot].expectedGap = outlook.expectedGap
        packIfGone(slot)
        return outlook
    }

    /// Whether the node has left, or the last level suspects it.
    func isGone(_ slot: Int) -> Bool {
        records[slot].state.phase == .left || records[slot].state.isSuspected(atLevel: levelCount - 1)
    }

    /// Call it after a change of the node's verdicts or its model.
    mutating func packIfGone(_ slot: Int) { if isGone(slot) { models.pack(slot) } }

    /// Notes for people and for metrics how much later than expected a heartbeat has come.
    @inline(always) private mutating func noteLateness(of arrival: Arrival, _ slot: Int) {
        assert(records[slot].expectedGap == outlook(slot).expectedGap, "a record has the gap that its model expects")
        guard let expected = records[slot].expectedGap else { return }
        records[slot].recentGaps.append(arrival.gap, expected: expected)
        let (due, overflow) = expected.multipliedReportingOverflow(by: arrival.step)
        groups.noteLateness(overflow ? 0 : arrival.gap.subtractingSaturated(due), in: records[slot].group)
    }

    /// The node learns anew.
    mutating func forgetModel(_ slot: Int) {
        apply(.reset, to: slot)
        records[slot].announcedInterval = .zero
        records[slot].recentGaps = RecentGaps()
    }

    /// The same as `ArrivalModel.isPhiSurelyBelowOne`.
    mutating func isPhiSurelyBelowOne(_ slot: Int, after silence: Nanoseconds) -> Bool {
        defer { packIfGone(slot) }
        return models.isPhiSurelyBelowOne(slot, after: silence)
    }

    // MARK: Prefetching

    /// Prefetches where the slot of a key is found.
    @inline(__always) func prefetch(_ key: NodeKey) { keys.prefetch(key.rawValue) }

    /// Prefetches what a heartbeat of a node changes.
    @inline(__always) func prefetch(_ slot: Int) {
        records.prefetch(slot)
        models.prefetch(slot)
    }

    // MARK: Checkpoints

    /// Whether a record from a checkpoint fits: its key is new, its group exists, and the table is not full.
    func canRestore(_ record: WatchedNode) -> Bool {
        keys[record.key] == nil && Int(record.group) < groups.names.count && !isFull
    }

    /// Adds the next slot of a checkpoint, with its node. Read the node's model next.
    ///
    /// - Precondition: `canRestore` is true of the record.
    mutating func restore(_ record: WatchedNode, _ coldState: NodeColdState) {
        var record = record
        record.plan = retainPlan(for: coldState.identity)
        keys.insert(record.key, slot: slots.count)
        fill(slots.count, with: record, coldState)
        end = slots.count
    }

    /// Adds the next slot of a checkpoint, which is free.
    mutating func restoreVacantSlot() { vacate(slots.count) }

    func writeModel(_ slot: Int, to writer: inout BinaryWriter) {
        models.write(at: place(of: slot), under: effectivePolicies(slot), to: &writer)
    }

    /// The same as `Models.read`.
    mutating func readModel(_ slot: Int, from reader: inout BinaryReader) throws(CorruptData) -> StoredLevels {
        let levels = try models.read(at: place(of: slot), under: effectivePolicies(slot), from: &reader)
        records[slot].expectedGap = outlook(slot).expectedGap
        packIfGone(slot)
        return levels
    }

    /// Writes the order of free slots and of members. It determines which slot is used next, and which nodes of a group
    /// are sampled.
    func writeOrder(to writer: inout BinaryWriter) {
        writer.write(slots: vacant.map(Int32.init))
        for number in groups.numbersInUse { writer.write(slots: groups.members(of: number)) }
    }

    /// Completes the table after all slots were added.
    mutating func readOrder(from reader: inout BinaryReader) throws(CorruptData) {
        vacant = try reader.slots(upTo: slots.count).map(Int.init)
        guard Set(vacant).count == vacant.count, vacant.allSatisfy({ !isInUse($0) }),
            vacant.count + count == slots.count
        else { throw CorruptData("a place for a node is marked both as free and as used") }
        for number in groups.numbersInUse {
            for member in try reader.slots(upTo: slots.count) {
                let slot = Int(member)
                guard isInUse(slot), records[slot].group == number, !groups.isMember(slot) else {
                    throw CorruptData("a node is listed in a group that is not its own")
                }
                groups.join(slot, number)
            }
        }
        guard slots.allSatisfy({ !isInUse($0) || groups.isMember($0) }) else {
            throw CorruptData("a node is missing from the list of its group")
        }
    }
}

/// One element per slot. It can be changed in place; only `NodeTable` adds one.
struct SlotArray<Element: Sendable>: Sendable {
    fileprivate var elements: [Element] = []

    @inline(__always) subscript(slot: Int) -> Element {
        @inline(__always) _read { yield elements[slot] }
        @inline(__always) _modify { yield &elements[slot] }
    }
}

extension BinaryWriter {
    fileprivate mutating func write(slots: [Int32]) {
        write(UInt32(slots.count))
        for slot in slots { write(slot) }
    }
}

extension BinaryReader {
    fileprivate mutating func slots(upTo count: Int) throws(CorruptData) -> [Int32] {
        var slots: [Int32] = []
        for _ in 0..<(try self.count(ofBytes: 4)) {
            guard slots.count < count else { throw CorruptData("a list of nodes is longer than the number of nodes") }
            slots.append(try integer(in: 0...Int32(clamping: max(0, count - 1))))
        }
        return slots
    }
}
