import PhiAccrual
import PhiEvents

/// When the next run of a job is due, and its last runs.
public struct JobAnswer: Codable, Hashable, Sendable {
    /// One run of a job.
    public struct Run: Codable, Hashable, Sendable {
        /// When it ended, or when an unfinished run began.
        public var at: Timestamp
        /// `succeeded`, `failed`, or `unfinished`: it never reported an end.
        public var status: String
        /// Nil if the run reported no start, or no end.
        public var durationSeconds: Double?
        /// Why it failed, in one line; nil if it did not say.
        public var reason: String?
        /// The end of what it sent with its last ping; nil if it sent nothing, or if that is no longer kept.
        public var output: String?
        /// Above 1 if it sent a burst of pings.
        public var pings: Int

        private enum CodingKeys: String, CodingKey {
            case at, status, reason, output, pings
            case durationSeconds = "duration_seconds"
        }
    }
    /// The last and the next run, for a list of many jobs.
    public struct Summary: Codable, Hashable, Sendable {
        /// The result of the last run: `succeeded`, `failed`, or `unknown`; nil before the first.
        public var result: String?
        /// When the last run ended; nil unless its result is known.
        public var ended: Timestamp?
        /// When the run began that has not ended; nil if there is none.
        public var started: Timestamp?
        /// When the next run is due; nil while that is unknown.
        public var due: Timestamp?

        package init(_ job: JobStatus) {
            if job.unknownRun != nil {
                result = "unknown"
            } else if let last = job.runs.last(where: { $0.status != .unfinished }) {
                result = last.status.rawValue
                ended = Timestamp(unixNanoseconds: last.time)
            }
            started = job.started.map(Timestamp.init(unixNanoseconds:))
            due = job.due.map(Timestamp.init(unixNanoseconds:))
        }
    }

    /// The job's rule in words, such as `it runs every 24 h, and may be 72 min late (learned from 90 runs)`.
    public var rule: String
    /// Its cron expression; nil without one.
    public var schedule: String?
    /// The time zone of the schedule. `local` is that of the detector.
    public var timezone: String?
    /// The stated or learned time between runs; nil with a schedule, and while it is unknown.
    public var intervalSeconds: Double?
    /// When the next run is due; nil while neither a schedule nor an interval is known.
    public var due: Timestamp?
    /// How long after the due time the job is suspected.
    public var marginSeconds: Double?
    /// When the run began that has not ended; nil if there is none.
    public var started: Timestamp?
    /// How long a run may take; nil if that is neither stated nor learned.
    public var maxDurationSeconds: Double?
    /// What the job states in its pings or in the configuration, by the names of the URL's parameters.
    public var parameters: [String: String]
    /// A sentence that advises a schedule; nil if the job needs none.
    public var advice: String?
    /// Sentences about settings that also apply to the job, although they are usually meant for servers; nil if there are none.
    public var remarks: [String]?
    /// The newest first.
    public var runs: [Run]
    /// When a later run began or was due whose result is unknown, because the detector was down; nil if there is none.
    public var unknownRun: Timestamp?

    private enum CodingKeys: String, CodingKey {
        case rule, schedule, timezone, due, started, parameters, advice, remarks, runs
        case unknownRun = "unknown_run"
        case intervalSeconds = "interval_seconds"
        case marginSeconds = "margin_seconds"
        case maxDurationSeconds = "max_duration_seconds"
    }
}

