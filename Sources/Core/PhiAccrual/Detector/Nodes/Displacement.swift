import PhiBinaryCoding

/// Which nodes lose their places to new ones when a detector has reached its limit of nodes.
///
/// A node that did not leave loses its place only after a silence of ten intervals and a minute.
///
/// A search looks at all nodes, some of them at each attempt to add one, and then their order is certain. It finds a thousand at most,
/// and the next search begins a second later at the earliest: at most a thousand nodes lose their places in a second.
struct Displacement: Sendable {
    /// Why a node may lose its place. Those with the lowest value go first.
    enum Rank: UInt8, Sendable, Comparable {
        // Stored.
        case left = 0
        /// It was heard fewer than three times.
        case hardlyHeard = 1
        /// Its last level suspects it.
        case suspected = 2

        static func < (a: Rank, b: Rank) -> Bool { a.rawValue < b.rawValue }
    }
    struct Candidate: Hashable, Sendable {
        var slot: Int32
        var rank: Rank
        var lastArrival: Int64  // ns

        fileprivate static func isLater(_ a: Candidate, _ b: Candidate) -> Bool {
            (a.rank, a.lastArrival, a.slot) > (b.rank, b.lastArrival, b.slot)
        }
    }
    /// Once the search has ended, the next one to go is last.
    private var candidates: [Candidate] = []
    /// The slot at which the search goes on; nil after a search.
    private var next: Int?
    private var began = Int64.min  // ns

    private static let limit = 1000
    private static let period: Int64 = 1_000_000_000  // ns
    /// After this time the order may have changed, and the search begins anew.
    private static let maxAge: Int64 = 10_000_000_000  // ns
    /// Number of nodes looked at for each attempt to add one, which takes about a millisecond.
    private static let slotsPerAttempt = 131_072

    /// The next candidate; nil if the search found no other, or while it goes on.
    ///
    /// - Parameter candidate: The node in a slot, if it may lose its place.
    mutating func next(at now: Int64, slots: Int, candidate: (Int) -> Candidate?) -> Candidate? {
        if next == nil, now.subtractingSaturated(began) >= (candidates.isEmpty ? Self.period : Self.maxAge) {
            (candidates, next, began) = ([], 0, now)
        }
        if let first = next {
            let end = min(slots, first + Self.slotsPerAttempt)
            for slot in min(first, end)..<end {
                if let candidate = candidate(slot) { candidates.append(candidate) }
                if candidates.count >= 2 * Self.limit { keepFirst() }
            }
            next = end < slots ? end : nil
            guard next == nil else { return nil }
            keepFirst()
        }
        return candidates.popLast()
    }

    private mutating func keepFirst() {
        candidates.sort(by: Candidate.isLater)
        candidates.removeFirst(max(0, candidates.count - Self.limit))
    }
}

extension Displacement {
    /// The node that gives its place to a new one; nil if none may now. Nodes that are trusted, expected, paused, or held keep theirs.
    mutating func nextSlot(in nodes: NodeTable, clocks: SilenceClocks, at now: Instant) -> Int? {
        func candidate(_ slot: Int) -> Candidate? {
            guard let found = Self.candidate(slot, in: nodes, at: now.nanoseconds) else { return nil }
            return clocks[slot].heldUntil == nil ? found : nil
        }
        while let found = next(at: now.nanoseconds, slots: nodes.slots.count, candidate: candidate) {
            // It may have been heard since.
            if candidate(Int(found.slot)) == found { return Int(found.slot) }
        }
        return nil
    }

    @inline(__always) private static func candidate(_ slot: Int, in nodes: NodeTable, at now: Int64)
        -> Candidate?
    {
        guard slot < nodes.slots.count, nodes.isInUse(slot), !nodes.isExpected(slot), !nodes[slot].isPaused
        else { return nil }
        let node = nodes[slot]
        let rank: Displacement.Rank
        switch node.state.phase {
        case .new: return nil
        case .left: rank = node.state.isSuspectedAnywhere ? .suspected : .left
        case .learning, .trusted:
            guard
                now.subtractingSaturated(node.lastArrival) >= shortestAbsence(interval: nodes[slot].expectedGap)
            else { return nil }
            if node.state.phase == .learning {
                rank = .hardlyHeard
            } else if node.state.isSuspected(atLevel: nodes.levelCount - 1) {
                rank = .suspected
            } else {
                return nil
            }
        }
        return Displacement.Candidate(slot: Int32(slot), rank: rank, lastArrival: node.lastArrival)
    }

    /// How long a silent node keeps its place at least, in nanoseconds.
    private static func shortestAbsence(interval: Int64?) -> Int64 {
        max(60_000_000_000, Int64(saturating: 10 * Double(interval ?? 0)))
    }
}

extension Displacement: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt32(candidates.count))
        for candidate in candidates {
            writer.write(candidate.slot)
            writer.write(candidate.rank.rawValue)
            writer.write(candidate.lastArrival)
        }
        writer.write(next.map(Int64.init))
        writer.write(began)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.count(ofBytes: 13)) {
            let slot = try reader.integer(in: 0...Int32.max)
            guard let rank = Rank(rawValue: try reader.integer()) else { throw CorruptData("unknown rank of a node") }
            candidates.append(Candidate(slot: slot, rank: rank, lastArrival: try reader.integer()))
        }
        next = try reader.optional { reader throws(CorruptData) in Int(try reader.integer(in: 0...Int64(Int32.max))) }
        began = try reader.integer()
    }
}
