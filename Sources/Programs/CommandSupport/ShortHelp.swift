import ArgumentParser

/// What `-h` prints: the examples and the everyday options of a command, taken from its whole help.
package struct ShortHelp {
    package static let maxLines = 40

    /// The options that most commands share.
    private static let common = "<nodes> --group --node --label --control --json"
    /// By command, its further everyday options and arguments.
    package static let everyday = [
        "backup": "<file> --include-key",
        "beat": "<program> --to --every --once --schedule --lines",
        "compare": "<traces> --policy --html --pattern --time-column --node-column",
        "detect": "--config --notify --probe --level --listen --http --check-config",
        "explain": "--verbose",
        "fit": "<traces> --name --kind --output",
        "forget": "--state",
        "gossip": "--cluster --join --bind --every",
        "history": "--since --until --availability",
        "incidents": "--since --until --all",
        "invite": "--subscriber --operator --http --expires --list --revoke --state",
        "lead": "--cluster --etcd --exec --job --resign",
        "pause": "--for --until --until-heard --alerts-only --reason",
        "plan": "<trace> --profile --policy --every --nodes --html",
        "probe": "<url> --file --manifest --every --check --to",
        "record": "<paths> --for --on --off --csv",
        "relay": "--from --to --key --roles --server-key",
        "replay": "<trace> --policy --threshold --suggest --report",
        "resume": "",
        "simulate": "<scenario> --detector --policy --seed --runs",
        "status": "--state --all --watch",
        "swarm": "--to --nodes --every --crash --for",
        "top": "--sort --once",
        "tune": "<setting> --threshold --what-if --suggest --unset",
        "watch": "--from --members --to --exec",
    ]

    private let name: String
    private let configuration: CommandConfiguration
    private let lines: [Substring]

    /// Nil if the whole help is short enough.
    package init?(of configuration: CommandConfiguration, whole: String) {
        lines = whole.split(separator: "\n", omittingEmptySubsequences: false)
        guard lines.count > Self.maxLines, let name = configuration.commandName else { return nil }
        self.name = name
        self.configuration = configuration
    }

    package var text: String {
        let overview = lines.prefix { !$0.isEmpty }
        let usage = lines.drop { !$0.hasPrefix("USAGE:") }.prefix { !$0.isEmpty }
        let end = ["", "See '--help' for all options, and for the details."]
        var result = overview.map(String.init) + [""] + usage.map(String.init) + ["", "EXAMPLES:"]
        result += examples.map { "  " + $0 } + ["", "EVERYDAY OPTIONS:"]
        // On a narrow terminal, the last options give way.
        for entry in entries where result.count + entry.count + end.count <= Self.maxLines {
            result += entry.map(String.init)
        }
        return (result + end).joined(separator: "\n")
    }

    /// From the source, because the parser wraps them, and they could then not be copied.
    private var examples: [String] {
        let all = configuration.discussion.split(separator: "\n").drop { !$0.hasPrefix("Example") }
        return all.map { String($0.trimmingPrefix(/Examples?: ?/)) }.filter { !$0.isEmpty }.prefix(5).map(\.self)
    }

    /// The lines of each everyday option, the command's own first.
    private var entries: [[Substring]] {
        var all: [[Substring]] = []
        for line in lines.drop(while: { !$0.hasPrefix("USAGE:") }) {
            if line.hasPrefix("  -") || line.hasPrefix("  <") {
                all.append([line])
            } else if line.hasPrefix("   "), !all.isEmpty {
                all[all.count - 1].append(line)
            }
        }
        let wanted = "\(Self.everyday[name] ?? "") \(Self.common)".split(separator: " ")
        return wanted.compactMap { word in
            all.first { Self.begins($0[0], with: word) }
        }
    }

    /// An entry begins with its names, as in `--report, --html <file>  Write a page.`
    private static func begins(_ line: Substring, with word: Substring) -> Bool {
        let head = line.dropFirst(2).split(separator: "  ").first ?? ""
        let names = head.split(separator: ", ").compactMap { $0.split(separator: " ").first }
        return names.contains(word)
    }
}
