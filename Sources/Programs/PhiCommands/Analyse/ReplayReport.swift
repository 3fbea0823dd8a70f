import PhiAccrual
import PhiArrivalReport
import PhiCommandSupport
import PhiEvaluation
import PhiHeartbeatProtocol
import PhiTraces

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
    /// What `findings.standard` stands for.
    var standardName: String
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

    private var deaths: [EncodedDeath] {
        findings.deaths.map {
            EncodedDeath(
                node: $0.node, seconds: $0.suspectedAt.subtractingSaturated(findings.start).seconds,
                restarted: $0.wasRestarted)
        }
    }

    /// What was read, what happened in it, and what a crash would have cost.
    var answer: [String] {
        if let doubt = inputs.lazy.flatMap(\.doubts).first {
            return [
                "Phi may have misread this file, so do not rely on the figures below.", "The reason is that \(doubt)",
            ]
        }
        let read =
            "Phi replayed \(counted(quality.samples, "heartbeat")) of \(counted(quality.nodes, "node")) over \(findings.seconds.formattedDuration)."
        let pace = data.usualGap.map {
            " The usual gap\(quality.nodes > 1 ? " of the median node" : "") is \($0.formattedDuration)."
        }
        let sentences = [
            read + (pace ?? ""), inputs.first?.choice, suspicions, namesOfDead(restarted: false),
            namesOfDead(restarted: true),
            worstNodes, limitOfAlerts, crash, changes,
        ]
        return sentences.compactMap(\.self) + findings.warnings.map { "Warning: \($0.escapingControls)." }
    }

    /// What the sentences call the detector.
    private var name: String { baseline.map { "'\($0)'" } ?? "Phi" }

    private var crash: String? {
        guard let timeout = quality.medianTimeout else { return nil }
        let start = "The mean timeout\(quality.nodes > 1 ? " of the median node" : "") was \(timeout.formattedDuration)"
        guard timeout >= data.usualGap ?? 0 else {
            return "\(start). That is less than the usual gap, so \(name) suspects healthy nodes all the time."
        }
        return "\(start), so \(name) would suspect a crashed node about that long after its last heartbeat."
    }

    /// What the setting or the detector on trial has changed.
    private var changes: String? {
        guard let (standard, costs) = findings.standard else { return nil }
        func change(_ new: Int, _ old: Int, _ noun: String) -> String {
            new == old ? "as many \(noun)s" : "\(PolicyCosts.phrase(new, noun)) instead of \(old)"
        }
        var parts = [change(quality.mistakes, standard.mistakes, "false suspicion")]
        if let new = findings.costs.alerts, let old = costs.alerts { parts.append(change(new, old, "alert")) }
        if case let missed = standard.outages - quality.outages, missed > 0 {
            parts.append("\(counted(missed, "outage")) unnoticed")
        }
        if let new = quality.medianTimeout?.formattedDuration, let old = standard.medianTimeout?.formattedDuration {
            parts.append(new == old ? "the same timeout" : "a timeout of \(new) instead of \(old)")
        }
        let last = parts.count > 1 ? "\(parts.count > 2 ? "," : "") and \(parts.removeLast())" : ""
        return "Against \(standardName), that is \(parts.joined(separator: ", "))\(last)."
    }

    private var suspicions: String {
        let raised =
            "\(baseline == nil ? "It" : "The detector \(name)") would have raised \(PolicyCosts.phrase(findings.costs.suspicions, "suspicion"))"
        guard let alerts = findings.costs.alerts, findings.costs.suspicions > 0 else { return "\(raised)." }
        let limit = findings.deaths.count(where: { !$0.wasRestarted }) > alerts ? " before the input ends" : ""
        return "\(raised), of which \(alerts == 0 ? "none" : "\(alerts)") lasted long enough to alert\(limit)."
    }

    private var limitOfAlerts: String? {
        guard findings.costs.alerts != nil, findings.costs.suspicions > 1 else { return nil }
        let limit = "A running detector also alerts for a node that flaps, and only once for nodes that fail together."
        guard withoutConnections != nil, quality.nodes > 1 else { return limit }
        return "\(limit) If most nodes fall silent at once, it holds its suspicions, which this replay does not."
    }

    private func namesOfDead(restarted: Bool) -> String? {
        let all = deaths.filter { $0.restarted == restarted }
        guard !all.isEmpty else { return nil }
        let named = all.prefix(5).map {
            "\($0.node.isEmpty ? "the node" : $0.node.escapingControls) (suspected at \($0.seconds.formattedDuration))"
        }
        let others = all.count > named.count ? ", and \(all.count - named.count) more" : ""
        return
            "\(restarted ? "Died and restarted" : "Died, or still silent at the end"): \(named.joined(separator: ", "))\(others)."
    }

    private var worstNodes: String? {
        guard quality.nodes > 1, findings.costs.suspicions > findings.deaths.count else { return nil }
        let worst = findings.worstNodes.map { "\($0.node.escapingControls) (\($0.suspicions))" }
        return "It suspected these nodes most often: \(worst.joined(separator: ", "))."
    }

    /// The warnings about the trace, and how it was read. Empty without warnings.
    var doubts: [(name: String, value: String)] {
        inputs.filter { !$0.warnings.isEmpty }.flatMap { $0.warnings.map { (name: "doubt", value: $0) } + $0.facts }
    }

    /// What the command prints.
    var lines: [String] {
        guard let advice else {
            let isDoubtful = inputs.contains { !$0.doubts.isEmpty }
            let nodes = aligned(data.table).map { "  " + $0 } + data.omissions
            let shown = [Self.table(of: inputs.flatMap(ReplayedData.rows)), nodes]
            let parts =
                (isDoubtful ? [answer] + shown : shown + [answer]) + [
                    Self.table(of: rows(forScripts: !Console.isTerminal))
                ]
            return Array(parts.filter { !$0.isEmpty }.joined(separator: [""]))
        }
        let reading = doubts.isEmpty ? [] : Self.table(of: doubts) + [""]
        return reading + answer + [""] + advice.lines(from: "heartbeats")
    }

    private static func table(of rows: [(name: String, value: String)]) -> [String] {
        rows.map { "\($0.name.padded(to: 18))\($0.value)" }
    }

    var rows: [(name: String, value: String)] { rows(forScripts: false) }

    /// - Parameter forScripts: Whether to keep the released wording, by which scripts find lines.
    private func rows(forScripts: Bool) -> [(name: String, value: String)] {
        var rows = [("trace", trace)] + inputs.flatMap(\.facts)
        let policy = forScripts ? policy : policy.map { PolicyName.of($0) }
        let settings = [detector, profile.map { "profile \($0)" }, policy].compactMap { $0 }.joined(separator: "; ")
        rows += [
            jobRule.map { ("job", $0) } ?? ("detector", settings),
            ("heartbeats", "\(quality.samples) from \(counted(quality.nodes, "node")), \(quality.losses) lost"),
            ("interval", seconds(quality.interval)),
            (forScripts ? "mistakes" : "false suspicions", mistakes(withNoun: forScripts)),
            (forScripts ? "between mistakes" : "  one every", seconds(quality.mistakeRecurrence)),
            (forScripts ? "mistakes last" : "  mean length", seconds(quality.mistakeDuration)),
            ("outages", "\(quality.outages)"),
            ("query accuracy", quality.queryAccuracy.map { "\($0.decimals(6))" } ?? "-"),
            ("detection time", detectionTimes),
            ("mean timeout", timeouts),
        ]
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
    private func mistakes(withNoun: Bool) -> String {
        var text = withNoun ? counted(quality.mistakes, "false suspicion") : "\(quality.mistakes)"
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
