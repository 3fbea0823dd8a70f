import PhiAccrual
import PhiArrivalReport
import PhiArrivals
import PhiCommandSupport
import PhiEvaluation
import PhiEvents
import PhiRequests

/// The result of a replay: one JSON object, or a table.
struct ReplayReport: Encodable {
    struct Timing: Encodable {
        var seconds: Double
        var heartbeats: Int
    }
    var trace: String
    /// How the trace was read; none for a recording.
    var inputs: [TraceSummary] = []
    var detector: String
    /// Nil for a detector that is configured by its parameters alone.
    var policy: String?
    /// Name of the profile that the groups started with; nil: none.
    var profile: String?
    var quality: QualityReport
    var findings: ReplayFindings
    /// Nil unless it was asked for.
    var advice: SuggestAnswer?
    var data: ReplayedData
    /// The settings that the options have tried, such as `after=10s`.
    var tried: [String]
    /// Whether the replay began with the settings of a recording, and not with Phi's default.
    var hasRecordedSettings: Bool
    /// The name of the detector; nil if it is Phi's own.
    var baseline: String?
    /// Why closed connections had no effect; nil if they were replayed.
    var withoutConnections: String?
    var timing: Timing?
    /// The rule of the jobs at the end of the trace, in words; nil if the policy decides.
    var jobRule: String?

    private enum Keys: String, CodingKey {
        case trace, inputs, detector, policy, profile, samples, nodes, losses, mistakes, outages, calibration
        case suspicions, alerts, alerted, suggestions, deaths, warnings
        case standard = "instead_of"
        case outageList = "outage_list"
        case unnoticedOutages = "unnoticed_outages"
        case sharedSilences = "silences_of_all_nodes"
        case suggestionNotes = "suggestion_notes"
        case jobRule = "job_rule"
        case closingMistakes = "closing_mistakes"
        case interval = "interval_seconds"
        case observed = "observed_seconds"
        case undefinedDeadlines = "undefined_deadlines"
        case mistakesPerSecond = "mistake_rate_per_second"
        case mistakesPerHeartbeat = "mistake_rate_per_heartbeat"
        case mistakeDuration = "mistake_duration_seconds"
        case mistakeRecurrence = "mistake_recurrence_seconds"
        case queryAccuracy = "query_accuracy"
        case margin = "margin_seconds"
        case medianTimeout = "timeout_median_seconds"
        case delay = "delay_seconds"
        case detectionTime = "detection_time_seconds"
        case detectionTimeMedian = "detection_time_median_seconds"
        case detectionTimeP99 = "detection_time_p99_seconds"
        case elapsed = "elapsed_seconds"
        case heartbeatsPerSecond = "heartbeats_per_second"
    }
    private struct EncodedDeath: Encodable {
        let node: String
        let seconds: Double
        let restarted: Bool
        private enum CodingKeys: String, CodingKey {
            case node, restarted
            case seconds = "suspected_at_seconds"
        }
    }
    private struct EncodedOutage: Encodable {
        let node: String?
        let from: Double
        let seconds: Double
        let ended: Bool
        private enum Keys: String, CodingKey {
            case node, seconds, ended
            case from = "from_seconds"
        }
        func encode(to encoder: any Encoder) throws {
            var object = encoder.container(keyedBy: Keys.self)
            try object.encode(node, forKey: .node)
            try object.encode(from, forKey: .from)
            try object.encode(seconds, forKey: .seconds)
            try object.encode(ended, forKey: .ended)
        }
    }
    private struct EncodedAlert: Encodable {
        let node: String
        let suspectedAt: Timestamp
        let openedAt: Timestamp
        private enum CodingKeys: String, CodingKey {
            case node
            case suspectedAt = "suspected_at"
            case openedAt = "opened_at"
        }
    }
    private struct EncodedCalibration: Encodable {
        let calibration: Calibration
        private enum Keys: String, CodingKey {
            case phi, expected, observed
            case log10Error = "log10_error"
        }
        func encode(to encoder: any Encoder) throws {
            var object = encoder.container(keyedBy: Keys.self)
            try object.encode(calibration.phi, forKey: .phi)
            try object.encode(calibration.expected, forKey: .expected)
            try object.encode(calibration.observed, forKey: .observed)
            try object.encode(calibration.log10Error, forKey: .log10Error)
        }
    }

