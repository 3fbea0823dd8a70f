import PhiAccrual
import PhiEvents
import PhiReceivingService
import PhiRequests
import PhiRoles

extension ReceivedRequest {
    /// The request to carry out, or why it is invalid or `forbidden`. With keys, a change is recorded before it is made.
    func authorized(audit: AuditTrail) -> ReceivedRequest {
        var checked = self
        checked.request = Result { () throws(ControlError) in try check(audit: audit) }
        return checked
    }

    private func check(audit: AuditTrail) throws(ControlError) -> ControlRequest {
        let request = try request.get()
        guard let sender else { return request }
        if let right = sender.rights.missingRight(for: request) {
            let action = ControlFrame(request).action
            let reason = sender.lapse ?? "it needs the right '\(right.rawValue)' in the file '\(role.rawValue)'"
            audit.refuse(
                .request, by: sender.name, "Refused the request \"\(action)\" of key \(sender.name): \(reason).")
            throw ControlError(.forbidden, "the request \"\(action)\" is forbidden for key \(sender.name): \(reason)")
        }
        guard let (phrase, scope) = request.effect else { return request }
        let explanation =
            "Key \(sender.name) at \(address ?? "localhost") asked to \(phrase.escapingControls.cut(to: 500))."
        audit.record(AccessNotice(.operatorRequest, explanation, by: sender.name, about: scope))
        guard case .detector(.pause(let pause)) = request else { return request }
        return .detector(.pause(try pause.signed(by: sender.name)))
    }
}

extension ControlRequest {
    /// What the audit trail says about it, and for which nodes; nil if it says nothing.
    fileprivate var effect: (phrase: String, scope: PolicyScope)? {
        switch self {
        case .detector(let request): request.effect
        case .backup(copy: nil, _): ("make a backup", .everyone)
        default: nil
        }
    }
}

extension DetectorRequest {
    /// What it changes, and for which nodes; nil if it only reads.
    fileprivate var effect: (phrase: String, scope: PolicyScope)? {
        switch self {
        case .tune(let tuning):
            (
                tuning.edit.map { "set level \(tuning.level) for \(tuning.scope) to \($0)" }
                    ?? "remove the tuned policy of level \(tuning.level) for \(tuning.scope)", tuning.scope
            )
        case .pause(let pause):
            (
                "pause \(pause.isAlertsOnly ? "the alerts of " : "")\(pause.target) "
                    + "for \(pause.duration.nanoseconds.seconds.formattedDuration)", pause.target.scope
            )
        case .resume(let target): ("resume \(target)", target.scope)
        case .forget(let target): ("forget \(target)", target.scope)
        case .forgetInStates(let selection, let states):
            ("forget \(selection), if \(states.map(\.rawValue).sorted().joined(separator: " or "))", .everyone)
        case .record(let isOn): (isOn ? "start recording" : "stop recording", .everyone)
        case .status, .nodes, .matchingNodes, .overview, .review, .groups, .node, .explain, .policies, .whatIf,
            .suggest:
            nil
        }
    }
}

extension NodeTarget {
    fileprivate var scope: PolicyScope { if case .node(let identity) = self { .node(identity) } else { .everyone } }
}
