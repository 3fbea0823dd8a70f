import ArgumentParser
import Logging
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiDetectorService
import PhiPlatform
import PhiRecordings
import PhiRequests
import PhiZeroMQ

struct RecordCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "record",
        abstract: "Record heartbeats, or export a recording as a trace.",
        discussion: """
            To record beside a detector, start it with --record DIR, because only one program can have the port for heartbeats.

            With a directory, the command receives heartbeats itself, and records them until you stop it. With --on or --off, \
            a detector that was started with 'phi detect --record DIR' starts or stops its own recording. --control, \
            --timeout, and --json apply only then.

            A recording contains every input of a detector, and 'phi replay' replays it. With --csv, the command \
            exports recordings as a trace for exchange: one arrival per row, with the header \
            'node,seq,sent_ns,arrival_ns'. It skips damaged parts, reports them, and exits with status 1. An \
            unfinished last record does not count as damage.

            Example: phi record --for 1h recording
            Example: phi record --csv day.csv /var/lib/phi/recording
            """)

    enum Switch: String, EnumerableFlag {
        case on, off
        static func help(for turn: Switch) -> ArgumentHelp? {
            turn == .on ? "Start recording in a running detector." : "Stop recording in a running detector."
        }
    }
    @Option(
        name: .customLong("heartbeats"),
        help: ArgumentHelp(
            """
            Endpoint to bind; nodes connect to it and send heartbeats (repeatable; default tcp://127.0.0.1:7710).
            """, valueName: "endpoint"))
    var heartbeatsLists: [EndpointList] = []
    var heartbeats: [Endpoint] { heartbeatsLists.flatMap(\.endpoints) }
    @Option(
        name: .customLong("connect"),
        help: ArgumentHelp(
            "Endpoint to connect to; a node binds it with 'phi beat --bind' (repeatable).", valueName: "endpoint"))
    var connectLists: [EndpointList] = []
    var connect: [Endpoint] { connectLists.flatMap(\.endpoints) }
    @Option(
        name: .customLong("for"), help: ArgumentHelp("Stop after this time.", valueName: "duration"),
        transform: Parsing.duration)
    var time: Duration?
    @Flag
    var turn: Switch?
    @OptionGroup var detector: RequestOptions
    @Option(help: ArgumentHelp("Export recordings as a trace to this file; '-' is standard output.", valueName: "file"))
    var csv: String?
    @Argument(
        help:
            "Directory to record in. With --csv: recordings to read, as directories, or as files in the order in which they were written."
    )
    var paths: [String] = []
    @OptionGroup(title: "Security") var roles: RolesOption

    func validate() throws {
        if turn != nil {
            guard paths.isEmpty, csv == nil else {
                throw ValidationError(
                    "--on and --off cannot be combined with paths or --csv: "
                        + "the running detector records in its own directory"
                )
            }
        } else if csv != nil {
            guard !paths.isEmpty else {
                throw ValidationError("no recordings: name the files or directories to export with --csv")
            }
        } else if paths.count != 1 {
            throw ValidationError(
                "expected one directory to record in, found \(paths.count): name one, or use --csv, --on, or --off")
        }
    }

    func run() async throws {
        if let turn {
            try detector.answer(.record(turn == .on)) { (answer: RecordAnswer) in
                [
                    answer.file.map { "recording to \($0)" }
                        ?? "recording is off; earlier recordings are in \(answer.folder)"
                ]
            }
        } else if let csv {
            try export(to: csv)
        } else {
            try await recordByItself(in: paths[0])
        }
    }

    /// Runs a detector without reachable event and control endpoints: these are within this process.
    private func recordByItself(in folder: String) async throws {
        var configuration = ServiceConfiguration()
        if !heartbeats.isEmpty || !connect.isEmpty { configuration.heartbeats = heartbeats }
        configuration.connect = connect
        (configuration.events, configuration.control) = (["inproc://events"], ["inproc://control"])
        configuration.record = RecordingBounds(folder: folder)
        raiseOpenFileLimit()
        let logger = LogFormat.logfmt.logger(label: "phi.record")
        let access = try await roles.access(with: detector.keys, at: heartbeats + connect, logger: logger)
        let service: DetectorService
        do {
            service = try DetectorService(configuration, access: access, logger: logger)
        } catch let error as ZeroMQError where error.code == EADDRINUSE {
            Console.error("if a detector has this port, let it record: start it with 'phi detect --record \(folder)'")
            throw error
        }
        Console.note(
            "recording heartbeats received at \(service.endpoints.heartbeats.joined(separator: ", ")) in \(folder)")
        await untilStopped { [time] in try? await Task.sleep(for: time ?? .forever) }
        service.stop()
    }

    private func export(to csv: String) throws {
        let files = try RecordingReader.files(paths)
        var file = try OutputFile(path: csv, apartFrom: files)
        var export = TraceExport(names: try TraceExport.names(in: RecordingReader(files)))
        var reader = try RecordingReader(files)
        var progress = ProgressLine(after: .seconds(1))
        defer { progress.clear() }
        try file.write(TraceExport.header)
        var parts = 0
        var (isWhole, hasBegun) = (true, false)
        while let part = try reader.next() {
            switch part {
            case .beginning: hasBegun = true
            case .damage(let damage):
                progress.clear()
                Console.note("phi: \(damage)")
                isWhole = isWhole && damage.isTorn
            default: break
            }
            try file.write(try export.rows(of: part))
            parts += 1
            if parts % 1024 == 0 { progress.show("\(Int(reader.share * 100)) % read") }
        }
        try file.finish()
        if !isWhole || !hasBegun { throw ExitCode(1) }
    }
}
