import PhiAccrual
import PhiBinaryCoding
import PhiEvents

/// Written to the journal as a unit, all or nothing: events, and the changes that follow from them.
struct JournalRecord {
    /// Counts from 1 across all runs.
    var number: UInt64
    var events: [PackedEvent]
    var changes: [StoreChange]

    /// A measure of its size. Most events come with a change, which is much smaller.
    var rows: Int { max(events.count, changes.count) }
}

extension JournalRecord: BinaryCodable {
    /// It stands before the `EventBlock`. Up to schema 5, the number of events stood there, and each event followed as JSON.
    private static let markOfBlock = UInt32.max

    func write(to writer: inout BinaryWriter) {
        writer.write(number)
        writer.write(Self.markOfBlock)
        EventBlock.write(events[...], to: &writer)
        writer.write(UInt32(clamping: changes.count))
        for change in changes { writer.write(change) }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        number = try reader.integer(in: 1...UInt64(Int64.max))
        (events, changes) = ([], [])
        var packer = EventPacker()
        switch try reader.integer(UInt32.self) {
        case Self.markOfBlock: events = try EventBlock.read(from: &reader, with: &packer)
        case let count: for _ in 0..<count { events.append(packer.pack(try StoredEvent(fromFormerRecord: &reader))) }
        }
        for _ in 0..<(try reader.integer(UInt32.self)) { changes.append(try reader.state()) }
        guard reader.isAtEnd else { throw CorruptData("a journal record has extra bytes") }
    }
}

extension StoreChange: BinaryCodable {
    private enum Kind: UInt8 {
        case tuning = 0
        case pause = 1
        case resumption = 2
        case forgetting = 3
        case life = 4
        case formerLife = 5
        case pauseWithBeginning = 6
        case selectionPause = 7
        case selectionPauseEnd = 8
        case requestedForgetting = 9
        case node = 10
    }

    package func write(to writer: inout BinaryWriter) {
        switch self {
        case .tuning(let level, let scope, let policy):
            writer.write(Kind.tuning.rawValue)
            writer.write(level)
            writer.write(name: scope.names.group)
            writer.write(name: scope.names.node)
            writer.write(policy) { $0.write($1) }
        case .pause(let pause):
            writer.write(Kind.pauseWithBeginning.rawValue)
            writer.write(pause.key)
            writer.write(pause.node)
            writer.write(pause.until)
            writer.write(pause.reason)
            writer.write(pause.began)
            writer.write(pause.endsWhenHeard)
        case .selectionPause(let pause):
            writer.write(Kind.selectionPause.rawValue)
            writer.write(pause.id)
            writer.write(pause.until)
            writer.write(bytes: pause.request.span.bytes)
        case .selectionPauseEnd(let id):
            writer.write(Kind.selectionPauseEnd.rawValue)
            writer.write(id)
        case .resumption(let key):
            writer.write(Kind.resumption.rawValue)
            writer.write(key)
        case .forgetting(let key):
            writer.write(Kind.forgetting.rawValue)
            writer.write(key)
        case .requestedForgetting(let key):
            writer.write(Kind.requestedForgetting.rawValue)
            writer.write(key)
        case .node(let facts):
            writer.write(Kind.node.rawValue)
            writer.write(facts)
        case .life(let life):
            writer.write(Kind.life.rawValue)
            writer.write(life.key)
            writer.write(life.life)
            writer.write(life.restarts)
            writer.write(life.incarnation)
        case .formerLife(let life):
            writer.write(Kind.formerLife.rawValue)
            writer.write(life)
        }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        let kind = Kind(rawValue: try reader.integer())
        switch kind {
        case .tuning:
            let level = try reader.text()
            let scope = try reader.scope()
            self = .tuning(
                level: level, scope, try reader.optional { reader throws(CorruptData) in try reader.state() })
        case .pause, .pauseWithBeginning:
            let key: NodeKey = try reader.state()
            let node: NodeIdentity = try reader.state()
            let until: Int64 = try reader.integer()
            var pause = StoredPause(key: key, node: node, until: until, reason: try reader.text())
            if kind == .pauseWithBeginning {
                (pause.began, pause.endsWhenHeard) = (try reader.integer(), try reader.bool())
            }
            self = .pause(pause)
        case .selectionPause:
            self = .selectionPause(
                StoredSelectionPause(
                    id: try reader.integer(), until: try reader.integer(), request: Array(try reader.bytes()))
            )
        case .selectionPauseEnd: self = .selectionPauseEnd(try reader.integer())
        case .resumption: self = .resumption(try reader.state())
        case .forgetting: self = .forgetting(try reader.state())
        case .requestedForgetting: self = .requestedForgetting(try reader.state())
        case .node: self = .node(try reader.state())
        case .life:
            self = .life(
                StoredLife(
                    key: try reader.state(), life: try reader.integer(), restarts: try reader.integer(),
                    incarnation: try reader.integer()))
        case .formerLife: self = .formerLife(try reader.integer())
        case nil: throw CorruptData("unknown kind of change")
        }
    }
}

extension BinaryWriter {
    fileprivate mutating func write(name: String?) { write(name) { $0.write($1) } }
}

extension BinaryReader {
    mutating func name() throws(CorruptData) -> String? {
        try optional { reader throws(CorruptData) in try reader.text() }
    }
    fileprivate mutating func scope() throws(CorruptData) -> PolicyScope {
        switch (try name(), try name()) {
        case (nil, _): return .everyone
        case (let group?, nil): return .group(group)
        case (let group?, let node?):
            do { return .node(try NodeIdentity(group: group, name: node)) } catch { throw CorruptData("\(error)") }
        }
    }
}
