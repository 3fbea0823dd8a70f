import PhiAccrual
import PhiTestSupport

/// All that happens in one generated history, and the configuration under which it happens.
struct Story {
    /// Some absences that belong together. Before the next episode, all nodes are up for longer than flapping is remembered.
    struct Episode {
        let kind: EpisodeKind
        let absences: [Absence]
        /// When the observer of the verdicts restarts.
        let restart: Double?

        var nodes: Set<WorldNode> { Set(absences.map(\.node)) }
        var start: Double { absences.map(\.start).min() ?? 0 }
        var end: Double { absences.map(\.end).max() ?? 0 }
    }

    /// What a user has configured. Times are seconds.
    struct Configuration {
        var level = "suspect"
        var waitOfAll: Double?
        var waitsOfGroups: [String: Double] = [:]
        /// `damping.flaps`; nil without damping.
        var flaps: Int?
        /// `trust_again_after`, for all nodes but jobs and probed nodes.
        var heartbeatsForTrust = 1

        func statedWait(of node: WorldNode) -> Double? { waitsOfGroups[node.group] ?? waitOfAll }

        /// Whether the node's group states a longer wait than other groups have.
        func hasLongerWait(_ node: WorldNode) -> Bool { statedWait(of: node) ?? 0 > waitOfAll ?? 10 }
    }

    private static let episodeCount = 10
    private static let timeToLearn = 300.0
    private static let timeBetweenEpisodes = 340.0

    let configuration: Configuration
    /// Whether a replay can know all that decides about alerts. A replay sees no labels, addresses, probes, pauses, or observers.
    let isReplayable: Bool
    private(set) var episodes: [Episode] = []
    private(set) var end = timeToLearn

    var absences: [Absence] { episodes.flatMap(\.absences) }

    init(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        configuration = Self.configuration(using: &random)
        isReplayable = seed % 4 == 3
        let kinds = EpisodeKind.allCases.filter { $0.isReplayable || seed % 4 != 3 }
        // Two groups have most of the trouble, so that they have stalls when later episodes begin.
        let groups = Array(WorldNode.serverGroups.shuffled(using: &random).prefix(2))
        for number in 0..<Self.episodeCount {
            let isEarlyStall = number < 3 && random.chance(0.4)
            let kind = isEarlyStall ? .stall : random.pick(kinds)
            var writer = EpisodeWriter(start: end, favouredGroups: groups, random: SplitMix64(seed: random.next()))
            let absences = writer.absences(of: kind, withOthers: !isReplayable)
            let hasRestart = !isReplayable && !kind.isSeries && random.chance(0.2)
            let restart = hasRestart ? writer.timeOfRestart(during: absences[0]) : nil
            let episode = Episode(kind: kind, absences: absences, restart: restart)
            episodes.append(episode)
            end = (episode.end + Self.timeBetweenEpisodes).rounded(.up)
        }
    }

    private static func configuration(using random: inout SplitMix64) -> Configuration {
        var configuration = Configuration()
        if random.chance(0.15) { configuration.level = "evict" }
        if random.chance(0.1) { configuration.waitOfAll = random.pick([4, 10, 20]) }
        if random.chance(0.3) {
            let group = random.pick(WorldNode.serverGroups + ["jobs", "sites"])
            configuration.waitsOfGroups[group] = (configuration.waitOfAll ?? 10) + random.pick([0, 15, 80])
        }
        if random.chance(0.15) { configuration.flaps = 3 }
        if random.chance(0.15) { configuration.heartbeatsForTrust = random.pick([3, 20]) }
        return configuration
    }
}

extension SplitMix64 {
    fileprivate mutating func pick<Element>(_ choices: [Element]) -> Element {
        choices[Int.random(in: choices.indices, using: &self)]
    }
}
