import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiTestSupport
import Testing

@testable import PhiDetectorService
@testable import WholeServiceTests

/// The promise: while a node is dead or unwatched, its receivers have an open alert, however many new names come.
///
/// The converse: no living, paused, or expected node loses its place, no node is refused while another has been dead for long, all
/// alerts end when the trouble is over, and nodes that come and go with goodbyes page no one.
@Suite(.slow) struct `A detector at its limit of nodes` {
    @Test(arguments: historySeeds(24, quickly: 4)) func `hides no one`(seed: UInt64) throws {
        let site = try CrowdedSite(seed: seed)
        for _ in 0..<25 { try site.playRound() }
        try site.repair()
    }

    @Test(arguments: [0, 3] as [UInt64]) func `pages no one for rolling deploys`(seed: UInt64) throws {
        let site = try CrowdedSite(seed: seed)
        for _ in 0..<15 { try site.deploy() }
        #expect(site.displacements > 0 && site.hasStayedQuiet)
    }
}

private final class CrowdedSite {
    private static let capacity = 10
    private static let groups = ["db", "pod", "job"]

    private var random: SplitMix64
    private var fleet = TrueFleet()
    private let pagers: [String: ModelReceiver]
    private let installation: Installation
    /// The seconds from a node's last sign of life to its alert, beyond its timeout.
    private let timeToPage: Int
    /// The seconds from a refusal to its alert. If other detectors cover for it, that is a warning, which has the usual wait.
    private let timeToTellRefusal: Int
    private var now = 0
    private var lastStart = 0
    private var story: [String] = []
    /// The nodes that Phi has trusted since they were last forgotten.
    private var trusted: Set<Int> = []
    /// By detector, the nodes that it knew a second ago.
    private var known: [Int: Set<Int>] = [:]
    /// When each node was last watched by all its detectors, or did not run.
    private var lastWatched: [Int: Int] = [:]
    private(set) var displacements = 0
    private(set) var hasStayedQuiet = true
    private let expected = 0

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        var settings = IncidentSettings()
        let wait = seed % 3 == 1 ? 120 : 10
        settings.after = .seconds(wait)
        settings.level = seed % 5 == 2 ? "evict" : nil
        timeToPage = wait + 120
        timeToTellRefusal = 35 + (seed % 4 == 3 ? wait : 0)
        pagers = Dictionary(
            uniqueKeysWithValues: Self.groups.map { group in
                let pager = ModelReceiver(.pagerduty)
                pager.receiver.target += "/\(group)"
                pager.receiver.name = group
                pager.receiver.group = group
                return (group, pager)
            })
        for group in ["db", "db", "db", "pod", "pod", "pod"] { try fleet.add(to: group, [:], at: 0) }
        for _ in 0..<2 { try fleet.add(to: "job", [:], every: 30, isJob: true, at: 0) }
        let first = fleet[expected].identity
        installation = try Installation(
            seed % 4 == 3 ? .cluster : .detector, holds: seed % 2 == 1, settings: settings,
            receivers: pagers.values.map(\.receiver)
        ) { configuration in
            configuration.limits.nodes = Self.capacity
            configuration.stated.retention = nil
            configuration.expected = [first]
        }
        try pass(seconds: 40)
    }

    // MARK: What happens

    private func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }

    private func pick(_ what: String, where isWanted: (TrueFleet.Node) -> Bool) -> Int? {
        let index = fleet.indices { $0.identity.group != "flood" && isWanted($0) }.randomElement(using: &random)
        if let index { story.append("\(now) s: \(fleet[index].name) \(what)") }
        return index
    }

    func playRound() throws {
        switch number(0...9) {
        case 0, 1:
            for _ in 0..<number(1...3) {
                let group = Self.groups[number(0...2)]
                let index = try fleet.add(
                    to: group, [:], every: group == "job" ? 30 : 1, isJob: group == "job", at: now)
                story.append("\(now) s: \(fleet[index].name) starts")
            }
        case 2, 3, 4:
            if let index = pick("dies", where: \.isRunning) { fleet[index].isRunning = false }
        case 5:
            if let index = pick("is back", where: { !$0.isRunning }) { fleet.start(index, at: now) }
        case 6:
            guard let index = pick("is paused, and stops", where: { $0.isRunning && !$0.isJob }) else { break }
            if isWatched(index) { fleet[index].pausedUntil = now + 90 }
            try installation.pause(fleet[index], for: 90)
            fleet[index].isRunning = false
        case 7:
            story.append("\(now) s: a detector restarts")
            let index = number(0...installation.detectors.count - 1)
            installation.stopDetector(index, keepingState: true)
            try installation.startDetector(index)
            lastStart = now
        default: try flood()
        }
        try pass(seconds: [2, 15, 40, 150][number(0...3)])
    }

    /// Each name sends one heartbeat.
    private func flood() throws {
        story.append("\(now) s: a flood begins")
        for _ in 0..<number(1...30) {
            let index = try fleet.add(to: "flood", [:], at: now)
            try pass(seconds: 1)
            fleet[index].isRunning = false
        }
    }

    func deploy() throws {
        try fleet.add(to: "pod", [:], at: now)
        try pass(seconds: 5)
        if let old = fleet.indices(where: { $0.identity.group == "pod" }).first { retire(old) }
        try pass(seconds: 5)
    }

    private func retire(_ index: Int) {
        let node = fleet[index]
        installation.receive(
            Heartbeat(key: node.key, incarnation: node.incarnation, sequence: node.sequence + 1, isLeaving: true),
            from: node)
        fleet[index].isRunning = false
        fleet[index].isRetired = true
    }

    /// Only the expected node stays, and an operator forgets all others.
    func repair() throws {
        story.append("\(now) s: the repair begins")
        fleet.start(expected, at: now)
        for index in fleet.nodes.indices where index != expected {
            fleet[index].isRunning = false
            fleet[index].isRetired = true
            installation.forget(fleet[index])
        }
        try pass(seconds: 420)
        let open = pagers.values.flatMap(\.alerts.values)
        try require(open.isEmpty, "all is well, and alerts stay open: \(open)")
    }

    // MARK: Time

    private func pass(seconds: Int) throws {
        for _ in 0..<seconds {
            for index in fleet.nodes.indices {
                guard let heartbeat = fleet.message(of: index, at: now) else { continue }
                installation.receive(heartbeat, from: fleet[index])
                fleet.noteArrival(from: index, at: now)
            }
            try installation.pass(second: now, deliveringTo: Array(pagers.values))
            try judge()
            now += 1
        }
    }

    // MARK: The judge

    private func require(_ isKept: Bool, _ promise: @autoclosure () -> String) throws {
        try #require(isKept, "at \(now) s, \(promise()): \(story) \(lastIncidents)")
    }

    private var lastIncidents: [String] {
        installation.notices.suffix(12).map {
            "\($0.at.nanoseconds / 1_000_000_000) s: \($0.change.step) \($0.change.incident.summary)"
        }
    }

    /// The detectors that must watch a node.
    private func owners(of index: Int) -> [Int] {
        installation.detectors.indices.filter {
            installation.detectors[$0].run?.detection.fleet.watches(fleet[index].key) == true
        }
    }

    private func isWatched(_ index: Int) -> Bool { owners(of: index).allSatisfy { known[$0]?.contains(index) == true } }

    /// For how long the node has been silent beyond its last timeout, its pause, and the last start of a detector.
    private func overdue(_ index: Int) -> Int {
        let node = fleet[index]
        return now - max(node.lastHeard, node.pausedUntil, lastStart) - 7 * node.interval
    }

    private func judge() throws {
        for (detector, run) in installation.detectors.map(\.run).enumerated() {
            let present = Set(fleet.nodes.indices.filter { run?.detection.fleet.detector.knows(fleet[$0].key) == true })
            try require(present.count <= Self.capacity, "a detector has too many nodes")
            for index in known[detector, default: []].subtracting(present) where owners(of: index).contains(detector) {
                displacements += 1
                let node = fleet[index]
                let mayGo = now - node.lastHeard > 10 && now >= node.pausedUntil && index != expected
                try require(mayGo || node.isRetired, "\(node.name) has lost its place")
            }
            known[detector] = present
        }
        if pagers.values.contains(where: { !$0.alerts.isEmpty }) { hasStayedQuiet = false }
        for index in fleet.indices(where: { $0.identity.group != "flood" }) { try judge(index) }
    }

    private func judge(_ index: Int) throws {
        let node = fleet[index]
        guard let pager = pagers[node.identity.group] else { return }
        let isTrusted =
            installation.layout == .cluster
            ? installation.isTrustedByCluster(node)
            : installation.detectors[0].status(of: node.identity)?.levels[0].verdict == .trusted
        if isTrusted { trusted.insert(index) }
        if !node.isRunning, trusted.contains(index), overdue(index) > timeToPage {
            try require(pager.covers(node.name), "\(node.name) is dead, and has no alert")
        }
        if isWatched(index) || !node.isRunning || lastWatched[index] == nil { lastWatched[index] = now }
        guard now - max(lastWatched[index] ?? now, lastStart) > timeToTellRefusal + 2 * node.interval else { return }
        try require(pager.alerts.values.contains { $0.kind == .blind }, "\(node.name) is refused, and no one is told")
        for detector in owners(of: index) where known[detector]?.contains(index) == false {
            let dead = known[detector, default: []].filter { $0 != expected && overdue($0) > 120 }
            try require(dead.isEmpty, "\(node.name) is refused, while \(dead.map { fleet[$0].name }) keep their places")
        }
    }
}
