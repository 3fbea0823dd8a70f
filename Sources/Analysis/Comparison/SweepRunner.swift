import PhiAccrual

/// Runs one detector after another over a recording: with the usual values of its parameter, and with values between them.
///
/// All values that are wanted at one time for a window of a detector share one pass.
struct SweepRunner {
    /// One value of a parameter.
    private struct Trial {
        let window: Int?
        /// Among the usual values, which have whole numbers.
        let place: Double
        let label: String
        /// By block.
        let costs: [SweepCost]
        let sum: SweepCost
    }

    let plan: BootstrapBlocks
    /// The number of heartbeats that models have learned from, in all passes together.
    private(set) var learnedHeartbeats = 0
    /// For the adaptive detector, whose nodes learn from each other.
    private let inOrderOfTime: SweepTrace
    /// For the baselines.
    private let nodeByNode: SweepTrace
    private let interval: Double
    private let onProgress: (Double) -> Void
    /// By detector, in the order of their windows and places.
    private var trials: [String: [Trial]] = [:]
    private var passes = 0
    private let usualPasses: Int

    /// A timeout is tuned until a parameter that fails gives one that is at most this share shorter.
    private static let precision = 0.005
    private static let maxHalvings = 8

    init(trace: RecordedArrivals, _ entries: [DetectorRegistry.Entry], onProgress: @escaping (Double) -> Void) {
        let interval = trace.medianInterval
        self.interval = interval
        self.onProgress = onProgress
        plan = BootstrapBlocks(trace)
        inOrderOfTime = SweepTrace(trace, judgedBy: plan)
        nodeByNode = inOrderOfTime.forSeparateNodes
        usualPasses = entries.reduce(0) { $0 + $1.windows.count }
    }

    /// Tries the usual values.
    @discardableResult mutating func run(_ entry: DetectorRegistry.Entry, recordingPhi: Bool = false)
        -> [ParameterSweep.Outcome]
    {
        entry.windows.map { run(entry, window: $0, at: nil, recordingPhi: recordingPhi) }
    }

    /// Halves the steps of the parameter at which the detector reaches each rate. A line between two points would not do: for a
    /// punctual node, the rate falls at once from "always wrong" to "never wrong".
    mutating func tune(_ entry: DetectorRegistry.Entry, for rates: [Double]) {
        let heartbeats = Double(plan.heartbeats(counting: plan.whole))
        for _ in 0..<Self.maxHalvings {
            let all = trials[entry.name] ?? []
            var places: [Int?: Set<Double>] = [:]
            for rate in rates {
                func reaches(_ trial: Trial) -> Bool {
                    Double(trial.sum.late) <= rate * heartbeats && trial.sum.timeouts > 0
                }
                guard let best = all.filter(reaches).map(\.sum.timeouts).min() else { continue }
                for (a, b) in zip(all, all.dropFirst())
                where a.window == b.window && !reaches(a) && reaches(b) && a.sum.timeouts < best * (1 - Self.precision)
                {
                    places[a.window, default: []].insert((a.place + b.place) / 2)
                }
            }
            for (window, places) in places { _ = run(entry, window: window, at: places.sorted(), recordingPhi: false) }
        }
    }

    /// - Parameter isTuned: If false, only the usual values count, which are the same for each trace.
    func costs(of entry: DetectorRegistry.Entry, isTuned: Bool = true) -> BlockCosts {
        let all = (trials[entry.name] ?? []).filter { isTuned || $0.place == $0.place.rounded() }
        return BlockCosts(entry.name, all.map(\.label), plan, all.map(\.costs), windows: all.map(\.window))
    }

    /// Those of the baselines, with timeouts in intervals.
    func curvesInIntervals(isTuned: Bool) -> [ParetoCurve] {
        DetectorRegistry.compared.map { entry in
            var curve = costs(of: entry, isTuned: isTuned).curve(plan, counting: plan.whole)
            for point in curve.points.indices { curve.points[point].timeout /= interval / 1e9 }
            return curve
        }
    }

    private mutating func run(_ entry: DetectorRegistry.Entry, window: Int?, at places: [Double]?, recordingPhi: Bool)
        -> ParameterSweep.Outcome
    {
        guard let sweep = entry.sweep(interval: interval, window: window, at: places) else {
            preconditionFailure("\(entry.name) has no parameter to compare by")
        }
        let trace = entry.spec.isAdaptive ? inOrderOfTime : nodeByNode
        let outcome = sweep.run(over: trace, recordingPhi: recordingPhi)
        learnedHeartbeats += trace.heartbeats.count
        if places == nil { passes += 1 }
        onProgress(min(1, Double(passes) / Double(usualPasses)))
        let new = sweep.values.enumerated().map { index, value in
            let costs = plan.blocks.indices.map { outcome.costs[$0 * sweep.values.count + index] }
            return Trial(
                window: window, place: places?[index] ?? Double(index), label: value.label, costs: costs,
                sum: costs.reduce(into: SweepCost(), +=))
        }
        trials[entry.name] = ((trials[entry.name] ?? []) + new).sorted {
            ($0.window ?? 0, $0.place) < ($1.window ?? 0, $1.place)
        }
        return outcome
    }
}
