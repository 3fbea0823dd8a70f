import ArgumentParser
import PhiArrivalFiles
import PhiArrivals
import PhiCivilTime
import PhiCommandSupport
import PhiTraces

/// The options of all commands that read traces. Each overrides a guess.
struct TraceArguments: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            Regular expression that selects the lines that are heartbeats. Its first group names the node (default: in a log, \
            the kind of message that is frequent and regular).
            """, valueName: "regex"),
        transform: { text in
            _ = try Parsing.explained { try TracePattern(text) }
            return text
        })
    var pattern: String?
    @Option(
        help: ArgumentHelp(
            "Column of arrival times, by name or by number from 1; 'Date,Time' joins two (default: guessed).",
            valueName: "column"))
    var timeColumn: String?
    @Option(
        help: ArgumentHelp(
            """
            Column that names the nodes, or several with commas; 'message:3' for the third word of a column, 'none' if all \
            rows belong to one node, 'headers' if each column is a node, 'headers:web,db' if only these columns are \
            nodes (default: guessed).
            """, valueName: "column"))
    var nodeColumn: String?
    @Option(help: ArgumentHelp("Column of sequence numbers, or 'none' (default: guessed).", valueName: "column"))
    var sequenceColumn: String?
    @Option(help: ArgumentHelp("Column that marks failed checks, or 'none' (default: guessed).", valueName: "column"))
    var statusColumn: String?
    @Option(
        help: ArgumentHelp(
            """
            Statuses that mean success, with commas between them, such as 'Activo,Reply in*'; every other status is a \
            failed check (default: known words such as 'up' and 'ok').
            """, valueName: "values"))
    var successValues: String?
    @Option(help: "Unit of times that are numbers (default: that of the header, or else by their magnitude).")
    var unit: TimeUnit?
    @Option(
        help: ArgumentHelp(
            "How times are written, such as '%d/%m/%Y %H:%M:%S', 'day-first', or 'month-first' (default: guessed).",
            valueName: "format"),
        transform: { text in try Parsing.explained { try TimeFormat(parsing: text) } })
    var timeFormat: TimeFormat?
    @Option(
        name: [.long, .customLong("tz")],
        help: ArgumentHelp(
            "Zone of times without an offset, such as 'Europe/Berlin', '+01:00', or 'local' (default: UTC).",
            valueName: "zone"),
        transform: { text in try Parsing.explained { try CivilZone(named: text) } })
    var timezone: CivilZone?

    var options: TraceOptions {
        let successes = successValues?.split(separator: ",", omittingEmptySubsequences: false) ?? []
        var options = TraceOptions(
            unit: unit, timeColumn: timeColumn, nodeColumn: nodeColumn, sequenceColumn: sequenceColumn,
            statusColumn: statusColumn, successValues: successes.map { String($0) }, timeFormat: timeFormat,
            zone: timezone, pattern: pattern)
        options.command = (["phi"] + CommandLine.arguments.dropFirst().map(\.quotedForShell)).joined(separator: " ")
        return options
    }

    /// The files of a command line.
    ///
    /// - Throws: If an option applies to none of them.
    func files(_ paths: [String]) throws -> [ArrivalFile] {
        let files = paths.map { ArrivalFile($0, options: options) }
        guard let option = options.firstOption, files.allSatisfy(\.isRecording) else { return files }
        throw ValidationError(
            files.isEmpty
                ? "\(option) needs a trace: name one" : "\(option) cannot be used with a recording: leave it out")
    }
}
