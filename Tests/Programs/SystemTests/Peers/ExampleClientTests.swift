import Foundation
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite(
        .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(if: JeroMQ.isInstalled, "needs libjeromq-java, libgoogle-gson-java, and default-jdk-headless"),
        .enabled(if: TestBed.compilesExamples, "needs cc, libsodium-dev, and libjansson-dev"))
    struct `The example clients in Python, C, and Java` {
        @Test(.slow) func `miss no event and repeat none, although the detector is killed and restarted`()
            async throws
        {
            try await TestBed.run { bed in
                // The subscribers must leave out the events of the second level.
                let levels = TestBed.patience + ["--level", "evict=timeout=2h"]
                let options = ["--state", bed.path("state")] + levels
                let first = try await bed.detector(options, model: nil)
                try await bed.compile("node")
                try await bed.compile("subscriber")
                let feed = [first.events, first.control, "suspect", "lab"]
                let subscribers = [
                    try bed.python(.example("subscriber"), feed[0], feed[1], feed[2], feed[3]),
                    try bed.start(bed.path("subscriber"), feed),
                    try JeroMQ.start("Subscriber", feed[0], feed[1], feed[2], feed[3], in: bed),
                ]
                for subscriber in subscribers {
                    _ = try await subscriber.note("up to date") { $0.hasPrefix("up to date") }
                }
                let watch = try await bed.watch(first)
                let nodes = [
                    "python": try bed.pythonNode("python", to: first.heartbeats),
                    "c": try bed.start(bed.path("node"), [first.heartbeats, "lab", "c", "300"]),
                    "java": try JeroMQ.start("Node", first.heartbeats, "lab", "java", "300", in: bed),
                ]
                for node in nodes.keys { try await watch.transition(of: node, to: .trusted) }

                first.program.crash()
                _ = try await first.program.exit()
                let second = try await bed.detector(
                    options, model: nil, heartbeats: first.heartbeats, events: first.events,
                    control: first.control)
                // A goodbye before a node is connected again is lost.
                let known = try second.sequences
                try await eventually("all nodes are heard again") {
                    try second.sequences.allSatisfy { $1 > known[$0] ?? 0 }
                }
                for node in nodes.values { node.terminate() }
                for node in nodes.keys { try await watch.transition(of: node, to: .left) }

                let expected = try await second.eventsUpToNow(in: watch).compactMap(\.transition)
                    .filter { $0.level == "suspect" && $0.group == "lab" }.map(\.place.sequence)
                #expect(expected.count >= 9)
                for subscriber in subscribers {
                    let received = try await subscriber.events { events in
                        events.count >= expected.count ? events.map(\.place.sequence) : nil
                    }
                    #expect(received == expected, "\(subscriber)")
                }
                #expect(watch.suspicions.isEmpty)
            }
        }
    }
}

extension TestBed {
    fileprivate static let compilesExamples = ["/usr/bin/cc", "/usr/include/sodium.h", "/usr/include/jansson.h"]
        .allSatisfy { FileManager.default.fileExists(atPath: $0) }

    /// Compiles a program of `examples/c` as its comment says.
    fileprivate func compile(_ name: String) async throws {
        let compiler = try start(
            "/usr/bin/cc",
            [
                "-std=c11", "-Wall", "-Wextra", "-Werror", "-O2", "\(Self.root)/examples/c/\(name).c", "-o", path(name),
                "-lzmq", "-lsodium", "-ljansson",
            ])
        #expect(try await compiler.exit() == 0, "\(compiler.errors)")
    }
}
