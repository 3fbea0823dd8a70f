import PhiAccrual
import PhiEvaluation

/// Runs a scenario: seeded nodes, networks, and clocks drive the real `Detector` and `SelfObservation` in virtual time.
///
/// There are no sockets and no threads. Equal scenarios, seeds, and settings give equal outcomes.
package struct Simulation: Sendable {
    /// Everything that decides when a node is suspected.
    package struct Settings: Sendable {
        package var name: String
        package var detector: DetectorSpec
        package var levels: [Level]
        package var hold: HoldRule?
        package var recovery = RecoveryRule()
        package var onClose: TimeoutBound

        /// - Parameter name: A short name for tables; nil: the notation of the detector.
        package init(
            name: String? = nil, detector: DetectorSpec, levels: [Level], hold: HoldRule?, onClose: TimeoutBound
        ) {
            (self.detector, self.levels, self.hold, self.onClose) = (detector, levels, hold, onClose)
            self.name = name ?? detector.description
        }

        /// Detectors to compare with, as their authors use them: fixed timeouts of three and five intervals, and the defaults of
        /// Akka and Cassandra. None of them knows holds or closed connections.
        package static func baselines(for scenario: Scenario) -> [Settings] {
            let interval = scenario.fleets.first?.interval ?? 1_000_000_000
            let fixed = [3, 5].map { (count: Int64) in
                var parameters = FixedModel.Parameters()
                parameters.timeout = .nanoseconds(count * interval)
                return ("fixed, \(count) intervals", DetectorSpec(parameters))
            }
            let others = [
                ("akka", DetectorSpec(LogisticModel.Parameters.akka)),
                ("cassandra", DetectorSpec(ExponentialModel.Parameters.cassandra)),
            ]
            return (fixed + others).map { name, detector in
                Settings(
                    name: name, detector: detector, levels: Level.standard(for: detector), hold: nil, onClose: .never)
            }
        }
    }

    package let scenario: Scenario
    package let seed: UInt64

    /// What a detector received from nodes and operators, or what it emitted.
    package enum Step: Sendable {
        case input(DetectorInput)
        case event(Event)
    }

    package init(_ scenario: Scenario, seed: UInt64) { (self.scenario, self.seed) = (scenario, seed) }

    /// - Parameter onEvent: Called for each event of the detector after the time in which it learns, with nanoseconds since then.
    /// - Throws: `InvalidScenario`, or `InvalidPolicy` if the detector refuses a policy.
    package func run(
        _ settings: Settings, onEvent: @escaping (Event, _ at: Int64) -> Void = { _, _ in }
    ) throws -> SimulationOutcome {
        try run([settings], onEvent: onEvent)[0]
    }

    /// Runs several detectors in the same world. Each decides as it would alone.
    /// - Parameter onEvent: Called for the events of the first one.
    /// - Parameter onStep: Called for all its steps, with nanoseconds since the start of the simulation.
    package func run(
        _ settings: [Settings], onEvent: @escaping (Event, _ at: Int64) -> Void = { _, _ in },
        onStep: ((Step, _ at: Int64) -> Void)? = nil
    ) throws -> [SimulationOutcome] {
        let stream = DeliveryStream(try SimulatedWorld(scenario, seed: seed), until: end)
        let runs = try settings.enumerated().map { index, settings in
            try start(
                settings, reading: stream, onEvent: index == 0 ? onEvent : { _, _ in },
                onStep: index == 0 ? onStep : nil)
        }
        var unfinished = runs
        while !unfinished.isEmpty {
            stream.refill(from: unfinished.map { $0.detector.position }.min() ?? 0)
            unfinished.removeAll { $0.detector.run() }
        }
        // The world goes on even if a detector was behind at the end, and its truth counts.
        stream.finish()
        return zip(runs, settings).map { run, settings in
            run.recorder.outcome(in: stream.world, levels: settings.levels, from: scenario.learning, until: end)
        }
    }

    private var end: Int64 { scenario.learning + scenario.time }

    /// A detector that reads a stream, and its events so far.
    private final class Run {
        var detector: SimulatedDetector
        let recorder: EventRecorder

        init(_ detector: SimulatedDetector, recorder: EventRecorder) {
            self.detector = detector
            self.recorder = recorder
        }
    }

    private func start(
        _ settings: Settings, reading stream: DeliveryStream, onEvent: @escaping (Event, Int64) -> Void,
        onStep: ((Step, Int64) -> Void)?
    ) throws -> Run {
        var configuration = Detector.Configuration(levels: settings.levels, model: settings.detector, seed: seed)
        (configuration.rules.all.recovery, configuration.rules.all.hold) = (settings.recovery, settings.hold)
        configuration.rules.all.onClose = settings.onClose
        if let refusal = configuration.refusal { throw refusal }
        for fleet in scenario.fleets where fleet.joinWithin != nil {
            configuration.rules.groups[fleet.group] = configuration.rules.all
            configuration.rules.groups[fleet.group]?.joinWithin = fleet.joinWithin
        }
        let faults = scenario.detectorFaults.map { fault in
            var fault = fault
            fault.at += scenario.learning
            return fault
        }
        let recorder = EventRecorder(from: scenario.learning, onEvent)
        let detector = SimulatedDetector(
            Detector(configuration), reading: stream, faults: faults, until: end,
            onEvent: { event, time in
                recorder.record(event, at: time)
                onStep?(.event(event), time)
            }, onInput: onStep.map { onStep in { onStep(.input($0), $1) } })
        return Run(detector, recorder: recorder)
    }
}