extension JobAnswer {
    package init(_ job: JobStatus) {
        let terms = job.terms
        rule = job.rule
        schedule = terms.schedule?.description
        timezone = terms.schedule == nil ? nil : terms.zone?.name
        intervalSeconds = job.interval?.seconds
        due = job.due.map(Timestamp.init(unixNanoseconds:))
        marginSeconds = job.due == nil ? nil : job.margin.seconds
        started = job.started.map(Timestamp.init(unixNanoseconds:))
        maxDurationSeconds = job.maxDuration?.seconds
        var options = JobOptions()
        options.schedule = terms.schedule
        options.zone = timezone == "local" ? nil : timezone
        options.grace = terms.grace.map { .nanoseconds($0) }
        options.maxDuration = terms.maxDuration.map { .nanoseconds($0) }
        parameters = options.texts
        if terms.schedule == nil { parameters["every"] = terms.every.map { Duration.nanoseconds($0).notation } }
        advice = job.rests.map { "The job " + Explanation.advice(for: $0) }
        if let hours = job.hoursOff { advice = "The job is off its schedule: \(Self.adviceOnZone(hoursOff: hours))." }
        unknownRun = job.unknownRun.map { Timestamp(unixNanoseconds: $0.time) }
        runs = job.runs.reversed().map { run in
            Run(
                at: Timestamp(unixNanoseconds: run.time), status: run.status.rawValue,
                durationSeconds: run.duration?.seconds, reason: run.reason.isEmpty ? nil : run.reason,
                output: run.output.isEmpty ? nil : run.output, pings: Int(run.pings))
        }
    }

    package static func adviceOnZone(hoursOff hours: Int) -> String {
        "its runs come \(hours.magnitude) h \(hours < 0 ? "early" : "late"), so check the time zone of its schedule"
    }

    /// - Parameter minTrusted: That of the job's group; nil if it has none.
    package mutating func remark(on recovery: RecoveryRule, minTrusted: Int?) {
        var sentences: [String] = []
        if recovery.minConsecutive > 1 {
            sentences.append(
                "Because of trust_again_after, an alert ends only after \(recovery.minConsecutive) successful runs in a row."
            )
        }
        if let minTrusted, minTrusted > 0 {
            sentences.append("The job counts as one node towards the min_trusted of its group, which is \(minTrusted).")
        }
        remarks = sentences.isEmpty ? nil : sentences
    }

    /// The last run, the next one, and the rule, for people.
    func sentences(about name: String, at now: Timestamp) -> [String] {
        func seconds(until time: Timestamp) -> Double {
            time.unixNanoseconds.subtractingSaturated(now.unixNanoseconds).seconds
        }
        func ago(_ time: Timestamp) -> String { max(0, -seconds(until: time)).formattedDuration + " ago" }
        var sentences = ["\(name) is a job: \(rule)."]
        if let unknownRun {
            sentences.append(
                "The result of its run of \(unknownRun.forPeople) is unknown, because the detector was down or out of reach."
            )
        } else if let last = runs.first(where: { $0.status != JobRun.Status.unfinished.rawValue }) {
            let duration = last.durationSeconds.map { ", and took \($0.formattedDuration)" } ?? ""
            sentences.append("Its last run \(last.status) \(ago(last.at))\(duration).")
        } else {
            sentences.append("No run has ended yet.")
        }
        if let started, let limit = maxDurationSeconds {
            sentences.append("A run began \(ago(started)), and may take \(limit.formattedDuration).")
        } else if let due {
            let left = seconds(until: due)
            sentences.append(
                left > 0 ? "The next run is due in \(left.formattedDuration)." : "A run was due \(ago(due)).")
        }
        return sentences + [advice].compactMap(\.self) + (remarks ?? [])
    }
}

extension JobStatus {
    /// When the job is suspected, as the end of a sentence about it.
    package var rule: String {
        let timing: String
        if let schedule = terms.schedule {
            let zone = terms.zone?.name ?? "UTC"
            timing = "it runs at \"\(schedule)\" (\(zone == "local" ? "the detector's local time" : zone))"
        } else if let interval {
            timing = "it runs every \(Explanation.formatted(interval))\(terms.every == nil ? " (learned)" : "")"
        } else {
            return "its interval is not known yet, so a missed run is not found; state a schedule or an interval"
        }
        let learned = samples == 0 ? "a first guess" : "learned from \(counted(samples, "run"))"
        return
            "\(timing), and may be \(Explanation.formatted(margin)) late (\(terms.grace == nil ? learned : "its grace"))"
    }
}
