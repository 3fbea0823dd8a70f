import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiClient
@testable import WholeServiceTests

/// Workers that die, hang, and write checkpoints, under pauses and windows, behind a network or a relay that fails. A step is a second.
///
/// The promises, for a reader that keeps up:
/// - A silent node is lost within its timeout, whatever pause it has, unless the view says that it is stale.
/// - A node is not lost sooner, not during its own pause, and not because a short failure of the path hits many nodes.
/// - A lost node joins when it is heard, and only then. So neither the end of a pause nor a restart of the detector brings it back.
///
/// A reader that connects later, or has napped, gets the same members.
struct PausedMemberWorld {
    private struct Worker {
        let identity: NodeIdentity
        var incarnation: UInt32 = 1
        var sequence: UInt32 = 0
        var isKilled = false
        var connection: SimulatedConnection?
        var silentUntil = Instant.seconds(0)
        var endOfOwnPause = Instant.seconds(0)
        /// Nil unless the detector knows that its connection has closed.
        var closedAt: Instant?
        /// Whether a relay's connection has closed that had carried only this worker. That counts as its own connection.
        var hasLostOwnRelay = false
        var lastHeard = Instant.seconds(0)
        var beatsInRow = 0
        var isHeardSinceLoss = false
        var timeout = Duration.zero
    }
    private struct Reader {
        var membership: Membership
        var names: Set<String> = []
        var isLive = false
        /// A request without news waits for the next beacon.
        var openRequest: Inbox?
    }

