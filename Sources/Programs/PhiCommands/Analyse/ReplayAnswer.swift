import PhiAccrual
import PhiArrivalReport
import PhiEvaluation
import PhiRequests

/// The sentences of a replay, for the terminal and for the page: how regular the heartbeats are, when nodes were down, and what
/// the detector has made of that. `ReplayAdvice` says what to set.
struct ReplayAnswer {
    private let report: ReplayReport
    private var quality: QualityReport { report.quality }
    private var findings: ReplayFindings { report.findings }
    private var clock: ReplayClock { report.data.clock }

    init(_ report: ReplayReport) { self.report = report }

    /// It stands before the answer, and never in its place.
    var doubt: [String] {
        report.inputs.flatMap(\.doubts).prefix(1).map { "Check how the file was read, because \($0)" }
    }

    var regularity: [String] {
        var read =
            "Phi replayed \(counted(quality.samples, "heartbeat")) of \(counted(quality.nodes, "node")) "
            + "over \(findings.seconds.formattedDuration)."
        if let usual = report.data.median(of: \.usualGap), let rare = report.data.median(of: \.gapP99) {
            read += " The usual gap\(ofMedianNode) is \(usual.formattedDuration),"
            read += " and 99 % of the gaps are within \(rare.formattedDuration)."
        }
        let losses =
            quality.losses > 0 ? "The sequence numbers show \(counted(quality.losses, "lost heartbeat"))." : nil
        return [read, losses, report.inputs.first?.choice].compactMap(\.self)
    }

    var downtime: [String] {
        var found = "Phi found \(PolicyCosts.phrase(quality.outages, "outage"))"
        if quality.unnoticedOutages > 0 { found += ", of which \(quality.unnoticedOutages) caused no suspicion" }
        let dead = [namesOfDead(restarted: false), namesOfDead(restarted: true)]
        found += "."
        if let unknown = report.inputs.lazy.compactMap(\.unknownStatusClause).first {
            let start = quality.outages > 0 ? "\(found) There may be more" : "The outages are unknown"
            found = "\(start), because \(unknown). Name the statuses of success with --success-values."
        }
        return ([found, sharedSilences] + dead).compactMap(\.self)
    }

    var outcome: [String] {
        let trial = report.tried.isEmpty ? nil : "This replay tried \(report.tried.joined(separator: " and "))."
        let sentences = [trial, suspicions, worstNodes, crash, changes]
        return sentences.compactMap(\.self) + findings.warnings.map { "Warning: \($0.escapingControls)." }
    }

    var advice: ReplayAdvice { ReplayAdvice(for: report) }

    /// What the sentences call the detector.
    private var name: String { report.baseline.map { "'\($0)'" } ?? "Phi" }
    private var ofMedianNode: String { quality.nodes > 1 ? " of the median node" : "" }

    private var sharedSilences: String? {
        guard let longest = findings.sharedSilences.max(by: { $0.length < $1.length }) else { return nil }
        let period = "\(longest.length.seconds.formattedDuration), from \(clock.text(longest.lowerBound))"
        let reason = "because the recorder probably paused"
        guard case let count = findings.sharedSilences.count, count > 1 else {
            return "All nodes were silent for \(period). That counts once, \(reason)."
        }
        return "All nodes were silent \(count) times, at most for \(period). Each time counts once, \(reason)."
    }

    private func namesOfDead(restarted: Bool) -> String? {
        let all = findings.deaths.filter { $0.wasRestarted == restarted }
        guard !all.isEmpty else { return nil }
        let named = all.prefix(all.count > 5 ? 2 : 5).map {
            "\($0.node.isEmpty ? "the node" : $0.node.escapingControls) (suspected at \(clock.text($0.suspectedAt)))"
        }
        let others = all.count > named.count ? ", and \(all.count - named.count) more" : ""
        return
            "\(restarted ? "Died and restarted" : "Died, or still silent at the end"): \(named.joined(separator: ", "))\(others)."
    }

    private var suspicions: String {
        let count = findings.costs.suspicions
        let subject = report.baseline == nil ? "Phi" : "The detector \(name)"
        var sentence = "\(subject) would have raised \(PolicyCosts.phrase(count, "suspicion"))"
        guard count > 0 else { return findings.costs.alerts == nil ? "\(sentence)." : "\(sentence), and so no alerts." }
        if let alerts = findings.costs.alerts {
            let limit = findings.deaths.count(where: { !$0.wasRestarted }) > alerts ? " before the input ends" : ""
            sentence += ", of which \(alerts == 0 ? "none" : "\(alerts)") lasted long enough to alert\(limit)"
        }
        sentence += ". That includes \(PolicyCosts.phrase(quality.mistakes, "false suspicion"))"
        if quality.closingMistakes > 0 { sentence += ", and \(quality.closingMistakes) after closed connections" }
        guard findings.costs.alerts ?? 0 > 1, quality.nodes > 1 else { return "\(sentence)." }
        return "\(sentence). A running detector sends one alert for nodes that fail together."
    }

    private var worstNodes: String? {
        guard quality.nodes > 1, findings.worstNodes.first?.suspicions ?? 0 > 1 else { return nil }
        let worst = findings.worstNodes.map { "\($0.node.escapingControls) (\($0.suspicions))" }
        return "It suspected these nodes most often: \(worst.joined(separator: ", "))."
    }

    private var crash: String? {
        guard let timeout = quality.medianTimeout else { return nil }
        let start = "The mean timeout\(ofMedianNode) was \(timeout.formattedDuration)"
        guard timeout >= report.data.median(of: \.usualGap) ?? 0 else {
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
        func noticed(_ quality: QualityReport) -> Int { quality.outages - quality.unnoticedOutages }
        var parts = [change(quality.mistakes, standard.mistakes, "false suspicion")]
        if let new = findings.costs.alerts, let old = costs.alerts { parts.append(change(new, old, "alert")) }
        if case let missed = noticed(standard) - noticed(quality), missed > 0 {
            parts.append("\(counted(missed, "outage")) unnoticed")
        }
        if let new = quality.medianTimeout?.formattedDuration, let old = standard.medianTimeout?.formattedDuration {
            parts.append(new == old ? "the same timeout" : "a timeout of \(new) instead of \(old)")
        }
        let last = parts.count > 1 ? "\(parts.count > 2 ? "," : "") and \(parts.removeLast())" : ""
        let standardName = report.hasRecordedSettings ? "the recorded settings" : "Phi's default"
        return "Against \(standardName), that is \(parts.joined(separator: ", "))\(last)."
    }
}
