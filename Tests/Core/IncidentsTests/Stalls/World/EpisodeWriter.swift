import PhiAccrual
import PhiTestSupport

enum EpisodeKind: CaseIterable {
    // One node.
    case blip, stall, stallWithNewConnection, silentCrash, kill, reportedFailure, pause, probedNode
    // A job.
    case failedRun, quickRetry, missedRun, failedRunInPause
    // Several nodes.
    case killedPair, killedProgram, cutGroup, cutRack, lostMachine, lostProxy, lostRelay, coincidence
    // Failures in a row.
    case shortLives, quickRestartsThenDeath, flappingNode, flappingRack

    /// A restarted observer has forgotten the earlier failures of a series, so no observer restarts in these episodes.
    var isSeries: Bool { [.shortLives, .quickRestartsThenDeath, .flappingNode, .flappingRack].contains(self) }

    var isReplayable: Bool {
        switch self {
        case .blip, .stall, .stallWithNewConnection, .silentCrash, .kill, .reportedFailure: true
        case .failedRun, .quickRetry, .missedRun, .killedPair: true
        case .shortLives, .quickRestartsThenDeath, .flappingNode: true
        default: false
        }
    }
}

/// Draws the absences of one episode. Heartbeats come at multiples of a quarter of a second, and other inputs between them.
struct EpisodeWriter {
    let start: Double
    let favouredGroups: [String]
    var random: SplitMix64

    /// - Parameter withOthers: Whether an unrelated node may fail during the outage of a domain.
    mutating func absences(of kind: EpisodeKind, withOthers: Bool) -> [Absence] {
        switch kind {
        case .blip: [silence(of: server(), for: time(2, 12))]
        case .stall: [silence(of: server(), for: length())]
        case .stallWithNewConnection: [stallWithNewConnection()]
        case .silentCrash: [crash(of: server(), for: length())]
        case .kill: [kill(server(), for: length())]
        case .reportedFailure: [reportedFailure()]
        case .pause: [pausedSilence()]
        case .probedNode: spreadingToAllSites(failedProbes())
        case .failedRun: [runs(failingAt: pick([[60], [60, 120]]), succeedingAfter: 60)]
        case .quickRetry: [runs(failingAt: [60], succeedingAfter: time(1, 16))]
        case .missedRun: [silence(of: job, for: pick([time(70, 100), 120, 180]))]
        case .failedRunInPause: [failedRunInPause()]
        case .killedPair: killedPair()
        case .killedProgram: killedProgram()
        case .cutGroup: cutGroup()
        case .cutRack: addingBystander(to: cutRack(), if: withOthers)
        case .lostMachine: lostMachine()
        case .lostProxy: outage(.proxy, of: WorldNode.all(.behindProxy), stragglers: pick([0, 0, 1]))
        case .lostRelay: addingBystander(to: lostRelay(), if: withOthers)
        case .coincidence: coincidence()
        case .shortLives: series(lives: time(1, 5), absences: time(15, 50))
        case .quickRestartsThenDeath: series(lives: time(1, 3), absences: time(1, 2))
        case .flappingNode: series(lives: pick([8, 20, 45, 100]), absences: time(5, 40))
        case .flappingRack: flappingRack()
        }
    }

    mutating func timeOfRestart(during absence: Absence) -> Double { time(absence.start, absence.end + 5) + 0.15 }

    // MARK: One node

    private func silence(of node: WorldNode, for length: Double) -> Absence {
        Absence(node: node, start: start, end: start + length)
    }

    private func crash(of node: WorldNode, for length: Double) -> Absence {
        Absence(node: node, start: start, end: start + length, endsInNewLife: true)
    }

    /// Some processes hang before they are killed.
    private mutating func kill(_ node: WorldNode, for length: Double) -> Absence {
        var absence = crash(of: node, for: length)
        let delay = random.chance(0.6) ? time(0, 0.75) : time(0, length - 0.5)
        absence.closing = (start + delay + 0.1, .own)
        return absence
    }

    /// The node connects again at once. A slower return would teach the detector a longer grace, which the judge cannot know.
    private mutating func stallWithNewConnection() -> Absence {
        var absence = silence(of: server(), for: length())
        absence.closing = (absence.end - time(0.25, 1) + 0.1, .own)
        return absence
    }

    private mutating func reportedFailure() -> Absence {
        var absence = silence(of: server(), for: length())
        absence.reports = [time(absence.start, absence.end - 0.5) + 0.1]
        absence.endsInNewLife = random.chance(0.5)
        return absence
    }

