import ArgumentParser
import HeartbeatPublisher
import PhiBasics
import PhiHeartbeatFormat

/// The options of `phi beat --once` that describe a job.
struct JobArguments: ParsableArguments {
    @Option(
        name: [.long, .customLong("cron")],
        help: ArgumentHelp(
            "The job's cron expression, such as '0 6 * * 1-5' or '@daily'. It overrides --every.", valueName: "cron"))
    var schedule: String?
    @Option(
        name: [.long, .customLong("tz")], parsing: .unconditional,
        help: ArgumentHelp(
            "Time zone of --schedule, such as Europe/Berlin (default: that of this machine).", valueName: "zone"))
    var timezone: String?
    @Option(
        help: ArgumentHelp("How long after its due time a run may end (default: learned).", valueName: "duration"))
    var grace: String?
    @Option(
        help: ArgumentHelp(
            "After how long a run alerts (default: learned). To stop the program too, use --for.",
            valueName: "duration"))
    var maxDuration: String?
    @Flag(help: "If the program fails, send the end of its output, which alerts then quote. Output may hold secrets.")
    var sendOutput = false

    /// The name of one that is given; nil if none is.
    var firstGiven: String? {
        let values = ["--schedule": schedule, "--timezone": timezone, "--grace": grace, "--max-duration": maxDuration]
        return values.filter { $0.value != nil }.keys.min() ?? (sendOutput ? "--send-output" : nil)
    }

    /// The valid options. A schedule with an unknown zone gets that of this machine.
    /// - Parameter problems: Gets one sentence for each invalid option.
    func options(problems: inout [String]) -> JobOptions {
        var texts: [String: String] = [:]
        texts[JobOptions.Key.schedule.rawValue] = schedule
        texts[JobOptions.Key.grace.rawValue] = grace
        texts[JobOptions.Key.maxDuration.rawValue] = maxDuration
        if schedule != nil {
            let stated = timezone.flatMap(MachineZone.named)
            if let timezone, stated == nil {
                problems.append(
                    "unknown time zone \"\(timezone.escapingControls)\": write, for example, Europe/Berlin or UTC")
            }
            let zone = stated ?? .ofCron
            texts[JobOptions.Key.zone.rawValue] = zone.name
            texts[JobOptions.Key.zoneRule.rawValue] = zone.rule
        } else if timezone != nil {
            problems.append("--timezone needs --schedule")
        }
        return JobOptions(texts: texts, problems: &problems)
    }
}
