import ArgumentParser
import PhiCommandSupport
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

    @Test func `names each command for users in its overview`() {
        let words = Set(Phi.overview.split { $0 == "," || $0.isWhitespace }.map(String.init))
        let omitted: [String] = groups.flatMap { $0 }.filter { !words.contains($0) }
        #expect(omitted == ["simulate-gossip"])
    }

    @Test func `leads from each foreign word to one command and its options`() throws {
        let words = Phi.foreignWords.flatMap { $0.value.split(separator: " ").map(String.init) }
        #expect(Set(words).count == words.count && Set(words).isDisjoint(with: groups.joined()))
        for (line, _) in Phi.foreignWords where !line.hasPrefix("-") {
            let parts = line.trimmingPrefix("help ").split(separator: " ").map(String.init)
            try expectOptions(parts.filter { $0.hasPrefix("-") }, of: parts[0])
        }
    }

    @Test(arguments: IdleOptions.refused + IdleOptions.overridden)
    func `names an option exactly where it is idle`(rule: IdleOptions) throws {
        let command = rule.commands[0]
        try expectOptions(rule.options + rule.with + rule.without, of: command)
        for option in rule.options {
            let idle = ["\(option)=1"] + rule.with.prefix(1)
            #expect(rule.sentences(of: command, arguments: idle).contains { $0.hasPrefix(option) })
            #expect(rule.sentences(of: command, arguments: [option] + rule.without.prefix(1)).isEmpty)
            #expect(rule.sentences(of: command, arguments: ["--"] + idle).isEmpty)
            #expect(rule.sentences(of: "demo", arguments: idle).isEmpty)
        }
    }

    private func expectOptions(_ options: [String], of name: String) throws {
        let helps = Phi.configuration.subcommands.filter { $0.configuration.commandName == name }.map {
            $0.helpMessage(columns: 200)
        }
        let help = try #require(helps.first)
        for option in options { #expect(help.contains(option), "\(name) \(option)") }
    }

    @Test func `has each command in one group, except the hidden ones`() {
        let listed = groups.flatMap { $0 }
        let all = Phi.configuration.subcommands.compactMap { $0.configuration.commandName }
        #expect(all.filter { !listed.contains($0) } == ["supervise", "guard-group", "guard-job"])
        #expect(listed.count == all.count - 3)
    }
}