    // Values that the trace does not determine are null, so every key is always present.
    func encode(to encoder: any Encoder) throws {
        try data.encode(to: encoder)
        var object = encoder.container(keyedBy: Keys.self)
        if let (quality, costs) = findings.standard {
            var standard = object.nestedContainer(keyedBy: Keys.self, forKey: .standard)
            try standard.encode(costs.suspicions, forKey: .suspicions)
            try standard.encode(costs.alerts, forKey: .alerts)
            try standard.encode(quality.mistakes, forKey: .mistakes)
            try standard.encode(quality.medianTimeout, forKey: .medianTimeout)
        }
        try object.encode(trace, forKey: .trace)
        try object.encode(inputs, forKey: .inputs)
        try object.encode(detector, forKey: .detector)
        try object.encode(policy, forKey: .policy)
        try object.encodeIfPresent(jobRule, forKey: .jobRule)
        try object.encode(profile, forKey: .profile)
        try object.encode(quality.samples, forKey: .samples)
        try object.encode(quality.nodes, forKey: .nodes)
        try object.encode(quality.interval, forKey: .interval)
        try object.encode(quality.losses, forKey: .losses)
        try object.encode(quality.observedTime, forKey: .observed)
        try object.encode(quality.undefinedDeadlines, forKey: .undefinedDeadlines)
        try object.encode(findings.costs.suspicions, forKey: .suspicions)
        try object.encode(findings.costs.alerts, forKey: .alerts)
        try object.encode(alerted, forKey: .alerted)
        try object.encode(deaths, forKey: .deaths)
        try object.encode(findings.warnings, forKey: .warnings)
        try object.encodeIfPresent(advice?.suggestions, forKey: .suggestions)
        try object.encodeIfPresent(advice?.notes, forKey: .suggestionNotes)
        try object.encode(quality.mistakes, forKey: .mistakes)
        try object.encode(quality.closingMistakes, forKey: .closingMistakes)
        try object.encode(quality.outages, forKey: .outages)
        try object.encode(quality.unnoticedOutages, forKey: .unnoticedOutages)
        try object.encode(outageList, forKey: .outageList)
        try object.encode(findings.sharedSilences.count, forKey: .sharedSilences)
        try object.encode(quality.mistakeRate, forKey: .mistakesPerSecond)
        try object.encode(quality.mistakesPerHeartbeat, forKey: .mistakesPerHeartbeat)
        try object.encode(quality.mistakeDuration, forKey: .mistakeDuration)
        try object.encode(quality.mistakeRecurrence, forKey: .mistakeRecurrence)
        try object.encode(quality.queryAccuracy, forKey: .queryAccuracy)
        try object.encode(quality.margin, forKey: .margin)
        try object.encode(quality.medianTimeout, forKey: .medianTimeout)
        try object.encode(quality.delay, forKey: .delay)
        try object.encode(quality.detectionTime, forKey: .detectionTime)
        try object.encode(quality.detectionTimeMedian, forKey: .detectionTimeMedian)
        try object.encode(quality.detectionTimeP99, forKey: .detectionTimeP99)
        try object.encode(quality.calibration.map(EncodedCalibration.init), forKey: .calibration)
        if let timing {
            try object.encode(timing.seconds, forKey: .elapsed)
            try object.encode(Double(timing.heartbeats) / max(1e-9, timing.seconds), forKey: .heartbeatsPerSecond)
        }
    }

    private var alerted: [EncodedAlert]? {
        findings.alerts?.map {
            EncodedAlert(
                node: $0.node, suspectedAt: Timestamp(unixNanoseconds: $0.suspectedAt),
                openedAt: Timestamp(unixNanoseconds: $0.openedAt))
        }
    }

    private var outageList: [EncodedOutage] {
        findings.outages.map {
            EncodedOutage(
                node: $0.isShared ? nil : $0.node, from: data.clock.seconds(until: $0.lastHeard),
                seconds: $0.length(until: findings.end), ended: $0.end != nil)
        }
    }

    var outages: OutageTable {
        OutageTable(findings.outages, total: quality.outages, endOfInput: findings.end, clock: data.clock)
    }

    private var deaths: [EncodedDeath] {
        findings.deaths.map {
            EncodedDeath(
                node: $0.node, seconds: $0.suspectedAt.subtractingSaturated(findings.start).seconds,
                restarted: $0.wasRestarted)
        }
    }

