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

/// Describing a command takes time, so it is done only if an option is repeated, in any of its spellings.
private let otherSpellings = ["--cron": "--schedule", "--tz": "--timezone", "--report": "--html", "-o": "--output"]

extension [String] {
    /// Each use of an option among a command's arguments.
    /// - Parameter names: Its spellings, without hyphens.
    fileprivate func uses(ofOption names: [String]) -> [(name: String, value: String)] {
        let words = prefix { $0 != "--" }
        return words.indices.compactMap { index in
            let parts = words[index].split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts[0].hasPrefix("-"), names.contains(String(parts[0].drop { $0 == "-" })) else { return nil }
            let value = parts.dropFirst().first.map(String.init) ?? words.dropFirst(index + 1).first
            return (name: String(parts[0]), value: value ?? "")
        }
    }
}

extension ParsableCommand {
    /// A sentence for each option that takes one value, and is given with different ones. The parser silently keeps the last.
    static func repeatedOptions(in arguments: [String]) -> [String] {
        let given = arguments.optionNames.map { otherSpellings[$0] ?? $0 }
        guard Set(given).count < given.count, let description = commandDescription else { return [] }
        let options = (description.command.arguments ?? []).filter { $0.kind == "option" && !$0.isRepeating }
        return options.compactMap { option in
            let uses = arguments.uses(ofOption: option.names?.map(\.name) ?? [])
            guard Set(uses.map(\.value)).count > 1 else { return nil }
            return "\(uses[0].name) is given \(uses.count) times, but takes only one value: give it once"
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
