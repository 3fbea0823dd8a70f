import PhiAccrual
import PhiProbes
import PhiTestSupport

/// A random life of a prober, its targets, and its detector. It knows what is true of each node, and collects the verdicts that contradict it.
struct ProberLife {
    private struct Truth {
        var address: String
        var isListed = true
        var verdict = Verdict.trusted
        /// Why its probes fail.
        var reason: String?
        /// The last instants at which it worked, and at which it did not.
        var lastWell = Int64.min
        var lastUnwell = Int64.min
    }
    private enum Episode: CaseIterable {
        case changeHealth, blip, deleteHost, failDNS
        case restartProber, killProber, killBoth, changePeriods, setClockBack, starveProber
        case restartDetector, loseDetectorState
        case grow, shrink, shrinkUnheard, dieAndVanish, emptyName
    }
    private(set) var faults: [String] = []
    private var world: ProbedWorld
    private var random: SplitMix64
    private var truths: [NodeIdentity: Truth] = [:]
    private var history: [Episode] = []
    private var judged = 0
    /// Until then, the prober's own trouble may be taken for silence.
    private var excusedUntil = Int64.min
    private let discovery: ProbeDiscovery
    private let placeholder: NodeIdentity
    private var grown = 0

    /// Longer than any delay, and the failures or the timeout after it.
    private static let bound = Int64.seconds(110)
    /// For how long after a node's trouble a level may still begin to suspect it.
    private static let aftermath = Int64.seconds(35)

    init(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var plan = ProbePlan()
        plan.mode = random.chance(0.5) ? .fixed : .adaptive
        for (name, host) in [("plain", "10.0.0.1"), ("named", "shop"), ("local", "localhost")] {
            plan.targets.append(try Self.target(name, at: host, using: &random))
        }
        let isService = random.chance(0.5)
        discovery = ProbeDiscovery(
            query: isService ? .services("web") : .addresses("web"),
            template: try Self.target("t", at: "", using: &random))
        placeholder = try NodeIdentity(group: "g", name: isService ? "srv:web" : "dns:web")
        plan.discoveries = [discovery]
        world = ProbedWorld(plan)
        world.civilOffset += .random(in: 0...(.days(1)), using: &random)
        self.random = random
        for (target, address) in zip(plan.targets, ["10.0.0.1", "10.0.1.2", "::1"]) {
            truths[target.identity] = Truth(address: address)
            world.servers[address] = .init()
        }
        world.zone[.addresses("shop")] = Self.shop
        world.servers["10.0.1.3"] = .init(health: .silent)
        truths[placeholder] = Truth(address: "", isListed: false)
        for _ in 0..<Int.random(in: 0...2, using: &self.random) { grow() }
        if self.random.chance(0.5) { changeHealth() }
    }

    /// Only the second address ever works.
    private static let shop = ["10.0.1.1", "10.0.1.2", "10.0.1.3", "10.0.1.4"].map { NameAnswer.Entry(host: $0) }

    private static func target(_ name: String, at host: String, using random: inout SplitMix64) throws -> ProbeTarget {
        var target = ProbeTarget(
            identity: try NodeIdentity(group: "g", name: name), host: host, probe: Probe(.http(HTTPCheck(port: 80))))
        target.probe.period = .seconds(Int.random(in: 2...4, using: &random))
        target.probe.initialDelay = .seconds(random.chance(0.5) ? 30 : 0)
        target.isReadiness = random.chance(0.3)
        if target.isReadiness { target.probe.successThreshold = .random(in: 1...5, using: &random) }
        if random.chance(0.4) { target.startup = Probe(.tcp(TCPCheck(port: ProbedWorld.startupPort))) }
        target.startup?.period = .seconds(3)
        return target
    }

