import PhiAccrual
import PhiIncidents
import PhiTestSupport
import Testing

@Suite struct `An observer that starts between failures` {
    @Test(arguments: seeds(200, quickly: 10)) func `groups them like one that has always run`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var steady = Watch(Bool.random(using: &random) ? datacenter : unlabelled("web", 12)) { $0.after = .seconds(3) }
        var late = steady
        var second = 1000.0
        for name in steady.labels.keys.sorted().shuffled(using: &random).prefix(8) {
            steady.set([name], .suspected, at: second, cause: "timeout") { $0.silenceSeconds = 3 }
            late.set([name], .suspected, at: second, cause: "timeout") { $0.silenceSeconds = 3 }
            steady.run(to: second + 14)
            if Bool.random(using: &random) {
                try late.restart(at: second + 14)
            } else {
                late.run(to: second + 14)
                let shared = late.tracker.savedForOthers(at: late.now, time: late.time)
                late.tracker = IncidentTracker(late.tracker.settings, at: late.now, time: late.time)
                late.apply(.incidentsOfOthers(shared, late.time))
                late.apply(snapshot: late.snapshot)
            }
            try #require(Set(late.tracker.open.map(\.nodes)) == Set(steady.tracker.open.map(\.nodes)))
            second += .random(in: 15...45, using: &random)
        }
    }
}
