import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiComparison
import PhiComparisonReport
import PhiEvaluation
import PhiEvents
import PhiNetworkProfiles
import PhiRecordings
import PhiTraces

struct CompareCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "compare",
        abstract:
            "Compare algorithms on traces or recordings: timeouts at equal rates of false suspicions, and calibration.",
        discussion: """
            The first table has one setting for all traces, as in a fleet: the default policy, each --policy, and fixed \
            timeouts. It compares their mean timeout with that of the best baseline algorithm at the same rate of false \
            suspicions. Every trace weighs the same, and each baseline has one parameter for all of them.

            Then, for each trace and each rate of false suspicions per heartbeat that the trace is long enough for, \
            the command prints the mean timeout of the adaptive algorithm, that of the best of \
            \(DetectorRegistry.compared.count.spelledOut) baselines, and their ratio. Each baseline has the \
            parameter that is best for this trace and rate in hindsight. A ratio below 1 means that the adaptive \
            algorithm has a shorter timeout than every baseline. A timeout is deadline minus arrival, averaged after \
            200 heartbeats per node. Each ratio has a 90 % bootstrap interval. \
            docs/how-to/evaluate.md explains the results.

            \(ReplayCommand.formats)

            Examples:
            phi compare recording --policy mistakes=1/1h
            phi compare traces/*.csv.gz --json > comparison.json
            """)

    @Argument(help: "Traces or recordings to read.")
    var traces: [String] = []
    @Option(
        help: "Another policy for the table with one setting for all, such as 'price=1000,within=10x' (repeatable).",
        transform: Parsing.policy)
    var policy: [Policy] = []
    @Flag(help: "Also compare on synthetic recordings with known distributions, in separate tables.")
    var synthetic = false
    @Option(
        help: ArgumentHelp("Seed for synthetic recordings: equal seeds give equal recordings.", valueName: "number"))
    var seed: UInt64 = 1
    @Flag(help: "Also print results on the second half of each trace, with parameters chosen on the first half.")
    var holdOut = false
    @Flag(
        help: """
            Print another comparison instead: false suspicions and timeouts during the first heartbeats of new nodes. \
            Each recording is evaluated with a profile of the others.
            """)
    var coldStart = false
    @Option(
        help: ArgumentHelp(
            "Traces that were measured together: with --cold-start, none is evaluated with a profile of the others (repeatable).",
            valueName: "name,name"))
    var campaign: [String] = []
    @Flag(help: "Print a check instead: whether the adaptive algorithm keeps its budgets of false suspicions.")
    var checkBudgets = false
    @Flag(help: "Print one JSON object.")
    var json = false
    @Option(
        name: [.long, .customLong("report")],
        help: ArgumentHelp(
            """
            Also write a self-contained HTML page to this file: the comparison tables, and for each trace charts of \
            mean timeout and rate of false suspicions, calibration of φ, gap lengths, and φ around some false suspicions.
            """, valueName: "file"))
    var html: String?
    @OptionGroup(title: "Reading traces")
    var reading: TraceArguments

    func validate() throws {
        guard synthetic || !traces.isEmpty else {
            throw ValidationError("no traces: name at least one trace to read, or use --synthetic")
        }
        guard !(coldStart && checkBudgets) else {
            throw ValidationError("--cold-start and --check-budgets cannot be combined: use one of them")
        }
        guard !coldStart || !synthetic else {
            throw ValidationError("--cold-start and --synthetic cannot be combined: --cold-start needs recordings")
        }
        guard !holdOut || !(coldStart || checkBudgets) else {
            throw ValidationError("--hold-out cannot be combined with --cold-start or --check-budgets: use one of them")
        }
        guard campaign.isEmpty || coldStart else {
            throw ValidationError("--campaign needs --cold-start: only that comparison uses profiles")
        }
        guard policy.isEmpty || !(coldStart || checkBudgets) else {
            throw ValidationError("--policy cannot be combined with --cold-start or --check-budgets: use one of them")
        }
        for policy in policy {
            if let reason = AdaptiveModel.refusal(of: policy) { throw InvalidPolicy(policy, refusedBecause: reason) }
        }
        guard html == nil || !(coldStart || checkBudgets) else {
            throw ValidationError("--html cannot be combined with --cold-start or --check-budgets: use one of them")
        }
    }

    func run() async throws {
        let files = try reading.files(traces)
        let families = synthetic ? SyntheticFamily.allCases.map { RecordingSource.synthetic($0, seed: seed) } : []
        let work = ParallelRuns(sources: files.map(RecordingSource.file) + families)
        if coldStart {
            try await compareColdStarts(work)
        } else if checkBudgets {
            let checks = zip(work.sources, try await work.outcomes { recording, _ in BudgetCheck.checks(recording) })
            func all(synthetic: Bool) -> [BudgetCheck] {
                checks.filter { $0.0.isSynthetic == synthetic }.flatMap(\.1)
            }
            try show(
                BudgetReport(recordings: all(synthetic: false), synthetic: all(synthetic: true)), work.notes,
                as: ComparisonTables.budgetChecks)
        } else {
            try await compare(work, reading: try files.flatMap { try $0.files })
        }
        try work.notes.requireWhole()
    }

    private func compareColdStarts(_ work: ParallelRuns) async throws {
        let names = traces.map(RecordedArrivals.name(ofFile:))
        let campaigns = campaign.map { $0.split(separator: ",").map(String.init) }
        for name in campaigns.joined() where !names.contains(name) {
            throw ValidationError(
                "--campaign \(name): no trace has this name; expected one of \(names.joined(separator: ", "))")
        }
        let profiles = try await work.outcomes { recording, _ in
            (name: recording.name, profile: LatenessProfile(of: recording))
        }
        let builtIn = NetworkProfile.any?.lateness
        let recordings = try await work.outcomes { recording, onProgress in
            let related = campaigns.first { $0.contains(recording.name) } ?? [recording.name]
            let others = profiles.filter { !related.contains($0.name) }.compactMap(\.profile)
            let profile = LatenessProfile(mixing: others.map { ($0, 1) }) ?? builtIn
            return ColdStart(recording, profile: profile, onProgress: onProgress)
        }
        try show(ColdStart(recordings), work.notes, as: ComparisonTables.coldStart)
    }

    private func show<Results: Encodable>(_ results: Results, _ notes: ReadingNotes, as table: (Results) -> [String])
        throws
    {
        if json {
            Console.print(try WireJSON.encode(notes.adding(to: results)))
        } else {
            for line in notes.lines { Console.print(line) }
            Console.print("Timeouts alone are compared: traces have no closed connections.")
            for line in [""] + table(results) { Console.print(line) }
        }
    }

    private func compare(_ work: ParallelRuns, reading inputs: [String]) async throws {
        // Open the file before the long computation, so that an unwritable path fails early.
        var file = try html.map { try OutputFile(path: $0, apartFrom: inputs) }
        let (draws, policies, isAlone) = (html != nil, policy, work.sources.count == 1)
        let outcomes = try await work.outcomes { recording, onProgress in
            let comparison = DetectorComparison(recording, policies: policies, isAlone: isAlone, onProgress: onProgress)
            return (comparison: comparison, diagnostics: draws ? TraceDiagnostics(of: recording, comparison) : nil)
        }
        var (report, made) = (ComparisonResults(), ComparisonResults())
        for (source, outcome) in zip(work.sources, outcomes) {
            if source.isSynthetic { made.add(outcome.comparison) } else { report.add(outcome.comparison) }
        }
        if draws {
            // `work.sources` lists recordings before synthetic families.
            var parts = traces.isEmpty ? [] : [ComparisonPage.Part(title: "Recordings", report: report)]
            if synthetic { parts.append(.init(title: "Synthetic recordings (seed \(seed))", report: made)) }
            try file?.write(ComparisonPage(parts, outcomes.compactMap(\.diagnostics)).html)
            try file?.finish()
        }
        var outcome = ComparisonOutcome(recordings: report)
        if synthetic {
            outcome.synthetic = .init(seed: seed, comparison: made, referenceScenario: ReferenceScenario(seed: seed))
        }
        if !json { for line in (traces.isEmpty ? made : report).conclusion + [""] { Console.print(line) } }
        try show(outcome, work.notes) { outcome in
            var lines = traces.isEmpty ? [] : table(report)
            if let synthetic = outcome.synthetic {
                lines += lines.isEmpty ? [] : ["", "SYNTHETIC (seed \(synthetic.seed))", ""]
                lines += table(synthetic.comparison, isSynthetic: true)
                lines += [""] + ComparisonTables.referenceScenario(synthetic.referenceScenario)
            }
            return lines
        }
    }

    private func table(_ report: ComparisonResults, isSynthetic: Bool = false) -> [String] {
        var lines = ComparisonTables.oneSetting(report) + ["", "EACH DETECTOR TUNED FOR EACH TRACE AND RATE"]
        lines += ["TRACE                      RATE       ADAPTIVE     \("BEST BASELINE".padded(to: 48)) RATIO  90 %"]
        for cell in report.cells {
            let ratio = cell.ratio.map { $0.decimals(3) } ?? "not reached"
            let colour: Colour? = cell.ratio.map { $0 <= 1.0 ? .green : $0 > 1.05 ? .red : nil } ?? .red
            lines.append(
                [
                    cell.trace.padded(to: 26), "1 in \((1 / cell.rate).decimals(0))".padded(to: 10),
                    (cell.adaptive?.formattedDuration ?? "-").padded(to: 12),
                    "\(cell.best.formattedDurationRoundedUp) by \(cell.bestTitle)".padded(to: 48),
                    colour?(ratio) ?? ratio,
                    formatted(cell.resampled?.interval),
                ].joined(separator: " "))
        }
        lines += report.traces.compactMap(Self.whyWithoutCells(report))
        lines += ["", "Timeout of adaptive divided by that of the best baseline:"]
        var parts = [("all", report.cells)]
        // Constants were chosen on some recordings, but never on synthetic ones.
        if !isSynthetic { parts += [("odd traces", report.half(0)), ("even traces", report.half(1))] }
        for (name, cells) in parts {
            guard let mean = cells.geometricMean, let worst = cells.worst, let ratio = worst.ratio else { continue }
            let within = cells.count { ($0.ratio ?? .infinity) <= 1.05 }
            lines.append(
                "\(name.padded(to: 12)) geometric mean \(mean.decimals(3)) "
                    + "(\(formatted(cells.resampledGeometricMean.interval))), worst \(ratio.decimals(2)) "
                    + "(\(worst.trace) at 1 in \((1 / worst.rate).decimals(0))), "
                    + "\(within) of \(cells.count) at most 1.05")
        }
        if let summary = ComparisonTables.summary(report.holdOut) { lines.append(summary) }
        let against = ComparisonResults.baselineNames.compactMap { name in
            report.cells.geometricMean(against: name).map { "\(DetectorRegistry.title(of: name)) \($0.decimals(2))" }
        }
        if !against.isEmpty {
            lines.append("by that of each baseline: \(against.joined(separator: ", "))")
        }
        if holdOut {
            lines += ["", "HOLD-OUT: PARAMETERS CHOSEN ON THE FIRST HALF, EVALUATED ON THE SECOND"]
            lines += ComparisonTables.holdOut(report.holdOut)
        }
        lines += ["", "CALIBRATION (log10 error)   φ = 1    φ = 2    φ = 3    φ = 4"]
        for trace in report.traces {
            let values = Calibration.levels.map { level in
                trace.calibration.first { $0.phi == Double(level) }?.log10Error?.decimals(2) ?? "-"
            }
            lines.append(trace.name.padded(to: 28) + values.map { $0.padded(to: 8) }.joined(separator: " "))
        }
        return lines
    }

    private func formatted(_ interval: ClosedRange<Double>?) -> String {
        interval.map { interval in
            let high = interval.upperBound.isFinite ? interval.upperBound.decimals(3) : "not reached"
            return "\(interval.lowerBound.decimals(3)) … \(high)"
        } ?? "-"
    }

    private static func whyWithoutCells(_ report: ComparisonResults) -> (ComparisonResults.Trace) -> String? {
        let compared = Set(report.cells.map(\.trace))
        return { trace in
            guard !compared.contains(trace.name) else { return nil }
            let least = ComparisonCell.minSamples
            let reason =
                trace.samples < least
                ? "too few heartbeats (\(trace.samples)); the minimum is \(least), "
                    + "not counting the first \(DetectorComparison.warmUp) of each node"
                : "all heartbeats arrive at the same time, so the baselines have a timeout of 0"
            return "\(trace.name.padded(to: 26)) not compared: \(reason)"
        }
    }
}
