import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `Reasons of probes` {
        @Test(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
        func `reach events and explanations through a relay, and no password does`() async throws {
            try await TestBed.run { bed in
                let port = try await bed.python(.own("probe_targets")).line("the ports").split(separator: " ")[0]
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let relay = try await bed.relay(from: "ipc://\(bed.path("relay"))", to: detector)
                let prober = try bed.phi(
                    "probe", "http://me:s3%2Fcret@localhost:\(port)/login/a b", "http://127.0.0.1:\(port)/status/503",
                    "--every", "500ms", "--to", relay.endpoint)
                try await watch.transition(of: "localhost:\(port)", to: .trusted)
                try await watch.transition(of: "127.0.0.1:\(port)", to: .suspected)
                try await bed.explanation(
                    of: "127.0.0.1:\(port)", by: detector, has: "status 503 (probe of http://127.0.0.1:")
                let suspicion = try await watch.transition(of: "127.0.0.1:\(port)", to: .suspected)
                let failure = try #require(suspicion.failure)
                #expect(
                    suspicion.explanation.hasSuffix("Reported failure: \(failure).") && suspicion.labels == [:])
                #expect(try detector.status.malformed.values.allSatisfy { $0 == 0 })
                #expect(!(prober.errors + watch.output).contains { $0.contains("cret") })
            }
        }

        @Test(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
        func `say that a name is not in DNS, with its search domains`() async throws {
            try await TestBed.run { bed in
                let ports = try await bed.python(.own("probe_targets")).line("the ports").split(separator: " ")
                let (port, names) = (ports[1], ports[2])
                try bed.write(
                    #"{"web.test": "127.0.0.1", "_x._tcp.web.test": [\#(port), "web.test"]}"#, to: "zone.json")
                let probe = "livenessProbe: {tcpSocket: {port: \(port)}, periodSeconds: 0.3}"
                let targets = ["node: host, host: web", "srv: _x._tcp.web", "dns: nothing"].map { "{\($0), \(probe)}" }
                try bed.write(
                    "name_servers: [\"127.0.0.1:\(names)\"]\ntargets: [\(targets.joined(separator: ", "))]",
                    to: "p.yaml")
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                _ = try bed.phi(
                    after: "export LOCALDOMAIN=test", ["probe", "--file", "p.yaml", "--to", detector.heartbeats])
                for node in ["host", "web.test:\(port)"] { try await watch.transition(of: node, to: .trusted) }
                try bed.write("{}", to: "zone.json")
                for (node, name) in [("dns:nothing", "nothing"), ("srv:_x._tcp.web", "_x._tcp.web"), ("host", "web")] {
                    try await bed.explanation(
                        of: node, by: detector, has: "cannot resolve \(name): the name does not exist")
                    try await watch.transition(of: node, to: .suspected)
                }
            }
        }

        @Test(.enabled(if: Server.etcd.isInstalled, "needs etcd"))
        func `come from the health service of a gRPC server`() async throws {
            try await TestBed.run { bed in
                let port = try await Server.etcd.start(in: bed)
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                try bed.phi(
                    "probe", "grpc://127.0.0.1:\(port)", "grpc://localhost:\(port)/none", "--to", detector.heartbeats)
                try await watch.transition(of: "127.0.0.1:\(port)", to: .trusted)
                try await watch.transition(of: "localhost:\(port)", to: .suspected)
                try await bed.explanation(of: "localhost:\(port)", by: detector, has: "gRPC error NOT_FOUND")
            }
        }
    }
}

extension TestBed {
    /// Waits for a reason. On a busy machine, some probes time out before.
    fileprivate func explanation(of node: String, by detector: RunningDetector, has reason: String) async throws {
        try await eventually("'phi explain' says of \(node): \(reason)") {
            let explain = try command("explain", "probes/\(node)", at: detector.control)
            _ = try await explain.exit()
            return explain.output.contains { $0.contains("Reported failure: \(reason)") }
        }
    }
}
