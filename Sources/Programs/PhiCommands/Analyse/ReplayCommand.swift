import ArgumentParser
import ArrivalReport
import CommandSupport
import Evaluation
import HeartbeatProtocol
import NetworkProfiles
import PhiAccrual
import PlainText
import Recordings
import Traces

struct ReplayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay",
        abstract: "Replay a trace or a recording through a detector, and report its quality of service.",
        discussion: """
            The time comes from the trace, so a day replays in seconds, always with the same result. A suspicion counts as an \
            outage, and not as a mistake, if the node restarted or was paused, or if the last of several levels suspected it too.

            \(formats)

            The replay of a recording gives the same events as the recorded detector. With --policy, it gives the events of \
            another policy. With --detector, --profile, or --interval, a new detector receives only the recording's arrivals.

            Examples:
            phi replay day.csv.gz --policy mistakes=1/10000hb --deadlines deadlines.csv
            phi replay recordings --policy mistakes=1/1h,within=4s
            phi replay recordings --detector akka
            phi replay backups.txt --job --schedule '0 3 * * 1-5' --timezone Europe/Berlin
            """)
    /// The trace formats, for the help of all commands that read traces.
    static let formats = """
        A trace is a table with a column of arrival times, such as CSV with the header 'node,seq,sent_ns,arrival_ns', the \
        output of 'ping -D', JSON Lines, a log, or a packet capture. It can be compressed with gzip. The report says how \
        it was read. docs/reference/traces.md describes the formats.

        A recording is a directory from 'phi detect --record' or 'phi record', or one of its files. Silences with a known cause, \
        such as a restart, a goodbye, or downtime of the detector, do not count as gaps between its arrivals.
        """

    @Argument(help: "Trace or recording to read; '-' is standard input.")
    var trace: String
    @Option(
        help:
            """
            Detection algorithm: 'adaptive', or a baseline such as 'normal' or 'akka,threshold=12' (default: adaptive, or that of the recording).
            """,
        transform: Parsing.model)
    var detector: DetectorSpec?
    @Option(help: ProfileOption.help, transform: Parsing.profile)
    var profile: ProfileOption?
    @Option(
        help: """
            When to suspect a node, such as 'mistakes=1/30d,within=3s', 'price=1000', or 'phi=8' (default: the levels 'suspect' \
            and 'evict' of 'phi detect'). docs/reference/configuration.md describes policies.
            """,
        transform: Parsing.policy)
    var policy: Policy?
    @Option(
        help: ArgumentHelp(
            "Interval between heartbeats, as if the nodes had announced it (default: learned from a trace, or as in the recording).",
            valueName: "duration"),
        transform: Parsing.duration
    )
    var interval: Duration?
    @Option(
        help: ArgumentHelp(
            "Number of heartbeats of each node to learn from before the evaluation starts.", valueName: "number"))
    var warmUp = 0
    @Option(
        help: ArgumentHelp(
            "CSV file with a row for each heartbeat: 'node,seq,arrival_ns,phi,deadline_ns'.", valueName: "file"))
    var deadlines: String?
    @Option(help: ArgumentHelp("File for all events, with one JSON object per line.", valueName: "file"))
    var events: String?
    @Option(
        help: ArgumentHelp(
            "Also write a self-contained HTML page with charts and the false suspicions to this file.",
            valueName: "file"))
    var report: String?
    @Flag(help: "Print one JSON object.")
    var json = false
    @Flag(help: "Also report how long the replay took.")
    var timing = false
    @OptionGroup(title: "Jobs")
    var jobs: ReplayedJobOptions
    @OptionGroup(title: "Reading traces")
    var reading: TraceArguments

    func validate() throws {
        guard warmUp >= 0 else { throw ValidationError("--warm-up must be at least 0, found \(warmUp)") }
        let detector = detector ?? .adaptive(.init())
        try profile?.validate(for: detector)
        try detector.validate(policy: policy)
    }

    func run() throws {
        let input = try reading.files([trace])[0]
        if input.isRecording, detector == nil, profile == nil, interval == nil, !jobs.isJob {
            try runRecording()
        } else {
            try runArrivals(input)
        }
    }

    private func runArrivals(_ input: ArrivalFile) throws {
        let (stated, levels) = try detectorAndLevels(for: input)
        var detector = stated
        let standard = detector.isAdaptive ? NetworkProfile.any : nil
        let profile = try profile.map { try $0.load() } ?? standard
        if let profile { detector = .adaptive(.init(profile: profile.lateness)) }
        var run = TraceRun(command: self, input: input, detector: detector, levels: levels, profile: profile?.name)
        try detector.open(&run)
    }

    /// Without --detector, a recording keeps its detector and its levels.
    private func detectorAndLevels(for input: ArrivalFile) throws -> (detector: DetectorSpec, levels: [Level]) {
        guard input.isRecording, detector == nil else { return (detector ?? .adaptive(.init())).under(policy) }
        let recorded = try DetectorSpec(parsing: try RecordingReader.header(of: [trace]).detector)
        try profile?.validate(for: recorded)
        try recorded.validate(policy: policy)
        guard policy == nil, let levels = try CheckpointSummary.first(of: trace)?.levels else {
            return recorded.under(policy)
        }
        return (recorded, levels)
    }

    private func runRecording() throws {
        let header = try RecordingReader.header(of: [trace])
        let made = try DetectorSpec(parsing: header.detector)
        guard policy == nil || made.usesPolicy else {
            throw ValidationError(
                "the recording was made with the detector '\(made)', which ignores policies: leave out --policy")
        }
        var run = RecordingRun(
            command: self, recorded: header.detector, detector: policy?.phi.map(made.with(threshold:)) ?? made)
        try run.detector.open(&run)
    }

    /// Runs the replay with the chosen model.
    private struct TraceRun: ModelVisitor {
        typealias Outcome = Void

        let command: ReplayCommand
        let input: ArrivalFile
        let detector: DetectorSpec
        let levels: [Level]
        let profile: String?
        mutating func visit<Model: ArrivalModel>(_ model: Model.Type, _ parameters: Model.Parameters) throws {
            try command.refuse(levels[0].policy, Model.self)
            // A file that turns out not to be in order is read again, which no output must precede.
            do {
                try replay(model, parameters, presumingOrder: command.deadlines == nil && command.events == nil)
            } catch let error as TraceError where error.needsSorting {
                try replay(model, parameters, presumingOrder: false)
            }
        }

        private func replay<Model: ArrivalModel>(
            _: Model.Type, _ parameters: Model.Parameters, presumingOrder: Bool
        ) throws {
            var replay = TraceReplay<Model>(
                levels: levels, model: parameters, interval: command.interval,
                job: command.jobs.replayed(in: command.reading.timezone), warmUp: command.warmUp,
                needsSteps: command.deadlines != nil || command.report != nil)
            let source = try input.open(presumingOrder: presumingOrder)
            let notes = ReadingNotes()
            var output = try ReplayOutput(command, apartFrom: try input.files)
            try replay.run(source) { event in
                try output.write(event, levels: levels)
            } onNote: { note in
                notes.print(note)
            } onProgress: { share in
                output.show(share)
            } onStep: { step in
                try output.write(step)
            }
            for hole in replay.holes {
                output.note("no arrivals from any node for \(hole.nanoseconds.seconds.formattedDuration): left out")
            }
            let nodes = replay.statuses(limit: 1000)
            for note in command.jobs.notes(about: nodes) { output.note(note) }
            output.jobs = nodes.filter { $0.levels[0].effectivePolicy.origin.source == .job }.compactMap(\.job)
            try output.finish(
                detector: detector, policy: levels[0].policy, profile: profile, quality: replay.report(),
                inputs: notes.summaries,
                withoutConnections: input.isRecording ? "not replayed" : "not in a trace")
            try notes.requireWhole()
        }
    }

    private struct RecordingRun: ModelVisitor {
        typealias Outcome = Void

        let command: ReplayCommand
        let recorded: String
        let detector: DetectorSpec
        mutating func visit<Model: ArrivalModel>(_ model: Model.Type, _ parameters: Model.Parameters) throws {
            if let policy = command.policy { try command.refuse(policy, Model.self) }
            var replay = RecordingReplay<Model>(
                of: recorded, model: parameters, policy: command.policy, warmUp: command.warmUp)
            let files = try RecordingReader.files([command.trace])
            var output = try ReplayOutput(command, apartFrom: files)
            var isWhole = true
            let reader = try RecordingReader(files)
            if !reader.hasClosings {
                output.note(
                    "phi: this recording was made by an earlier version: its replay suspects "
                        + "no node because of a closed connection")
            }
            try replay.run(reader) { event, levels, wallOffset in
                try output.write(event, levels: levels, wallOffset: wallOffset)
            } onDamage: { damage in
                isWhole = isWhole && damage.isTorn
                output.note("phi: \(damage)")
            } onProgress: { share in
                output.show(share)
            } onStep: { step in
                try output.write(step)
            }
            guard let policies = replay.policies else { return }
            try output.finish(
                detector: detector, policy: policies.effectivePolicy(nil, level: 0).policy, profile: nil,
                quality: replay.report())
            if !isWhole { throw ExitCode(1) }
        }
    }

    private func refuse<Model: ArrivalModel>(_ policy: Policy, _: Model.Type) throws {
        if let reason = Model.refusal(of: policy) {
            throw ValidationError("\(InvalidPolicy(policy, refusedBecause: reason))")
        }
    }
}

