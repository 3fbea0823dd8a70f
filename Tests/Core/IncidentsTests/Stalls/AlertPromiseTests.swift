import PhiAccrual
import PhiTestSupport
import Testing

/// A seed gives a `Story`, and the real detector makes a `Feed` of it. An `Observer` gives that feed to the real tracker of
/// incidents, and the `Judge` compares the alerts with the `Promise` of each absence.
@Suite struct `An alert` {
    @Test(.slow, arguments: historySeeds(24, quickly: 8))
    func `opens and ends when it was promised, however events are batched`(seed: UInt64) throws {
        let story = Story(seed: seed)
        let feed = Feed(story)
        for batching in Observer.Batching.allCases {
            let observer = try Observer(of: feed, in: story, batching)
            var judge = Judge(story, suspicions: feed.suspicions, record: observer.alerts)
            if story.isReplayable { judge.checkReplay { replayedAlerts(of: $0, in: feed, until: story.end) } }
            guard !judge.faults.isEmpty else { continue }
            let faults = judge.faults.map { "seed \(seed), \(batching): \($0)" }
            let lines = ["\(story.configuration)"] + faults + ["All promises:"] + judge.promises.map(\.description)
            Issue.record("\(lines.joined(separator: "\n"))")
        }
    }

    private func replayedAlerts(of node: WorldNode, in feed: Feed, until end: Double) -> Int? {
        let wanted = identity(node.path)
        return feed.log.costs(causesAlerts: true, at: Instant(worldTime: end).nanoseconds) { $0 == wanted }.alerts
    }
}
