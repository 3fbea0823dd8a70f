import Foundation
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests.Soaks {
    /// Whatever peers send to the ports of a detector, a relay, and a node that binds: no program ends or hangs, no node is suspected, and
    /// memory stays within its limit.
    @Test(Soak.frames.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `mutated frames end no program, and suspect no node`() async throws {
        let (seed, count) = (try Soak.frames.seed(), Soak.isFull ? 10_000_000 : 100_000)
        try await TestBed.run { bed in
            // Only on a quiet machine may the good node have a timeout of two seconds.
            let timeouts = TestRun.judgesRealTime ? ["--detector", "normal,floor=1"] : TestBed.patience
            let detector = try await bed.detector(timeouts + ["--max-nodes", "20000"], model: nil)
            let watch = try await bed.watch(detector)
            let relay = try await bed.relay(from: "tcp://127.0.0.1:*", to: detector)
            let good = try bed.beat("good", to: detector)
            try await watch.transition(of: "good", to: .trusted)
            let bound = try bed.phi(
                "beat", "--bind", "tcp://127.0.0.1:*", "--group", "lab", "--node", "bound", "--every", "300ms", "--for",
                "2h")
            let note = try await bound.note("publishing lab/bound at …") { $0.contains("tcp://127.0.0.1:") }
            let place = try #require(note.split(separator: " ").last.map(String.init))

            let attack = try bed.python(
                .own("mutated_frames"), "\(count)", "\(seed)", "heartbeats=\(detector.heartbeats)",
                "events=\(detector.events)", "control=\(detector.control)", "heartbeats=\(relay.endpoint)",
                "subscriptions=\(place)")
            #expect(try await attack.exit() == 0, "\(attack.errors)")
            print("frames sent: \(attack.output.last ?? "none")")
            let status = try detector.status
            #expect(status.heartbeats["fresh", default: 0] > 0 && !watch.suspicions.contains { $0.node == "good" })
            for (name, program) in [("detector", detector.program), ("relay", relay.program), ("node", bound)] {
                let resident = try #require(program.residentBytes, "the \(name) has ended: \(program.errors.suffix(3))")
                #expect(resident < 300_000_000, "\(name)")
            }
            good.terminate()
            try await watch.transition(of: "good", to: .left)
            for program in [detector.program, relay.program, bound] {
                program.terminate()
                #expect(try await program.exit() == 0)
            }
        }
    }

    /// What is kept of nodes that are gone is given back or used again: memory, disk, and log stay as they are.
    @Test(Soak.names.trait, .realTime, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `nodes with ever new names fill neither memory nor disk`() async throws {
        let (nodes, life, seconds, samples, retention) =
            Soak.isFull ? (5000, 60, 1800, 90, "2m") : (300, 2, 15, 15, "2s")
        try await TestBed.run { bed in
            let detector = try await bed.detector(
                ["--state", bed.path("state"), "--retention", retention, "--level", "suspect=mistakes=1/1h,within=3s"],
                model: "adaptive")
            let swarm = try bed.python(
                .own("new_names"), detector.heartbeats, "\(nodes)", "\(life)", "\(seconds)", "\(samples)")
            var found: [(minute: Double, memory: Double, disk: Double, log: Int)] = []
            for sample in 1...samples {
                try await swarm.lines(sample)
                let memory = Double(try #require(detector.program.residentBytes)) / 1e6
                let disk = Double(size(ofFolder: bed.path("state"))) / 1e6
                found.append(
                    (Double(sample * seconds) / Double(60 * samples), memory, disk, detector.program.errors.count))
                if Soak.isFull { print(found.last.map { "\($0)" } ?? "") }
            }
            #expect(try await swarm.exit() == 0)
            // The first sixth is that of the first names, until as many are forgotten as come.
            let later = found.suffix(samples * 5 / 6)
            let (memory, disk) = (
                slope(later.map { ($0.minute, $0.memory) }), slope(later.map { ($0.minute, $0.disk) })
            )
            print("memory grew by \(memory) MB a minute, the disk by \(disk); \(later.last?.log ?? 0) lines of log")
            let names =
                try JSONDecoder().decode([String: Int].self, from: Data((swarm.output.last ?? "").utf8))["names"] ?? 0
            let known = try detector.status.nodes
            #expect(names > 3 * nodes && known < 4 * nodes, "\(names) names, \(known) of them known")
            // In a short time, few samples and the system's allocator decide.
            if Soak.isFull { #expect(memory < 1 && disk < 1 && later.last?.log ?? 0 < 100) }
        }
    }
}

/// The rise of a line through points by the method of least squares.
private func slope(_ points: [(x: Double, y: Double)]) -> Double {
    let count = Double(points.count)
    let (x, y) = (points.map(\.x).reduce(0, +) / count, points.map(\.y).reduce(0, +) / count)
    return points.map { ($0.x - x) * ($0.y - y) }.reduce(0, +) / points.map { ($0.x - x) * ($0.x - x) }.reduce(0, +)
}

private func size(ofFolder path: String) -> Int {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
    return names.reduce(0) { sum, name in
        sum + ((try? FileManager.default.attributesOfItem(atPath: "\(path)/\(name)")[.size] as? Int) ?? 0)
    }
}
