import PhiBinaryCoding

/// Which nodes are heard through which carrier, and what is known of each carrier. A carrier without nodes is removed.
///
/// Heartbeats do not change the table. So a carrier may have been heard later than its entry says, which only its nodes can show.
struct CarrierTable: Sendable {
    /// The numbers of carriers follow those of groups, so that either can be the scope of a hold.
    typealias Number = UInt16

    struct Entry: Sendable {
        /// Who its connection says that it is.
        let declared: Carrier
        /// Its identity in events. It differs from `declared` if another carrier has declared the same.
        fileprivate(set) var carrier: Carrier
        /// Nil once the connection has closed.
        fileprivate(set) var connection: UInt64?
        fileprivate(set) var lastHeard: Instant
        /// When enough of its nodes showed that it is silent; nil if it has been heard since.
        fileprivate(set) var foundSilentAt: Instant?
        /// When its connection began, if that has brought only new nodes, and has not taken the place of another carrier.
        fileprivate(set) var newSince: Instant?
        /// The slots of its nodes, in an order that joins and leaves determine.
        fileprivate(set) var members: [Int32] = []

        var isClosed: Bool { connection == nil }
        var isSilent: Bool { foundSilentAt != nil }
        var isDown: Bool { isClosed || isSilent }

        /// Whether a node was heard while the carrier was down, and so has another way to the detector.
        func isBypassed(by node: WatchedNode) -> Bool {
            // In a cluster, a ping waits for etcd before it is applied.
            let delay = node.isJob ? SelfObservation.reconnectionTime : .zero
            return isDown && node.arrivedAt > lastHeard + delay
        }
    }
    private struct Place {
        /// 0 if the node has no carrier.
        var number: Number = 0
        var index: Int32 = 0
    }

    /// The nodes of further carriers are judged like those that have none.
    static let numbers = Number(GroupLimit.count)...Number.max
    /// Each beacon lists the silent carriers. If more than these fail at once, that is a mass silence of groups or of all nodes.
    private static let maxSilent = 256

    private var entries: [Number: Entry] = [:]
    private var openConnections: [UInt64: Number] = [:]
    /// By slot. It ends at the last slot that has ever had a carrier.
    private var places: [Place] = []
    private var nextNumber = numbers.lowerBound
    /// The carriers of an earlier run, whose connections are unknown.
    private var restored: [Carrier: Number] = [:]
    private var numbersByDeclaration: [Carrier: Set<Number>] = [:]
    /// The carriers that are silent without having closed their connections.
    private var stalled: Set<Number> = []
    /// All carriers that are silent, in order.
    private(set) var silent: [Carrier] = []
    /// How often a job has been through the outage of its carrier. No verdict depends on it, so it is not stored.
    var downtimesOfJobs: UInt64 = 0

    @inline(__always) var isEmpty: Bool { entries.isEmpty }
    @inline(__always) var hasStalledCarriers: Bool { !stalled.isEmpty }
    var hasRoomForSilence: Bool { silent.count < Self.maxSilent }

    subscript(number: Number) -> Entry? { entries[number] }

    @inline(__always) func number(of slot: Int) -> Number? {
        slot < places.count && places[slot].number != 0 ? places[slot].number : nil
    }
    func number(ofConnection id: UInt64) -> Number? { openConnections[id] }
    func entry(of slot: Int) -> Entry? { number(of: slot).flatMap { entries[$0] } }
    func entry(named carrier: Carrier) -> Entry? { entries.values.first { $0.carrier == carrier } }
    func numbers(declaredAs carrier: Carrier) -> Set<Number> { numbersByDeclaration[carrier] ?? [] }

    /// Whether another entry has the same identity in events.
    func isAmbiguous(_ number: Number) -> Bool {
        guard let entry = entries[number] else { return false }
        return numbers(declaredAs: entry.declared).contains { $0 != number && entries[$0]?.carrier == entry.carrier }
    }

    /// A new carrier with the same declaration that has appeared since this one was last heard.
    func successor(of number: Number) -> Number? {
        guard let former = entries[number] else { return nil }
        return numbers(declaredAs: former.declared).sorted().first { other in
            guard other != number, let entry = entries[other], !entry.isDown else { return false }
            return entry.newSince ?? .earliest >= former.lastHeard
        }
    }

    // MARK: Nodes

    /// The node is heard through this connection from now on.
    mutating func add(_ slot: Int, to connection: CarrierConnection, at now: Instant) {
        if let known = openConnections[connection.id], known == number(of: slot) { return }
        remove(slot)
        let carrier = connection.carrier
        let entry = Entry(declared: carrier, carrier: carrier, connection: connection.id, lastHeard: now)
        if let number = openConnections[connection.id] ?? insert(entry) { join(slot, number) }
    }

    /// The node had this carrier in an earlier run. That connection has closed with the run.
    /// - Parameter foundSilentAt: Nil unless the carrier was silent in that run.
    mutating func restore(
        _ slot: Int, with carrier: Carrier, declared: Carrier, foundSilentAt: Instant?, at now: Instant
    ) {
        remove(slot)
        restored[carrier] = restored[carrier] ?? insert(Entry(declared: declared, carrier: carrier, lastHeard: now))
        guard let number = restored[carrier] else { return }
        join(slot, number)
        if let foundSilentAt, entries[number]?.isSilent == false, hasRoomForSilence {
            noteSilence(of: number, at: foundSilentAt)
        }
    }

