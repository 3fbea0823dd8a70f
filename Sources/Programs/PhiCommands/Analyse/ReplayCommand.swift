import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiEvaluation
import PhiEvents
import PhiNetworkProfiles
import PhiRecordings

struct ReplayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay",
        abstract: "Replay a trace or a recording through a detector, and report its quality of service.",
        discussion: """
            'phi replay FILE' says how regular the heartbeats are, when nodes were down, and what to set. Add --threshold or --policy to try a setting.

            The time comes from the trace, so a day replays in seconds, always with the same result. A suspicion counts as an \
            outage, and not as a false suspicion, if the node restarted, was paused, or failed a check, or if Phi's last level, 'evict', \
            would have suspected it without --policy, --detector, and --profile.

            With --group or --node, all nodes are replayed, and only the selected ones count. If a file to write is '-', it goes to \
            standard output, and the results go to standard error.

            \(formats)

            The replay of a recording gives the same events as the recorded detector. With --policy, it gives the events of \
            another policy. With --detector, --profile, or --interval, a new detector receives only the recording's arrivals.

            Examples:
            phi replay day.csv.gz --policy mistakes=1/10000hb --deadlines deadlines.csv
            phi replay day.csv.gz --threshold 4
            phi replay app.log --pattern 'heartbeat from ([^ ]+)'
            phi replay recordings --suggest
            phi replay recordings --policy after=7s --group edge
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
        name: .customLong("detector"),
        help: ArgumentHelp(
            """
            Detection algorithm: 'adaptive', or a baseline such as 'normal' or 'akka,threshold=12' (default: adaptive, or that of the recording).
            """, valueName: "detector"),
        transform: { NamedDetector(spec: try Parsing.model($0), text: $0) })
    var named: NamedDetector?
    @Option(help: ProfileOption.help, transform: Parsing.profile)
    var profile: ProfileOption?
    @Option(
        help: """
            A setting to try, as in 'phi tune': 'after=7s', 'mistakes=1/30d,within=3s', or 'evict=timeout=1m' (default: the \
            policies of 'phi detect', or of the recording). docs/reference/configuration.md describes policies.
            """,
        transform: PolicySetting.init)
    var policy: PolicySetting?
    @OptionGroup var threshold: ThresholdOption
    @Flag(help: "Suggest settings for nodes that were often suspected and came back by themselves.")
    var suggest = false
    @OptionGroup var nodes: SelectionOptions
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
        name: [.long, .customLong("html")],
        help: ArgumentHelp(
            "Also write a self-contained HTML page with charts, the outages, and the false suspicions to this file.",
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

    /// With the name that the user has written, such as `akka` for the algorithm `logistic`.
    struct NamedDetector {
        let spec: DetectorSpec
        let text: String

        var name: String { text.prefix { $0 != "," }.trimmedSetting }
    }
    var detector: DetectorSpec? { named?.spec }

    func validate() throws {
        guard nodes.label.isEmpty else {
            throw ValidationError("traces and recordings have no labels: use --group or --node")
        }
        guard warmUp >= 0 else { throw ValidationError("--warm-up must be at least 0, found \(warmUp)") }
        let detector = detector ?? .adaptive(.init())
        try profile?.validate(for: detector)
        let policy = try threshold.setting(with: policy)
        try detector.validate(policy: policy?.edit.wholePolicy)
        guard !suggest || policy?.level == nil else {
            throw ValidationError("--suggest is about the first level: leave out the level in --policy")
        }
    }

    func run() throws {
        let policy = try threshold.setting(with: policy)
        let input = try reading.files([trace])[0]
        let isExact = input.isRecording && detector == nil && profile == nil && interval == nil && !jobs.isJob
        // Without --detector, a recording keeps its detector and its levels.
        let recorded = input.isRecording && detector == nil ? try RecordingReader.header(of: [trace]).detector : nil
        let stated = try recorded.map { try DetectorSpec(parsing: $0) } ?? detector ?? .adaptive(.init())
        if isExact, policy != nil, !stated.usesPolicy {
            throw ValidationError(
                "the recording was made with the detector '\(stated)', which ignores policies: leave out --policy")
        }
        try profile?.validate(for: stated)
        let needsLevels = recorded != nil && (!isExact || policy != nil)
        let levels = try (needsLevels ? CheckpointSummary.first(of: trace)?.levels : nil) ?? Level.standard(for: stated)
        var question = try question(trying: policy, about: levels)
        // If no header is readable, the replay itself says what is wrong with the recording.
        if input.isRecording, let header = try? RecordingReader.lastHeader(of: [trace]) {
            question.waits.stated = header.statedWaits
        }
        let tried = try Parsing.explained {
            try question.edit?.applied(in: PolicyTable(levels: levels), to: .everyone, level: question.level)
        }
        try stated.validate(policy: tried)

        var chosen = (tried ?? (recorded == nil ? levels[0].policy : nil))?.phi.map(stated.with(threshold:)) ?? stated
        let profile = try profile.map { try $0.load() } ?? (chosen.isAdaptive && !isExact ? NetworkProfile.any : nil)
        if let profile { chosen = .adaptive(.init(profile: profile.lateness)) }
        let standardModel = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
        if !chosen.isAdaptive || self.profile != nil {
            question.standard = StandardDetector(
                levels: chosen.isAdaptive ? levels : Level.standard, model: standardModel)
        }
        let replay = ReplayRun(
            command: self, input: input, recorded: isExact ? recorded : nil, detector: chosen, levels: levels,
            question: question, tried: tried, profile: profile?.name)
        try replay.run()
    }

    private func question(trying policy: PolicySetting?, about levels: [Level]) throws -> ReplayQuestion {
        var question = ReplayQuestion(edit: policy?.edit)
        question.nodes = try nodes.selection
        guard let name = policy?.level else { return question }
        guard let level = levels.firstIndex(where: { $0.name == name }) else {
            throw ValidationError(
                "unknown level \"\(name)\": expected one of \(levels.map(\.name).joined(separator: ", "))")
        }
        question.level = level
        return question
    }
}
