/// The fixed times of incidents. `docs/explanation/incidents.md` says what they mean for a user.
package enum IncidentTiming {
    /// A change of an open incident is sent this long after it happened, together with all changes that followed it.
    package static let changeDelay = Duration.seconds(30)

    /// How long a machine of the cluster may be away after a clean stop.
    package static let reboot = Duration.seconds(600)

    /// A node whose probes fail stays unstable for at least this long after the detector last said so.
    package static let unstableProbes = Duration.seconds(300)

    /// How long nodes may need to follow each other down or up, and to connect to a detector that has just started.
    static let grace = Duration.seconds(10)

    /// How long a healthy node may need, beside its heartbeats, to reach a detector that has lost it.
    static let rejoining = Duration.seconds(60)

    /// A domain counts as still failing until none of its nodes has failed for this long.
    static let settling = Duration.seconds(3)

    /// How long a cause may need to reach all its nodes. A node that is heard later than this has survived it.
    static let spreading = Duration.seconds(65)

    /// An outage of most of the fleet has stopped spreading when none of its nodes has failed for this long.
    static let lull = Duration.seconds(30)

    /// After a repair, an outage waits for the next run of a job only if the job's timeout is at most this long.
    static let nextRun = Duration.seconds(300)

    /// A job that has failed in a pause gets its next run first if that must end within this time.
    static let runAfterPause = Duration.seconds(900)
    /// Timeouts that differ by less than the lower bound are alike. Failures further apart than the upper bound have no common cause.
    static let together = Duration.seconds(20)...Duration.seconds(600)
    /// Two restarts of a node that are reported within this time were read from a queue together.
    static let sameReading = Duration.milliseconds(100)
}
