import PhiAccrual
import PhiRequests

extension Incident {
    /// Nil unless it is about the observer itself.
    package var healthRule: IncidentRule? { kind == .blind ? IncidentRule(ofSubject: subject) : nil }

    /// Whether a node could fail unnoticed while it lasts.
    package var hidesFailures: Bool { healthRule.map { $0.harm == .deafness || $0.harm == .hiddenFailures } ?? false }

    /// Whether the other detectors of a cluster must learn of it.
    package var impairsDetector: Bool { healthRule.map { $0.reach == .detector || $0.reach == .either } ?? false }

    /// Whether only the detector that has opened it can know of it.
    package var isAboutOneDetector: Bool {
        healthRule.map { $0.reach == .detector || $0.reach == .detectorWithoutEtcd } ?? false
    }
}

extension IncidentRule {
    private static let all = HealthIssue.Kind.allCases.compactMap(\.rule.incident)

    /// Incidents are stored and published with their subjects, and not with their kinds.
    fileprivate init(ofSubject subject: String) {
        self = Self.all.first { subject == $0.name || subject.hasPrefix($0.name + "/") } ?? Self.unknown
    }
}

extension IncidentRule.Wait {
    func length(after: Duration) -> Duration {
        switch self {
        case .none: .zero
        case .usual: after
        case .exactly(let time): time
        case .atMost(let time): min(after, time)
        case .atLeast(let time): max(after, time)
        case .beyondHold: max(after, min(after * 4, .seconds(60)))
        case .reboot: max(after, IncidentTiming.reboot)
        }
    }
}

extension Subject {
    init(_ rule: IncidentRule, about detail: String?, isGroup: Bool) {
        self.init(.blind, detail.map { "\(rule.name)/\($0)" } ?? rule.name, group: isGroup ? detail : nil)
    }

    /// - Parameter group: Nil stands for all groups.
    init(holdOf group: String?) { self.init(IncidentRule(ofSubject: "hold"), about: group, isGroup: true) }

    /// - Precondition: It is the subject of an incident about the observer.
    var rule: IncidentRule { IncidentRule(ofSubject: name) }
    var isHold: Bool { self == Subject(holdOf: group) }
    /// Whether it is about one hold, or about a series of them.
    var isAboutHolds: Bool {
        [HealthIssue.Kind.hold, .holdLoop, .repeatedHolds].contains { $0.rule.incident?.name == rule.name }
    }
}

extension HealthIssue {
    /// Nil without nodes.
    package static func sentence(undecidedOn nodes: [NodeIdentity], advice: String) -> String? {
        guard let first = nodes.map(\.description).min() else { return nil }
        let others = nodes.count > 1 ? " and \(counted(nodes.count - 1, "other node"))" : ""
        return "The detectors reach no verdict on \(first)\(others): \(advice)"
    }
}
