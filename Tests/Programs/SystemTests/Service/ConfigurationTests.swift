import Foundation
import PhiConfiguration
import Testing

extension SystemTests {
    @Suite struct `A configuration file` {
        private static let file = """
            # Where nodes and subscribers connect.
            heartbeats: [tcp://127.0.0.1:*]
            events: tcp://127.0.0.1:*
            control: tcp://127.0.0.1:*
            levels:
              suspect: mistakes=1/1d,within=5s
              evict: phi=12
            groups:
              edge:
                levels: {suspect: mistakes=1/7d}
                expect: [edge-1, edge-2]
            nodes:
              edge/edge-1: {levels: {suspect: phi=12}}
            hold: {min_excess: 5}
            """

        @Test func `is checked for folders that cannot be used`() async throws {
            try await TestBed.run { bed in
                try bed.write("", to: "file")
                let good = try bed.phi("detect", "--check-config", "--state", "new/folder")
                #expect(try await good.exit() == 0)
                #expect(
                    good.output.contains {
                        $0.hasPrefix("# suspect at price=") && $0.contains(" on a mobile link")
                    })
                let bad = try bed.phi("detect", "--check-config", "--state", "file/folder")
                #expect(try await bad.exit() == 2)
                #expect(bad.errors.count == 1)
                #expect(bad.errors.first?.hasPrefix("phi: state: cannot write file/folder: Not a directory; ") == true)
            }
        }

        private static let printed = """
            listen: none  # default
            heartbeats: [tcp://127.0.0.1:*]  # phi.yaml:2
            connect: []  # default
            probe: none  # default
            shard: 1/1  # default
            events: [tcp://127.0.0.1:*]  # phi.yaml:3
            control: [tcp://127.0.0.1:*]  # phi.yaml:4
            detector: adaptive  # default
            profile: any  # default
            levels:
              suspect: mistakes=1/1d,within=5s  # phi.yaml:6
              evict: phi=12  # phi.yaml:7
            retention: 2d  # --retention
            join_within: auto  # default
            interval: unknown  # default
            groups:
              core:
                levels:
                  evict: phi=20  # --group-level
              edge:
                levels:
                  suspect: mistakes=1/7d  # phi.yaml:10
                expect:
                  - edge-1  # phi.yaml:11
                  - edge-2  # phi.yaml:11
            nodes:
              edge/edge-1:
                levels:
                  suspect: phi=12  # phi.yaml:13
            maintenance: []  # default
            hold:
              share: 0.5  # default
              min_excess: 5  # phi.yaml:14
              max_duration: 30s  # default
              reconnection_time: 5s  # default
            on_close: 2x  # default
            damping: off  # default
            trust_again_after: 1  # default
            incidents:
              after: auto  # default
              level: auto  # default
              domains: auto  # default
              scope: auto  # default
            notify: []  # default
            external_url: auto  # default
            state: none  # default
            record: off  # default
            limits:
              nodes: auto  # default
              events: 100000  # default
              history: 30d  # default
              history_size: 1GB  # default
              memory: auto  # default
              new_nodes:
                rate: 2000  # default
                burst: 100000  # default
              connections: auto  # default
              subscriptions: 1000  # default
              replies: 64  # default
              groups: 1000  # default
              node_metrics: 1000  # default
            http: 127.0.0.1:7780  # default
            cluster:
              name: none  # default
              detector: auto  # default
              replicas: auto  # default
              presence: auto  # default
              id: auto  # default
              etcd: []  # default
              user: none  # default
              password_file: none  # default
              ca_file: none  # default
              cert_file: none  # default
              key_file: none  # default
            security:
              key: none  # default
              roles: none  # default
              previous_key: none  # default
              previous_endpoints: []  # default
              ipc_mode: 0600  # default
            insecure: false  # default
            log: logfmt  # default
            log_level: info  # default
            """

        @Test func `is printed with the origin of every value`() async throws {
            try await TestBed.run { bed in
                try bed.write(Self.file, to: "phi.yaml")
                let program = try bed.phi(
                    "detect", "--config", "phi.yaml", "--check-config", "--retention", "2d", "--group-level",
                    "core/evict=phi=20")
                #expect(try await program.exit() == 0)
                #expect(program.errors == [])
                #expect(program.output.contains { $0.hasPrefix("# level suspect: a new node is suspected after ") })
                #expect(program.output.filter { !$0.hasPrefix("#") }.joined(separator: "\n") == Self.printed)
            }
        }

