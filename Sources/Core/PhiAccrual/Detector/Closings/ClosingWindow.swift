import PhiBinaryCoding

/// The nodes of one scope whose connections closed within the last second, each once, in the order of the closings.
///
/// One closed connection is evidence against its node. Many at once have a common cause, which is probably no node.
struct ClosingWindow: Sendable {
    struct Closing: Hashable, Sendable {
        var slot: Int32
        var at: Int64  // ns
    }
    private(set) var closings: ArraySlice<Closing> = []
    /// Whether the closings are many at once.
    private(set) var areMany = false
    /// Number of closings that are many, by the last count of connected nodes.
    private var threshold = 0
    private var countedAt = Int64.min  // ns
    /// Whether that count ended at its limit, so that `threshold` is too low.
    private var isLimited = true

    static let length: Int64 = 1_000_000_000  // ns
    static let minCount = 3

    /// - Parameter isRepeated: Whether the node may be in the window already.
    mutating func add(_ slot: Int, at now: Int64, isRepeated: Bool) {
        if isRepeated { closings.removeAll { $0.slot == slot } }
        let start = now.subtractingSaturated(Self.length)
        while let first = closings.first, first.at < start { closings.removeFirst() }
        closings.append(Closing(slot: Int32(slot), at: now))
    }

    /// The slots from this one on do not exist any more.
    mutating func forget(slotsFrom slot: Int) { closings.removeAll { $0.slot >= slot } }

    /// Decides whether the closings are many: those of at least three nodes, and of at least a share of the connected
    /// ones.
    ///
    /// Connected nodes are counted at most once a second, and only as far as the answer depends on it: three closings
    /// among a million nodes cost little, and a million closings cost a few counts.
    ///
    /// - Parameter count: Counts the nodes of the scope that are connected, or in this window, up to a limit.
    mutating func update(
        share: Double, at now: Int64, count: (_ closings: ArraySlice<Closing>, _ limit: Int) -> Int
    ) {
        if closings.count >= Self.minCount, isCountDue(at: now) {
            let limit = Int(min(4 * Double(closings.count) / share, 1e9).rounded(.up))
            let connected = count(closings, limit)
            threshold = Int((share * Double(connected)).rounded(.up))
            (countedAt, isLimited) = (now, connected >= limit)
        }
        areMany = closings.count >= max(threshold, Self.minCount)
    }

    private func isCountDue(at now: Int64) -> Bool {
        now.subtractingSaturated(countedAt) >= Self.length || isLimited && closings.count >= threshold
    }
}

extension ClosingWindow: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt32(closings.count))
        for closing in closings {
            writer.write(closing.slot)
            writer.write(closing.at)
        }
        writer.write(areMany)
        writer.write(Int64(threshold))
        writer.write(countedAt)
        writer.write(isLimited)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.count(ofBytes: 12)) {
            closings.append(Closing(slot: try reader.integer(in: 0...Int32.max), at: try reader.integer()))
        }
        areMany = try reader.bool()
        threshold = try reader.tally()
        countedAt = try reader.integer()
        isLimited = try reader.bool()
    }
}

/// How long nodes of one group took to be heard again after their connections closed: the last 64 times.
struct ReturnTimes: Sendable {
    private struct Return {
        /// In nanoseconds.
        var time: Int64
        /// The node's key; 0 if an earlier layout did not store it.
        var node: UInt64
    }
    private static let capacity = 64
    private var returns: [Return] = []  // a ring once it is full
    private var next = 0

    /// The longest time that the node itself needed, or that two nodes both needed; 0 without any. So one node with a bad link does
    /// not delay the verdicts on the others.
    func longest(for node: UInt64) -> Int64 {
        guard let slowest = returns.max(by: { $0.time < $1.time }) else { return 0 }
        if slowest.node == node { return slowest.time }
        return returns.lazy.filter { $0.node != slowest.node }.map(\.time).max() ?? 0
    }

    mutating func insert(_ time: Int64, of node: UInt64) {
        let new = Return(time: time, node: node)
        if returns.count < Self.capacity { returns.append(new) } else { returns[next] = new }
        next = (next + 1) % Self.capacity
    }
}

extension ReturnTimes: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt8(returns.count))
        // The oldest first.
        for each in returns.count < Self.capacity ? returns[...] : returns[next...] + returns[..<next] {
            writer.write(each.time)
            writer.write(each.node)
        }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...UInt8(Self.capacity))) {
            let time = try reader.integer(in: 0...Int64.max)
            insert(time, of: try reader.layout >= StateLayout.outages ? reader.integer(UInt64.self) : 0)
        }
    }
}
