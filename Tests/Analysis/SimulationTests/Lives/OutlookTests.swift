import PhiAccrual
import PhiRequests
import PhiTestSupport
import Testing

@Suite struct `A tuned threshold` {
    /// A few rare gaps decide a high threshold's timeout, so no forecast can be right for every node.
    @Test(.slow) func `settles within a quarter of the predicted timeout for most nodes`() throws {
        let seeds: Range<UInt64> = 0..<120
        var misses: [String] = []
        for seed in seeds {
            var draw = LifeGenerator(seed: seed)
            let pace = draw.number(1...30)
            let spread = draw.pick(Spread.allCases)
            let age = draw.count(200...3000)
            let policy = draw.pick([
                "threshold=\(draw.number(2...7))", "phi=\(draw.number(2...7))", "price=\(draw.number(100...1e5))",
                "mistakes=1/\(draw.count(1...200))h", Level.standard[0].policy.description,
            ])
            let life = draw.steps(age + Int(86_400 / pace), at: pace, spread).announcing(draw.pick([0, pace]))
            let young = try WatchedLife(Array(life[..<age]), policy: policy).watch.detector.inspector
            let outlook = young.timeoutsAfterDay(atLevel: 0, from: 0, limit: 1) { _ in true }
            let predicted = try #require(outlook.first?.timeout).seconds
            let old = try WatchedLife(life, policy: policy)
            let ratio = predicted / old.meanTimeout(in: old.last(Int(3600 / pace)))
            if [.punctual, .jittery].contains(spread) { #expect(abs(ratio - 1) <= 0.25, "seed \(seed)") }
            if abs(ratio - 1) > 0.25 { misses.append("seed \(seed), \(policy), \(spread), age \(age): \(ratio)") }
        }
        print("\(misses.count) of \(seeds.count) forecasts miss", misses)
        #expect(misses.count <= seeds.count / 10)
    }

    @Test(arguments: ["0.5", "4", "12"]) func `keeps the minimum, the maximum, and the contract`(phi: String) throws {
        var draw = LifeGenerator(seed: 1)
        let life = (draw.steps(3000, at: 0.1) + draw.steps(100, at: 1) + draw.steps(300, at: 20)).announcing(1)
        let present = try Policy(parsing: "price=100,after=4x,within=9x")
        let policy = try PolicyEdit(parsing: "threshold=\(phi)").applied(to: present)
        let watched = try WatchedLife(life, policy: policy.description)
        #expect(watched.timeouts.prefix(3100).allSatisfy { (3.99...9.01).contains($0) })
        #expect(watched.mistakes(in: watched.last(200)) == 200)
    }

    @Test(arguments: Level.standard.map(\.policy.description) + ["mistakes=1/7d,within=5s", "price=30"])
    func `returns to the configured policy with auto`(configured: String) throws {
        var policies = PolicyTable(levels: [.suspect(try Policy(parsing: configured))])
        for setting in ["threshold=4", "threshold=auto", "timeout=1s", "threshold=5", "threshold=auto"] {
            let edit = try PolicyEdit(parsing: setting)
            #expect(edit.description == setting)
            policies.set(try edit.applied(in: policies, to: .everyone, level: 0), level: 0, from: Origin(.tune))
            guard edit.wholePolicy == nil else { continue }
            #expect(policies.effectivePolicy(nil, level: 0).policy.after == policies.levels[0].policy.after)
        }
        #expect(policies.effectivePolicy(nil, level: 0).policy.description == configured)
    }
}
