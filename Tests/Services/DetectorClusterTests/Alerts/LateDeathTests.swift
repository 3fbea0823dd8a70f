import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiTestSupport
import Testing

@Suite(.slow) struct `A node that outlived an outage, or started after it` {
    @Test(arguments: historySeeds(24, quickly: 4)) func `gets a new page when it dies`(seed: UInt64) throws {
        let site = try NeglectedSite(seed: seed)
        for _ in 0..<12 { try site.playRound() }
    }
}

/// Weeks in which nodes die and are replaced, and no one forgets the dead ones.
private final class NeglectedSite {
    private var random: SplitMix64
    private var fleet = TrueFleet()
    private let pager = ModelReceiver(.pagerduty)
    private let installation: Installation
    private var now = 0
    private var rackCount = 0
    /// The alerts that have been open since before the last deaths.
    private var earlierKeys: Set<String> = []

    /// The timeout, `incidents.after`, and the wait for a domain.
    private static let timeToPage = 4 + 10 + 10 + 2
    /// An update waits for further changes.
    private static let timeToUpdate = timeToPage + 30

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        installation = try Installation(
            seed % 4 == 3 ? .quorum : .detector, holds: false, settings: IncidentSettings(), receivers: [pager.receiver]
        )
        _ = try addRack(of: 3)
    }

    func playRound() throws {
        if number(0...4) == 0 {
            installation.stopDetector(0, keepingState: true)
            try installation.startDetector(0)
        }
        switch number(0...2) {
        case 0: try kill(addRack(of: number(1...12)))
        case 1:
            _ = try addRack(of: number(1...6))
            installation.skip(.seconds([90, 3600, 5 * 86_400, 9 * 86_400][number(0...3)]))
            try pass(seconds: 10)
            let living = fleet.indices(where: \.isRunning).shuffled(using: &random)
            try kill(Array(living.prefix(number(1...living.count))))
        default:
            let rack = try addRack(of: 8)
            let pages = try kill(Array(rack[..<5]), andWithinMinute: Array(rack[5...]))
            try #require(pages == 1, "a rack that fails over a minute is one page: \(story)")
        }
    }

    private func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }

    /// Its nodes may take the place of a dead rack, and may name a parent that has been dead for long.
    private func addRack(of count: Int) throws -> [Int] {
        let dead = fleet.indices { !$0.isRunning }.randomElement(using: &random).map { fleet[$0] }
        rackCount += 1
        var labels = ["env": "prod", "rack": "\(rackCount)"]
        let isEmpty = fleet.indices { $0.isRunning && $0.labels["rack"] == dead?.labels["rack"] }.isEmpty
        if let dead, isEmpty, number(0...1) == 0 { labels["rack"] = dead.labels["rack"] }
        if number(0...3) == 0 { labels["parent"] = dead?.name }
        let group = "g\(number(1...3))"
        let rack = try (0..<count).map { _ in try fleet.add(to: group, labels, at: now) }
        try pass(seconds: 12)
        return rack
    }

    /// Requires that alerts which open from now on cover the nodes.
    /// - Returns: The number of these alerts.
    @discardableResult
    private func kill(_ first: [Int], andWithinMinute later: [Int] = []) throws -> Int {
        earlierKeys = Set(pager.alerts.keys)
        _ = pager.dequeueEffects()
        for node in first { fleet[node].isRunning = false }
        for node in later {
            try pass(seconds: number(1...60 / later.count))
            fleet[node].isRunning = false
        }
        try pass(seconds: later.isEmpty ? Self.timeToPage : Self.timeToUpdate)
        let pages = pager.dequeueEffects().compactMap { if case .opened(let alert) = $0 { alert } else { nil } }
        let covered = (pages + pager.alerts.filter { !earlierKeys.contains($0.key) }.values).flatMap(\.nodes)
        let names = Set((first + later).map { fleet[$0].name })
        let missing = names.subtracting(covered)
        try #require(missing.isEmpty, "no new page: \(story)")
        return pages.count { !$0.nodes.isDisjoint(with: names) }
    }

    private var story: String {
        installation.notices.suffix(6).map { "\($0.change.step): \($0.change.incident.summary)" }.joined(
            separator: "\n")
    }

    private func pass(seconds: Int) throws {
        for _ in 0..<seconds {
            for index in fleet.indices(where: \.isRunning) {
                fleet[index].sequence += 1
                let node = fleet[index]
                installation.receive(
                    Heartbeat(key: node.key, incarnation: 1, sequence: node.sequence, announcedInterval: 1_000_000_000),
                    from: node)
            }
            try installation.pass(second: now, deliveringTo: [pager])
            earlierKeys.formIntersection(pager.alerts.keys)
            now += 1
        }
    }
}
