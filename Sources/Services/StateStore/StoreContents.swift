import PhiAccrual
import PhiHeartbeatProtocol

/// What a service restores from its state store when it starts. The learned state of nodes is read separately, node by
/// node.
package struct StoreContents: Sendable {
    /// Identifies the log: Unix milliseconds of its creation, later than the epoch of every earlier log.
    package internal(set) var epoch: UInt64 = 0
    /// The newest events, in order and without gaps. The next event gets the number after the last one's.
    package internal(set) var log: [PackedEvent] = []
    /// The last event of each topic since the log began, in order, without those of forgotten nodes.
    package internal(set) var lastEvents: [PackedEvent] = []
    /// If a new log has begun, the readable `lastEvents` of the one before. Only they have the labels of nodes that announce nothing.
    package internal(set) var lastEventsOfFormerLog: [PackedEvent] = []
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
    /// Gives the last transitions of living nodes their present life and labels. The store keeps those transitions as they were published.
    package mutating func updateStateWithPresentLives() {
        Self.update(&lastEvents, with: lives)
        Self.update(&lastEventsOfFormerLog, with: lives)
    }

    private static func update(_ lastEvents: inout [PackedEvent], with lives: [NodeKey: StoredLife]) {
        // By the topics of the nodes' notices.
        var laterLabels: [FeedTopic: [String: String]] = [:]
        var packer = EventPacker()
        for index in lastEvents.indices.reversed() {
            let event = lastEvents[index]
            if event.verdict == nil, case let notice = event.unpacked {
                laterLabels[notice.topic] = notice.labelsOfNotice
            }
            guard event.verdict?.isUp == true, !lives.isEmpty || !laterLabels.isEmpty,
                case (_, let group?, let name?) = event.names,
                let node = try? NodeIdentity(group: group, name: name)
            else { continue }
            let stored = lives[NodeKey(of: node)]
            var present = PresentLife()
            present.incarnation = stored?.incarnation
            present.life = stored?.life
            present.labels = laterLabels[FeedTopic(level: nil, group: group, node: name)]
            if stored != nil || present.labels != nil {
                lastEvents[index] = packer.pack(present.updating(event.unpacked))
            }
        }
    }
}

extension StoredEvent {
    /// Nil unless it is a notice with the labels of its node. Before version 0.6, some kinds of notices had none.
    fileprivate var labelsOfNotice: [String: String]? {
        guard let message = try? EventMessage(self), message.node != nil else { return nil }
        return message.labels.isEmpty ? PresentLife(message)?.labels : message.labels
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

    /// Why events that subscribers saw may be missing; nil if none are.
    ///
    /// - Parameter isComplete: Whether all events were persisted before they were published, as far as the service
    ///   knows.
    func incompleteReason(boot: String?, isComplete: Bool) -> String? {
        if !isComplete { return "the end of the old log is missing because the detector ran without its state store" }
        if isClean || boot == self.boot { return nil }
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
