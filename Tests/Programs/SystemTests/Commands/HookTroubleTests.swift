import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `A watcher in trouble still pages` {
        /// The first is a pipe that is open and never read.
        @Test(arguments: ["mkfifo out; exec 3<>out >out 2>out", "exec >/dev/full 2>/dev/full"])
        func `while its output cannot be written`(preparation: String) async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let hook = "head -c 100000 /dev/zero && " + TestBed.pageHook
                let watch = try bed.phi(
                    after: preparation,
                    ["watch", "--from", detector.events, "--control", detector.control, "--exec", hook]
                        + ["--start", "beginning", "--to", "learning", "--level", "suspect"])
                _ = try bed.phi(
                    "swarm", "--to", detector.heartbeats, "--nodes", "120", "--every", "1s", "--for", TestBed.lifetime)
                try await eventually("each node had its command") { Set(bed.pages).count == 120 }
                watch.terminate()
                #expect(try await watch.exit() == 0)
            }
        }

        @Test func `for a node that died before its first start, through a pause and a restart`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let feed = try await bed.watch(detector)
                let node = try bed.failingNode("n", to: detector)
                try await feed.transition(of: "n", to: .trusted)
                node.signal(SIGUSR1)
                try await feed.transition(of: "n", to: .suspected)
                let first = try bed.pager(detector)
                try await eventually("the page") { bed.pages.last == "n suspected" }
                _ = try await first.note("up to date") { $0.hasPrefix("up to date") }
                #expect(try await bed.command("pause", "lab/n", "--for", "1h", at: detector.control).exit() == 0)
                try await eventually("its end") { bed.pages.last == "n left" }
                first.terminate()
                #expect(try await first.exit() == 0)
                #expect(try await bed.command("resume", "lab/n", at: detector.control).exit() == 0)
                _ = try bed.pager(detector)
                try await eventually("the second page") { bed.pages.last == "n suspected" }
            }
        }

        @Test func `for its detector, and for the nodes of one that has lost its log`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let first = try bed.pager(detector)
                _ = try await first.note("up to date") { $0.hasPrefix("up to date") }
                first.terminate()
                #expect(try await first.exit() == 0)
                detector.program.crash()
                _ = try await detector.program.exit()
                for _ in 0..<2 { #expect(try await bed.pager(detector, "--timeout", "100ms").exit() == 2) }
                #expect(
                    bed.pages.count == 1 && bed.pages.allSatisfy { $0.wholeMatch(of: /detector@.* suspected/) != nil })

                let other = try await bed.detector("--expect", "lab/n", "--join-within", "100ms")
                #expect(try await bed.pager(other).exit() == 2)
                _ = try bed.pager(other)
                try await eventually("both pages") {
                    bed.pages.contains("n suspected") && bed.pages.contains { $0.hasSuffix(" trusted") }
                }
            }
        }
    }
}

extension TestBed {
    fileprivate static let pageHook = #"echo "$PHI_EVENT_NODE $PHI_EVENT_TO" >> pages"#

    fileprivate var pages: [String] { ((try? contents("pages")) ?? "").split(separator: "\n").map(String.init) }

    fileprivate func pager(_ detector: RunningDetector, _ more: String...) throws -> RunningProgram {
        try phi(
            ["watch", "--from", detector.events, "--control", detector.control, "--cursor", "cursor"]
                + ["--level", "suspect", "--kind", "transition"]
                + ["--exec", TestBed.pageHook] + more)
    }
}
