import PhiAccrual
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

/// Random mixtures of all faults, followed by a stable time.
///
/// Strong completeness: every crashed node is suspected at every level, and stays so. Eventual strong accuracy: every living node is
/// trusted, and stays so. Source: Chandra and Toueg, Journal of the ACM 43(2), 1996. Each silence on the way must also end in a
/// suspicion within the `SilenceBound`.
@Suite struct `After any mixture of faults` {
    /// The faults last for 60 s. Within 60 of the 120 intervals after them, all verdicts must be right.
    private static let (faults, settling, end) = (60, 120, 180)
    private static let count = Soak.isFull ? 20_000 : inFull(2000, quickly: 400)
    /// Seeds that failed once, in scenarios in which nothing is planned.
    private static let kept: [UInt64] = [49_023_392, 1_000_014_937]
    /// The same with all faults.
    private static let keptWithLives: [UInt64] = [
        9023, 22_310, 23_450,  // holds of a group and of all nodes took turns
        2375, 17_744, 18_481,  // an overloaded detector ignored the same time twice
        4050,  // two delays of a new node were taken for batches at another interval
        16_125,  // heartbeats from before and after a restart arrived together
    ]

    private static func scenario(seed: UInt64) -> String {
        var lines = faults(seed: seed)
        if !kept.contains(seed) { addLives(to: &lines, seed: seed) }
        return lines.joined(separator: "\n")
    }

    /// Adds what spares suspicions: goodbyes, pauses, and restarts of whole groups, of probers, and of the detector.
    private static func addLives(to lines: inout [String], seed: UInt64) {
        var random = SplitMix64(seed: ~seed)
        func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
        func oneOf(_ choices: String...) -> String { choices.randomElement(using: &random) ?? "" }
        for index in lines.indices where lines[index].hasPrefix("nodes") {
            lines[index] += oneOf("", "", " probed=yes") + oneOf("", " expect=\(number(5...20))s")
        }
        if seed.isMultiple(of: 4), !keptWithLives.contains(seed) {
            for index in lines.indices where lines[index].hasPrefix("nodes") && !lines[index].contains("relay=") {
                lines[index] += " relay=site"
            }
        }
        // Few other faults let these build on each other.
        if Bool.random(using: &random) { lines.removeAll { $0.hasPrefix("at") && !$0.contains("network") } }
        var mayRestart = !lines.contains { $0.contains("-detector") }
        for _ in 0..<number(1...5) {
            let start = number(0...45)
            let length = number(1...(faults - 5 - start))
            let whom = oneOf("all", "50%", "1", "all group=web")
            switch number(0...8) {
            case 0: lines.append("at \(start)s \(oneOf("leave", "fail")) \(whom)\(oneOf("", " for=\(length)s"))")
            case 1: lines.append("at \(start)s refuse \(whom) for=\(length)s")
            case 2:
                lines.append("at \(start)s restart-prober all for=\(length)s")
                lines.append("at \(start + number(1...length))s crash \(whom)")
            case 3:
                for night in 0..<number(1...3) where start + 12 * night < faults - 10 {
                    lines.append("at \(start + 12 * night)s pause \(whom) for=\(number(1...10))s")
                }
            case 4:
                lines.append("at \(start / 4)s pause \(whom) for=1h until-heard=yes")
                lines.append("at \(start / 4 + 1)s \(oneOf("freeze", "cut")) 50% for=\(number(2...25))s")
                lines.append("at \(number(40...55))s power-loss \(whom)")
            case 5:
                let down = number(5...20)
                lines.append("at \(start / 8)s restart all group=web after=\(down)s")
                lines.append("at \(start / 8 + down + number(8...25))s \(oneOf("crash", "power-loss")) all group=web")
            case 6 where mayRestart, 7 where mayRestart:
                mayRestart = false
                let period = number(8...15)
                for time in stride(from: start / 4, to: faults - 5, by: period).prefix(number(1...8)) {
                    lines.append("at \(time)s restart-detector for=\(number(100...2000))ms")
                }
            default: lines.append("at \(start / 2)s \(oneOf("crash", "power-loss")) \(whom)")
            }
        }
        // A captured heartbeat that the detector never received is new to it.
        let areLost = lines.contains { $0.contains("restart-") || $0.contains("refuse") }
        if areLost { lines.removeAll { $0.contains("replay=") } }
    }

