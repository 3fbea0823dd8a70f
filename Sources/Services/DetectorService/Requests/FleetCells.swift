import PhiAccrual

/// One character for each node, by its slot, and the names and labels that are new since the survey before. `Page/cells.js` says what each character means.
package struct FleetCells: Sendable {
    package struct Name: Sendable {
        package let slot: Int
        package let node: NodeIdentity
        package let labels: [String: String]
    }
    private typealias Known = (key: NodeKey, labels: [String: String])

    package private(set) var codes: [UInt8] = []
    package private(set) var newNames: [Name] = []
    private var known: [Known] = []
    private var formerlyKnown: [Known] = []
    private var survey = 0

    /// No screen shows more, and each listener receives them each second.
    private static let capacity = 200_000
    /// Looking labels up costs more than a glance. So each survey does it for about so many known nodes, which take turns.
    private static let labelsPerSurvey = 5000

    package init() {}

    /// Empty, for the next survey.
    var next: FleetCells {
        var next = FleetCells()
        next.formerlyKnown = known
        next.known.reserveCapacity(known.count)
        next.survey = survey + 1
        return next
    }

    /// Slots must ascend.
    mutating func add(_ glance: NodeGlance, _ condition: NodeCondition, labels: () -> [String: String]) {
        let slot = glance.isForeign ? codes.count : glance.slot
        guard slot < Self.capacity else { return }
        while codes.count < slot {
            codes.append(UInt8(ascii: "-"))
            known.append((NodeKey(rawValue: 0), [:]))
        }
        codes.append(Self.code(of: glance, condition))
        let isNew = slot >= formerlyKnown.count || formerlyKnown[slot].key != glance.key
        let hasTurn = slot / Self.labelsPerSurvey == survey % (formerlyKnown.count / Self.labelsPerSurvey + 1)
        guard isNew || hasTurn else { return known.append(formerlyKnown[slot]) }
        let present = labels()
        known.append((glance.key, present))
        if isNew || present != formerlyKnown[slot].labels {
            newNames.append(Name(slot: slot, node: glance.identity, labels: present))
        }
    }

    private static func code(of glance: NodeGlance, _ condition: NodeCondition) -> UInt8 {
        switch condition {
        case .down: UInt8(ascii: "D")
        case .suspected: UInt8(ascii: "S")
        case .held: UInt8(ascii: "H")
        case .paused: UInt8(ascii: "P")
        case .new: UInt8(ascii: "N")
        case .left: UInt8(ascii: "L")
        case .withoutTimeout: UInt8(ascii: "U")
        case .up: UInt8(ascii: glance.missing > 0 ? "a" : "0") + UInt8(min(9, (glance.share ?? 0) * 10))
        }
    }
}