/// The output of a replay: files during the run, and a report at the end.
private struct ReplayOutput: ~Copyable {
    private let command: ReplayCommand
    private var deadlines: OutputFile?
    private var events: OutputFile?
    private var report: OutputFile?
    private var digest = ReplayDigest()
    private var log = ReplayLog()
    private var heartbeats = 0
    private var progress = ProgressLine(after: .seconds(1))
    private let start = ContinuousClock().now
    /// The jobs that follow their own rule at the end.
    var jobs: [JobStatus] = []

    init(_ command: ReplayCommand, apartFrom sources: [String]) throws {
        self.command = command
        deadlines = try command.deadlines.map { try OutputFile(path: $0, apartFrom: sources) }
        let written = command.deadlines.map { [$0] } ?? []
        events = try command.events.map { try OutputFile(path: $0, apartFrom: sources + written) }
        report = try command.report.map {
            try OutputFile(path: $0, apartFrom: sources + written + [command.events].compactMap(\.self))
        }
        try deadlines?.write("node,seq,arrival_ns,phi,deadline_ns\n")
    }
    deinit {
        var progress = progress
        progress.clear()
    }

    mutating func write(_ event: Event, levels: [Level], wallOffset: Int64 = 0) throws {
        if events != nil { try events?.write(log.line(event, levels: levels, wallOffset: wallOffset)) }
    }
    mutating func write<Model>(_ step: TraceReplay<Model>.Step) throws {
        heartbeats += 1
        if report != nil, let gap = step.gap { digest.add(gap, of: step.node) }
        guard deadlines != nil else { return }
        let phi = step.phi.map { "\($0)" } ?? ""
        let deadline = step.deadline.map { "\($0)" } ?? ""
        try deadlines?.write("\(CSVCell.written(step.node)),\(step.sequence),\(step.arrival),\(phi),\(deadline)\n")
    }
    mutating func show(_ share: Double?) {
        progress.show(share.map { "\(Int($0 * 100)) % read, \(heartbeats) heartbeats" } ?? "\(heartbeats) heartbeats")
    }
    mutating func note(_ line: String) {
        progress.clear()
        Console.note(line)
    }