    /// The pause begins before the suspicion, before the alert, or after the alert.
    private mutating func pausedSilence() -> Absence {
        var absence = silence(of: server(), for: time(30, 120))
        let pauseStart = start + pick([0, time(4, 12), time(14, 28)]) + 0.1
        absence.pause = pauseStart..<pauseStart + time(3, 50)
        return absence
    }

    /// The probes time out, or have a definite error from some probe on.
    private mutating func failedProbes() -> Absence {
        let node = pick(WorldNode.all(.probed))
        let periods = Int.random(in: 2...Int(120 / node.interval), using: &random)
        var absence = silence(of: node, for: Double(periods) * node.interval)
        if random.chance(0.5) { absence.reports = Array(absence.failedProbes.dropFirst(pick([0, 0, 2, 4]))) }
        return absence
    }

    /// Sometimes all probed nodes fail in the same way, if each has a probe at the end of the absence.
    private mutating func spreadingToAllSites(_ absence: Absence) -> [Absence] {
        let sites = WorldNode.all(.probed)
        let length = absence.end - absence.start
        let endsAtProbes = sites.allSatisfy { length.truncatingRemainder(dividingBy: $0.interval) == 0 }
        guard endsAtProbes, random.chance(0.5) else { return [absence] }
        let cause = CommonCause(kind: .group, start: start, repair: absence.end...absence.end, isMostOfDomain: true)
        return sites.map { site in
            var shared = Absence(node: site, start: start, end: absence.end, commonCause: cause)
            shared.reports = shared.failedProbes.filter { $0 >= absence.reports.first ?? .infinity }
            return shared
        }
    }

    // MARK: A job

    private var job: WorldNode { WorldNode.all(.job)[0] }

    private func runs(failingAt failures: [Double], succeedingAfter delay: Double) -> Absence {
        var absence = silence(of: job, for: (failures.last ?? 0) + delay)
        absence.reports = failures.map { start + $0 }
        return absence
    }

    /// The run after the pause succeeds, fails too, or is missed.
    private mutating func failedRunInPause() -> Absence {
        var absence = pick([
            runs(failingAt: [60], succeedingAfter: 60), runs(failingAt: [60], succeedingAfter: 60),
            runs(failingAt: [60, 120], succeedingAfter: 60), runs(failingAt: [60], succeedingAfter: 120),
        ])
        absence.pause = start + 50.1..<start + time(61, 115) + 0.1
        return absence
    }

    // MARK: Several nodes

    private mutating func killedPair() -> [Absence] {
        let length = length()
        let nodes = some(2, of: WorldNode.servers.filter { favouredGroups.contains($0.group) })
        return nodes.map { killedAtOnce(crash(of: $0, for: length), .own) }
    }

    private mutating func killedProgram() -> [Absence] {
        let length = length()
        return some(2, of: WorldNode.all(.tenant)).map { killedAtOnce(crash(of: $0, for: length), .shared) }
    }

    private func killedAtOnce(_ absence: Absence, _ connection: Absence.Connection) -> Absence {
        var killed = absence
        killed.endsInNewLife = true
        killed.closing = (start + 0.85, connection)
        return killed
    }

    private mutating func cutGroup() -> [Absence] {
        let group = pick(favouredGroups)
        let members = WorldNode.all.filter { $0.group == group }
        let nodes = pick([members, some(3, of: members.filter { $0.rack != nil })])
        let absences = outage(.group, of: nodes, isMost: nodes == members, stragglers: pick([0, 0, 1]))
        return random.chance(0.3) ? absences.map { killedAtOnce($0, .own) } : absences
    }

    private mutating func cutRack() -> [Absence] {
        let members = WorldNode.all(.server(rack: pick(WorldNode.racks))).shuffled(using: &random)
        if random.chance(0.25) { return outage(.rack, of: Array(members.prefix(3)), isMost: false, stragglers: 0) }
        if random.chance(0.7) { return outage(.rack, of: members, stragglers: pick([0, 1, 2, 3])) }
        // One node of the rack survives the cut, and falls silent just before the repair.
        let absences = outage(.rack, of: Array(members.dropFirst()), stragglers: 0)
        guard let cause = absences[0].commonCause else { return absences }
        let lastHeartbeat = cause.repair.lowerBound - time(2, 4)
        return absences + [
            Absence(node: members[0], start: lastHeartbeat, end: lastHeartbeat + time(65, 120), commonCause: cause)
        ]
    }

