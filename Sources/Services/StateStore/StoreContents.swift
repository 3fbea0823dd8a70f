import PhiAccrual
import PhiEvents

/// What a service restores from its state store when it starts. The learned state of nodes is read separately, node by
/// node.
package struct StoreContents: Sendable {
    /// Identifies the log: Unix milliseconds of its creation, later than the epoch of every earlier log.
    package internal(set) var epoch: UInt64 = 0
    /// The newest events, in order and without gaps. The next event gets the number after the last one's.
    package internal(set) var log: [PackedEvent] = []
    /// The last event of each topic since the log began, in order, without those of forgotten nodes.
    package internal(set) var lastEvents: [PackedEvent] = []
    /// What was shown of each node, also in earlier logs.
    package internal(set) var nodes: [NodeKey: NodeFacts] = [:]
    package internal(set) var tunings: [Tuning] = []
    package internal(set) var pauses: [StoredPause] = []
    package internal(set) var selectionPauses: [StoredSelectionPause] = []
    package internal(set) var groups: [StoredGroup] = []
    /// The last published lives of nodes that were started again.
    package internal(set) var lives: [NodeKey: StoredLife] = [:]
    /// Whether the earlier run ended after it had persisted everything.
    package internal(set) var endedCleanly = false
    /// The earlier run listened at least until then, in Unix nanoseconds; nil if that is unknown.
    package internal(set) var observedUntil: Int64?
    /// The highest life of a node that was forgotten.
    package internal(set) var formerLife: UInt32 = 0
    /// Sentences for operators, without a full stop.
    package internal(set) var warnings: [String] = []

    /// Sequence of the last event; 0 if there was none.
    package var lastSequence: UInt64 { log.last?.sequence ?? 0 }
}

extension StoreContents {
    /// Makes a node suspected that is no job, and whose stored trust is older than this time.
    package mutating func suspect(_ node: NodeIdentity, at level: String, since time: Int64) {
        nodes[NodeKey(of: node)]?.suspect(at: level, since: time)
    }

    /// The `lastEvents` as a new subscriber must get them. The store keeps transitions as they were published, but a living node may have
    /// another life or other labels by now. A node that was forgotten while a level did not exist has left a transition behind.
    package var presentState: [PackedEvent] {
        var packer = EventPacker()
        return lastEvents.compactMap { event in
            guard case (let level?, let group?, let name?) = event.names else { return event }
            guard let node = try? NodeIdentity(group: group, name: name), let facts = nodes[NodeKey(of: node)],
                facts[level] != nil
            else { return nil }
            let life = lives[facts.key]
            guard event.verdict?.isUp == true, facts.isAmended || life != nil else { return event }
            var present = PresentLife()
            present.incarnation = life?.incarnation
            present.life = life?.life
            present.labels = facts.labels
            return packer.pack(present.updating(event.unpacked))
        }
    }
}

/// Identifies the stored log, and records how the run that wrote it ended.
struct LogHeader: Hashable, StoredRow {
    var epoch: UInt64
    /// Boot ID of the machine when the service started; empty if unknown.
    var boot: String
    /// Whether the service ended after everything had reached the disk.
    var isClean: Bool

    init(epoch: UInt64, boot: String, isClean: Bool) { (self.epoch, self.boot, self.isClean) = (epoch, boot, isClean) }

    var columns: [StoredValue] { [.number(1), .number(epoch), .text(boot), .number(isClean ? 1 : 0)] }
    init(from row: inout RowReader) throws(StoreDamage) {
        _ = try row.integer(Int.self)
        (epoch, boot, isClean) = (try row.integer(), try row.text(), try row.integer(Int.self) != 0)
    }

    /// Whether the machine may have stopped without warning while the service ran.
    func hasMachineStopped(boot: String?) -> Bool { !isClean && boot != self.boot }

    /// Why events that subscribers saw may be missing; nil if none are.
    ///
    /// - Parameter isComplete: Whether all events were persisted before they were published, as far as the service
    ///   knows.
    func incompleteReason(boot: String?, isComplete: Bool) -> String? {
        if !isComplete { return "the end of the old log is missing because the detector ran without its state store" }
        guard hasMachineStopped(boot: boot) else { return nil }
        return "the end of the old log may be missing because the machine stopped while the detector ran"
    }
}

/// The row of a table that has one number, such as that of the last journal record whose content is in the tables.
struct StoredNumber: StoredRow {
    var value: UInt64

    init(_ value: UInt64) { self.value = value }
    var columns: [StoredValue] { [.number(1), .number(value)] }
    init(from row: inout RowReader) throws(StoreDamage) {
        _ = try row.integer(Int.self)
        value = try row.integer()
    }
}

extension Database {
    func derivedFacts(from lastEvents: [PackedEvent]) throws -> [NodeKey: NodeFacts] {
        let startOfHistory = try integer(of: "SELECT at FROM history ORDER BY id LIMIT 1") ?? .max
        let followsEarlierLog = startOfHistory / 1_000_000 < Int64(clamping: try logHeader()?.epoch ?? 0)
        return NodeFacts.derived(from: lastEvents, followsEarlierLog: followsEarlierLog)
    }

    func logHeader() throws -> LogHeader? {
        var header: LogHeader?
        try forEach(LogHeader.self, of: "meta", orderedBy: "id") { header = $0 }
        return header
    }

    /// Nil if the table's `StoredNumber` is missing or damaged.
    func number(in table: String) throws -> UInt64? {
        try readable(StoredNumber.self, of: table, orderedBy: "id").values.last?.value
    }

    /// The readable rows, and the number of damaged ones.
    func readable<Value: StoredRow>(
        _ type: Value.Type = Value.self, of table: String, orderedBy order: String
    ) throws -> (values: [Value], damaged: Int) {
        var result: (values: [Value], damaged: Int) = ([], 0)
        try forEach(Value.self, of: table, orderedBy: order) { value in
            if let value { result.values.append(value) } else { result.damaged += 1 }
        }
        return result
    }
}
