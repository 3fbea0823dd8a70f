import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `Probes` {
        /// What a target does, and what follows: the reason of the prober, and whether the target is suspected.
        struct Row: Sendable {
            var node: String
            var probe: String
            var reason: String?
            var isSuspected: Bool
        }
        /// Finds the programs of this test.
        private static let mark = Int.random(in: 100_000...999_999)
        private static let rows = [
            Row(node: "ok", probe: "httpGet: {port: 1, path: /ok}", isSuspected: false),
            Row(
                node: "failing", probe: "httpGet: {port: 1, path: /status/503}", reason: "status 503", isSuspected: true
            ),
            Row(node: "dying", probe: "httpGet: {port: 1, path: /dying/5}", reason: "status 500", isSuspected: true),
            Row(node: "flapping", probe: "httpGet: {port: 1, path: /flap}", reason: "status 500", isSuspected: false),
            Row(
                node: "hanging", probe: "httpGet: {port: 1, path: /hang}", reason: "no answer within", isSuspected: true
            ),
            Row(
                node: "late", probe: "httpGet: {port: 1, path: /slow/9}", reason: "no answer within", isSuspected: true),
            Row(node: "endless", probe: "httpGet: {port: 1, path: /endless}", isSuspected: false),
            Row(
                node: "loop", probe: "httpGet: {port: 1, path: /loop}", reason: "stopped after 10 redirects",
                isSuspected: true),
            Row(
                node: "away", probe: "httpGet: {port: 1, path: /away}", reason: "leads to another host",
                isSuspected: false),
            Row(node: "plain", probe: "httpGet: {port: 1, scheme: HTTPS}", reason: "ssl", isSuspected: true),
            Row(node: "open", probe: "tcpSocket: {port: 2}", isSuspected: false),
            Row(node: "pong", probe: "tcpSocket: {port: 2, send: \"ping\\n\", expect: pong}", isSuspected: false),
            Row(
                node: "wrong", probe: "tcpSocket: {port: 2, send: \"ping\\n\", expect: PONG}",
                reason: "unexpected answer \\\"pong\\\"",
                isSuspected: true),
            Row(node: "closed", probe: "tcpSocket: {port: 9}", reason: "connection refused", isSuspected: true),
            Row(
                node: "unknown", probe: "tcpSocket: {port: 9, host: nowhere.invalid}", reason: "cannot resolve",
                isSuspected: true),
            Row(node: "true", probe: "exec: {command: [\"true\"]}", isSuspected: false),
            Row(
                node: "missing", probe: "exec: {command: [./no-such-program]}", reason: "no such file",
                isSuspected: true),
            Row(node: "status", probe: "exec: {command: [sh, -c, exit 3]}", reason: "exit status 3", isSuspected: true),
            Row(
                node: "stubborn", probe: "exec: {command: [sh, -c, \"trap '' TERM; sleep 5000.\(mark)\"]}",
                reason: "time limit", isSuspected: true),
            Row(node: "forking", probe: "exec: {command: [sh, -c, sleep 5000.\(mark) &]}", isSuspected: false),
        ]

        @Test(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
        func `follow kubelet's rule for every kind of target`() async throws {
            try await TestBed.run { bed in
                let servers = try bed.python(.own("probe_targets"))
                let ports = try await servers.line("the ports").split(separator: " ")
                let targets = Self.rows.map { row in
                    let probe = row.probe.replacing("port: 1", with: "port: \(ports[0])")
                        .replacing("port: 2", with: "port: \(ports[1])")
                    return
                        "  - {node: \(row.node), livenessProbe: {\(probe), periodSeconds: 0.5, timeoutSeconds: \(row.isSuspected ? 1 : 10)}}\n"
                }
                try bed.write("fixed: true\ntargets:\n" + targets.joined(), to: "probes.yaml")
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let prober = try bed.phi("probe", "--file", "probes.yaml", "--to", detector.heartbeats)
                for row in Self.rows where row.isSuspected {
                    let suspicion = try await watch.transition(of: row.node, to: .suspected)
                    #expect(suspicion.cause == "failure-reported", "\(row.node)")
                }
                for row in Self.rows {
                    guard let reason = row.reason else { continue }
                    // On a busy machine, some probes time out before.
                    _ = try await prober.note("\(row.node): \(reason)") {
                        $0.contains("node=probes/\(row.node) ") && $0.lowercased().contains(reason)
                    }
                }
                try await watch.transition(of: "ok", to: .trusted)
                let suspected = Set(watch.suspicions.map(\.node))
                #expect(suspected == Set(Self.rows.filter(\.isSuspected).map(\.node)))
                prober.terminate()
                try await watch.transition(of: "ok", to: .left)
                #expect(try await prober.exit() == 0)
                #expect(!watch.transitions.contains { $0.node == "failing" && $0.to == .left })
                // Neither the program that ignores SIGTERM nor what others left behind goes on.
                try await eventually("no program of a probe runs") { try !Self.isRunning("sleep\05000.\(Self.mark)") }
            }
        }

        private static func isRunning(_ command: String) throws -> Bool {
            try FileManager.default.contentsOfDirectory(atPath: "/proc").contains { process in
                guard Int(process) != nil, let bytes = FileManager.default.contents(atPath: "/proc/\(process)/cmdline")
                else { return false }
                return String(decoding: bytes, as: UTF8.self).hasPrefix(command)
            }
        }

        @Test(.enabled(if: TestBed.hasPython, TestBed.withoutPython), arguments: [false, true])
        func `find a server that dies, also from inside the detector`(isLocal: Bool) async throws {
            try await TestBed.run { bed in
                let servers = try bed.python(.own("probe_targets"))
                let port = try await servers.line("the ports").split(separator: " ")[1]
                try bed.write(
                    "targets:\n  - {node: db, livenessProbe: {tcpSocket: {port: \(port)}, periodSeconds: 0.3}}\n",
                    to: "p.yaml")
                // No silence causes a suspicion, so the first one is the prober's report.
                let detector = try await bed.detector(
                    TestBed.patience + (isLocal ? ["--probe", "p.yaml"] : []), model: nil)
                let watch = try await bed.watch(detector)
                if !isLocal { try bed.phi("probe", "--file", "p.yaml", "--to", detector.heartbeats) }
                try await watch.transition(of: "db", to: .trusted)
                servers.crash()
                let suspicion = try await watch.transition(of: "db", to: .suspected)
                #expect(suspicion.cause == "failure-reported")
            }
        }

        /// Otherwise an answer of a name server would end the prober later.
        @Test func `are refused at the start if a name that DNS lists could be too long`() async throws {
            try await TestBed.run { bed in
                let label = String(repeating: "x", count: 930)
                try bed.write(
                    "targets:\n  - {dns: localhost, labels: {a: \(label)}, livenessProbe: {tcpSocket: {port: 9}}}\n",
                    to: "p.yaml")
                let prober = try bed.phi("probe", "--file", "p.yaml", "--to", "tcp://127.0.0.1:9")
                #expect(try await prober.exit() == 2)
                #expect(prober.errors.contains { $0.contains("labels are too long") }, "\(prober.errors)")
            }
        }
    }

    @Suite struct `Lines as heartbeats` {
        /// Runs 'phi beat --lines' with the output of a shell command as its input.
        private func beat(_ bed: TestBed, _ source: String, _ arguments: [String]) throws -> RunningProgram {
            // Both programs end with the test.
            guard mkfifo(bed.path("lines"), 0o600) == 0 else { throw ConditionTimeout(what: "a pipe was made") }
            _ = try bed.start("/bin/sh", ["-c", "exec >lines; \(source)"])
            return try bed.phi(after: "exec <lines", ["beat", "--group", "lab", "--lines"] + arguments)
        }

        @Test func `come from any program, and whatever is no name is reported once`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let source = """
                    printf '  \\n\\nnothing\\nx\\377\\nup: a/b\\n'; head -c 200000 /dev/zero | tr '\\0' x; echo; \
                    while :; do printf 'up: one\\r\\nup: two\\n'; sleep 0.2; done
                    """
                let lines = try beat(bed, source, ["--pattern", "up: (.+)", "--to", detector.heartbeats])
                for node in ["one", "two"] { try await watch.transition(of: node, to: .trusted) }
                lines.terminate()
                for node in ["one", "two"] { try await watch.transition(of: node, to: .left) }
                #expect(try await lines.exit() == 0)
                let problems = [
                    "empty", "does not match a line: \"nothing\"", "invalid node name", "more than 65536",
                ]
                for problem in problems {
                    #expect(lines.errors.count { $0.contains(problem) } == 1, "\(problem): \(lines.errors)")
                }
            }
        }

        @Test func `leave their nodes silent when the input ends`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let lines = try beat(
                    bed, "while [ ! -e done ]; do echo one; sleep 0.2; done",
                    ["--to", detector.heartbeats, "--every", "200ms"])
                try await watch.transition(of: "one", to: .trusted)
                try bed.write("", to: "done")
                #expect(try await lines.exit() == 0)
                #expect(lines.errors.contains { $0.contains("of 1 node; ignored 0 lines") })
                try await detector.suspicion(of: "one", seenBy: watch)
            }
        }

        @Test(.enabled(if: Server.mosquitto.isInstalled, "needs mosquitto and mosquitto_sub"))
        func `come from an MQTT broker`() async throws {
            try await TestBed.run { bed in
                let port = try await Server.mosquitto.start(in: bed)
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                _ = try beat(
                    bed, "exec mosquitto_sub -p \(port) -v -t 'fleet/+/state'",
                    ["--pattern", "fleet/([^/]+)/", "--to", detector.heartbeats])
                let publisher = try bed.start(
                    "/bin/sh",
                    ["-c", "while sleep 0.3; do mosquitto_pub -p \(port) -t fleet/truck-1/state -m up; done"])
                try await watch.transition(of: "truck-1", to: .trusted)
                publisher.crash()
                try await detector.suspicion(of: "truck-1", seenBy: watch)
            }
        }

        @Test(.enabled(if: Server.redis.isInstalled, "needs redis-server"))
        func `come from keys that change in Redis`() async throws {
            try await TestBed.run { bed in
                let port = try await Server.redis.start(in: bed)
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                _ = try beat(
                    bed, "exec redis-cli -p \(port) psubscribe '__keyspace@0__:node:*'",
                    ["--pattern", "node:([^*]+)$", "--to", detector.heartbeats])
                let publisher = try bed.start(
                    "/bin/sh",
                    ["-c", "while sleep 0.3; do redis-cli -p \(port) set node:db-1 up ex 5 >/dev/null; done"])
                try await watch.transition(of: "db-1", to: .trusted)
                publisher.crash()
                try await detector.suspicion(of: "db-1", seenBy: watch)
                #expect(Set(watch.transitions.map(\.node)) == ["db-1"])
            }
        }
    }
}
