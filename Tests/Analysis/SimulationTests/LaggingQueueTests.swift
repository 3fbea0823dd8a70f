import PhiAccrual
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

@Suite struct `Heartbeats that wait in the queues of the system` {
    /// The number of suspicions. Holds are off, so that only self-observation can spare a node.
    private func suspicions(_ faults: String) throws -> Int {
        let text = "nodes 20 group=web every=100ms\nlearn 60s\nrun 30s\nnetwork delay=1ms\n\(faults)"
        let settings = Simulation.Settings(
            detector: .adaptive(.init(profile: NetworkProfile.any?.lateness)),
            levels: [try Level(name: "suspect", policy: Policy(parsing: "mistakes=1/1d,within=400ms"))], hold: nil,
            onClose: .never)
        var count = 0
        _ = try Simulation(try Scenario(parsing: text, file: "lag"), seed: 1).run(settings) { event, time in
            if case .transition(let change) = event, change.to == .suspected { count += 1 }
        }
        return count
    }

    @Test func `are no silence, although they wait longer than a timeout`() throws {
        let base = try suspicions("")
        #expect(try suspicions("at 5s lag-detector by=700ms for=10s") == base)
        #expect(try suspicions("at 5s lag-detector by=700ms for=10s\nat 8s power-loss 3") == base + 3)
    }

    @Test(arguments: seeds(30, quickly: 3)) func `cause no suspicion, and hide no death`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        // Short times are as likely as long ones.
        func milliseconds(upTo limit: Int) -> Int {
            let bound = limit >> Int.random(in: 0...7, using: &random)
            return Int.random(in: 1...bound, using: &random)
        }
        let lag = "at 5s lag-detector by=\(milliseconds(upTo: 8000))ms for=\(milliseconds(upTo: 12_000))ms"
        let death = "at \(4000 + milliseconds(upTo: 15_000))ms power-loss 3"
        #expect(try suspicions("\(lag)\n\(death)") == suspicions("") + 3, "\(lag), \(death)")
    }
}
