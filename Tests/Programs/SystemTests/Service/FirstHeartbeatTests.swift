import Foundation
import PhiEvents
import PhiPlatform
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `The first heartbeat` {
        @Test(arguments: NodeKind.available) func `reaches a detector that restarts within the interval`(kind: NodeKind)
            async throws
        {
            try await TestBed.run { bed in
                let first = try await bed.detector()
                _ =
                    try kind == .phi
                    ? bed.beat("n", to: first, every: "1h") : bed.pythonNode("n", to: first.heartbeats, every: 3600)
                try await bed.watch(first).transition(of: "n", to: .learning)
                first.program.crash()
                _ = try await first.program.exit()
                let second = try await bed.detector(heartbeats: first.heartbeats)
                try await bed.watch(second).transition(of: "n", to: .learning)
            }
        }

        @Test func `of a short life arrives, and then its goodbye or failure, also after a quick restart`() async throws
        {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                for command in ["true", "false"] {
                    let life = try bed.phi(
                        "beat", "--group", "lab", "--node", "n", "--every", "1h", "--to", detector.heartbeats,
                        "--finishes", "--while", command)
                    guard try await life.wasHeardInShortLife() else { return }
                }
                let left = try await watch.transition(of: "n", to: .left)
                let back = try await watch.transition(of: "n", to: .learning, after: left)
                try await watch.transition(of: "n", to: .suspected, after: back)
            }
        }
    }

    @Suite(.enabled(if: TestBed.hasIPv6, "needs the address ::1")) struct `Programs with IPv6` {
        @Test func `reach a detector by its address and by localhost`() async throws {
            try await TestBed.run { bed in
                let any = "tcp://[::1]:*"
                let bound = try await bed.detector(heartbeats: any, events: any, control: any)
                let names = [bound.heartbeats, bound.events, bound.control].map {
                    $0.replacing("[::1]", with: "localhost")
                }
                let named = RunningDetector(
                    program: bound.program, heartbeats: names[0], events: names[1], control: names[2])
                for kind in NodeKind.available { _ = try bed.node(kind, kind.rawValue, to: bound) }
                _ = try bed.beat("named", to: named)
                for detector in [bound, named] {
                    let watch = try await bed.watch(detector)
                    for node in NodeKind.available.map(\.rawValue) + ["named"] {
                        try await watch.transition(of: node, to: .trusted)
                    }
                    #expect(try detector.status.sequence > 0)
                }
            }
        }
    }
}

extension TestBed {
    fileprivate static var hasIPv6: Bool {
        let descriptor = InternetAddress.ipv6(isLoopback: true).openListener(port: 0, backlog: 1).descriptor
        return descriptor >= 0 && close(descriptor) == 0
    }
}
