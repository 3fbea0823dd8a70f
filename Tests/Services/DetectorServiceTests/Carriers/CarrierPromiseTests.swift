import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

struct `Whatever happens to relays and probers` {
    @Test(arguments: historySeeds(24, quickly: 2, kept: [76, 207, 221, 276, 374]))
    func `each death and each bad run is told, no living node is blamed, and one cause is one page`(seed: UInt64) throws
    {
        var life = try SiteLife(seed: seed)
        for _ in 0..<3 { try life.playEpisode() }
        try life.loseFastNodesOfRelay()
        try life.replaceNodesOfRelay()
        try life.failProgram()
        #expect(life.faults == [], "\(life.history)")
    }
}

/// A random fleet behind relays and probers, beside programs with several nodes, and what befalls it. Its judge knows what really happened, and sees only incidents.
private struct SiteLife {
    private struct Episode {
        let start: Int64
        /// The links that fail, all for one cause.
        var failing: [CarrierLink] = []
        var length: Int64 = 0
        var dead: [CarriedNode] = []
        /// The jobs that have a run which fails or is missed.
        var badJobs: [CarriedNode] = []
    }

    /// With its reconnection, such an outage fits into a hold.
    private static let shortOutages = Int64.seconds(1)...Int64.seconds(25)
    private static let longOutages = Int64.seconds(150)...Int64.seconds(400)
    /// Each job has had its next run after this time, and its alert has come.
    private static let timeToTell = Int64.seconds(340)
    private static let groups = ["web", "db", "cache", "gateway"]

    private(set) var faults: [String] = []
    private(set) var history: [String] = []
    private let world: CarrierWorld
    private let carriers: [CarrierLink]
    private let program: CarrierLink?
    private let hasHolds: Bool
    private var random: SplitMix64

    init(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var count = 0
        func node(_ kind: CarriedNode.Kind, every seconds: Int64) throws -> CarriedNode {
            count += 1
            let group = kind == .job ? "jobs" : Self.groups.randomElement(using: &random) ?? "web"
            let due = Int64.hours(1) + .seconds(2) + .random(in: 0..<(.seconds(seconds)), using: &random)
            return try CarriedNode(kind, group: group, name: "n\(count)", interval: .seconds(seconds), firstDue: due)
        }
        var carriers: [CarrierLink] = []
        for number in 1...Int.random(in: 1...3, using: &random) {
            let isRelay = random.chance(0.65)
            let pace: Int64 = random.chance(0.7) ? 2 : isRelay ? 1 : 10
            var nodes = try (0..<Int.random(in: 3...12, using: &random)).map { _ in
                try node(isRelay ? .node : .target, every: pace)
            }
            for _ in 0..<(isRelay ? Int.random(in: 0...3, using: &random) : 0) {
                nodes.append(try node(.node, every: random.chance(0.5) ? 10 : 60))
                nodes.append(try node(.job, every: random.chance(0.5) ? 30 : 120))
            }
            carriers.append(CarrierLink(address: "10.0.\(number).1", nodes: nodes, role: isRelay ? .relay : .prober))
        }
        let direct = try (0..<(random.chance(0.3) ? 0 : Int.random(in: 5...15, using: &random))).map { number in
            CarrierLink(address: "10.1.0.\(number)", nodes: [try node(.node, every: 2)], role: .program)
        }
        hasHolds = random.chance(0.8)
        // A program has one node in each of several groups. It is too small a part of the fleet for a mass silence.
        let groups = Self.groups.prefix(3 + Int(seed % 2))
        let ownNodes = try groups.map {
            try CarriedNode(.node, group: $0, name: "app", interval: .seconds(2), firstDue: .hours(1) + .seconds(2))
        }
        program = direct.isEmpty ? nil : CarrierLink(address: "10.2.0.1", nodes: ownNodes, role: .program)
        world = try CarrierWorld(
            carriers + direct + [program].compactMap(\.self), hold: hasHolds ? HoldRule() : nil, seed: seed)
        self.carriers = carriers
        self.random = random
        history =
            ["holds: \(hasHolds)"]
            + carriers.map { "\($0.address): \($0.nodes.map { "\($0.name) \($0.kind) \($0.interval.seconds)" })" }
        try world.run(for: .seconds(380))
    }

