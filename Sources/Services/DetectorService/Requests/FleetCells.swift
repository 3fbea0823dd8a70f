import PhiAccrual

/// One character for each node, by its slot, and the names that are new since the survey before. `docs/reference/http.md` lists the characters.
package struct FleetCells: Sendable {
    package private(set) var codes: [UInt8] = []
    package private(set) var newNames: [(slot: Int, node: NodeIdentity)] = []
    private var keys: [NodeKey] = []
    private var formerKeys: [NodeKey] = []

    /// No screen shows more, and each listener receives them each second.
    private static let capacity = 200_000

    package init() {}

    /// Empty, for the next survey.
    var next: FleetCells {
        var next = FleetCells()
        next.formerKeys = keys
        next.keys.reserveCapacity(keys.count)
        return next
    }

    /// Slots must ascend.
    mutating func add(_ glance: NodeGlance) {
        guard glance.slot < Self.capacity else { return }
        while codes.count < glance.slot {
            codes.append(UInt8(ascii: "-"))
            keys.append(NodeKey(rawValue: 0))
        }
        codes.append(Self.code(of: glance))
        keys.append(glance.key)
        if glance.slot >= formerKeys.count || formerKeys[glance.slot] != glance.key {
            newNames.append((glance.slot, glance.identity))
        }
    }

    private static func code(of glance: NodeGlance) -> UInt8 {
        switch glance.state {
        case .suspected: UInt8(ascii: "S")
        case .held: UInt8(ascii: "H")
        case .paused: UInt8(ascii: "P")
        case .new: UInt8(ascii: "N")
        case .left: UInt8(ascii: "L")
        case .trusted, .learning: UInt8(ascii: glance.missing > 0 ? "a" : "0") + UInt8(min(9, (glance.share ?? 0) * 10))
        }
    }
}
