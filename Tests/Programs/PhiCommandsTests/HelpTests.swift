import ArgumentParser
import Testing

@testable import PhiCommands

@Suite struct `The program's help` {
    private let help = Phi.helpMessage(columns: 200)

    /// The names of the commands under each heading.
    private var groups: [[String]] {
        help.split(separator: " SUBCOMMANDS:\n").dropFirst().map { section in
            section.split(separator: "\n", omittingEmptySubsequences: false).prefix { !$0.isEmpty }
                .map { line in String(line.dropFirst(2).prefix { $0 != " " }) }
        }
    }

    @Test func `groups the commands by task, with the demo first`() {
        #expect(groups.first == ["demo"])
        #expect(groups.contains(["pause", "resume", "tune", "forget", "backup", "restore"]))
        #expect(help.contains("See 'phi help <subcommand>'"))
    }

    @Test func `has each command in one group, except the hidden ones`() {
        let listed = groups.flatMap { $0 }
        let all = Phi.configuration.subcommands.compactMap { $0.configuration.commandName }
        #expect(all.filter { !listed.contains($0) } == ["supervise", "guard-group", "guard-job"])
        #expect(listed.count == all.count - 3)
    }
}
