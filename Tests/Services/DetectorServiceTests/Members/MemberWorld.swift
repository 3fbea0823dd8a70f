import PhiAccrual
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiClient
@testable import WholeServiceTests

/// Processes that die, restart, freeze, are paused, and change their labels, a detector that restarts, and a reader that naps. A step is a second.
struct MemberWorld {
    private var random: SplitMix64
    private var now = Instant.seconds(1000)
    private let service: SimulatedService
    private var downSince: Instant?
    private let pageSize: Int
    private var membership: Membership
    /// Nil unless a request is open.
    private var inbox: Inbox?
    private var napEnd = Instant.seconds(0)
    private var judge: MemberJudge
    /// Each answer, with the changes that followed from it, as lines of JSON.
    private(set) var transcript: [UInt8] = []

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        let capacity = random.chance(0.5) ? 100_000 : .random(in: 3...40, using: &random)
        pageSize = random.chance(0.5) ? 1000 : .random(in: 1...8, using: &random)
        service = try SimulatedService(keepingEvents: capacity, at: now)
        let zone = random.chance(0.3) ? "a" : nil
        let level = random.chance(0.3) ? "evict" : nil
        judge = MemberJudge(zone: zone, missesNoEvent: capacity > 40)
        membership = Membership(
            of: try NodeSelection(groups: ["workers"], nodes: [], labels: zone.map { ["zone=\($0)"] } ?? []),
            level: level)
        transcript = try WireJSON.encode(["labels": zone.map { ["zone": $0] } ?? [:]]) + "\n".utf8
    }

    mutating func run(nodes: Int) throws {
        try read()
        for number in 0..<nodes {
            try start(NodeIdentity(group: number % 5 == 4 ? "others" : "workers", name: "n\(number)"))
        }
        for _ in 0..<60 {
            try step()
            try disturbNodes()
            try disturbObservers()
        }
        napEnd = now
        now = now + .seconds(1)
        try startDetector()
        for index in judge.lives.indices { judge.lives[index].frozenUntil = now }
        for _ in 0..<MemberJudge.secondsToSettle { try step() }
        try judge.requireSettled()
        #expect(membership.size <= 3 * judge.lives.count { $0.isAlive } + nodes)
    }

    private mutating func disturbNodes() throws {
        let living = judge.lives.indices.filter { judge.lives[$0].isAlive }.shuffled(using: &random)
        let fate = Int.random(in: 0..<14, using: &random)
        for index in living.prefix(random.chance(0.1) && fate > 1 ? .max : 1) {
            let node = judge.lives[index].announcement.identity
            if fate < 5 { judge.lives[index].isAlive = false }
            switch fate {
            case 0, 1:
                if fate == 1 { beat(index, .leaving) }
                if random.chance(0.7) { try start(NodeIdentity(group: node.group, name: "new\(index)")) }
            case 2: try start(node, after: .seconds(.random(in: 1...40, using: &random)))
            case 3: try start(node)
            case 4:
                try start(node)
                // Only a detector that hears both can tell two starts in one second apart.
                guard downSince == nil else { continue }
                judge.lives[judge.lives.count - 1].isAlive = false
                try start(node)
            case 5:
                judge.lives[index].frozenUntil = now + .seconds(.random(in: 1...80, using: &random))
                judge.lives[index].wasFrozen = true
            case 6: judge.lives[index].announcement = try announcement(of: node, index)
            case 7...8 where downSince == nil:
                let pause = try PauseRequest(node, for: .seconds(.random(in: 1...300, using: &random)))
                try service.command(.pause(pause), ifItKnows: node)
            case 9 where downSince == nil: try service.command(.resume(.node(node)), ifItKnows: node)
            default: break
            }
        }
    }

    private mutating func disturbObservers() throws {
        if random.chance(0.06) { napEnd = now + .seconds(.random(in: 1...20, using: &random)) }
        if downSince != nil, random.chance(0.3) {
            if random.chance(0.2) { now = now + .seconds(3600) }
            try startDetector()
        } else if downSince == nil, random.chance(0.03) {
            service.run(until: now)
            if random.chance(0.5) { service.stop() } else { service.kill() }
            downSince = now
            inbox = nil
        }
    }

    private mutating func startDetector() throws {
        guard downSince.take() != nil else { return }
        if random.chance(0.5) {
            service.loseState()
            judge.noteLostState()
        }
        service.run(until: now)
        try service.start()
    }

    private mutating func announcement(of node: NodeIdentity, _ index: Int) throws -> NodeAnnouncement {
        try NodeAnnouncement(identity: node, labels: ["process": "\(index)", "zone": random.chance(0.7) ? "a" : "b"])
    }

    private mutating func start(_ node: NodeIdentity, after delay: Duration = .zero) throws {
        let index = judge.lives.count
        now = now + .microseconds(10)
        judge.lives.append(
            TrueLife(announcement: try announcement(of: node, index), start: now, frozenUntil: now + delay))
        judge.lives[index].lead = 20_000_000 * Int64(judge.lives.count { $0.announcement.identity == node })
        beat(index)
    }

    private func heartbeat(of life: TrueLife) -> Heartbeat {
        let start = life.start.nanoseconds / .seconds(1)
        return Heartbeat(
            key: life.announcement.key, incarnation: UInt32(start),
            sequence: UInt32(now.nanoseconds / .seconds(1) - start),
            sent: now.nanoseconds + life.lead, announcedInterval: .seconds(1))
    }

    private mutating func beat(_ index: Int, _ report: Heartbeat.Report = .alive) {
        let life = judge.lives[index]
        guard downSince == nil, now >= life.frozenUntil else { return }
        var heartbeat = heartbeat(of: life)
        heartbeat.report = report
        if report == .leaving { heartbeat.sequence += 1 }
        service.run(until: now)
        service.send(heartbeat, of: life.announcement)
        service.turn()
        judge.noteHeard(index, report)
    }

    private mutating func step() throws {
        now = now + .seconds(1)
        for index in judge.lives.indices where judge.lives[index].isAlive { beat(index) }
        service.run(until: now)
        if now >= napEnd { try read() }
    }

    /// Reads some pages, so that the state changes between two of them.
    private mutating func read() throws {
        guard downSince == nil else { return try note(membership.noteSilence("away"), after: Array("null".utf8)) }
        for _ in 0..<Int.random(in: 1...3 + judge.lives.count / 8, using: &random) {
            var query = membership.query
            query.limit = pageSize
            let open = inbox ?? service.ask(.members(query))
            inbox = open
            service.turn()
            guard let json = open.json, let page = try open.page() else { return }
            inbox = nil
            try note(membership.apply(page), after: json)
        }
    }

    private mutating func note(_ changes: [MemberChange], after reply: [UInt8]) throws {
        for change in changes { try judge.check(change) }
        transcript += "[".utf8
        transcript += reply
        transcript += ",\(changes.map(\.summary))]\n".utf8
    }
}