    private mutating func lostMachine() -> [Absence] {
        let absences = outage(.machine, of: some(pick([3, 4]), of: WorldNode.all(.tenant)), stragglers: 0)
        return random.chance(0.5) ? absences.map { killedAtOnce($0, .own) } : absences
    }

    private mutating func lostRelay() -> [Absence] {
        outage(.relay, of: WorldNode.all(.behindRelay), stragglers: pick([0, 0, 1, 2]))
    }

    /// Three nodes, of which no two have a group or a rack in common.
    private mutating func coincidence() -> [Absence] {
        let groups = some(3, of: WorldNode.serverGroups)
        let nodes = zip(groups, WorldNode.racks).compactMap { group, rack in
            WorldNode.all(.server(rack: rack)).first { $0.group == group }
        }
        let absences = outage(.coincidence, of: nodes, isMost: false, stragglers: 0)
        return random.chance(0.4) ? absences.map { killedAtOnce($0, .own) } : absences
    }

    private mutating func outage(
        _ kind: CommonCause.Kind, of nodes: [WorldNode], isMost: Bool = true, stragglers: Int
    ) -> [Absence] {
        let length = pick([time(6, 12), time(25, 58), time(60, 130)])
        return outage(kind, of: nodes, from: start, for: length, isMost: isMost, stragglers: stragglers)
    }

    private mutating func outage(
        _ kind: CommonCause.Kind, of nodes: [WorldNode], from start: Double, for length: Double, isMost: Bool,
        stragglers: Int
    ) -> [Absence] {
        let repair = start + length
        let cause = CommonCause(kind: kind, start: start, repair: repair...repair + 0.75, isMostOfDomain: isMost)
        let lateReturn = repair + time(5, 90)
        return nodes.shuffled(using: &random).enumerated().map { index, node in
            let end = index < stragglers ? lateReturn : repair
            return Absence(node: node, start: start + time(0, 0.75), end: end + time(0, 0.75), commonCause: cause)
        }
    }

    /// The bystander is in no rack and behind no relay, so no repair excuses it.
    private mutating func addingBystander(to absences: [Absence], if isWanted: Bool) -> [Absence] {
        guard isWanted, random.chance(0.3) else { return absences }
        let lastHeartbeat = start + time(0, 60)
        let node = pick(WorldNode.all(.tenant))
        return absences + [Absence(node: node, start: lastHeartbeat, end: lastHeartbeat + length())]
    }

    // MARK: Failures in a row

    /// A node fails again and again at a steady pace. Its last absence is often a long one.
    private mutating func series(lives: Double, absences length: Double) -> [Absence] {
        let node = server()
        let restarts = length <= 2 || random.chance(0.6)
        let closesConnection = restarts && random.chance(0.5)
        let count = Int.random(in: 3...8, using: &random)
        let diesAtLast = length <= 2 || random.chance(0.5)
        return (0..<count).map { number in
            let lastHeartbeat = start + Double(number) * (lives + length)
            let isDeath = diesAtLast && number == count - 1
            var absence = Absence(node: node, start: lastHeartbeat, end: lastHeartbeat + (isDeath ? 150 : length))
            absence.endsInNewLife = restarts
            if closesConnection { absence.closing = (lastHeartbeat + 0.1, .own) }
            return absence
        }
    }

    private mutating func flappingRack() -> [Absence] {
        let nodes = WorldNode.all(.server(rack: pick(WorldNode.racks)))
        let length = time(25, 45)
        return (0..<7).flatMap { number in
            let cut = start + Double(number) * 2 * length
            return outage(.rack, of: nodes, from: cut, for: length, isMost: true, stragglers: 0)
        }
    }

    // MARK: Draws

    private mutating func server() -> WorldNode {
        let groups = random.chance(0.85) ? favouredGroups : WorldNode.serverGroups
        return pick(WorldNode.servers.filter { groups.contains($0.group) })
    }

    /// Most absences are shorter than the minute.
    private mutating func length() -> Double { random.chance(0.7) ? time(8, 59) : time(59, 120) }

    private mutating func time(_ earliest: Double, _ latest: Double) -> Double {
        Double(Int.random(in: Int(earliest * 4)...Int(latest * 4), using: &random)) / 4
    }

    private mutating func pick<Element>(_ choices: [Element]) -> Element {
        choices[Int.random(in: choices.indices, using: &random)]
    }

    private mutating func some<Element>(_ count: Int, of choices: [Element]) -> [Element] {
        Array(choices.shuffled(using: &random).prefix(count))
    }
}
