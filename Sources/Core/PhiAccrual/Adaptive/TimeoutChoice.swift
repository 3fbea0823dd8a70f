import BinaryCoding

/// A family, and for each of its states the edge at which to suspect.
struct TimeoutChoice: Sendable {
    var family: Family
    var edges: InlineArray<6, UInt8>

    /// The choice before anything is learned: 5.2 intervals after the last arrival.
    init() { self.init(.last, edge: Self.initialEdge) }
    private static let initialEdge: UInt8 = 34
    /// Whether this equals the initial choice, so that possibly nothing was chosen yet.
    var isInitial: Bool { family == .last && edges[0] == Self.initialEdge }
    /// The longest timeout of all candidates.
    static var longest: TimeoutChoice { TimeoutChoice(.last, edge: UInt8(Family.last.edgeCount - 1)) }
    init(_ family: Family, edge: UInt8 = 0) { (self.family, edges) = (family, .init(repeating: edge)) }

    /// Lateness at which to suspect, in scales after the centre.
    @inline(__always) func lateness(inState state: Int) -> Float {
        let edge = edges[min(edges.count - 1, max(0, state - family.firstState))]
        return LatenessBuckets.edge(Int(edge), early: family.early)
    }
}

extension TimeoutChoice: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt8(family.rawValue))
        for state in edges.indices { writer.write(edges[state]) }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        guard let family = Family(rawValue: Int(try reader.integer(UInt8.self))) else {
            throw CorruptData("unknown kind of lateness")
        }
        self.init(family)
        for state in edges.indices { edges[state] = try reader.integer(in: 0...UInt8(family.edgeCount - 1)) }
    }
}
