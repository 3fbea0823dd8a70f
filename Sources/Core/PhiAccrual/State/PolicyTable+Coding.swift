import PhiBinaryCoding

// Stored policies, in the state of a detector and in operator changes.

extension Policy: BinaryCodable {
    // Kinds 0 to 2 are a φ, a price, and a budget with at most a maximum timeout as a duration. Version 0.1.0 wrote them,
    // too. Added to them, 3 means that all bounds and the budget of young nodes follow.
    private static let extended: UInt8 = 3
    /// A price with a budget of young nodes, followed by its bounds; and a plain timeout.
    private static let (priceWithYouth, plainTimeout): (UInt8, UInt8) = (6, 7)
    /// A threshold under the contract, followed by its bounds.
    private static let fixedThreshold: UInt8 = 8

    /// What a budget has beside its rate in kind 2; nil if that kind cannot say it.
    private var plainMaximum: Int64?? {
        guard after == nil else { return .none }
        switch (rule, within) {
        case (.mistakes(let budget), _) where budget.initially != nil: return .none
        case (.price(_, .some), _), (.threshold, _): return .none
        case (_, nil): return .some(nil)
        case (.mistakes, .time(let time)): return .some(time)
        default: return .none
        }
    }

    package func write(to writer: inout BinaryWriter) {
        let plainMaximum = plainMaximum
        let offset = plainMaximum == nil ? Self.extended : 0
        switch rule {
        case .phi(let phi):
            writer.write(0 + offset)
            writer.write(phi)
        case .threshold(let phi):
            writer.write(Self.fixedThreshold)
            writer.write(phi)
        case .price(let price, let initially):
            writer.write(initially == nil ? 1 + offset : Self.priceWithYouth)
            writer.write(price)
            if let initially { writer.write(initially) }
        case .timeout(let timeout):
            writer.write(Self.plainTimeout)
            writer.write(timeout)
        case .mistakes(let budget):
            writer.write(2 + offset)
            writer.write(budget.rate)
            if let plainMaximum { return writer.write(plainMaximum) }
            writer.write(budget.initially) { $0.write($1) }
        }
        guard plainMaximum == nil else { return }
        writer.write(after) { $0.write($1) }
        writer.write(within) { $0.write($1) }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        let kind = try reader.integer(UInt8.self, in: 0...Self.fixedThreshold)
        let isExtended = kind >= Self.extended
        switch kind {
        case 0, Self.extended: self = .phi(try reader.double(in: .leastNonzeroMagnitude...Policy.maxPhi))
        case Self.fixedThreshold: self.init(.threshold(try reader.double(in: .leastNonzeroMagnitude...Policy.maxPhi)))
        case 1, 1 + Self.extended, Self.priceWithYouth:
            let price = try reader.double(in: .leastNonzeroMagnitude...Policy.maxPrice)
            self.init(.price(price, initially: kind == Self.priceWithYouth ? try reader.state() : nil))
        case Self.plainTimeout:
            self.init(.timeout(try reader.state()))
            guard rule != .timeout(.never) else { throw CorruptData("a plain timeout has no end") }
            return
        default:
            var budget = MistakeBudget(try reader.state())
            if isExtended {
                budget.initially = try reader.optional { reader throws(CorruptData) in try reader.state() }
                self = .mistakes(budget)
            } else {
                let maximum = try reader.optional { reader throws(CorruptData) in
                    try reader.integer(Int64.self, in: 1...(.max))
                }
                self = .mistakes(budget, within: maximum.map { .time($0) })
            }
        }
        guard isExtended else { return }
        after = try reader.optional { reader throws(CorruptData) in try reader.state() }
        within = try reader.optional { reader throws(CorruptData) in try reader.state() }
    }
}

extension MistakeBudget.Rate: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        switch self {
        case .perHeartbeat(let share):
            writer.write(0 as UInt8)
            writer.write(share)
        case .every(let time):
            writer.write(1 as UInt8)
            writer.write(time)
        }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self =
            try reader.bool()
            ? .every(try reader.double(in: .leastNonzeroMagnitude ... .greatestFiniteMagnitude))
            : .perHeartbeat(try reader.double(in: .leastNonzeroMagnitude...1))
    }
}

extension MistakeBudget.Initially: BinaryCodable {
    package func write(to writer: inout BinaryWriter) { writer.write(rate) { $0.write($1) } }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self = try reader.bool() ? .rate(try reader.state()) : .stated
    }
}

extension TimeoutBound: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        switch self {
        case .time(let time):
            writer.write(0 as UInt8)
            writer.write(time)
        case .intervals(let intervals):
            writer.write(1 as UInt8)
            writer.write(intervals)
        case .never: writer.write(2 as UInt8)
        }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        switch try reader.integer(UInt8.self, in: 0...2) {
        case 0: self = .time(try reader.integer(in: 1...(.max)))
        case 1: self = .intervals(try reader.double(in: .leastNonzeroMagnitude...TimeoutBound.maxIntervals))
        default: self = .never
        }
    }
}

extension Origin: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(source)
        writer.write(scope)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        source = try reader.state()
        scope = try reader.state()
    }
}

extension PolicyScope: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        switch self {
        case .everyone: writer.write(0 as UInt8)
        case .group(let name):
            writer.write(1 as UInt8)
            writer.write(name)
        case .node(let identity):
            writer.write(2 as UInt8)
            writer.write(identity)
        }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        switch try reader.integer(UInt8.self, in: 0...2) {
        case 0: self = .everyone
        case 1: self = .group(try reader.text())
        default: self = .node(try reader.state())
        }
    }
}

extension Origin.Source: BinaryCodable {
    private var storedNumber: UInt8 {
        switch self {
        case .standard: 0
        case .file: 1
        case .environment: 2
        case .option: 3
        case .tune: 4
        case .job: 5
        }
    }
    package func write(to writer: inout BinaryWriter) { writer.write(storedNumber) }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        let number: UInt8 = try reader.integer()
        guard let source = Self.allCases.first(where: { $0.storedNumber == number }), source != .job else {
            throw CorruptData("the origin of a policy has the unknown code \(number)")
        }
        self = source
    }
}

extension Level: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(name)
        writer.write(policy)
        writer.write(origin.source)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        let name = try reader.text()
        let policy: Policy = try reader.state()
        let source: Origin.Source = try reader.state()
        do { self = try Level(name: name, policy: policy).set(by: source) } catch { throw CorruptData("\(error)") }
    }
}

extension PolicyTable: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(UInt8(levels.count))
        for level in levels { writer.write(level) }
        writer.write(UInt32(entries.count))
        for entry in entries {
            writer.write(UInt8(entry.level))
            writer.write(entry.policy)
            writer.write(entry.origin)
        }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        var levels: [Level] = []
        for _ in 0..<(try reader.integer(UInt8.self, in: 1...8)) { levels.append(try reader.state()) }
        guard Set(levels.map(\.name)).count == levels.count else { throw CorruptData("two levels have the same name") }
        self.init(levels: levels)
        for _ in 0..<(try reader.count(ofBytes: 12)) {  // minimum: level, policy, source, and scope
            let level = Int(try reader.integer(UInt8.self, in: 0...UInt8(levels.count - 1)))
            let policy: Policy = try reader.state()
            set(policy, level: level, from: try reader.state())
        }
        guard !isTooLarge else { throw CorruptData("too many groups and nodes have their own policies") }
    }
}
