import PhiAccrual

/// A detector with one common setting, run on nodes that it has no history of.
struct ColdStartRun: Sendable {
    let name: String
    private let spec: DetectorSpec
    /// The policies of a node's levels. The first one is judged.
    private let policies: [Policy]

    var usesAnnouncement: Bool { spec.isAdaptive }

    /// The adaptive detector with its default levels and with other initial budgets, fixed timeouts, and the settings of
    /// systems that use other detectors.
    static let all: [ColdStartRun] =
        [ColdStartRun("adaptive, default levels", .adaptive(), standard)]
        + [100, 300, 3000, 10_000].map(ColdStartRun.init(initially:))
        + [2, 3, 5, 10, 20, 30].map(ColdStartRun.init(intervals:))
        + [
            ColdStartRun("akka phi=8", DetectorSpec(LogisticModel.Parameters.akka), [.phi(8)]),
            ColdStartRun("cassandra phi=8", DetectorSpec(ExponentialModel.Parameters.cassandra), [.phi(8)]),
        ]

    private static let standard = Level.standard(for: .adaptive()).map(\.policy)

    private init(_ name: String, _ spec: DetectorSpec, _ policies: [Policy]) {
        (self.name, self.spec, self.policies) = (name, spec, policies)
    }

    private init(initially heartbeats: Int) {
        var policies = Self.standard
        if case .price(let price, _) = policies[0].rule {
            policies[0].rule = .price(price, initially: .perHeartbeat(1 / Double(heartbeats)))
        }
        self.init("adaptive initially=1/\(heartbeats)hb", .adaptive(), policies)
    }

    private init(intervals: Int) {
        var parameters = FixedModel.Parameters()
        parameters.timeout = .nanoseconds(Int64(intervals) * Int64(ColdStartSample.interval))
        self.init("fixed, \(intervals) intervals", DetectorSpec(parameters), [.phi(8)])
    }

    /// The cost of one start.
    /// - Parameter profile: What the node's group assumes.
    func cost(_ arrivals: [Arrival], isAnnounced: Bool, profile: LatenessProfile?) -> SweepCost {
        let spec = spec.isAdaptive ? DetectorSpec.adaptive(.init(profile: profile)) : spec
        return cost(arrivals, isAnnounced: isAnnounced, under: spec.parameters)
    }

    private func cost<Parameters: DetectorParameters>(
        _ arrivals: [Arrival], isAnnounced: Bool, under parameters: Parameters
    ) -> SweepCost {
        typealias Model = Parameters.Model
        var sweep = PolicySweep<Model>(Model.levelRules(for: policies), group: Model.makeGroupState(parameters))
        sweep.run(
            arrivals, with: Model(parameters), announcedInterval: isAnnounced ? Int64(ColdStartSample.interval) : 0,
            unit: ColdStartSample.interval, warmUp: 0)
        return sweep.costs[0]
    }
}
