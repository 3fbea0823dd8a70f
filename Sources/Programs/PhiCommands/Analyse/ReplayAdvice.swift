import PhiAccrual
import PhiEvaluation
import PhiRequests

/// What to set after a replay. A replay that tries a setting gets no advice, because it says what that setting changes.
struct ReplayAdvice {
    /// The most useful of those that spare suspicions.
    private(set) var suggestions: [SuggestAnswer.Suggestion] = []
    private(set) var sentences: [String] = []

    private static let maxSuggestions = 2
    /// Fewer false alerts may be chance, and justify no setting.
    private static let minFalseAlerts = 3

    init(for report: ReplayReport) {
        guard report.tried.isEmpty, report.quality.samples > 0 else { return }
        let all = report.findings.suggest().suggestions
        let helpful = all.filter { $0.effect.after.suspicions < $0.effect.before.suspicions }
        suggestions = Array(helpful.prefix(Self.maxSuggestions))
        if case let rest = helpful.count - suggestions.count, rest > 0 {
            sentences = ["Add --suggest to see \(counted(rest, "further suggestion"))."]
        }
        guard helpful.isEmpty else { return }
        let falseAlerts = report.findings.findFalseAlerts()
        guard falseAlerts.count < Self.minFalseAlerts else {
            sentences = [Self.remedy(for: falseAlerts)]
            return
        }
        guard report.inputs.allSatisfy({ $0.unknownStatusClause == nil }) else {
            sentences = ["Phi must know the statuses before it can say whether the settings suit this file."]
            return
        }
        let verdict = report.hasRecordedSettings ? "The settings suit this recording" : "The default suits this file"
        let reason =
            falseAlerts.count == 0
            ? "no node would have caused a false alert" : "\(counted(falseAlerts.count, "false alert")) may be chance"
        sentences = ["\(verdict), so you need to set nothing: \(reason)."]
        if !all.isEmpty { sentences.append("Add --suggest to see how Phi could find a crash sooner.") }
    }

    var lines: [String] { suggestions.flatMap(\.lines) + sentences }

    private static func remedy(for falseAlerts: FalseAlerts) -> String {
        let finding = "\(falseAlerts.count) alerts would have been false"
        guard let (wait, remaining) = falseAlerts.remedy else {
            return "\(finding), but a wait that spares them may also hide outages. So keep the settings, "
                + "and look for the cause of the long gaps."
        }
        return "\(finding). To spare \(remaining == 0 ? "them" : "\(falseAlerts.count - remaining) of them"), "
            + "set 'incidents.after: \(wait.notation)' in the detector's configuration. "
            + "Each alert then comes \(wait.nanoseconds.seconds.formattedDuration) after its suspicion."
    }
}
