import PhiAccrual
import PhiEvaluation
import PhiSimulation

/// A detector whose levels are planned.
package struct PlannedDetector: Sendable {
    package var spec: DetectorSpec
    package var levels: [Level]
    package init(_ spec: DetectorSpec, levels: [Level]) { (self.spec, self.levels) = (spec, levels) }
}

/// What one level of a detector gives for heartbeats with one interval.
package struct PolicyForecast: Hashable, Sendable {
    package var interval: Int64  // ns
    package var level: String
    /// The policy, or the parameters of a detector that has none.
    package var policy: String
    /// Seconds from a crash to the suspicion that half, and 99 of 100, crashes do not exceed; nil if nothing is ever suspected.
    package var detectionTimeMedian, detectionTimeP99: Double?
    package var falseSuspicions: EventRate
    /// Nil if the policy has no budget of mistakes.
    package var budget: PlannedBudget?
    /// What is possible instead, if the network does not allow the policy's budget of mistakes.
    package var shortfall: BudgetShortfall?
}

/// Simulated heartbeats, from which the real detector learns, and by which it is judged.
package struct ForecastSample: Hashable, Sendable {
    /// Number of nodes, from 1.
    package var nodes: Int
    /// Number of heartbeats of each node that the detector only learns from.
    package var warmUp: Int
    /// Number of heartbeats of each node, above `warmUp`.
    package var heartbeats: Int
    package var seed: UInt64

    package init(nodes: Int, warmUp: Int, heartbeats: Int, seed: UInt64) {
        (self.nodes, self.warmUp, self.heartbeats, self.seed) = (nodes, warmUp, heartbeats, seed)
    }

    /// Runs detectors on the same heartbeats.
    /// - Parameter interval: In nanoseconds, above 0.
    /// - Returns: A forecast for each level of each detector.
    /// - Throws: `InvalidPolicy` if a detector refuses a policy.
    package func forecasts(
        of detectors: [PlannedDetector], every interval: Int64, on network: PlannedNetwork
    ) throws -> [PolicyForecast] {
        var scenario = Scenario()
        scenario.fleets = [Scenario.Fleet(count: nodes, interval: interval)]
        scenario.network.recordedDelays = network.delays(
            every: interval, count: nodes * heartbeats, seed: seed)
        (scenario.learning, scenario.time) = (0, Int64(saturating: Double(interval) * Double(heartbeats)))
        let runs = try detectors.map { try JudgedLevels($0, warmUp: warmUp) }
        try Simulation(scenario, seed: seed).forEachDelivery { delivery in
            for run in runs { run.receive(delivery) }
        }
        return runs.flatMap { $0.forecasts(every: interval, coverage: network.coverage(every: interval)) }
    }
}

/// A detector, and the quality of service of each of its levels. Every deadline is handled at its exact instant.
private final class JudgedLevels {
    private var detector: Detector
    private let planned: PlannedDetector
    private var quality: [QualityRecorder]
    private var nodes: [NodeKey: (number: Int, sequence: UInt32)] = [:]
    private var shortfalls: [BudgetShortfall?]
    private var events: [Event] = []
    private var deadlines: [Int64?]

    init(_ planned: PlannedDetector, warmUp: Int) throws(InvalidPolicy) {
        let configuration = Detector.Configuration(levels: planned.levels, model: planned.spec)
        if let refusal = configuration.refusal { throw refusal }
        detector = Detector(configuration)
        self.planned = planned
        quality = planned.levels.map { _ in QualityRecorder(warmUp: warmUp) }
        shortfalls = planned.levels.map { _ in nil }
        deadlines = planned.levels.map { _ in nil }
    }

    func receive(_ delivery: Simulation.Delivery) {
        let (now, heartbeat) = (Instant(nanoseconds: delivery.at), delivery.heartbeat)
        let known = nodes[heartbeat.key]
        if known == nil { detector.announce(delivery.node, key: heartbeat.key, at: now, into: &events) }
        detector.advanceIdeally(before: now, into: &events)
        for level in deadlines.indices { deadlines[level] = deadline(of: heartbeat.key, level) }
        let isNew = detector.receive(heartbeat, at: now, into: &events).isNew
        noteShortfalls()
        guard isNew else { return }
        let number = known?.number ?? nodes.count
        nodes[heartbeat.key] = (number, heartbeat.sequence)
        for level in deadlines.indices {
            quality[level].record(
                JudgedArrival(
                    node: number, at: delivery.at, step: known.map { Int64(heartbeat.sequence &- $0.sequence) },
                    delay: heartbeat.sent.map { delivery.at - $0 }, phi: nil, previousDeadline: deadlines[level],
                    deadline: deadline(of: heartbeat.key, level)))
        }
    }

    private func deadline(of key: NodeKey, _ level: Int) -> Int64? {
        detector.deadline(of: key, level: level)?.nanoseconds
    }

    private func noteShortfalls() {
        for case .notice(let notice) in events {
            guard let level = notice.level else { continue }
            if notice.code == .budgetInfeasible { shortfalls[level] = notice.shortfall }
            if notice.code == .budgetFeasible { shortfalls[level] = nil }
        }
        events.removeAll(keepingCapacity: true)
    }

    func forecasts(every interval: Int64, coverage: Double) -> [PolicyForecast] {
        planned.levels.enumerated().map { index, level in
            let report = quality[index].report()
            // So few heartbeats cannot show rarer mistakes than one.
            let shortfall = shortfalls[index].flatMap {
                $0.mistakesPerHeartbeat * Double(report.samples) >= 1 ? $0 : nil
            }
            let time = max(report.observedTime, .leastNormalMagnitude)
            var budget: PlannedBudget?
            if planned.spec.usesPolicy, case .mistakes(let stated) = level.policy.rule {
                budget = PlannedBudget(
                    stated.rate, every: interval, mistakes: report.mistakes, in: time, isInfeasible: shortfall != nil)
            }
            return PolicyForecast(
                interval: interval, level: level.name,
                policy: planned.spec.usesPolicy ? level.policy.description : planned.spec.description,
                detectionTimeMedian: report.detectionTimeMedian, detectionTimeP99: report.detectionTimeP99,
                falseSuspicions: EventRate(report.mistakes, in: time, coverage: coverage), budget: budget,
                shortfall: shortfall)
        }
    }
}
