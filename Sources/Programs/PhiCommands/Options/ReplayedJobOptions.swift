import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiEvaluation
import PhiEvents

/// The options of `phi replay` for the trace of a job.
struct ReplayedJobOptions: ParsableArguments {
    @Flag(help: "Each arrival is a successful run of a job: apply the rules for jobs, as 'phi detect' does to pings.")
    var job = false
    @Option(
        name: [.long, .customLong("cron")],
        help: ArgumentHelp(
            "The job's cron expression, in the zone of --timezone. It overrides --interval, and implies --job.",
            valueName: "cron"),
        transform: { text in try Parsing.explained { try CronSchedule(parsing: text) } })
    var schedule: CronSchedule?
    @Option(
        help: ArgumentHelp(
            "How long after its due time a run may end (default: learned). It implies --job.", valueName: "duration"),
        transform: { text in try Parsing.explained { try JobOptions.time(text, "grace") } })
    var grace: Duration?

    /// Nodes with a longer interval are most likely jobs.
    private static let longestIntervalOfNodes = Duration.seconds(600)

    var isJob: Bool { job || schedule != nil || grace != nil }

    /// Nil if the trace is not that of a job.
    func replayed(in zone: CivilZone?) -> ReplayedJob? {
        isJob ? ReplayedJob(schedule: schedule, zone: zone ?? .utc, grace: grace) : nil
    }

    /// What the user should know about the nodes at the end of a replay.
    func notes(about nodes: [NodeStatus]) -> [String] {
        guard isJob else {
            guard let interval = nodes.compactMap(\.expected).median, interval > Self.longestIntervalOfNodes.nanoseconds
            else {
                return []
            }
            return [
                "the heartbeats are about \(interval.seconds.formattedDuration) apart: if they are the runs "
                    + "of a job, add --job, because 'phi detect' has other rules for jobs"
            ]
        }
        let advised = nodes.filter { $0.job?.rests != nil }.compactMap(\.identity)
        return advised.prefix(10).map {
            "\("\($0)".escapingControls) rests regularly: add --schedule with its cron expression"
        }
    }
}
