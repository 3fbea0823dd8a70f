import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

/// The examples in Java, with JeroMQ, which implements ZeroMQ without libzmq. Debian's version speaks version 2 of its protocol.
enum JeroMQ {
    private static let libraries = ["/usr/share/java/jeromq.jar", "/usr/share/java/gson.jar"]
    static let isInstalled = Soak.has(
        libraries + ["/usr/bin/javac"], of: "libjeromq-java libgoogle-gson-java default-jdk-headless",
        for: "programs that use JeroMQ")

    /// - Parameter program: A class in `examples/java`.
    static func start(_ program: String, _ arguments: String..., in bed: TestBed) throws -> RunningProgram {
        try bed.start(
            "/usr/bin/java",
            ["-cp", libraries.joined(separator: ":"), "\(TestBed.root)/examples/java/\(program).java"] + arguments)
    }
}

extension SystemTests {
    @Suite(
        .enabled(if: JeroMQ.isInstalled, "needs libjeromq-java, libgoogle-gson-java, and default-jdk-headless"),
        .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    struct `Programs with JeroMQ` {
        @Test(Soak.jeromq.trait) func `are a trusted node, and a subscriber that misses no event`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector(TestRun.judgesRealTime ? [] : TestBed.patience, model: nil)
                let watch = try await bed.watch(detector)
                // Two seconds without a connection lose all events of that time.
                let proxy = try bed.python(.own("proxy"), detector.events, "2")
                let subscriber = try JeroMQ.start(
                    "Subscriber", try await proxy.line("an endpoint"), detector.control, "suspect", "lab", in: bed
                )
                // A later subscriber would get only the last event of the node.
                _ = try await subscriber.note("up to date") { $0.hasPrefix("up to date") }
                let path = try bed.python(.own("proxy"), detector.heartbeats, "2")
                _ = try JeroMQ.start(
                    "Node", try await path.line("an endpoint"), "lab", "java", "1000", in: bed)
                try await subscriber.transition(of: "java", to: .trusted)
                if Soak.isFull {
                    // Connections that are reset are replaced, and nothing else may close one.
                    try await detector.waitForUptime(for: 120)
                    for proxy in [proxy, path] {
                        proxy.signal(SIGUSR1)
                        let line = try await proxy.line("closed") { $0.hasPrefix("closed") }
                        #expect(line == "closed 1")
                    }
                    try await detector.waitForUptime(for: 180)
                }

                subscriber.signal(SIGSTOP)
                proxy.signal(SIGUSR2)
                let swarm = try await bed.swarm("lab", of: 300, to: detector, seenBy: watch)
                // The trust in the Java node was counted too.
                for node in 1...300 { try await watch.transition(of: "node-\(node)", to: .trusted) }
                swarm.terminate()
                #expect(try await swarm.exit() == 0)
                for node in 1...300 { try await watch.transition(of: "node-\(node)", to: .left) }
                subscriber.signal(SIGCONT)

                let isWanted = { (event: TransitionMessage) in event.level == "suspect" && event.group == "lab" }
                let expected = watch.transitions.filter(isWanted).map(\.place.sequence)
                let received = try await subscriber.events { events in
                    events.count >= expected.count ? events.map(\.place.sequence) : nil
                }
                // Repaired events of one node may come after later ones of others.
                #expect(received.sorted() == expected)
                #expect(watch.suspicions.isEmpty)
            }
        }
    }
}
