import PhiAccrual
import PhiTestSupport
import Testing

/// The network of twenty nodes fails again and again. Between two cuts, a few nodes are too slow to reconnect.
@Suite struct `A network that fails again` {
    private static let timeout = 3
    private static let hold = 30
    private static let firstCut = 20

    /// The seconds in which the network works briefly. Each cut is long enough to show.
    private func gaps(before end: Int, using random: inout SplitMix64) -> Set<Int> {
        var gaps: Set<Int> = []
        var second = Self.firstCut
        while true {
            second += Int.random(in: 6...12, using: &random)
            guard second < end - 5 else { return gaps }
            for _ in 0..<Int.random(in: 1...2, using: &random) {
                gaps.insert(second)
                second += 1
            }
        }
    }

    /// The second in which each node is suspected first. Node 0 dies in the first cut.
    private func suspicions(troubleUntil end: Int, seed: UInt64) throws -> [String: Double] {
        var random = SplitMix64(seed: seed)
        let gaps = gaps(before: end, using: &random)
        let slowNodes = 1...Int.random(in: 1...5, using: &random)
        let level = try Level(name: "suspect", policy: Policy(parsing: "timeout=\(Self.timeout)s"))
        var configuration = Detector.Configuration(levels: [level], model: .adaptive(), seed: seed)
        configuration.rules.all.hold = HoldRule()
        var detector = Detector(configuration)
        var events: [Event] = []
        for second in 0..<end + 40 {
            for node in 0..<20 {
                let now = Instant(nanoseconds: 0) + .seconds(second) + .milliseconds(50 * node)
                detector.advanceIdeally(before: now, into: &events)
                let isBack = second >= end || gaps.contains(second) && !slowNodes.contains(node)
                guard second < Self.firstCut || isBack && node > 0 else { continue }
                let key = NodeKey(rawValue: UInt64(node + 1))
                let heartbeat = Heartbeat(
                    key: key, incarnation: 1, sequence: UInt32(second), announcedInterval: 1_000_000_000)
                detector.announce(try NodeIdentity(group: "web", name: "\(node)"), key: key, at: now, into: &events)
                detector.receive(heartbeat, at: now, into: &events)
            }
        }
        var found: [String: Double] = [:]
        for case .transition(let change) in events.reversed() where change.to == .suspected {
            found[change.node.name] = change.at.nanoseconds.seconds
        }
        return found
    }

    @Test(arguments: historySeeds(30, quickly: 6))
    func `blames no living node if it works again within the time of one hold`(seed: UInt64) throws {
        #expect(try Array(suspicions(troubleUntil: Self.firstCut + Self.hold, seed: seed).keys) == ["0"])
    }

    @Test(arguments: historySeeds(30, quickly: 6))
    func `hides a dead node for no longer than one hold`(seed: UInt64) throws {
        let found = try #require(try suspicions(troubleUntil: 120, seed: seed)["0"])
        #expect(found <= Double(Self.firstCut + Self.timeout + Self.hold))
    }
}
