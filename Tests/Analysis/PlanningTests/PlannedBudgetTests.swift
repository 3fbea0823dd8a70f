import PhiAccrual
import PhiNetworkProfiles
import PhiPlanning
import Testing

@Suite struct `A budget in a plan` {
    @Test(arguments: [(0, .kept), (10, .kept), (12, .uncertain), (20, .missed)] as [(Int, PlannedBudget.Verdict)])
    func `is missed by more mistakes than chance explains`(mistakes: Int, verdict: PlannedBudget.Verdict) {
        let budget = PlannedBudget(
            .perHeartbeat(1 / 999), every: 2_000_000_000, mistakes: mistakes, in: 20_000, isInfeasible: false)
        #expect(budget.verdict == verdict && abs(budget.perMonth - 15 * 86_400 / 999) < 1e-6)
    }

    @Test func `is marked at every level that has one, in the rows and on the page`() throws {
        let profile = try #require(try NetworkProfile.builtIn("cellular"))
        let policies = ["price=100,within=2x", "mistakes=1/1d,within=2x", "mistakes=1/365d,within=2.5x"]
        let levels = try policies.enumerated().map { try Level(name: "level-\($0)", policy: Policy(parsing: $1)) }
        let sample = ForecastSample(nodes: 1, warmUp: 100, heartbeats: 3_000, seed: 1)
        let forecasts = try sample.forecasts(
            of: [PlannedDetector(.adaptive(), levels: levels)], every: 1_000_000_000,
            on: PlannedNetwork(profile.lateness, heartbeats: nil))
        #expect(forecasts.map(\.budget?.verdict) == [nil, .missed, .missed])

        let size = try HeartbeatSize(
            of: try NodeIdentity(group: "nodes", name: "a"), every: 1_000_000_000, announcing: 10_000_000_000,
            pinging: 1_000_000_000)
        let plan = try Plan(
            network: "two", fleet: PlannedFleet(nodes: 2, interval: 1_000_000_000, size: size, relays: 1, gather: 0),
            sample: sample, forecasts: ["east", "<west>"].flatMap { network in forecasts.map { (network, $0) } },
            size: { _ in size }, cost: { _ in nil })
        #expect(plan.missedBudgets.count == 4)
        #expect(plan.missedBudgets[1].hasPrefix(policies[2]) && plan.missedBudgets[1].contains("at 1 s on east: "))
        #expect(plan.columns.last?.cells.prefix(3) == ["-", "30 ! missed", "0.08 ! missed"])
        let page = PlanPage(plan).html
        #expect(page.contains("4 missed budgets") && page.ranges(of: "<tr class=\"worse\">").count == 4)
        #expect(page.ranges(of: "</svg>").count == 2 && !page.contains("<west>"))
    }
}