    mutating func playEpisode() throws {
        let earlier = world.changes.count
        var episode = Episode(start: world.now)
        let kind = beginOutage(of: &episode)
        // Real trouble comes just before the outage, or in it.
        let lead = random.chance(0.5) ? 0 : Int64.random(in: 0...(.seconds(20)), using: &random)
        if lead > 0 { addRealTrouble(to: &episode) }
        try world.run(for: lead)
        for link in episode.failing { link.begin(kind, at: world.now) }
        history.append(
            "\(kind) of \(episode.failing.map(\.address)) at \(world.now.seconds) for \(episode.length.seconds)")
        let firstPart = Int64.random(in: 0...episode.length, using: &random)
        try world.run(for: firstPart)
        if lead == 0 { addRealTrouble(to: &episode) }
        if random.chance(0.2) {
            history.append("the detector restarts at \(world.now.seconds)")
            world.restartDetector(after: .random(in: .seconds(1)...(.seconds(5)), using: &random))
        }
        try world.run(for: episode.length - firstPart)
        if Self.longOutages.contains(episode.length) { judgeOpenOutage(episode) }
        for link in episode.failing { link.endFault() }
        try world.run(for: Self.timeToTell)
        // A slow node that is young may have its maximum timeout.
        for _ in 0..<10 where !untold(episode.dead).isEmpty { try world.run(for: .seconds(60)) }
        judge(episode, by: Array(world.changes[earlier...]))
        try recover(episode.dead)
    }

    /// The relay works, and only its slow nodes and its jobs can show that.
    mutating func loseFastNodesOfRelay() throws {
        guard let relay = carriers.first(where: { $0.nodes.contains { $0.kind == .job } }) else { return }
        let dead = relay.nodes.filter { $0.interval <= .seconds(2) }
        history.append("the fast nodes behind \(relay.address) die at \(world.now.seconds)")
        for node in dead { node.die() }
        try world.run(for: Self.timeToTell)
        judgeDeaths(of: dead, behindWorking: relay)
        try recover(dead)
    }

    /// A site loses power, and comes back with one node under a new name.
    mutating func replaceNodesOfRelay() throws {
        guard let relay = carriers.first(where: { $0.isRelay && $0.nodes.allSatisfy { $0.kind == .node } }) else {
            return
        }
        let dead = relay.nodes
        let fault = CarrierLink.Fault.allCases.randomElement(using: &random) ?? .kill
        history.append("\(fault) of \(relay.address) with all its nodes at \(world.now.seconds)")
        relay.begin(fault, at: world.now)
        for node in dead { node.die() }
        try world.run(for: .random(in: .seconds(1)...(.seconds(100)), using: &random))
        relay.nodes.append(
            try CarriedNode(.node, group: "web", name: "new", interval: .seconds(2), firstDue: world.now))
        relay.endFault()
        try world.run(for: Self.timeToTell)
        judgeDeaths(of: dead, behindWorking: relay)
        try recover(dead)
    }

    /// Its subscribers must not wait for a hold.
    mutating func failProgram() throws {
        guard let program else { return }
        let earlier = world.changes.count
        let began = world.now
        let fault = CarrierLink.Fault.allCases.randomElement(using: &random) ?? .kill
        history.append("\(fault) of the program at \(began.seconds)")
        program.begin(fault, at: began)
        try world.run(for: .seconds(90))
        for node in program.nodes {
            let delay = world.lastSuspicion(of: node).map { $0 - began }
            if (0...6 * node.interval).contains(delay ?? -1) { continue }
            faults.append("\(node.name) is suspected after \(delay?.seconds ?? .infinity) s")
        }
        faults += untold(program.nodes).map { "the death of \($0.name) is not told" }
        if world.changes[earlier...].contains(where: { $0.incident.subject.contains("relay") }) {
            faults.append("a relay is blamed for the program")
        }
    }

    private mutating func recover(_ dead: [CarriedNode]) throws {
        for node in dead { node.revive() }
        try world.run(for: .seconds(320))
        if !world.openIncidents.isEmpty { faults.append("still open: \(world.openIncidents.map(\.summary))") }
        faults += world.blamesOfHeardCarriers.sorted().map { "a carrier that is heard is blamed: \($0)" }
    }

    // MARK: What happens

    private mutating func beginOutage(of episode: inout Episode) -> CarrierLink.Fault {
        guard random.chance(0.8) else { return .kill }
        episode.length = .random(in: random.chance(0.5) ? Self.shortOutages : Self.longOutages, using: &random)
        if random.chance(0.1), Self.longOutages.contains(episode.length),
            Set(carriers.map { $0.nodes[0].interval }).count == 1,
            carriers[0].nodes[0].interval <= .seconds(2)
        {
            // The detector has lost its network.
            episode.failing = world.links
            return .cut
        }
        episode.failing = Array(carriers.shuffled(using: &random).prefix(1))
        return CarrierLink.Fault.allCases.randomElement(using: &random) ?? .kill
    }

