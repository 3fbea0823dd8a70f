import ArgumentParser
import Basics
import CommandSupport
import HeartbeatFormat
import HeartbeatPublisher

/// The options of `phi beat --once` that say when runs are due.
struct JobArguments: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The job's cron expression, such as '0 6 * * 1-5' or '@daily'. It overrides --every.", valueName: "cron"))
    var schedule: String?
    @Option(
        name: [.long, .customLong("tz")],
        help: ArgumentHelp(
            "Time zone of --schedule, such as Europe/Berlin (default: that of this machine).", valueName: "zone"))
    var timezone: String?
    @Option(
        help: ArgumentHelp("How long after its due time a run may end (default: learned).", valueName: "duration"))
    var grace: String?
    @Option(help: ArgumentHelp("How long the program may run (default: learned).", valueName: "duration"))
    var maxDuration: String?

    /// The name of one that is given; nil if none is.
    var firstGiven: String? {
        let values = ["--schedule": schedule, "--timezone": timezone, "--grace": grace, "--max-duration": maxDuration]
        return values.filter { $0.value != nil }.keys.min()
    }

    func validate() throws {
        guard timezone == nil || schedule != nil else { throw ValidationError("--timezone needs --schedule") }
        if let timezone, MachineZone.isUnknownRegion(timezone) {
            throw ValidationError(
                "unknown time zone \"\(timezone.escapingControls)\": write, for example, Europe/Berlin or UTC")
        }
        _ = try Parsing.explained { try options }
    }

    var options: JobOptions {
        get throws {
            var options = JobOptions()
            if let schedule {
                try options.set(.schedule, to: schedule)
                try options.set(.zone, to: timezone == nil || timezone == "local" ? MachineZone.name : timezone ?? "")
            }
            if let grace { try options.set(.grace, to: grace) }
            if let maxDuration { try options.set(.maxDuration, to: maxDuration) }
            return options
        }
    }
}
