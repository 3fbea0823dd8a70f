import HTTPTypes
import HummingbirdCore
import NIOCore
import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiReceivingService
import PhiRoles

/// Admits pings, passes them to the detector, and answers as the service does whose form the URL has. No path reaches a log.
struct PingRoutes: Sendable {
    private let detector: ServedDetector
    private let senders: SenderAdmission
    private let access: AccessControl

    init(of detector: ServedDetector, _ admission: Admission, _ access: AccessControl) {
        self.detector = detector
        self.access = access
        senders = SenderAdmission(admission: admission, access: access, noun: "ping")
    }

    /// - Parameter age: For how long the request has waited in the system's queues.
    func response(to request: HTTPRequest, at url: PingURL, body: [UInt8], age: Duration, from caller: Caller) async
        -> Response
    {
        var response: Response
        do {
            let isCreated = try await accept(request, at: url, body: body, age: age, from: caller)
            let hasLostStore = detector.monitor?.hasLostStore == true
            response = url.dialect.success(isCreated: isCreated, hasLostStore: hasLostStore)
        } catch {
            let failure = Failure(error)
            response = url.dialect.response(to: failure)
            for field in failure.senderFields { response.headers[field.name] = field.value }
        }
        // Whoever has the secret may use it from a page.
        if url.secret != nil { response.headers[.accessControlAllowOrigin] = "*" }
        return response
    }

    /// - Returns: Whether the client asked to create a node, and that is new.
    private func accept(_ request: HTTPRequest, at url: PingURL, body: [UInt8], age: Duration, from caller: Caller)
        async throws
        -> Bool
    {
        guard [.get, .head, .post].contains(request.method) || url.dialect == .kuma && request.method != .options else {
            throw Failure(.methodNotAllowed, .unknownRequest, "this method is not allowed: use GET, HEAD, or POST")
        }
        let address = caller.address
        // The secret may be revoked while the ping is delivered.
        let owner = url.secret.flatMap { access.rules[pingSecret: $0] }
        let target = try url.secret.map { try self.target(of: $0, from: address) }
        let node = { try? url.request(for: nil, body: [], agent: nil).ping?.node.identity }
        let holder = target == nil ? try senders.holder(of: request, from: caller, node: node) : nil
        let asked = try url.request(for: target, body: body, agent: request.headerFields[.userAgent])
        var isNew = false
        if let ping = asked.ping {
            isNew = try await deliver(ping, age: age, of: holder, from: address)
            if owner != nil || target == nil { senders.noteAdmission(of: ping.node.identity, with: holder ?? owner) }
        }
        if let problem = asked.problem {
            throw ControlError(
                .malformed, url.dialect == .native ? "\(problem) (the ping counts without this parameter)" : problem)
        }
        return isNew && asked.asksToCreate
    }

    /// - Returns: Whether the node is new.
    private func deliver(_ ping: Ping, age: Duration, of holder: AccessRules.Holder?, from address: String?)
        async throws -> Bool
    {
        try senders.check(holder, sendingFor: ping.node.identity, from: address)
        let (phase, monitor) = detector.state.withLock { $0 }
        let outcome = phase == .running ? await monitor?.send(ping, age: age) ?? .noAnswer : .noAnswer
        if let failure = Failure(outcome, shardAdvice: "send the ping there") { throw failure }
        return outcome == .registered
    }

    private func target(of secret: String, from address: String?) throws(Failure) -> PingTarget {
        let holder = access.rules[pingSecret: secret]
        if let target = holder?.rights.pinged { return target }
        let reason =
            holder?.lapse
            ?? "unknown secret: add the line of 'phi keygen --ping' to \(access.settings.place(of: .pings))"
        access.noteRefusal(of: BearerToken(secret))
        _ = senders.refusal(.notFound, by: holder?.name, at: address, reason)
        throw Failure(.notFound, .unknownNode, "not found")
    }
}

extension PingURL.Dialect {
    private static let text = "text/plain; charset=utf-8"
    private static let bodyLimit = HTTPField.Name("Ping-Body-Limit")

    /// A ping that is not persisted has arrived all the same. An error would make the job repeat it, or fail.
    fileprivate func success(isCreated: Bool, hasLostStore: Bool) -> Response {
        guard self != .kuma else {
            return Response(json: Array((hasLostStore ? #"{"ok":true,"persisted":false}"# : #"{"ok":true}"#).utf8))
        }
        var status: HTTPResponse.Status = isCreated ? .created : .ok
        var body = isCreated ? "Created" : "OK"
        if hasLostStore {
            body += " (not persisted)"
            // Some clients of Healthchecks would take this status for a failure.
            if self == .native { status = .accepted }
        }
        if self == .native { body += "\n" }
        var response = Response(status, Self.text, ByteBuffer(string: body))
        // Clients that heed it send the end of a longer output.
        if let name = Self.bodyLimit { response.headers[name] = "10000" }
        return response
    }

    fileprivate func response(to failure: Failure) -> Response {
        struct Refusal: Encodable {
            var ok = false
            let msg: String
        }
        switch self {
        case .native: return failure.response
        case .healthchecks: return Response(failure.status, Self.text, ByteBuffer(string: failure.error.message))
        case .kuma:
            // Uptime Kuma has only 404. What is worth another try keeps its status.
            let status = failure.status == .badRequest ? .notFound : failure.status
            return Response(status, json: (try? WireJSON.encode(Refusal(msg: failure.error.message))) ?? [])
        }
    }
}
