import ArgumentParser
import PhiAccrual
import PhiArrivalFiles
import PhiArrivalReport
import PhiArrivals
import PhiCommandSupport
import PhiEvaluation
import PhiEvents
import PhiRecordings
import PhiWatching

/// Carries out `phi replay` with the chosen model.
struct ReplayRun {
    let command: ReplayCommand
    let input: ArrivalFile
    /// The detector in the header of a recording whose inputs are all replayed; nil if only arrivals are.
    let recorded: String?
    let detector: DetectorSpec
    let levels: [Level]
    let question: ReplayQuestion
    /// The policy that results from `--policy`.
    let tried: Policy?
    let profile: String?
    private let start = ContinuousClock.now

    func run() throws {
        if let tried, let reason = detector.refusal(of: tried) {
            throw ValidationError("\(InvalidPolicy(tried, refusedBecause: reason))")
        }
        if let recorded { return try replayInputs(of: recorded) }
        // A file that turns out not to be in order is read again, which no output must precede.
        do {
            try replayArrivals(presumingOrder: command.deadlines == nil && command.events == nil)
        } catch let error as TraceError where error.needsSorting {
            try replayArrivals(presumingOrder: false)
        }
    }

    private func replayArrivals(presumingOrder: Bool) throws {
        var replay = TraceReplay(
            levels: levels, model: detector, interval: command.interval,
            job: command.jobs.replayed(in: command.reading.timezone), warmUp: command.warmUp,
            needsSteps: command.deadlines != nil || command.report != nil || input.isRecording, question: question)
        let source = try input.open(presumingOrder: presumingOrder)
        let notes = ReadingNotes()
        let output = try makeOutput()
        try output.run(&replay, from: source, level: tried == nil ? nil : question.level, onNote: notes.print)
        let nodes = replay.statuses(limit: 1000)
        for note in command.jobs.notes(about: nodes) { output.note(note) }
        var report = makeReport(replay.report(), replay.findings)
        report.inputs = notes.summaries
        let paces = report.inputs.first?.nodes.filter { replay.judges(nodeNamed: $0.name) }
        report.data.nodes = paces ?? output.paces
        report.data.holes = replay.holes
        report.withoutConnections = input.isRecording ? "not replayed" : "not in a trace"
        let jobs = nodes.filter { $0.levels[0].effectivePolicy.origin.source == .job }.compactMap(\.job)
        report.jobRule = jobs.count > 1 ? "each has a due time and a grace time of its own" : jobs.first?.rule
        try finish(report, output)
        try notes.requireWhole()
    }

    private func replayInputs(of recorded: String) throws {
        var replay = RecordingReplay(of: recorded, model: detector, question: question, warmUp: command.warmUp)
        let output = try makeOutput()
        let reader = try RecordingReader(input.files)
        if !reader.hasClosings {
            output.note(
                "phi: this recording was made by an earlier version: its replay suspects "
                    + "no node because of a closed connection")
        }
        let isWhole = try output.run(&replay, from: reader)
        guard var findings = replay.findings else { return }
        if question.edit != nil {
            var plain = question
            plain.edit = nil
            var unchanged = RecordingReplay(
                of: recorded, model: detector, question: plain, warmUp: command.warmUp)
            try unchanged.run(RecordingReader(input.files), onDamage: { _ in }, onStep: { _ in })
            findings.standard = unchanged.findings.map { (unchanged.report(), $0.costs) }
        }
        var report = makeReport(replay.report(), findings)
        report.data.nodes = output.paces
        try finish(report, output)
        if !isWhole { throw ExitCode(1) }
    }

    private func makeOutput() throws -> ReplayOutput {
        try ReplayOutput(
            deadlines: command.deadlines, events: command.events, report: command.report, apartFrom: input.files,
            keepsPaces: input.isRecording)
    }

    private func makeReport(_ quality: QualityReport, _ findings: ReplayFindings) -> ReplayReport {
        ReplayReport(
            trace: command.trace, detector: detector.description,
            policy: detector.usesPolicy ? findings.policy.description : nil,
            profile: profile, quality: quality, findings: findings, advice: command.suggest ? findings.suggest() : nil,
            data: ReplayedData(clock: ReplayClock(start: findings.start, zone: command.reading.timezone ?? .utc)),
            tried: settingsOnTrial,
            hasRecordedSettings: recorded != nil
                || input.isRecording && command.detector == nil && question.standard == nil,
            baseline: detector.isAdaptive
                ? nil : command.named?.name ?? String(detector.description.prefix { $0 != "," }))
    }

    /// As the options name them.
    private var settingsOnTrial: [String] {
        let level = question.level > 0 ? "\(levels[question.level].name)=" : ""
        let policy = question.edit.map { "the setting \(level)\($0)" }
        let model = command.named.map { "the detector \($0.text.escapingControls)" }
        let network = command.profile.map { _ in "the profile \(profile?.escapingControls ?? "none")" }
        return [model, policy, network].compactMap(\.self)
    }

    private func page(of report: ReplayReport, _ digest: ReplayDigest) -> ReplayPage {
        let answer = ReplayAnswer(report)
        let advice = answer.advice
        let name = command.trace == "-" ? "standard input" : command.trace
        let trial = report.tried.isEmpty ? "" : " with \(report.tried.joined(separator: " and "))"
        let data = ReplayPage.Data(
            rows: report.inputs.flatMap(ReplayedData.rows), nodes: report.data.table, notes: report.data.omissions)
        return ReplayPage(
            name: name + trial, answer: [answer.regularity, answer.downtime, answer.outcome],
            suggestions: report.advice?.suggestions ?? advice.suggestions,
            notes: report.advice?.notes ?? advice.sentences, doubts: report.doubts, outages: report.outages, data: data,
            facts: report.rows, report.quality, digest)
    }

    private func finish(_ report: ReplayReport, _ output: ReplayOutput) throws {
        guard report.quality.nodes > 0 || question.nodes == NodeSelection() else {
            output.note(
                "phi: no node of the trace matches \(question.nodes); a name without a group is in the group 'trace'")
            throw ExitCode(1)
        }
        var report = report
        if command.timing {
            report.timing = .init(
                seconds: (ContinuousClock.now - start).nanoseconds.seconds, heartbeats: output.heartbeats)
        }
        // JSON has these too, but a person may be watching.
        if command.json {
            for sentence in report.data.omissions { output.note(sentence) }
            let unused = report.inputs.flatMap(ReplayedData.unusedColumns)
            if !unused.isEmpty { output.note("not looked at: " + unused.joined(separator: ". ")) }
        }
        try output.finish(page: page(of: report, output.digest))
        guard !command.json else { return Console.print(try WireJSON.encode(report)) }
        for line in report.lines {
            Console.print(line)
        }
    }
}
