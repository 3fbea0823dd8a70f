import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiComparison
import PhiEvents
import PhiNetworkProfiles
import PhiRecordings

struct FitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fit",
        abstract: "Create a network profile from traces or recordings.",
        discussion: """
            A profile describes how late heartbeats arrive on one kind of network. 'phi detect --profile' and 'phi \
            replay --profile' use it for nodes with few heartbeats. All traces have the same weight, whatever their \
            length.

            With two or more traces, the command also prints how much a profile helps: false suspicions and timeouts of each \
            trace's nodes during their first heartbeats, without a profile and with a profile of the other traces.

            \(ReplayCommand.formats)

            Example: phi fit a.csv.gz b.csv.gz --name depot --kind wifi --origin a.csv.gz='own recording' -o depot.json
            """)

    @Argument(help: "Traces or recordings to read, each with at least 1000 heartbeats.")
    var traces: [String]
    @Option(help: "Name of the profile: letters a–z, digits, and hyphens.")
    var name: String
    @Option(help: "Kind of network: \(NetworkProfile.Kind.allCases.map(\.rawValue).joined(separator: ", ")).")
    var kind = NetworkProfile.Kind.other
    @Option(help: ArgumentHelp("Description of the network, in one sentence.", valueName: "text"))
    var description = ""
    @Option(
        help: ArgumentHelp(
            """
            FILE=TEXT: where a trace comes from, and its licence; the profile contains this text (repeatable).
            """, valueName: "file=text"),
        transform: Parsing.origin)
    var origin: [Origin] = []
    @Option(name: .shortAndLong, help: ArgumentHelp("File to write; '-' is standard output.", valueName: "file"))
    var output: String
    @OptionGroup(title: "Reading traces")
    var reading: TraceArguments

    struct Origin: Hashable, Sendable {
        var file: String
        var text: String
    }

    func validate() throws {
        guard NetworkProfile.isName(name) else {
            throw ValidationError(
                "--name \"\(name)\" is invalid: use 1 to 40 letters a–z, digits, and hyphens, starting with a letter")
        }
        guard !traces.contains("-") else {
            throw ValidationError(
                "'-' (standard input) cannot be used, because a profile contains the file names of its traces: give files instead"
            )
        }
        let files = traces.map(Self.file)
        if let double = files.first(where: { file in files.count { $0 == file } > 1 }) {
            throw ValidationError("two traces have the file name \(double): rename one of them, or list it only once")
        }
        if let stranger = origin.first(where: { !files.contains($0.file) }) {
            throw ValidationError(
                "--origin names \(stranger.file), which is not one of the traces: \(files.joined(separator: ", "))")
        }
    }

    private static func file(_ path: String) -> String { path.split(separator: "/").last.map(String.init) ?? path }

    func run() throws {
        let (inputs, notes) = (try reading.files(traces), ReadingNotes())
        var progress = ProgressLine(after: .zero)
        defer { progress.clear() }
        var fitted: [FittedTrace] = []
        for (number, input) in inputs.enumerated() {
            let path = input.path
            progress.show("reading \(number + 1) of \(traces.count): \(path)")
            let origin = origin.last { $0.file == Self.file(path) }?.text
            let trace = try FittedTrace(input, origin: origin, onNote: notes.print)
            if let twin = fitted.first(where: { $0.source.sha256 == trace.source.sha256 }) {
                throw SameTrace(files: [twin.source.trace, trace.source.trace])
            }
            fitted.append(trace)
        }
        let fit = ProfileFit(fitted) { progress.show("evaluating \($0 + 1) of \(traces.count): \(traces[$0])") }
        let profile = try NetworkProfile(
            name: name, kind: kind, description: description, provenance: fit.sources, estimator: ProfileFit.estimator,
            calibration: fit.calibration, lateness: fit.lateness)
        let json = try WireJSON.encode(profile)
        if output == "-" {
            Console.print(json)
            progress.clear()
            for line in notes.lines { Console.note(line) }
        } else {
            var file = try OutputFile(path: output, apartFrom: try inputs.flatMap { try $0.files })
            try file.write(String(decoding: json, as: UTF8.self) + "\n")
            try file.finish()
            progress.clear()
            for line in notes.lines + Self.table(fit) { Console.print(line) }
        }
        try notes.requireWhole()
    }

    private struct SameTrace: Error, CustomStringConvertible {
        var files: [String]
        var description: String { "\(files.joined(separator: " and ")) have the same content: list each trace once" }
    }

    private static func table(_ fit: ProfileFit) -> [String] {
        guard !fit.rows.isEmpty else { return [] }
        var lines = [
            "DURING THE FIRST HEARTBEATS                                 WITHOUT PROFILE        PROFILE OF THE OTHER TRACES",
            "TRACE                             POLICY                    FALSE       TIMEOUT    FALSE       TIMEOUT",
        ]
        for row in fit.rows {
            lines.append(
                [
                    row.trace.padded(to: 28), "\(row.horizon)".paddedLeft(to: 4), "\(row.policy)".padded(to: 25),
                    mistakes(row.alone).padded(to: 11), timeout(row.alone).padded(to: 10),
                    mistakes(row.profiled).padded(to: 11), timeout(row.profiled),
                ].joined(separator: " "))
        }
        return lines + [
            "FALSE: false suspicions per 1000 heartbeats. TIMEOUT: mean timeout, in intervals between heartbeats."
        ]
    }
    private static func mistakes(_ trial: ColdStartTrial) -> String { (trial.rate * 1000).decimals(1) }
    private static func timeout(_ trial: ColdStartTrial) -> String { trial.timeout.decimals(2) }
}

extension NetworkProfile.Kind: ExpressibleByArgument {}