        @Test func `with errors keeps the detector from starting, and every error is reported`() async throws {
            try await TestBed.run { bed in
                let broken = Self.file.replacing("levels:\n", with: "levles:\n").replacing(
                    "phi=12}", with: "phi=twelve}")
                try bed.write(broken, to: "phi.yaml")
                for arguments in [["--check-config"], []] {
                    let program = try bed.phi(["detect", "--config", "phi.yaml", "--control", "nonsense"] + arguments)
                    #expect(try await program.exit() == 2)
                    #expect(program.output == [])
                    #expect(
                        program.errors == [
                            #"phi.yaml:5: unknown key "levles": did you mean "levels"?"#,
                            #"phi.yaml:13: invalid policy "phi=twelve": phi must be a number from 0.000001 to "#
                                + "1000000; write, for example, 'timeout=5s', 'mistakes=1/30d,within=3s', 'price=1000', or 'threshold=4'",
                            #"phi: --control: "nonsense" is not an endpoint: '://' is missing; write, for example, "#
                                + "tcp://127.0.0.1:7710 or ipc:///run/phi.sock",
                        ])
                }
            }
        }

        /// The argument parser needs a literal declaration of each option, so the compiler cannot compare the two lists.
        @Test func `has a command-line option wherever a key declares one`() async throws {
            try await TestBed.run { bed in
                let help = try bed.phi("detect", "--help")
                #expect(try await help.exit() == 0)
                let offered = help.output.compactMap { line in
                    line.hasPrefix("  --") ? line.dropFirst(2).prefix(while: { $0 != " " }).description : nil
                }
                let declared = ConfigurationOption.all.map(\.name)
                #expect(
                    Set(offered)
                        == Set(declared + ["--config", "--check-config", "--notify", "--test-notify", "--version"]))

                try await bed.phi("keygen", "--init", ".").expectSuccess()
                let program = try bed.phi(
                    ["detect", "--check-config"]
                        + ConfigurationOption.all.filter { $0.name != "--listen" }.flatMap {
                            $0.example == "true" ? [$0.name] : [$0.name, $0.example]
                        })
                #expect(try await program.exit() == 0, "\(program.errors)")
                // Its example needs a state directory and a port, which other examples take away.
                for name in declared where name != "--listen" {
                    #expect(program.output.contains { $0.hasSuffix("# \(name)") }, "\(name)")
                }
            }
        }

        @Test func `is reloaded on SIGHUP`() async throws {
            try await TestBed.run { bed in
                try bed.write(Self.file, to: "phi.yaml")
                let program = try bed.phi("detect", "--config", "phi.yaml", "--log", "json")
                _ = try await program.note("ready") { $0.contains(#""message":"ready""#) }
                try Self.change("trust_again_aftr: 3", of: program, in: bed)
                _ = try await program.note("kept") { $0.contains("configuration not reloaded") }
                try Self.change("trust_again_after: 3\nretention: 1h", of: program, in: bed)
                _ = try await program.note("read") { $0.contains("configuration reloaded") }
                program.terminate()
                #expect(try await program.exit() == 0)
                let said = program.errors.joined()
                #expect(said.contains(#"unknown key \"trust_again_aftr\": did you mean \"trust_again_after\"?"#))
                #expect(said.contains("configuration: trust_again_after is now 3"))
                #expect(said.contains("configuration: retention has a new value, which needs a restart"))
            }
        }

        /// Appends lines to the file and sends SIGHUP, so that the detector reloads it.
        private static func change(_ lines: String, of program: RunningProgram, in bed: TestBed) throws {
            try bed.write("\(file)\n\(lines)", to: "phi.yaml")
            program.signal(SIGHUP)
        }

        @Test func `from the examples is valid`() async throws {
            try await TestBed.run { bed in
                try await bed.phi("keygen", "--init", "keys").expectSuccess()
                let program = try bed.phi("detect", "--check-config", "--config", TestBed.root + "/examples/phi.yaml")
                #expect(try await program.exit() == 0, "\(program.errors)")
                #expect(program.errors == [])
            }
        }
    }
}
