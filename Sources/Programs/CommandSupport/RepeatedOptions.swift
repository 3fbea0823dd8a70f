import ArgumentParser
import PhiPlatformFoundation

/// The parser's own description of a command, as far as it is needed here.
private struct CommandDescription: Decodable {
    struct Command: Decodable { let arguments: [Argument]? }
    struct Argument: Decodable {
        struct Name: Decodable { let name: String }
        let kind: String
        let isRepeating: Bool
        let names: [Name]?
    }
    let command: Command
}

extension ParsableCommand {
    /// Of an option that takes one value, the parser silently keeps the last.
    static func warnOfRepeatedOptions(in arguments: [String]) {
        let given = arguments.optionNames
        guard Set(given).count < given.count, let description = commandDescription else { return }
        for option in description.command.arguments ?? [] where option.kind == "option" && !option.isRepeating {
            let names = option.names?.map(\.name) ?? []
            let uses = given.filter { names.contains(String($0.drop { $0 == "-" })) }
            if uses.count > 1 {
                Console.note("phi: \(uses[0]) is given \(uses.count) times, and only the last one counts")
            }
        }
    }

    /// The parser answers this flag as it answers `--help`: with an error whose message is the text.
    private static var commandDescription: CommandDescription? {
        do {
            _ = try parseAsRoot(["--experimental-dump-help"])
            return nil
        } catch {
            return try? JSONDecoder().decode(CommandDescription.self, from: Data(message(for: error).utf8))
        }
    }
}
