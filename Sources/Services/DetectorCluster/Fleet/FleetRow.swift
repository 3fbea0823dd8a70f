import PhiAccrual
import PhiDetectorService
import PhiEvents

/// All that a detector of a cluster knows about the verdicts on one node.
struct FleetRow: Sendable {
    struct Level: Sendable {
        /// The cluster's verdict; `new` if it has none.
        var common = Ruling()
        var shown = Ruling()
        /// Whether this detector has got its own verdict after that of the cluster.
        var isOwnLater = false
        /// Whether the cluster's state is being read anew, and has not had this verdict yet.
        var isUnconfirmed = false
    }

    let identity: NodeIdentity
    /// Nil unless this detector watches the node.
    var own: LocalNode?
    var levels: [Level]
    /// The labels and the life of the node, as they are shown.
    private(set) var labels: [String: String] = [:]
    private(set) var incarnation: UInt32 = 0
    private(set) var life: UInt32?
    private var address: SharedAddress?
    /// The end of the pause that silences its suspicion.
    private(set) var pausedUntil: Instant?

    init(identity: NodeIdentity, levels: [Level]) {
        self.identity = identity
        self.levels = levels
    }

    var isShown: Bool { levels.contains { $0.shown.verdict != .new } }
    var isEmpty: Bool { own == nil && !isShown && levels.allSatisfy { $0.common.verdict == .new } }

    mutating func show(_ change: TransitionMessage, atLevel level: Int) {
        levels[level].shown = Ruling(change)
        // A detector that suspects a node without having heard it does not know its labels.
        if !change.labels.isEmpty || change.to.isUp { labels = change.labels }
        incarnation = change.incarnation
        life = change.life
        address = SharedAddress(change) ?? address
        if change.to == .forgotten { pausedUntil = nil }
    }

    mutating func show(_ present: PresentLife) {
        labels = present.labels ?? labels
        incarnation = present.incarnation ?? incarnation
        life = present.life ?? life
    }

    /// - Parameter pause: Nil if the node has none.
    /// - Returns: What the incidents need to know.
    mutating func show(_ pause: Pause?, at now: Instant) -> NodeNotice {
        pausedUntil = pause?.until
        return NodeNotice(pause.map { .paused($0.until - now, reason: $0.reason) } ?? .resumed, identity)
    }

    var shownNode: ShownNode? {
        guard isShown else { return nil }
        var node = ShownNode(identity, levels: levels.count)
        node.labels = labels
        node.incarnation = incarnation
        node.life = life
        for (index, level) in levels.enumerated() where level.shown.verdict != .new {
            node.levels[index].verdict = level.shown.verdict
            node.levels[index].since = level.shown.since
            node.levels[index].timeout = level.shown.timeout
        }
        return node
    }

    /// The transition that has led to a ruling, with the node's present labels.
    func transition(to ruling: Ruling, level: String) -> TransitionMessage {
        if case .kept(var change) = ruling.evidence {
            change.labels = labels
            return change
        }
        var change = TransitionMessage(about: identity, level: level)
        change.from = ruling.former
        change.to = ruling.verdict
        change.place.at = ruling.since
        change.threshold.seconds = ruling.timeout
        change.labels = labels
        change.incarnation = incarnation
        change.life = life
        change.note(address)
        change.scope = .cluster
        change.explanation = "This is the verdict of the cluster."
        return change
    }
}

/// What remains of a transition. Most nodes are trusted, and their evidence would only take memory.
struct Ruling: Sendable {
    enum Evidence: Sendable {
        case dropped
        indirect case kept(TransitionMessage)
    }

    private(set) var since = Timestamp(unixNanoseconds: 0)
    private(set) var evidence = Evidence.dropped
    /// In seconds.
    private(set) var timeout: Double?
    private(set) var verdict = Verdict.new
    private(set) var former = Verdict.new

    init() {}

    init(_ change: TransitionMessage) {
        guard change.to != .forgotten else { return }
        verdict = change.to
        former = change.from
        since = change.place.at
        timeout = change.threshold.seconds
        if !change.to.isUp || change.isJob || change.cause != nil { evidence = .kept(change) }
    }
}

/// The rows of all nodes. They are stored in pieces, so that a change copies only one piece while other threads have a snapshot.
struct FleetRows: Sendable {
    private static let pieceSize = 32
    private static let indexPieces = 64

    private var pieces: [[FleetRow?]] = []
    private var slots = [[NodeIdentity: Int]](repeating: [:], count: indexPieces)
    private var freeSlots: [Int] = []
    private var shownCount = 0
    private let levelCount: Int

    init(levels: Int) { levelCount = levels }

    var all: some Sequence<FleetRow> { pieces.joined().lazy.compactMap { $0 } }
    subscript(node: NodeIdentity) -> FleetRow? { slot(of: node).flatMap(row) }

    /// Adds the row if it is missing, and removes it if nothing is left in it.
    mutating func change<Result>(_ node: NodeIdentity, _ body: (inout FleetRow) -> Result) -> Result {
        let slot = slot(of: node) ?? add(node)
        let (piece, index) = slot.quotientAndRemainder(dividingBy: Self.pieceSize)
        var row =
            pieces[piece][index].take()
            ?? FleetRow(identity: node, levels: Array(repeating: .init(), count: levelCount))
        if row.isShown { shownCount -= 1 }
        let result = body(&row)
        if row.isShown { shownCount += 1 }
        if row.isEmpty {
            slots[Self.indexPiece(of: node)][node] = nil
            freeSlots.append(slot)
        } else {
            pieces[piece][index] = row
        }
        return result
    }

    var snapshot: ShownFleet {
        var fleet = ShownFleet()
        fleet.count = shownCount
        fleet.slotCount = pieces.count * Self.pieceSize
        fleet.slot = { slot(of: $0) }
        fleet.node = { row(in: $0)?.shownNode }
        return fleet
    }

    private static func indexPiece(of node: NodeIdentity) -> Int { node.hashValue & (indexPieces - 1) }
    private func slot(of node: NodeIdentity) -> Int? { slots[Self.indexPiece(of: node)][node] }
    private func row(in slot: Int) -> FleetRow? { pieces[slot / Self.pieceSize][slot % Self.pieceSize] }

    private mutating func add(_ node: NodeIdentity) -> Int {
        if freeSlots.isEmpty {
            freeSlots = (0..<Self.pieceSize).reversed().map { pieces.count * Self.pieceSize + $0 }
            pieces.append(Array(repeating: nil, count: Self.pieceSize))
        }
        let slot = freeSlots.removeLast()
        slots[Self.indexPiece(of: node)][node] = slot
        return slot
    }
}