/// What came of a simulation.
package struct SimulationOutcome: Hashable, Sendable {
    /// For each level its name, and how right its verdicts were.
    package struct LevelOutcome: Hashable, Sendable {
        package var name: String
        package var verdicts: VerdictReport
        /// What really happened, and what the detector said; of the first run if several were added up.
        package var evaluation: VerdictEvaluation
        /// What a live detector would count, which does not know what really happened.
        package var counted = SuspicionCounts()
    }
    package var levels: [LevelOutcome]
    /// How many holds on suspicions began.
    package var holds: Int
    /// How many mass silences were reported that were not held.
    package var omittedHolds: Int
    package var heartbeats: Int

    package init(levels: [LevelOutcome], holds: Int, omittedHolds: Int, heartbeats: Int) {
        (self.levels, self.holds, self.omittedHolds, self.heartbeats) = (levels, holds, omittedHolds, heartbeats)
    }

    /// Adds the outcome of a run of the same scenario with another seed.
    package mutating func add(_ other: SimulationOutcome) {
        for (index, level) in other.levels.enumerated() where levels.indices.contains(index) {
            levels[index].verdicts.add(level.verdicts)
            levels[index].counted = levels[index].counted + level.counted
        }
        holds += other.holds
        omittedHolds += other.omittedHolds
        heartbeats += other.heartbeats
    }
}

/// Collects the events of a simulated detector.
private final class EventRecorder {
    private let start: Int64
    private let onEvent: (Event, Int64) -> Void
    private var transitions: [(Transition, at: Int64)] = []
    private var (holds, omittedHolds) = (0, 0)

    init(from start: Int64, _ onEvent: @escaping (Event, Int64) -> Void) {
        (self.start, self.onEvent) = (start, onEvent)
    }

    func record(_ event: Event, at instant: Int64) {
        switch event {
        case .transition(let transition): transitions.append((transition, instant))
        case .hold(let change) where instant >= start:
            if change.phase == .begins { holds += 1 }
            if change.phase == .omitted { omittedHolds += 1 }
        case .hold, .carrier: break
        case .notice: break
        }
        if instant >= start { onEvent(event, instant - start) }
    }

    func outcome(
        in world: SimulatedWorld, levels: [Level], from start: Int64, until end: Int64
    ) -> SimulationOutcome {
        let numbers = Dictionary(world.identities.enumerated().map { ($1, $0) }) { first, _ in first }
        var verdicts = levels.map { _ in world.truth }
        var endings = levels.indices.map { SuspicionEndings(level: $0, of: levels.count) }
        for (transition, instant) in transitions {
            for level in levels.indices where instant >= start { endings[level].apply(.transition(transition)) }
            guard let node = numbers[transition.node] else { continue }
            if transition.to == .suspected {
                verdicts[transition.level].suspect(node, at: instant)
            } else {
                verdicts[transition.level].clear(node, at: instant)
            }
        }
        return SimulationOutcome(
            levels: levels.indices.map {
                .init(
                    name: levels[$0].name, verdicts: verdicts[$0].report(from: start, until: end),
                    evaluation: verdicts[$0], counted: endings[$0].counts)
            },
            holds: holds, omittedHolds: omittedHolds, heartbeats: world.heartbeatCount)
    }
}

// MARK: Live runs

extension Simulation {
    /// A heartbeat that reaches the detector's host.
    package struct Delivery: Sendable {
        /// Nanoseconds since the end of the time in which the detector learns; negative before.
        package var at: Int64
        package var node: NodeIdentity
        package var heartbeat: Heartbeat
    }

    /// All heartbeats of named nodes, in order, to send to a detector with real sockets.
    package func deliveries() throws -> [Delivery] {
        var deliveries: [Delivery] = []
        try forEachDelivery { deliveries.append($0) }
        return deliveries
    }

    /// Calls `body` with each heartbeat of a named node, in order, and keeps none of them.
    package func forEachDelivery(_ body: (Delivery) throws -> Void) throws {
        var world = try SimulatedWorld(scenario, seed: seed)
        while let next = world.next(until: scenario.learning + scenario.time) {
            guard case .heartbeat(let heartbeat, let node?) = next.content else { continue }
            try body(
                Delivery(at: next.at - scenario.learning, node: world.identities[Int(node)], heartbeat: heartbeat))
        }
    }
}