    mutating func finish(
        detector: DetectorSpec, policy: Policy, profile: String?, quality: QualityReport,
        inputs: [TraceSummary] = [], withoutConnections: String? = nil
    ) throws {
        let time = ContinuousClock().now - start
        progress.clear()
        try deadlines?.finish()
        try events?.finish()
        var run = ReplayReport(
            trace: command.trace, inputs: inputs, detector: detector.description,
            policy: detector.usesPolicy ? policy.description : nil, profile: profile, quality: quality,
            withoutConnections: withoutConnections,
            timing: command.timing ? .init(seconds: Double(time.nanoseconds) / 1e9, heartbeats: heartbeats) : nil)
        if !jobs.isEmpty {
            run.jobRule = jobs.count == 1 ? jobs[0].rule : "each has a due time and a margin of its own"
        }
        if report != nil {
            let page = ReplayPage(facts: run.rows, quality, digest)
            try report?.write(page.html)
            try report?.finish()
        }
        if command.json {
            Console.print(try FormerName.Document.replay.json(run))
        } else {
            for line in run.table { Console.print(line) }
        }
    }
}

/// Formats the events of a replay as the feed publishes them. The epoch is 0, because no service owns this log.
private struct ReplayLog {
    private var sequence: UInt64 = 0
    private var previous: [FeedTopic: UInt64] = [:]

    /// - Parameter wallOffset: The offset from an instant to Unix nanoseconds.
    mutating func line(_ event: Event, levels: [Level], wallOffset: Int64) throws -> String {
        sequence += 1
        let message = EventMessage(event, levels: levels) { topic, instant in
            EventPosition(
                epoch: 0, sequence: sequence, previous: previous[topic] ?? 0,
                at: Timestamp(unixNanoseconds: instant.nanoseconds.addingSaturated(wallOffset)))
        }
        previous[message.topic] = sequence
        return String(decoding: try WireJSON.encode(message), as: UTF8.self) + "\n"
    }
}
