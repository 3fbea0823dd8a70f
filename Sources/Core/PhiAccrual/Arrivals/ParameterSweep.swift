/// The values of a detector's one free parameter that a comparison tries, from the shortest timeout to the longest.
///
/// No value changes what the model learns, so one pass over a trace evaluates all of them.
package struct ParameterSweep: Sendable {
    /// A detector as a user would configure it. A detector that follows no policy ignores its own.
    package struct Value: Sendable {
        package let spec: DetectorSpec
        package let policy: Policy
        /// The value in the notation of the command line.
        package let label: String
    }

    /// The results of a `PolicySweep`, whose rules are the values. Timeouts are in seconds.
    package struct Outcome: Sendable {
        package let costs: [SweepCost]
        package let samples: Int
        package let phis: [Double]
    }

    enum PolicyParameter: String, Sendable {
        case phi, price

        func policy(_ value: Double) -> Policy {
            switch self {
            case .phi: .phi(value)
            case .price: .price(value)
            }
        }
    }

    package let values: [Value]
    private let pass: @Sendable (SweepTrace, _ recordingPhi: Bool) -> Outcome

    /// - Parameter rules: One for each value.
    private init<Parameters: DetectorParameters>(
        _ values: [Value], learningWith parameters: Parameters, rules: [Parameters.Model.LevelRule]
    ) {
        self.values = values
        pass = { trace, recordingPhi in
            var sweep = PolicySweep<Parameters.Model>(
                rules, group: Parameters.Model.makeGroupState(parameters), blocks: trace.blockCount,
                recordingPhi: recordingPhi)
            sweep.run(
                trace.heartbeats, ofNodes: trace.nodeCount, with: Parameters.Model(parameters), unit: 1e9,
                blocks: trace.blocks)
            return Outcome(costs: sweep.costs, samples: sweep.samples, phis: sweep.phis)
        }
    }

    /// Varies the policy.
    static func policies<Parameters: DetectorParameters>(
        _ parameters: Parameters, _ varied: PolicyParameter, _ numbers: [Double]
    ) -> ParameterSweep {
        let values = numbers.map {
            Value(spec: DetectorSpec(parameters), policy: varied.policy($0), label: "\(varied.rawValue)=\($0)")
        }
        let rules = values.map { Parameters.Model.levelRule(for: $0.policy) }
        return ParameterSweep(values, learningWith: parameters, rules: rules)
    }

    /// Varies the detector's own parameter.
    /// - Parameter set: Its results may differ only in what the model's `tuned(in:)` returns.
    static func varying<Parameters: DetectorParameters, Number>(
        _ numbers: [Number], _ set: (inout Parameters, Number) -> Void
    ) -> ParameterSweep where Parameters.Model: TunableBaseline {
        let all = numbers.map { number in
            var parameters = Parameters()
            set(&parameters, number)
            return parameters
        }
        let values = all.map { Value(spec: DetectorSpec($0), policy: .phi(8), label: $0.description) }
        let rules = all.map { Optional(Parameters.Model.tuned(in: $0)) }
        return ParameterSweep(values, learningWith: all.first ?? Parameters(), rules: rules)
    }

    /// Evaluates all values in one pass.
    package func run(over trace: SweepTrace, recordingPhi: Bool = false) -> Outcome { pass(trace, recordingPhi) }
}

/// The heartbeats of nodes that form one group, and the blocks in which a sweep judges them.
package struct SweepTrace: Sendable {
    package var heartbeats: [RecordedHeartbeat]
    package var nodeCount: Int
    /// One for each heartbeat; nil: the model only learns from the heartbeat.
    package var blocks: [Int32?]
    package var blockCount: Int

    package init(heartbeats: [RecordedHeartbeat], nodeCount: Int, blocks: [Int32?], blockCount: Int) {
        self.heartbeats = heartbeats
        self.nodeCount = nodeCount
        self.blocks = blocks
        self.blockCount = blockCount
    }
}