    private static func faults(seed: UInt64) -> [String] {
        var random = SplitMix64(seed: seed)
        func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
        func oneOf(_ choices: String...) -> String { choices.randomElement(using: &random) ?? "" }
        let groups = ["web", "db", "edge"].prefix(number(1...3))
        var lines = groups.map { group in
            "nodes \(number(1...8)) group=\(group)\(oneOf("", "", " relay=\(group)"))"
        }
        // A node that announces no interval is judged once it is known.
        if Bool.random(using: &random) { lines = lines.map { "\($0) announced=no" } }
        lines.append("learn \(lines[0].hasSuffix("no") ? "60s" : oneOf("0s", "20s", "60s"))")
        lines.append("run \(end)s")
        lines.append(
            "network delay=\(number(1...150))ms jitter=\(number(0...50))ms loss=\(oneOf("0%", "1%", "10%", "30%")) "
                + "duplicates=\(number(0...30))% reordering=\(number(0...10))% batch=\(lines[0].hasSuffix("no") ? "0s" : oneOf("0s", "0s", "5s"))"
        )
        lines.append("at \(faults)s network delay=\(number(1...150))ms jitter=10ms")
        // Captured heartbeats come alone: they cannot be told from a live sender's if they were discarded when they came first, nor if
        // the last valid one was sent late.
        let hasReplays = Bool.random(using: &random)
        // Stops of the detector would add up beyond the time of the faults.
        var stops = [
            "pause-detector", "suspend-detector", "overload-detector rate=\(number(5...30))/s", "forge rate=9/s",
        ].shuffled(using: &random).prefix(1)
        for _ in 0..<number(1...7) {
            let start = number(0...50)
            let length = number(1...(faults - 5 - start))
            let whom = oneOf(
                "all", "50%", "33%", "1", "2", "all group=\(groups.randomElement(using: &random) ?? "web")")
            let fault = oneOf(
                "crash \(whom)", "power-loss \(whom)", "freeze \(whom)", "leave \(whom)", "disconnect \(whom)",
                hasReplays ? "crash \(whom) replay=\(number(1...70))s" : "duplicate 1 senders=\(number(2...4))",
                hasReplays ? "crash \(whom) replay=\(number(1...70))s" : "freeze \(whom) for=\(length)s",
                "store \(whom) for=\(length)s", "cut \(whom) for=\(length)s",
                "cut \(whom) for=\(length)s direction=to-nodes", "cut \(whom) for=\(length)s direction=to-detector",
                "restart \(whom) after=\(length)s clock=\(hasReplays ? "newer" : oneOf("newer", "equal", "older", "1970", "2098"))",
                "crash-loop \(whom) up=\(number(1...8))s down=\(number(1...8))s for=\(max(1, length - 8))s",
                "nodes \(number(1...4)) group=new", "forge rate=\(number(1...40))/s for=\(length)s",
                "forge rate=3/s group=ghosts for=\(length)s", "\(stops.popFirst() ?? "forge rate=20/s") for=\(length)s")
            lines.append("at \(start)s \(fault)")
        }
        return lines
    }

    /// Silences beyond the bound, and the levels at which some verdict is wrong in the end, with the nodes.
    private static func mistakes(seed: UInt64) throws -> [String] {
        let text = scenario(seed: seed)
        let scenario = try Scenario(parsing: text, file: "seed \(seed)")
        let detector = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
        // The defaults allow up to 15 and 30 learned intervals. Stated timeouts make the bound tight.
        let isDefault = kept.contains(seed) || seed.isMultiple(of: 3)
        let timeout = isDefault ? (scenario.network.batch > 0 ? 90 : 23) : Int64(3 + seed % 10)
        let stated = try [("suspect", timeout), ("evict", 2 * timeout)].map { name, time in
            try Level(name: name, policy: Policy(parsing: "mistakes=1/1d,after=\(time)s,within=\(time)s"))
        }
        let settings = Simulation.Settings(
            detector: detector, levels: isDefault ? Level.standard(for: detector) : stated, hold: HoldRule(),
            onClose: .intervals(2))
        var bound = SilenceBound(timeouts: [.seconds(timeout), .seconds(2 * timeout)], scenario: scenario)
        bound.allowsStarts = isDefault
        let outcome = try Simulation(scenario, seed: seed).run([settings], onStep: { bound.note($0, at: $1) })[0]
        let settled = scenario.learning + .seconds(Int64(settling))
        // Behind a gateway, a default timeout can be longer than the time in which all else has settled.
        let start = max(settled, scenario.learning + .seconds(Int64(faults) + timeout))
        // Names end with the number of the node.
        let spared = bound.spared(from: settled - .seconds(40)).compactMap {
            Int($0.name.split(separator: "-").last ?? "")
        }
        return bound.violations
            + outcome.levels.compactMap { level in
                let nodes = level.evaluation.wronglyJudged(from: start, until: scenario.learning + scenario.time)
                    .map { $0 + 1 }.filter { !spared.contains($0) }
                return nodes.isEmpty ? nil : "\(level.name): nodes \(nodes)"
            }
    }

    @Test(Soak.faults.trait) func `every dead node is suspected in time and for good, and every living one trusted`()
        async throws
    {
        let first = try Soak.faults.seed(short: 1)
        let failures = try await withThrowingTaskGroup(of: (UInt64, [String]).self) { group in
            for seed in Self.kept + Self.keptWithLives + (0..<Self.count).map({ first &+ UInt64($0) }) {
                group.addTask { (seed, try Self.mistakes(seed: seed)) }
            }
            return try await group.reduce(into: [(UInt64, [String])]()) { if !$1.1.isEmpty { $0.append($1) } }
        }
        for (seed, mistakes) in failures.sorted(by: { $0.0 < $1.0 }).prefix(10) {
            Issue.record("seed \(seed): \(mistakes.joined(separator: "; "))\n\(Self.scenario(seed: seed))")
        }
        #expect(failures.count == 0)
    }
}