    private var random: SplitMix64
    private let level: Int
    private var now = Instant.seconds(1000)
    private let service: SimulatedService
    private var workers: [Worker]
    private let hasRelay: Bool
    private var relay: SimulatedConnection?
    /// The workers that the relay's present connection has carried.
    private var relayed: Set<Int> = []
    private var cutUntil = Instant.seconds(0)
    /// The paused workers that were healthy, as at least two others were, when the present cut began.
    private var protected: Set<String> = []
    private var detectorStart = Instant.seconds(0)
    private var lastStale = Instant.seconds(0)
    private var prompt: Reader
    private var napping: Reader
    private var story: [String] = []
    /// The number of paused workers that were lost.
    private(set) var lossesInPauses = 0

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        level = random.chance(0.3) ? 1 : 0
        let window = MaintenanceWindow(
            nodes: NodeSelection(), schedule: try CronSchedule(parsing: "*/2 * * * *"), duration: .seconds(70))
        service = try SimulatedService(
            keepingEvents: random.chance(0.5) ? 100_000 : 30, windows: random.chance(0.5) ? [window] : [], at: now)
        workers = try (0..<1 + Int(seed % 7)).map {
            Worker(identity: try NodeIdentity(group: "workers", name: "n\($0)"))
        }
        prompt = Reader(membership: Membership(of: NodeSelection(), level: Level.standard[level].name))
        napping = prompt
        hasRelay = random.chance(0.3)
    }

    mutating func run() throws {
        for second in 0..<300 {
            now = now + .seconds(1)
            service.run(until: now)
            try judgePromptReader()
            for index in workers.indices { try beat(index) }
            // The return of a paused node shows within a quarter of a second.
            service.run(until: now + .milliseconds(300))
            try judgePromptReader()
            try judgeOtherReaders()
            guard second > 20, now > cutUntil else { continue }
            protected = []
            try disturbWorker(.random(in: workers.indices, using: &random))
            try disturbSurroundings()
        }
    }

    // MARK: What happens

    private mutating func beat(_ index: Int) throws {
        workers[index].sequence += 1
        let worker = workers[index]
        guard !worker.isKilled, now >= worker.silentUntil, now >= cutUntil else { return workers[index].beatsInRow = 0 }
        if now < worker.endOfOwnPause { try resume(index) }
        let key = NodeKey(of: worker.identity)
        let heartbeat = Heartbeat(
            key: key, incarnation: worker.incarnation, sequence: worker.sequence, sent: now.nanoseconds,
            announcedInterval: .seconds(1))
        let node = try NodeAnnouncement(identity: worker.identity, labels: [:])
        service.send(heartbeat, of: node, through: connection(of: index))
        workers[index].lastHeard = now
        workers[index].beatsInRow += 1
        workers[index].isHeardSinceLoss = true
        workers[index].closedAt = nil
        workers[index].hasLostOwnRelay = false
    }

    private mutating func disturbWorker(_ index: Int) throws {
        let worker = workers[index]
        switch Int.random(in: 0..<40, using: &random) {
        case 0 where !worker.isKilled:
            note("\(worker.identity) is killed")
            workers[index].isKilled = true
            // A silent worker may have no connection to this run of the detector.
            guard service.isOpen(worker.connection) else { return }
            workers[index].closedAt = now
            service.close(worker.connection)
        case 1 where worker.beatsInRow > 0:
            workers[index].silentUntil = now + time(2...60)
            note("\(worker.identity) hangs until \(workers[index].silentUntil)")
        case 2...3:
            let length = time(2...90)
            note("\(worker.identity) is paused for \(length)")
            try service.command(.pause(PauseRequest(worker.identity, for: length)), ifItKnows: worker.identity)
        case 4: try resume(index)
        case 5 where worker.beatsInRow > 0:
            let length = time(5...70)
            workers[index].endOfOwnPause = now + length
            workers[index].silentUntil = now + time(2...70)
            note("\(worker.identity) pauses itself for \(length), and is busy until \(workers[index].silentUntil)")
            try service.command(.pause(PauseRequest(.node(worker.identity), for: length, isOwn: true)))
        case 6...9 where worker.isKilled:
            note("\(worker.identity) starts")
            workers[index].isKilled = false
            workers[index].incarnation += 1
            workers[index].sequence = 0
            workers[index].silentUntil = now
        default: break
        }
    }

    private mutating func disturbSurroundings() throws {
        switch Int.random(in: 0..<120, using: &random) {
        case 0...1:
            let length = time(10...120)
            note("all are paused for \(length)")
            let all = try NodeSelection(groups: ["workers"], nodes: [], labels: [])
            guard workers.contains(where: { service.status(of: $0.identity) != nil }) else { return }
            try service.command(.pause(PauseRequest(.all(all), for: length)))
        case 2...3:
            cutUntil = now + time(5...15)
            note("the path fails until \(cutUntil)")
            let healthy = workers.filter { $0.beatsInRow > 15 && !$0.isKilled && $0.silentUntil <= now }
            if healthy.count >= 3 { protected = Set(healthy.map(\.identity).filter(isPaused).map(\.name)) }
            guard random.chance(0.5), service.isOpen(relay) else { return }
            service.close(relay)
            if relayed.count == 1, let only = relayed.first { workers[only].hasLostOwnRelay = true }
        case 4...5:
            note("the detector restarts")
            service.turn()
            try judgePromptReader()
            service.stop()
            now = now + time(1...10)
            service.run(until: now)
            try service.start()
            prompt.openRequest = nil
            napping.openRequest = nil
            detectorStart = now
            for index in workers.indices { workers[index].closedAt = nil }
            for index in workers.indices { workers[index].beatsInRow = 0 }
        default: break
        }
    }

    private mutating func resume(_ index: Int) throws {
        note("\(workers[index].identity) is resumed")
        workers[index].endOfOwnPause = min(now, workers[index].endOfOwnPause)
        try service.command(.resume(.node(workers[index].identity)), ifItKnows: workers[index].identity)
    }

    private mutating func connection(of index: Int) -> SimulatedConnection? {
        if hasRelay {
            if !service.isOpen(relay) {
                relay = service.connect(from: "10.0.0.5", as: .relay)
                relayed = []
            }
            relayed.insert(index)
            return relay
        }
        if !service.isOpen(workers[index].connection) {
            workers[index].connection = service.connect(from: "10.0.1.\(index)")
        }
        return workers[index].connection
    }

    private func isPaused(_ node: NodeIdentity) -> Bool { service.status(of: node)?.pause != nil }

    private mutating func time(_ seconds: ClosedRange<Int>) -> Duration {
        .seconds(Int.random(in: seconds, using: &random))
    }
    private mutating func note(_ text: String) { story.append("\(now.nanoseconds / 1_000_000_000) s: \(text)") }

    // MARK: The promises

    private mutating func judgePromptReader() throws {
        var reader = prompt
        let changes = try read(&reader, pageSize: 1000)
        prompt = reader
        if !prompt.isLive { lastStale = now }
        for change in changes {
            note(change.summary)
            switch change {
            case .joined(let member):
                try require(workers[index(of: member)].isHeardSinceLoss, "\(member.node) has joined unheard")
            case .lost(let member, let reason) where reason != .restarted: try judgeLoss(of: index(of: member))
            default: break
            }
        }
        for index in workers.indices {
            let worker = workers[index]
            let timeout = service.status(of: worker.identity)?.levels[level].timeout
            workers[index].timeout = timeout.map { .nanoseconds($0) } ?? .seconds(600)
            guard prompt.names.contains(worker.identity.name) else {
                try require(worker.lastHeard < now, "\(worker.identity) is heard, and is no member")
                continue
            }
            try require(now <= deadline(of: workers[index]), "\(worker.identity) is silent, and is still a member")
        }
    }

    private mutating func judgeLoss(of index: Int) throws {
        let worker = workers[index]
        // A new life may have been heard in the same step.
        if worker.lastHeard < now { workers[index].isHeardSinceLoss = false }
        let isPaused = isPaused(worker.identity)
        if isPaused { lossesInPauses += 1 }
        // A closed connection is that of a killed life, even if its successor has started.
        guard !worker.isKilled, worker.closedAt == nil, !worker.hasLostOwnRelay else { return }
        try require(service.now >= worker.endOfOwnPause, "\(worker.identity) is lost in its own pause")
        try require(service.now - worker.lastHeard >= worker.timeout, "\(worker.identity) is lost before its timeout")
        let isLostToCut = isPaused && protected.contains(worker.identity.name)
        try require(!isLostToCut, "\(worker.identity) is lost because the path has failed")
    }

    /// The last step in which a silent worker may be a member.
    private func deadline(of worker: Worker) -> Instant {
        let hold = Duration.seconds(30)
        let reconnection = SelfObservation.reconnectionTime
        var start = max(worker.lastHeard, detectorStart + reconnection)
        if worker.closedAt == nil { start = max(start, worker.endOfOwnPause) }
        // A restart carries on what is left of a hold.
        if worker.lastHeard < detectorStart, worker.lastHeard < lastStale { start = start + hold }
        // A closed connection has a grace.
        let due = max(start + worker.timeout, (worker.closedAt ?? start) + .seconds(2))
        return min(max(due, lastStale + reconnection), due + hold + reconnection) + .seconds(2)
    }

    private mutating func judgeOtherReaders() throws {
        guard random.chance(0.1) else { return }
        var new = Reader(membership: Membership(of: NodeSelection(), level: Level.standard[level].name))
        _ = try read(&new, pageSize: 2)
        try require(new.names == prompt.names, "a new reader has \(new.names.sorted())")
        var woken = napping
        _ = try read(&woken, pageSize: 3)
        napping = woken
        try require(woken.names == prompt.names, "a reader that has napped has \(woken.names.sorted())")
    }

    /// Reads all that the detector has.
    private func read(_ reader: inout Reader, pageSize: Int) throws -> [MemberChange] {
        var changes: [MemberChange] = []
        for _ in 0..<1000 {
            var query = reader.membership.query
            query.limit = pageSize
            let request = reader.openRequest ?? service.ask(.members(query))
            reader.openRequest = request
            service.turn()
            guard let page = try request.page() else { break }
            reader.openRequest = nil
            changes += reader.membership.apply(page)
        }
        for change in changes {
            switch change {
            case .joined(let member): reader.names.insert(member.node)
            case .lost(let member, _): reader.names.remove(member.node)
            case .live: reader.isLive = true
            case .stale: reader.isLive = false
            case .updated: break
            }
        }
        return changes
    }

    private func index(of member: Member) -> Int { workers.firstIndex { $0.identity.name == member.node } ?? 0 }

    private func require(_ holds: Bool, _ problem: @autoclosure () -> String) throws {
        guard !holds else { return }
        let history = story.suffix(25).joined(separator: "\n")
        try #require(holds, "\(now), level \(level), relay \(hasRelay): \(problem())\n\(history)")
    }
}