    /// The first three nodes of a relay stay alive, so that it has something to carry. A prober also carries its errors.
    private mutating func addRealTrouble(to episode: inout Episode) {
        guard episode.failing.isEmpty || random.chance(0.5), let link = carriers.randomElement(using: &random) else {
            return
        }
        let mayLoseAll = !link.isRelay && episode.failing.isEmpty
        let share: Double = [0.1, 0.5, 1.0].randomElement(using: &random) ?? 1
        for node in link.nodes.dropFirst(mayLoseAll ? 0 : 3) where random.chance(share) {
            if node.kind == .job {
                node.nextRun = random.chance(0.7) ? .fails : .isMissed
                episode.badJobs.append(node)
            } else {
                node.die()
                episode.dead.append(node)
            }
        }
        history.append(
            "at \(world.now.seconds), \(episode.dead.map(\.name)) die, and \(episode.badJobs.map { "\($0.name) \($0.nextRun)" })"
        )
    }

    // MARK: The judge

    private mutating func judgeOpenOutage(_ episode: Episode) {
        let missing = untold(episode.failing.flatMap(\.nodes).filter { $0.interval <= .seconds(10) })
        if !missing.isEmpty { faults.append("no one is told of \(missing.map(\.name))") }
    }

    private mutating func judge(_ episode: Episode, by changes: [IncidentChange]) {
        let jobs = world.links.flatMap(\.nodes).filter { $0.kind == .job }
        // A job that could not report its run has missed it, as far as anyone can know.
        let troubled = Set((episode.dead + episode.badJobs + jobs.filter(\.hasGivenUp)).map(\.name))
        let isShort = hasHolds && episode.length <= Self.shortOutages.upperBound
        let guilty = isShort ? Set((episode.dead + episode.badJobs).map(\.name)) : troubled
        let versions = changes.filter { $0.step != .closed }.map(\.incident)
        let blaming = versions.filter { !guilty.isSuperset(of: $0.nodes) }
        let pages = Set(blaming.map(\.id))
        let summaries = blaming.map { "\($0.summary) \($0.nodes)" }
        // If most of the fleet has just died, the nodes of the carrier join that incident.
        let isFleetDown = 2 * episode.dead.count > world.links.flatMap(\.nodes).count
        if episode.failing.isEmpty || isShort {
            if !pages.isEmpty { faults.append("living nodes are blamed: \(summaries)") }
        } else if pages.count > 1 {
            faults.append("one cause has \(pages.count) pages: \(summaries)")
        } else if episode.failing.count == 1, !isFleetDown,
            blaming.contains(where: { !$0.summary.contains(episode.failing[0].address) })
        {
            faults.append("the carrier is not named: \(summaries)")
        }
        for link in carriers where !episode.failing.contains(where: { $0 === link }) {
            if versions.contains(where: { $0.subject.contains(link.address) }) {
                faults.append("\(link.address) is blamed")
            }
        }
        judgeRealTrouble(episode)
        for job in jobs {
            if world.receivedFailures[job.name] ?? 0 < job.deliveredFailures {
                faults.append("a report of \(job.name) is lost")
            }
            job.hasGivenUp = false
        }
    }

    private func untold(_ dead: [CarriedNode]) -> [CarriedNode] {
        let told = Set(world.openIncidents.flatMap(\.nodes))
        return dead.filter { !told.contains($0.name) }
    }

    private mutating func judgeDeaths(of dead: [CarriedNode], behindWorking relay: CarrierLink) {
        faults += untold(dead).map { "the death of \($0.name) is not told" }
        for incident in world.openIncidents where incident.subject.hasPrefix("relay or prober at \(relay.address)") {
            faults.append("a working relay is blamed: \(incident.summary)")
        }
    }

    private mutating func judgeRealTrouble(_ episode: Episode) {
        faults += untold(episode.dead).map { "the death of \($0.name) is not told" }
        // A downtime may excuse a run whose report could not have arrived.
        let isDisturbed = !episode.failing.isEmpty || history.last?.hasPrefix("the detector") == true
        for job in episode.badJobs where !isDisturbed && world.lastInIncident[job.name] ?? .min <= episode.start {
            faults.append("the bad run of \(job.name) is not told")
        }
    }
}