    mutating func run(episodes: Int) throws {
        try world.startProber()
        pass(Self.bound)
        checkVerdicts()
        for _ in 0..<episodes where faults.isEmpty {
            let episode = Episode.allCases.randomElement(using: &random) ?? .blip
            history.append(episode)
            try play(episode)
            pass(.random(in: .seconds(25)...(.seconds(30)), using: &random))
            guard random.chance(0.5) else { continue }
            pass(Self.bound)
            checkVerdicts()
        }
    }

    // MARK: Episodes

    private mutating func play(_ episode: Episode) throws {
        switch episode {
        case .changeHealth: changeHealth()
        case .blip: for node in listed { world.servers[truths[node]?.address ?? ""]?.blips = 1 }
        case .deleteHost: world.zone[.addresses("shop")] = world.zone[.addresses("shop")] == nil ? Self.shop : nil
        case .failDNS:
            world.isDNSDown = true
            pass(.seconds(80))
            world.isDNSDown = false
        case .restartProber, .killProber, .killBoth, .changePeriods, .setClockBack: try restart(in: episode)
        case .starveProber:
            (world.isProberStarved, excusedUntil) = (true, .max)
            changeHealth()
            pass(Self.bound)
            checkVerdicts(only: .suspected)
            (world.isProberStarved, excusedUntil) = (false, world.now + Self.aftermath)
        case .restartDetector, .loseDetectorState:
            world.stopDetector()
            if random.chance(0.5) { changeHealth() }
            pass(.random(in: 1...(.seconds(40)), using: &random))
            world.startDetector(restoring: episode == .restartDetector)
        case .grow: if listed.count < 7 { grow() }
        case .shrink, .shrinkUnheard, .dieAndVanish, .emptyName: shrink(in: episode)
        }
    }

    private mutating func restart(in episode: Episode) throws {
        let isGraceful =
            episode == .restartProber || episode != .killProber && episode != .killBoth && random.chance(0.5)
        world.stopProber(gracefully: isGraceful)
        if episode == .killBoth { world.stopDetector() }
        let longest: Int64 = isGraceful || episode == .killBoth ? .seconds(60) : .milliseconds(500)
        let downtime = Int64.random(in: 1...longest, using: &random)
        // Nothing can learn of a recovery meanwhile.
        for (node, truth) in truths where truth.verdict == .suspected {
            truths[node]?.lastUnwell = world.now + downtime
        }
        if random.chance(0.5) { changeHealth() }
        pass(downtime)
        if episode == .setClockBack { world.civilOffset -= .random(in: .seconds(600)...(.hours(1)), using: &random) }
        for index in world.plan.targets.indices where episode == .changePeriods {
            world.plan.targets[index].probe.period = .seconds(random.chance(0.5) ? 1 : 6)
        }
        if episode == .killBoth { world.startDetector(restoring: true) }
        try world.startProber()
    }

    private var listed: [NodeIdentity] { truths.filter(\.value.isListed).keys.sorted { $0.name < $1.name } }

    private mutating func changeHealth() {
        guard let address = listed.randomElement(using: &random).flatMap({ truths[$0]?.address }) else { return }
        let health = world.servers[address]?.health == .up ? [.sick, .closed, .silent] : [ProbedWorld.Health.up]
        world.servers[address] = .init(health: health.randomElement(using: &random) ?? .up)
    }

    private func entry(at address: String) -> NameAnswer.Entry {
        discovery.query == .services("web") ? .init(host: "h-\(address)", port: 80) : .init(host: address)
    }

    private mutating func grow() {
        grown += 1
        let (address, entry) = ("10.0.2.\(grown)", entry(at: "10.0.2.\(grown)"))
        guard let node = discovery.target(at: entry.host, port: entry.port)?.identity else { return }
        (world.servers[address], truths[node]) = (.init(), Truth(address: address))
        world.zone[discovery.query, default: []].append(entry)
        world.zone[.addresses("h-\(address)")] = [.init(host: address)]
    }

