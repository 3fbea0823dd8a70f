import PhiAccrual
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

@Suite struct `A node that dies while one hold follows another` {
    /// Found live, on a machine that was so busy that all nodes seemed to hesitate several times a second: each hold gave the dead
    /// nodes more time, and many were never suspected.
    @Test(.slow, arguments: ["timeout=1050ms", "mistakes=1/1h,within=4s"])
    func `is suspected after its timeout and one time to reconnect`(policy: String) throws {
        let cuts = stride(from: 5000, to: 55_000, by: 300).map { "at \($0)ms cut all for=150ms" }
        let lines = ["nodes 500 group=web", "learn 60s", "run 60s", "network delay=1ms", "at 10s crash 8"] + cuts
        let detector = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
        let settings = Simulation.Settings(
            detector: detector,
            levels: [try Level(name: "suspect", policy: Policy(parsing: policy))],
            hold: HoldRule(),
            onClose: .intervals(2))
        let scenario = try Scenario(parsing: lines.joined(separator: "\n"), file: "cuts")
        let outcome = try Simulation(scenario, seed: 1).run(settings)
        let verdicts = try #require(outcome.levels.first?.verdicts)
        // A budget covers these cuts, which then cause no holds.
        #expect(outcome.holds > 10 || policy.hasPrefix("mistakes"))
        #expect(verdicts.deaths == 8 && verdicts.detectionTimes.count == 8)
        #expect(try #require(verdicts.detectionTime(quantile: 1)) <= 9_000_000_000)
    }
}
