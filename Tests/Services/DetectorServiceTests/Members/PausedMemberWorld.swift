import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiClient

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
        var silentUntil = Instant.seconds(0)
        var endOfOwnPause = Instant.seconds(0)
        /// Nil unless the detector knows that its connection has closed.
        var closedAt: Instant?
        var lastHeard = Instant.seconds(0)
        var beatsInRow = 0
        var isHeardSinceLoss = false
        var timeout = Duration.zero
    }
    private struct Reader {
        var membership: Membership
        var names: Set<String> = []
        var isLive = false
    }

    private var random: SplitMix64
    private let level: Int
    private var now = Instant.seconds(1000)
    private var service: ServedFleet
    private var workers: [Worker]
    /// Nil if the workers send directly.
    private var relay: CarrierConnection?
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
        service = ServedFleet(
            epoch: 1, capacity: random.chance(0.5) ? 100_000 : 30, windows: random.chance(0.5) ? [window] : [], at: now)
        workers = try (0..<1 + Int(seed % 7)).map {
            Worker(identity: try NodeIdentity(group: "workers", name: "n\($0)"))
        }
        prompt = Reader(membership: Membership(of: NodeSelection(), level: Level.standard[level].name))
        napping = prompt
        if random.chance(0.3) { relay = connection(1) }
    }

    mutating func run() throws {
        for second in 0..<300 {
            now = now + .seconds(1)
            for index in workers.indices { try beat(index) }
            service.advance(to: now)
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
        if now < worker.endOfOwnPause { resume(index) }
        let key = NodeKey(of: worker.identity)
        let heartbeat = Heartbeat(
            key: key, incarnation: worker.incarnation, sequence: worker.sequence, sent: now.nanoseconds,
            announcedInterval: .seconds(1))
        service.receive(heartbeat, of: try NodeAnnouncement(identity: worker.identity, labels: [:]), at: now)
        if let relay { service.apply(.carrier(.carried([key], by: relay), at: now), at: now) }
        workers[index].lastHeard = now
        workers[index].beatsInRow += 1
        workers[index].isHeardSinceLoss = true
        workers[index].closedAt = nil
    }

    private mutating func disturbWorker(_ index: Int) throws {
        let worker = workers[index]
        switch Int.random(in: 0..<40, using: &random) {
        case 0 where !worker.isKilled:
            note("\(worker.identity) is killed")
            workers[index].isKilled = true
            // A silent worker may have no connection to this run of the detector.
            guard relay == nil, worker.lastHeard > detectorStart else { return }
            workers[index].closedAt = now
            service.apply(.closing(ClosedConnection(nodes: [NodeKey(of: worker.identity)]), at: now), at: now)
        case 1 where worker.beatsInRow > 0:
            workers[index].silentUntil = now + time(2...60)
            note("\(worker.identity) hangs until \(workers[index].silentUntil)")
        case 2...3:
            let length = time(2...90)
            note("\(worker.identity) is paused for \(length)")
            try service.pause(PauseRequest(worker.identity, for: length), at: now)
        case 4: resume(index)
        case 5 where worker.beatsInRow > 0:
            let length = time(5...70)
            workers[index].endOfOwnPause = now + length
            workers[index].silentUntil = now + time(2...70)
            note("\(worker.identity) pauses itself for \(length), and is busy until \(workers[index].silentUntil)")
            try service.pause(PauseRequest(.node(worker.identity), for: length, isOwn: true), at: now)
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
            try service.pause(
                PauseRequest(.all(NodeSelection(groups: ["workers"], nodes: [], labels: [])), for: length), at: now)
        case 2...3:
            cutUntil = now + time(5...15)
            note("the path fails until \(cutUntil)")
            let healthy = workers.filter { $0.beatsInRow > 15 && !$0.isKilled && $0.silentUntil <= now }
            if healthy.count >= 3 { protected = Set(healthy.map(\.identity).filter(service.isPaused).map(\.name)) }
            guard let closed = relay, random.chance(0.5) else { return }
            service.apply(.carrier(.closed(closed.id), at: now), at: now)
            relay = connection(closed.id + 1)
        case 4...5:
            note("the detector restarts")
            service.advance(to: now)
            try judgePromptReader()
            let end = now
            now = now + time(1...10)
            service = service.restarted(after: end, at: now)
            detectorStart = now
            for index in workers.indices { workers[index].closedAt = nil }
            for index in workers.indices { workers[index].beatsInRow = 0 }
        default: break
        }
    }

    private mutating func resume(_ index: Int) {
        note("\(workers[index].identity) is resumed")
        workers[index].endOfOwnPause = min(now, workers[index].endOfOwnPause)
        service.resume(workers[index].identity, at: now)
    }

    private func connection(_ id: UInt64) -> CarrierConnection {
        CarrierConnection(id: id, carrier: Carrier(keyName: nil, address: "10.0.0.5"), since: now)
    }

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
            workers[index].timeout = service.timeout(of: worker.identity, level: level, at: now) ?? .seconds(600)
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
        let isPaused = service.isPaused(worker.identity)
        if isPaused { lossesInPauses += 1 }
        // A closed connection is that of a killed life, even if its successor has started.
        guard !worker.isKilled, worker.closedAt == nil else { return }
        try require(now >= worker.endOfOwnPause, "\(worker.identity) is lost in its own pause")
        try require(now - worker.lastHeard >= worker.timeout, "\(worker.identity) is lost before its timeout")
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
            let page = try service.page(for: query)
            changes += reader.membership.apply(page)
            if !page.header.more { break }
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
        try #require(holds, "\(now), level \(level), relay \(relay != nil): \(problem())\n\(history)")
    }
}
