import Foundation
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests.Soaks {
    /// Detectors that watch the same nodes in the full form, with their titles in the table.
    private static let otherDetectors: [(title: String, options: [String])] = [
        ("`after=6.2x`", ["--level", "suspect=price=15000,after=6.2x"]),
        ("`fixed,timeout=3s`", ["--detector", "fixed,timeout=3s"]),
        ("`akka`", ["--detector", "akka"]),
    ]

    /// Kills and stops nodes that have just started, under the default settings.
    ///
    /// The full form has 20 nodes with one heartbeat a second, lasts five minutes, and also runs other detectors. Its
    /// table compares their detection times and false suspicions.
    @Test(Soak.coldStart.trait, .realTime)
    func `young nodes are suspected soon after a crash, and not for a short stop`() async throws {
        let random = try Soak.coldStart.random()
        let (count, interval) = Soak.isFull ? (20, 1.0) : (8, 0.5)
        try await TestBed.run { bed in
            let detector = try await bed.detector([], model: nil)
            let watch = try await bed.watch(detector)
            var endpoints = [detector.heartbeats]
            var others: [(title: String, watch: RunningProgram)] = []
            for (title, options) in Soak.isFull ? Self.otherDetectors : [] {
                let other = try await bed.detector(options, model: nil)
                endpoints.append(other.heartbeats)
                others.append((title, try await bed.watch(other)))
            }
            let serf = Soak.isFull ? SerfCluster() : nil

            let start = ContinuousClock.now
            let nodes = try (1...count).map { number in
                let name = "node-\(number)"
                let beat = try bed.beat(name, to: endpoints, every: "\(Int(interval * 1000))ms")
                let agent = try serf?.agent(name, number: number, in: bed)
                return FaultInjection.Node(name: name, programs: [beat] + (agent.map { [$0] } ?? []))
            }
            try await watch.events("trust", count: count) { event in
                event.transition.map { $0.level == "suspect" && $0.to == .trusted } ?? false
            }
            // The last node receives no signal: its agent reports what the Serf cluster sees.
            var faults = FaultInjection(nodes.dropLast(), interval: interval, random: random)
            try await faults.run(since: start)

            // The last level is the last to suspect, so the other detectors have reported by then.
            let (crashed, levels) = (faults.crashed, Soak.isFull ? ["suspect", "evict"] : ["suspect"])
            _ = try? await watch.events { events in
                let suspicions = events.compactMap(\.transition).filter { $0.to == .suspected }
                let areReported = crashed.allSatisfy { node in
                    levels.allSatisfy { level in suspicions.contains { $0.node == node && $0.level == level } }
                }
                return areReported ? true : nil
            }
            var histories = [SuspicionHistory("`suspect`", of: watch)]
            if Soak.isFull { histories.append(SuspicionHistory("`evict`", of: watch, level: "evict")) }
            histories += others.map { SuspicionHistory($0.title, of: $0.watch) }
            if serf != nil, let observer = nodes.last?.programs.last {
                histories.append(SuspicionHistory("Serf", ofSerf: observer))
            }
            print(FaultTable(faults: faults, histories: histories).lines.joined(separator: "\n"))
            try faults.expectGoals(in: watch)
        }
    }
}

extension FaultInjection {
    /// Applies all steps. In the full form, the first come 15 s after the start.
    fileprivate mutating func run(since start: ContinuousClock.Instant) async throws {
        guard Soak.isFull else {
            try await apply(.kill, goal: .detection(2.6))
            try await apply(.stop, goal: .detection(6))
            return try await apply(.pause(1), goal: .noSuspicion)
        }
        for seconds in [15, 120] {
            try await Task.sleep(until: start + .seconds(seconds), clock: .continuous)
            try await apply(.kill, times: 3, to: 3, goal: .detection(2.6))
            try await apply(.stop, goal: .detection(6))
            try await apply(.pause(2), times: 9, to: 3, goal: .noSuspicion)
        }
        try await apply(.pause(5), times: 9, to: 3, goal: .shortSuspicion)
        try await apply(.stop, goal: .detection(15))
    }

    /// Expects that the default detector met every goal, apart from its reported pauses.
    fileprivate func expectGoals(in watch: RunningProgram) throws {
        for step in steps {
            if case .detection(let seconds) = step.goal {
                for signal in step.signals {
                    try expectDetection(after: signal, of: step.fault, within: seconds, in: watch)
                }
            }
        }
        for suspicion in watch.suspicions {
            guard let silence = longestSilence(before: suspicion.reportedAt, of: suspicion.node, level: suspicion.level)
            else { continue }
            #expect(watch.excuses(suspicion, afterSilenceOf: silence), "\(suspicion.node): \(suspicion.explanation)")
        }
        for suspicion in SuspicionHistory("", of: watch).suspicions {
            guard let (signal, goal) = lastSignal(to: suspicion.node, before: suspicion.at), goal == .shortSuspicion,
                let continued = signal.end
            else { continue }
            let end = try #require(suspicion.end, "\(suspicion.node) was not trusted again")
            #expect(end.timeIntervalSince(continued) <= interval + watch.detectorPause(from: suspicion.at, to: end))
        }
    }

    private func expectDetection(
        after signal: Signal, of fault: Fault, within seconds: Double, in watch: RunningProgram
    ) throws {
        let suspicion = try #require(
            watch.suspicions.first {
                $0.node == signal.node && $0.level == "suspect" && $0.reportedAt >= signal.at
            }, "\(signal.node) crashed and was not suspected")
        let pause = watch.detectorPause(from: signal.at, to: suspicion.reportedAt)
        // A timeout depends on how regularly heartbeats arrive. In the short form, other tests delay them.
        let detectionTime = suspicion.reportedAt.timeIntervalSince(signal.at)
        #expect(!Soak.isFull || detectionTime <= seconds + pause, "\(suspicion.explanation)")
        // A killed process closes its connection, which is evidence. A stopped one keeps it.
        #expect(fault == .kill || suspicion.cause == "timeout", "\(suspicion.explanation)")
    }

    /// How long a running node was silent at most because of its last signal, in seconds. Nil if it had crashed, or if a
    /// suspicion at this level is no failure.
    private func longestSilence(before date: Date, of node: String, level: String) -> Double? {
        guard let (signal, goal) = lastSignal(to: node, before: date) else { return 2 * interval }
        if case .detection = goal { return nil }
        if goal == .shortSuspicion && level == "suspect" { return nil }
        return interval + (signal.end ?? date).timeIntervalSince(signal.at)
    }
}
