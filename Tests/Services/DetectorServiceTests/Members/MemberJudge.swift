import PhiAccrual
import PhiClient
import PhiEvents
import Testing

/// A process. Its label `process` is its place among all lives.
struct TrueLife {
    var announcement: NodeAnnouncement
    let start: Instant
    var frozenUntil: Instant
    /// It is added to the send times, so that each start of a node takes some time without delaying the other nodes.
    var lead: Int64 = 0
    var isAlive = true
    var wasFrozen = false
}

/// Checks what a reader is told against the true lives.
struct MemberJudge {
    /// A minute for a lost state, or the longest timeout and a hold, and then some time for the reader.
    static let secondsToSettle = 100

    var lives: [TrueLife] = []
    private let zone: String?
    private var missesNoEvent: Bool
    /// The lives that began before the detector last lost its state.
    private var livesBeforeLoss = 0
    private var heard: Set<Int> = []
    private var heardInOtherZone: Set<Int> = []
    private var goodbyes: Set<Int> = []
    private var joined: Set<Int> = []
    private var lastJoined: [String: Int] = [:]
    private var present: [String: Member] = [:]
    private var isLive = false

    init(zone: String?, missesNoEvent: Bool) {
        self.zone = zone
        self.missesNoEvent = missesNoEvent
    }

    mutating func noteLostState() {
        missesNoEvent = false
        livesBeforeLoss = lives.count
    }

    mutating func noteHeard(_ index: Int, _ report: Heartbeat.Report) {
        if report == .leaving { goodbyes.insert(index) }
        if !isSelected(lives[index]) { heardInOtherZone.insert(index) } else if report == .alive { heard.insert(index) }
    }

    mutating func check(_ change: MemberChange) throws {
        switch change {
        case .joined(let member):
            let index = try process(of: member)
            try require(present.updateValue(member, forKey: member.node) == nil, "its predecessor was not lost", change)
            try require(index >= lastJoined[member.node] ?? 0, "its successor had joined", change)
            let mayRejoin = lives[index].wasFrozen || heardInOtherZone.contains(index)
            try require(joined.insert(index).inserted || mayRejoin, "it had joined before", change)
            lastJoined[member.node] = index
        case .updated(let member):
            let before = try #require(present[member.node])
            present[member.node] = member
            try require(before == member && before.labels != member.labels, "it is no update", change)
            // Two starts in one second look alike once the detector has lost what it knew of them.
            let index = try process(of: member)
            try require(process(of: before) == index || index < livesBeforeLoss, "it is another process", change)
        case .lost(let member, let reason):
            let index = try process(of: member)
            try require(present.removeValue(forKey: member.node) == member, "it is no member", change)
            let isDeselected = reason == .relabelled && heardInOtherZone.contains(index)
            try require(!lives[index].isAlive || lives[index].wasFrozen || isDeselected, "it is healthy", change)
            try require(
                reason != .left || goodbyes.contains(index) || index < livesBeforeLoss, "it said no goodbye", change)
        case .live: isLive = true
        case .stale: isLive = false
        }
    }

    func requireSettled() throws {
        let living = lives.filter { $0.isAlive && isSelected($0) }.map(\.announcement.labels)
        let wrong = Set(living).symmetricDifference(present.values.map(\.labels))
        #expect(wrong.isEmpty)
        #expect(isLive)
        if missesNoEvent { #expect(heard.subtracting(joined).isEmpty) }
    }

    private func isSelected(_ life: TrueLife) -> Bool {
        life.announcement.identity.group == "workers" && (zone == nil || life.announcement.labels["zone"] == zone)
    }

    private func process(of member: Member) throws -> Int { try #require(Int(member.labels["process"] ?? "")) }

    private func require(_ holds: Bool, _ problem: String, _ change: MemberChange) throws {
        if !holds { try #require(holds, "\(change.summary), but \(problem)") }
    }
}
