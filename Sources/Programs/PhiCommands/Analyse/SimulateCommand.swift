import ArgumentParser
import PhiAccrual
import PhiArrivals
import PhiCommandSupport
import PhiComparison
import PhiConfiguration
import PhiEvents
import PhiPlainText
import PhiSimulation
import PhiTraces

struct SimulateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Run a scenario of nodes, network faults, and crashes in virtual time, and compare algorithms on it.",
        discussion: """
            The command prints how many running nodes each algorithm suspected, how many crashes it found, and how long that \
            took. It compares your algorithm with fixed timeouts of three and five intervals, and with the defaults of Akka \
            and Cassandra. docs/reference/simulation.md describes scenario files.

            Example: phi simulate rolling-deploy.txt --policy mistakes=1/1h,within=4s --seed 7
            """)

    @Argument(help: "Scenario to read.")
    var scenario: String
    @Option(
        help: "Detection algorithm: 'adaptive' (default), or a baseline such as 'akka,threshold=12'.",
        transform: Parsing.model)
    var detector: DetectorSpec?
    @Option(
        help:
            "When to suspect, such as 'mistakes=1/1h,within=4s' (default: the levels 'suspect' and 'evict' of 'phi detect').",
        transform: Parsing.policy)
    var policy: Policy?
    @Option(help: ArgumentHelp("Seed for random choices: equal seeds give equal results.", valueName: "number"))
    var seed: UInt64 = 1
    @Option(
        help: ArgumentHelp("Number of runs, each with the next seed. The results are added up.", valueName: "number"))
    var runs = 1
    @Flag(help: "Run only your algorithm, without the others.")
    var alone = false
    @Flag(help: "Never hold suspicions during mass silence.")
    var noHolds = false
    @Flag(help: "Also print each event of the detector chosen with --detector.")
    var events = false
    @Flag(help: "Print one JSON object.")
    var json = false
    @OptionGroup(title: "Reading traces")
    var reading: TraceArguments

    /// A scenario is a small text.
    private static let maxFileSize = 1 << 20

    private static let maxRuns = 10_000

    func validate() throws {
        try detector?.validate(policy: policy)
        guard (1...Self.maxRuns).contains(runs) else {
            throw ValidationError("invalid number of runs \(runs): expected 1 to \(Self.maxRuns)")
        }
        guard !events || runs == 1 else { throw ValidationError("'--events' needs a single run: omit '--runs'") }
    }

    func run() async throws {
        let text = String(fileBytes: try InputFile.contents(ofFile: scenario, upTo: Self.maxFileSize))
        var parsed = try Scenario(parsing: text, file: scenario)
        let notes = ReadingNotes()
        if parsed.recordings.isEmpty { _ = try reading.files([]) }
        for name in parsed.recordings {
            // Beside the scenario, wherever the command runs.
            let folder = scenario.lastIndex(of: "/").map { scenario[...$0] } ?? ""
            let path = name.hasPrefix("/") ? name : folder + name
            let recorded = try RecordedDelays(ofFile: path, options: reading.options, onNote: notes.print)
            parsed.set(recorded.delays, ofRecording: name)
        }
        var lines: [String] = []
        var report = SimulationReport(scenario: scenario, seed: seed, runs: runs)
        let settings = settings(for: parsed)
        let outcomes =
            if events {
                try Simulation(parsed, seed: seed).run(settings) { event, time in
                    lines.append(event.line(at: time, levels: settings[0].levels))
                }
            } else {
                try await outcomes(of: parsed, settings)
            }
        for (settings, outcome) in zip(settings, outcomes) { report.add(outcome, of: settings) }
        if json { return Console.print(try WireJSON.encode(notes.adding(to: report))) }
        for line in notes.lines + lines + report.table { Console.print(line) }
    }

    /// Runs all seeds, on all cores, and adds up the outcomes of each detector.
    private func outcomes(
        of scenario: Scenario, _ settings: [Simulation.Settings]
    ) async throws -> [SimulationOutcome] {
        let seeds = (0..<runs).map { seed &+ UInt64($0) }
        let outcomes = try await withThrowingTaskGroup(of: (UInt64, [SimulationOutcome]).self) { group in
            for seed in seeds {
                group.addTask {
                    try Task.checkCancellation()
                    return (seed, try Simulation(scenario, seed: seed).run(settings))
                }
            }
            return try await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        var sums = outcomes[seed] ?? []
        for seed in seeds.dropFirst() {
            for (index, outcome) in (outcomes[seed] ?? []).enumerated() { sums[index].add(outcome) }
        }
        return sums
    }

    /// The user's detector first, then the baselines.
    private func settings(for scenario: Scenario) -> [Simulation.Settings] {
        let standard = ServiceConfiguration()
        // A stated 'adaptive' has the profile of the default one, too.
        let baseline = detector.flatMap { $0.isAdaptive ? nil : $0 }
        let (spec, levels) = (baseline ?? standard.model).under(policy)
        let own = Simulation.Settings(
            detector: spec, levels: levels, hold: noHolds ? nil : standard.suspicion.hold,
            onClose: spec.isAdaptive ? standard.suspicion.onClose : .never)
        return alone ? [own] : [own] + Simulation.Settings.baselines(for: scenario)
    }
}
