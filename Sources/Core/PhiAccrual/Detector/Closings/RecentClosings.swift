import PhiBinaryCoding

/// The connections that closed lately, and how soon the nodes of each group came back after a closing.
struct RecentClosings: Sendable {
    private struct ClosedPeer {
        var peer: UInt64
        var slot: Int32  // −1 if the connection says nothing about a node
        var at: Int64  // ns
    }
    /// A group by its number, or all nodes if nil.
    private var windows: [UInt16?: ClosingWindow] = [:]
    private var returnTimes: [UInt16: ReturnTimes] = [:]
    /// The last two closings of each address within `peerWindow`: of many closings, each is one of three in a row.
    private var peers: [UInt64: [ClosedPeer]] = [:]
    private var cleanedAt = Int64.min  // ns

    /// When a host fails or restarts, its connections close within this time.
    private static let peerWindow: Int64 = 200_000_000  // ns
    /// Number of connections of one address that close together if a host or a proxy failed.
    private static let manyOfPeer = 3

    // MARK: Many at once

    /// Removes the window of a scope, so that it can be changed without being copied. Put it back with `insert`.
    mutating func removeWindow(of scope: UInt16?) -> ClosingWindow {
        windows.removeValue(forKey: scope) ?? ClosingWindow()
    }
    mutating func insert(_ window: ClosingWindow, of scope: UInt16?) { windows[scope] = window }

    /// Whether many connections of a group, or of all nodes, are closing at this instant.
    func areMany(around group: UInt16, at now: Instant) -> Bool {
        [windows[group], windows[nil]].contains { window in
            guard let window, window.areMany, let last = window.closings.last else { return false }
            return now.nanoseconds.subtractingSaturated(last.at) <= ClosingWindow.length
        }
    }

    /// Adds a closed connection of a peer.
    /// - Parameter slot: The node that the closing may be evidence against.
    /// - Returns: The slots of the other connections that closed together with this one, if they are many at once.
    mutating func add(peer: UInt64, slot: Int?, at now: Int64) -> [Int]? {
        let start = now.subtractingSaturated(Self.peerWindow)
        if cleanedAt < start {
            peers = peers.filter { $0.value.contains { $0.at >= start } }
            cleanedAt = now
        }
        let others = (peers[peer] ?? []).filter { $0.at >= start }
        let all = others + [ClosedPeer(peer: peer, slot: slot.map(Int32.init) ?? -1, at: now)]
        peers[peer] = all.suffix(Self.manyOfPeer - 1)
        return all.count >= Self.manyOfPeer ? others.map { Int($0.slot) }.filter { $0 >= 0 } : nil
    }

    // MARK: Returns

    /// How long a node may need to be heard again, by the last times of its group, in nanoseconds; 0 without any.
    func longestReturn(of node: UInt64, in group: UInt16) -> Int64 { returnTimes[group]?.longest(for: node) ?? 0 }

    mutating func noteReturn(of node: UInt64, after time: Int64, in group: UInt16) {
        returnTimes[group, default: ReturnTimes()].insert(max(0, time), of: node)
    }

    /// All times of a group, to persist them and to restore them.
    subscript(returnTimesOf group: UInt16) -> ReturnTimes {
        get { returnTimes[group] ?? ReturnTimes() }
        set { returnTimes[group] = newValue }
    }

    /// Another group gets the number of this one.
    mutating func forget(_ group: UInt16) { (windows[group], returnTimes[group]) = (nil, nil) }

    /// The slots from this one on do not exist any more.
    mutating func forget(slotsFrom slot: Int) {
        for scope in windows.keys { windows[scope]?.forget(slotsFrom: slot) }
        peers = peers.mapValues { closed in
            closed.map { ClosedPeer(peer: $0.peer, slot: $0.slot < slot ? $0.slot : -1, at: $0.at) }
        }
    }

    /// Whether every slot and every group that it names exists.
    func isValid(slots: Int, groups: Int) -> Bool {
        windows.allSatisfy { scope, window in
            Int(scope ?? 0) < groups && window.closings.allSatisfy { $0.slot < slots }
        } && peers.values.joined().allSatisfy { $0.slot < slots } && returnTimes.keys.allSatisfy { $0 < groups }
    }
}

extension RecentClosings: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(windows) { $0.write($1) }
        writer.write(UInt32(returnTimes.count))
        for (group, times) in returnTimes.sorted(by: { $0.key < $1.key }) {
            writer.write(group)
            writer.write(times)
        }
        let peers = peers.sorted { $0.key < $1.key }.flatMap(\.value)
        writer.write(UInt32(peers.count))
        for peer in peers {
            writer.write(peer.peer)
            writer.write(peer.slot)
            writer.write(peer.at)
        }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.count(ofBytes: 23)) {
            let scope = try reader.scope()
            windows[scope] = try reader.state()
        }
        for _ in 0..<(try reader.count(ofBytes: 3)) {
            let group = try reader.integer(UInt16.self)
            returnTimes[group] = try reader.state()
        }
        for _ in 0..<(try reader.count(ofBytes: 20)) {
            let peer = ClosedPeer(
                peer: try reader.integer(), slot: try reader.integer(in: -1...Int32.max), at: try reader.integer())
            peers[peer.peer, default: []].append(peer)
        }
    }
}
