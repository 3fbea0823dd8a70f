import ArgumentParser
import PhiConfiguration
import Testing

@testable import PhiCommands

struct `The options of a prober` {
    @Test func `list the targets without a password`() throws {
        let command = try ProbeCommand.parse(["--check", "http://u:secret@h/a?key=secret", "tcp://h:80"])
        #expect(
            try command.targets.read().plan.table == [
                "NODE             PROBE          EVERY  TIMEOUT  FAILURES  STARTUP",
                "probes/h:80      http://h:80/a  1s     10s      3         -",
                "probes/h:80.tcp  tcp://h:80     1s     10s      3         -",
            ])
    }

    @Test func `keep one second with --fixed`() throws {
        let command = try ProbeCommand.parse(["--fixed", "https://h/"])
        #expect(try command.targets.read().plan.targets.first?.probe.timeout == .seconds(1))
    }

    @Test(arguments: [
        ["--manifest", "https://u:secret@h/pod.yaml"], ["--manifest", "f", "--host", "10.0.0.5:8080"],
        ["--manifest", "f", "--host", "u:secret@h"],
    ]) func `refuse what is no file or no host, without a password`(arguments: [String]) throws {
        let error = try #require(throws: (any Error).self) { try ProbeCommand.parse(arguments) }
        #expect(!ProbeCommand.message(for: error).contains("secret"))
    }

    @Test func `take several endpoints with commas`() throws {
        let command = try ProbeCommand.parse(["tcp://h:1", "--to", "ipc://a,b, ipc://c", "--to", "ipc://d"])
        #expect(command.to.map(\.address) == ["ipc://a,b", "ipc://c", "ipc://d"])
    }
}
