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
        var start = Start(
            task: task, levels: isStandard ? Level.standard : [.suspect(try Policy(parsing: policy ?? "phi=8"))])
        return try DetectorSpec(parsing: detector).open(&start)
    }

    /// The kind of measurement.
    enum Task {
        /// Watches nodes after a warm-up of this many heartbeats per node.
        case watching(nodes: Int, warmUp: Int)
        case alone(heartbeats: Int)
    }

    // Opens the detector as the service does, so that the benchmark measures the code that the service runs.
    private struct Start: ModelVisitor {
        typealias Outcome = any Workload
        let task: Task
        let levels: [Level]

        func visit<Model: ArrivalModel>(_ model: Model.Type, _ parameters: Model.Parameters) throws -> any Workload {
            switch task {
            case .watching(let nodes, let warmUp):
                try WatchedStream<Model>(nodes: nodes, levels: levels, parameters: parameters, warmUp: warmUp)
            case .alone(let heartbeats):
                IsolatedModel<Model>(heartbeats: heartbeats, level: levels[0], parameters: parameters)
            }
        }
    }
}
