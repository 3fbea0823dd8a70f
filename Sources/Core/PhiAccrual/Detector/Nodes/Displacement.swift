import PhiBinaryCoding

/// Which node loses its place to a new one when a detector has reached its limit of nodes.
///
/// Only a node that is gone may: it has left for good, or it is suspected and stays silent. A node that is expected, paused, or held keeps
/// its place. So does one that no level suspects yet, however long its silence is.
///
/// The answer follows from the state of the nodes alone, so a detector that is read from a checkpoint gives the same one. To find it without
/// a search, each rank has a queue of its nodes, ordered by the instant from which they may go. The queues are built when the detector is
/// first full. From then on, `SilenceClocks` notes the nodes whose facts change, and only those are filed again.
struct Displacement: Sendable {
    /// Why a node may lose its place. The first rank goes first.
    enum Rank: Int, CaseIterable {
        case left
        /// It is suspected, and was heard fewer than three times, as an invented name is.
        case hardlyHeard
        case suspected
    }
    struct Candidate: Equatable {
        var rank: Rank
        var from: Instant
    }

    /// In this time, a cluster has voted on a goodbye, and an absence that the goodbye announces has been applied.
    private static let waitAfterGoodbye = Duration.seconds(2)
    /// Most false suspicions end sooner.
    private static let waitIfAllLevelsSuspect = Duration.seconds(10)
    /// A node that stalls is back sooner. The last level of a slow node may need days.
    private static let waitForLaterLevels = Duration.seconds(60)

    /// One for each rank; empty until they are needed. They may still have nodes that were heard since.
    private var queues: [TimingWheel] = []

    /// The node that gives its place to a new one; nil if none may now.
    mutating func firstSlot(in nodes: NodeTable, clocks: inout SilenceClocks, at now: Instant) -> Int? {
        let changed = exchange(&clocks.changedSlots, with: [])
        if let changed, !queues.isEmpty {
            for slot in changed { file(slot, in: nodes, clocks: clocks) }
        } else {
            queues = Rank.allCases.map { _ in TimingWheel() }
            for slot in nodes.slots { file(slot, in: nodes, clocks: clocks) }
        }
        for rank in Rank.allCases {
            while let slot = queues[rank.rawValue].firstDue(at: now.nanoseconds) {
                let filed = Candidate(rank: rank, from: Instant(nanoseconds: queues[rank.rawValue].instant(of: slot)))
                if Self.candidate(slot, in: nodes, clocks: clocks) == filed { return slot }
                file(slot, in: nodes, clocks: clocks)
            }
        }
        return nil
    }

    /// Gives the memory of the queues back. They are built again when they are needed.
    mutating func release(clocks: inout SilenceClocks) {
        queues = []
        clocks.changedSlots = nil
    }

    private mutating func file(_ slot: Int, in nodes: NodeTable, clocks: SilenceClocks) {
        let candidate = Self.candidate(slot, in: nodes, clocks: clocks)
        for rank in Rank.allCases {
            let instant = candidate?.rank == rank ? candidate?.from : nil
            queues[rank.rawValue].schedule(slot, at: (instant ?? .never).nanoseconds)
        }
    }

    /// Nil if the node keeps its place.
    static func candidate(_ slot: Int, in nodes: NodeTable, clocks: SilenceClocks) -> Candidate? {
        let node = nodes[slot]
        guard node.state.isSuspectedAnywhere || node.state.phase == .left else { return nil }
        guard !nodes.isExpected(slot), !node.isPaused, !nodes.isHeardAgain(slot) else { return nil }
        let silence = clocks[slot]
        guard silence.heldUntil == nil else { return nil }
        let lastHeard = silence.restart?.lastHeard ?? node.arrivedAt
        guard node.state.isSuspectedAnywhere else {
            // A node that has announced its return must be missed if it stays away.
            return silence.announcedAbsence == nil ? Candidate(rank: .left, from: lastHeard + waitAfterGoodbye) : nil
        }
        let suspectedSince = max(clocks.expiries[slot, 0], silence.retainedSince, lastHeard)
        let wait = node.state.isSuspected(atLevel: nodes.levelCount - 1) ? waitIfAllLevelsSuspect : waitForLaterLevels
        // After a restart of the detector, the node may be back, and only need time to connect.
        let from = max(suspectedSince + wait, silence.restart?.countsFrom ?? .earliest)
        return Candidate(rank: node.state.phase == .learning ? .hardlyHeard : .suspected, from: from)
    }
}

/// The queues are not stored. A checkpoint has room for the state of a search here: a list, a slot, and an instant.
extension Displacement: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt32(0))
        writer.write(Int64?.none)
        writer.write(Int64.min)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        let bytesPerEntry = 13
        for _ in 0..<(try reader.count(ofBytes: bytesPerEntry) * bytesPerEntry) { _ = try reader.integer(UInt8.self) }
        if try reader.bool() { _ = try reader.integer(Int64.self) }
        _ = try reader.integer(Int64.self)
    }
}