    /// The host of a service vanishes with its record.
    private mutating func shrink(in episode: Episode) {
        let found = listed.filter { truths[$0]?.address.hasPrefix("10.0.2.") == true }
        let nodes = episode == .emptyName ? found : found.randomElement(using: &random).map { [$0] } ?? []
        let addresses = nodes.compactMap { truths[$0]?.address }
        if episode == .dieAndVanish { for address in addresses { world.servers[address] = .init(health: .closed) } }
        pass(1)
        for (node, address) in zip(nodes, addresses) {
            let entry = entry(at: address)
            world.zone[discovery.query]?.removeAll { $0 == entry }
            world.zone[.addresses("h-\(address)")] = nil
            truths[node]?.isListed = false
            truths[node]?.verdict = world.servers[address]?.health == .up ? .left : .suspected
        }
        pass(.seconds(episode == .emptyName ? 80 : 12))
        if episode == .shrinkUnheard { world.stopDetector() }
        for address in addresses { world.servers[address] = nil }
        pass(.seconds(30))
        if episode == .shrinkUnheard { world.startDetector(restoring: true) }
    }

    // MARK: Promises

    /// Nothing changes meanwhile.
    private mutating func pass(_ time: Int64) {
        let end = world.now + time
        for (node, var truth) in truths {
            if node == placeholder {
                truth.verdict = world.zone[discovery.query, default: []].isEmpty ? .suspected : .left
                truth.reason = "cannot resolve web: no such name"
            } else if truth.isListed {
                truth.reason = reason(of: node, at: truth.address)
                truth.verdict = truth.reason == nil ? .trusted : .suspected
            }
            if truth.verdict == .suspected { truth.lastUnwell = end } else { truth.lastWell = end }
            truths[node] = truth
        }
        world.run(for: time)
        for transition in world.transitions[judged...] { judge(transition) }
        judged = world.transitions.count
    }

    private func reason(of node: NodeIdentity, at address: String) -> String? {
        if node.name == "named", world.zone[.addresses("shop")] == nil { return "cannot resolve shop: no such name" }
        return switch world.servers[address]?.health {
        case .up: nil
        case .sick: "status 503"
        // Another address of that name is silent.
        case .closed where node.name != "named": "connection refused"
        default: "no answer within 1 s"
        }
    }

    private mutating func judge(_ transition: Transition) {
        let (node, at) = (transition.node, transition.at.nanoseconds)
        guard let truth = truths[node] else { return note("there is no \(node)") }
        let change = "\(transition.from) → \(transition.to) at level \(transition.level)"
        if transition.to == .suspected {
            if truth.lastUnwell < at - Self.aftermath, excusedUntil < at {
                note("\(node) lives, and is blamed: \(change)")
            }
        } else if truth.lastWell < at - (transition.from == .suspected ? .seconds(7) : .seconds(60)) {
            note("\(node) is dead, and recovers: \(change)")
        }
    }

    private mutating func checkVerdicts(only wanted: Verdict? = nil) {
        for (node, truth) in truths.sorted(by: { $0.key.name < $1.key.name })
        where truth.verdict == wanted ?? truth.verdict {
            let verdict = world.verdict(node)
            // A detector without its state never hears of what is gone.
            let mayBeUnknown = truth.verdict == .left || !truth.isListed && node != placeholder
            if verdict != truth.verdict, verdict != nil || !mayBeUnknown {
                note("\(node) is \(verdict?.rawValue ?? "unknown"), and not \(truth.verdict)")
            }
            if wanted == nil, !mayBeUnknown, truth.verdict == .suspected,
                world.reasons[node]?.hasPrefix(truth.reason ?? "") != true
            {
                note("the reason of \(node) is \(world.reasons[node] ?? "missing"), and not \(truth.reason ?? "")")
            }
        }
    }

    private mutating func note(_ fault: String) { faults.append("\(fault), \(world.plan.mode), after \(history)") }
}
