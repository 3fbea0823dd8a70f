import HTTPTypes
import PhiDetectorService
import PhiEvents
import PhiReceivingService
import PhiRoles

/// Admits the calls of `/heartbeat`, and passes them to the detector.
struct HeartbeatRoute: Sendable {
    /// A request that was found valid and allowed.
    struct Checked: Sendable {
        let request: HTTPRequest
        fileprivate let call: HeartbeatCall
        fileprivate let holder: AccessRules.Holder?
        /// The version of the rules that have allowed it.
        fileprivate let rules: Int

        /// The interval that it announces, in nanoseconds; 0 if none.
        var interval: Int64 { call.interval }
    }
    private let detector: ServedDetector
    private let senders: SenderAdmission

    init(of detector: ServedDetector, _ admission: Admission, _ access: AccessControl) {
        self.detector = detector
        senders = SenderAdmission(admission: admission, access: access, noun: "heartbeat")
    }

    func check(_ request: HTTPRequest, body: [UInt8], from caller: Caller) throws -> Checked {
        guard [.get, .head, .post].contains(request.method) else {
            throw Failure(.methodNotAllowed, .unknownRequest, "this method is not allowed: use GET, HEAD, or POST")
        }
        let rules = senders.access.version
        let address = caller.address
        let holder = try senders.holder(of: request, from: caller) {
            try? HeartbeatURL.call(to: request.path ?? "", body: body).node.identity
        }
        var call = try HeartbeatURL.call(to: request.path ?? "", body: body)
        call.address = address
        call.isForwarded = request.isForwarded
        try senders.check(holder, sendingFor: call.node.identity, from: address)
        return Checked(request: request, call: call, holder: holder, rules: rules)
    }

    /// Whether a check holds for a further request of its connection too. A sender repeats the same request each time, and checking it
    /// costs more than all the rest.
    func holds(_ checked: Checked, for request: HTTPRequest) -> Bool {
        checked.call.report == .alive && checked.rules == senders.access.version && checked.request == request
    }

    /// - Returns: Nil if the call waits for the detector. Another thread then passes its outcome to `answer`.
    func send(_ checked: Checked, answer: @escaping @Sendable (PingOutcome) -> Void) -> PingOutcome? {
        let (phase, monitor) = detector.state.withLock { $0 }
        guard phase == .running, let monitor else { return .noAnswer }
        return monitor.send(checked.call, answer: answer)
    }

    func noteAdmission(of checked: Checked) {
        // A goodbye may be for an unknown node, of which no record must stay.
        if checked.call.report != .leaving {
            senders.noteAdmission(of: checked.call.node.identity, with: checked.holder)
        }
    }
}
