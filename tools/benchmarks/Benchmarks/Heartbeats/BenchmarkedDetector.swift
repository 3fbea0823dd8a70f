import PhiAccrual

/// A detector to measure, with its default parameters and its policy.
struct BenchmarkedDetector: CustomStringConvertible {
    let detector: String
    /// Nil for a detector that is configured by its parameters alone.
    let policy: String?

    /// The detector as the service has it by default.
    static let standard = BenchmarkedDetector(detector: "adaptive", policy: "default levels")
    static let all =
        ["price=1000", "phi=8", "mistakes=1/1d"].map { BenchmarkedDetector(detector: "adaptive", policy: $0) }
        + DetectorRegistry.baselines.filter(\.spec.usesPolicy)
        .map { BenchmarkedDetector(detector: $0.name, policy: "phi=8") }
        + DetectorRegistry.baselines.filter { !$0.spec.usesPolicy }
        .map { BenchmarkedDetector(detector: $0.name, policy: nil) }

    var description: String { policy.map { "\(detector) \($0)" } ?? detector }

    func start(_ task: Task) throws -> any Workload {
        let isStandard = policy == Self.standard.policy
        let levels = isStandard ? Level.standard : [.suspect(try Policy(parsing: policy ?? "phi=8"))]
        let model = try DetectorSpec(parsing: detector)
        switch task {
        case .watching(let nodes, let warmUp):
            return try WatchedStream(nodes: nodes, levels: levels, model: model, warmUp: warmUp)
        case .alone(let heartbeats): return isolate(model.parameters, heartbeats: heartbeats, level: levels[0])
        }
    }

    private func isolate<Parameters: DetectorParameters>(_ parameters: Parameters, heartbeats: Int, level: Level)
        -> any Workload
    {
        IsolatedModel<Parameters.Model>(heartbeats: heartbeats, level: level, parameters: parameters)
    }

    /// The kind of measurement.
    enum Task {
        /// Watches nodes after a warm-up of this many heartbeats per node.
        case watching(nodes: Int, warmUp: Int)
        case alone(heartbeats: Int)
    }
}