    /// The warnings about the trace. After a doubt, also how the trace was read.
    var doubts: [(name: String, value: String)] {
        inputs.flatMap { input in
            let notes = input.warnings.dropFirst(input.doubts.count).map { (name: "note", value: $0) }
            return input.doubts.isEmpty ? notes : input.doubts.map { (name: "doubt", value: $0) } + notes + input.facts
        }
    }

    /// What the command prints.
    var lines: [String] {
        let answer = ReplayAnswer(self)
        func indented(_ table: [[String]]) -> [String] { aligned(table).map { "  " + $0 } }
        let parts: [[String]]
        if let advice {
            let sentences = answer.regularity + answer.downtime + answer.outcome
            parts = [Self.table(of: doubts), sentences, advice.lines(from: "heartbeats")]
        } else {
            let figures = rows(repeatsAnswer: !Console.isTerminal)
            parts = [
                answer.doubt, Self.table(of: inputs.flatMap(ReplayedData.rows)),
                answer.regularity + indented(data.table) + data.omissions,
                answer.downtime + indented(outages.longest), answer.outcome + answer.advice.lines,
                Self.table(of: figures),
            ]
        }
        return Array(parts.filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private static func table(of rows: [(name: String, value: String)]) -> [String] {
        rows.map { "\($0.name.padded(to: 18))\($0.value)" }
    }

    var rows: [(name: String, value: String)] { rows(repeatsAnswer: true) }

    /// - Parameter repeatsAnswer: Whether to include the figures that the sentences have given.
    private func rows(repeatsAnswer: Bool) -> [(name: String, value: String)] {
        var rows = (repeatsAnswer ? [("trace", trace)] : []) + inputs.flatMap(\.facts)
        let policy = policy.map { PolicyName.of($0) }
        let settings = [detector, profile.map { "profile \($0)" }, policy].compactMap { $0 }.joined(separator: "; ")
        rows.append(jobRule.map { ("job", $0) } ?? ("detector", settings))
        if repeatsAnswer {
            rows += [
                ("heartbeats", "\(quality.samples) from \(counted(quality.nodes, "node")), \(quality.losses) lost"),
                ("interval", seconds(quality.interval)),
                ("false suspicions", mistakes),
                ("  one every", seconds(quality.mistakeRecurrence)),
                ("  mean length", seconds(quality.mistakeDuration)),
                ("outages", "\(quality.outages)"),
            ]
        }
        rows.append(("query accuracy", quality.queryAccuracy.map { "\($0.decimals(6))" } ?? "-"))
        rows.append(("detection time", detectionTimes))
        if repeatsAnswer { rows.append(("mean timeout", timeouts)) }
        for line in quality.calibration where line.log10Error != nil {
            rows.append(
                (
                    "φ > \(line.phi.decimals(0))",
                    "\(line.observed.decimals(0)) times, \(line.expected.formattedToThreeDigits) expected "
                        + "(log10 error \((line.log10Error ?? 0).decimals(2)))"
                ))
        }
        if let withoutConnections {
            rows.append(("connections", "\(withoutConnections): suspicions rest on timeouts alone"))
        }
        if let timing {
            let perSecond = Double(timing.heartbeats) / max(1e-9, timing.seconds)
            rows.append(
                ("replayed in", "\(timing.seconds.formattedDuration), \(perSecond.decimals(0)) heartbeats per second"))
        }
        return rows
    }

    private func seconds(_ value: Double?) -> String { value?.formattedDuration ?? "-" }
    private var mistakes: String {
        var text = "\(quality.mistakes)"
        if let rate = quality.mistakesPerHeartbeat, quality.mistakes >= NumberFormatting.minEventsForRate {
            text += ", 1 in \((1 / rate).decimals(0)) heartbeats"
        }
        if quality.closingMistakes > 0 { text += " (and \(quality.closingMistakes) after closed connections)" }
        return text
    }
    private var timeouts: String {
        guard quality.nodes > 1, let median = quality.medianTimeout else { return seconds(quality.margin) }
        return "\(seconds(quality.margin)) over all heartbeats, \(median.formattedDuration) for the median node"
    }
    private var detectionTimes: String {
        "\(seconds(quality.detectionTime)) mean, \(seconds(quality.detectionTimeMedian)) median, "
            + "\(seconds(quality.detectionTimeP99)) p99" + (quality.nodes > 1 ? "; every node weighs the same" : "")
    }
}