    /// Moves all nodes of a carrier to its successor.
    mutating func replace(_ number: Number, by successor: Number) {
        entries[successor]?.newSince = nil
        for slot in (entries[number]?.members ?? []).map(Int.init) {
            remove(slot)
            join(slot, successor)
        }
    }

    mutating func remove(_ slot: Int) {
        guard let number = number(of: slot), let last = entries[number]?.members.popLast() else { return }
        let index = places[slot].index
        places[slot] = Place()
        // The last member fills the gap.
        if Int(last) != slot {
            entries[number]?.members[Int(index)] = last
            places[Int(last)].index = index
        }
        guard let entry = entries[number], entry.members.isEmpty else { return }
        noteClosing(of: number)
        endSilence(of: number)
        for name in [entry.declared, entry.carrier] where restored[name] == number { restored[name] = nil }
        numbersByDeclaration[entry.declared]?.remove(number)
        if numbers(declaredAs: entry.declared).isEmpty { numbersByDeclaration[entry.declared] = nil }
        entries[number] = nil
    }

    /// Removes the slots from this one on, which have no nodes.
    mutating func release(from slot: Int) { if slot < places.count { places.release(from: slot) } }

    private mutating func insert(_ entry: Entry) -> Number? {
        guard entries.count < Self.numbers.count else { return nil }
        while entries[nextNumber] != nil { advanceNumber() }
        let number = nextNumber
        advanceNumber()
        insert(entry, as: number)
        return number
    }

    private mutating func insert(_ entry: Entry, as number: Number) {
        entries[number] = entry
        numbersByDeclaration[entry.declared, default: []].insert(number)
        if let id = entry.connection { openConnections[id] = number }
        if let instant = entry.foundSilentAt { noteSilence(of: number, at: instant) }
    }

    private mutating func advanceNumber() { nextNumber = nextNumber < .max ? nextNumber + 1 : Self.numbers.lowerBound }

    private mutating func join(_ slot: Int, _ number: Number) {
        places += repeatElement(Place(), count: max(0, slot + 1 - places.count))
        places[slot] = Place(number: number, index: Int32(entries[number]?.members.count ?? 0))
        entries[number]?.members.append(Int32(slot))
    }

    // MARK: What happens to a carrier

    mutating func rename(_ number: Number, to name: Carrier) {
        assert(entries[number]?.isSilent == false, "subscribers know a silent carrier by its name")
        entries[number]?.carrier = name
    }

    mutating func noteNew(_ connection: CarrierConnection) {
        if let number = openConnections[connection.id] { entries[number]?.newSince = connection.since }
    }

    mutating func noteHeard(_ number: Number, at instant: Instant) {
        guard let lastHeard = entries[number]?.lastHeard else { return }
        entries[number]?.lastHeard = max(lastHeard, instant)
    }

    mutating func noteSilence(of number: Number, at instant: Instant) {
        guard let entry = entries[number] else { return }
        entries[number]?.foundSilentAt = instant
        if !entry.isClosed { stalled.insert(number) }
        silent.insert(entry.carrier, at: silent.firstIndex { entry.carrier < $0 } ?? silent.endIndex)
    }

    mutating func endSilence(of number: Number) {
        guard let entry = entries[number], entry.isSilent else { return }
        entries[number]?.foundSilentAt = nil
        stalled.remove(number)
        if let index = silent.firstIndex(of: entry.carrier) { silent.remove(at: index) }
    }

    mutating func noteClosing(of number: Number) {
        guard let id = entries[number]?.connection.take() else { return }
        openConnections[id] = nil
        stalled.remove(number)
    }
}

extension CarrierTable {
    func write(to writer: inout BinaryWriter) {
        writer.write(nextNumber)
        writer.write(UInt32(entries.count))
        for (number, entry) in entries.sorted(by: { $0.key < $1.key }) {
            writer.write(number)
            writer.write(entry.carrier)
            writer.write(entry.declared)
            writer.write(entry.newSince?.nanoseconds)
            writer.write(entry.connection) { $0.write($1) }
            writer.write(entry.lastHeard.nanoseconds)
            writer.write(entry.foundSilentAt?.nanoseconds)
            writer.write(UInt32(entry.members.count))
            for slot in entry.members { writer.write(slot) }
        }
    }

    /// - Parameter hasNode: Whether a slot exists and is in use.
    init(from reader: inout BinaryReader, hasNode: (_ slot: Int) -> Bool) throws(CorruptData) {
        self.init()
        nextNumber = try reader.integer(in: Self.numbers)
        for _ in 0..<(try reader.count(ofBytes: 24)) {
            let number = try reader.integer(in: Self.numbers)
            let carrier: Carrier = try reader.state()
            let isRecent = reader.layout >= StateLayout.silentCarriers
            let declared: Carrier = isRecent ? try reader.state() : carrier
            let newSince = isRecent ? try reader.optionalInstant() : nil
            let entry = Entry(
                declared: declared, carrier: carrier,
                connection: try reader.optional { reader throws(CorruptData) in try reader.integer() },
                lastHeard: try reader.instant(), foundSilentAt: try reader.optionalInstant(), newSince: newSince)
            guard entries[number] == nil, entry.connection.flatMap({ openConnections[$0] }) == nil else {
                throw CorruptData("a relay or prober occurs twice in it")
            }
            insert(entry, as: number)
            for _ in 0..<(try reader.count(ofBytes: 4)) {
                let slot = Int(try reader.integer(in: 0...Int32.max))
                guard hasNode(slot), self.number(of: slot) == nil else {
                    throw CorruptData("a relay or prober has an unknown node, or that of another one")
                }
                join(slot, number)
            }
        }
    }
}
