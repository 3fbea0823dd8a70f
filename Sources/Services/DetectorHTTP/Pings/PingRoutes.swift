import HTTPTypes
import HummingbirdCore
import NIOCore
import PhiAccrual
import PhiDetectorService
import PhiEventLoop
import PhiHeartbeatProtocol
import PhiReceivingService
import PhiRoles

/// Admits pings, passes them to the detector, and answers as the service does whose form the URL has. No path reaches a log.
struct PingRoutes: Sendable {
    let detector: ServedDetector
    let admission: Admission
    let access: AccessControl

    /// - Parameter age: For how long the request has waited in the system's queues.
    func response(to request: HTTPRequest, at url: PingURL, body: [UInt8], age: Duration, from address: String?) async
        -> Response
    {
        var response: Response
        do {
            let isCreated = try await accept(request, at: url, body: body, age: age, from: address)
            let hasLostStore = detector.monitor?.hasLostStore == true
            response = url.dialect.success(isCreated: isCreated, hasLostStore: hasLostStore)
        } catch {
            response = url.dialect.response(to: Failure(error))
        }
        if response.status == .methodNotAllowed { response.headers[.allow] = "GET, HEAD, POST" }
        if response.status.code == 429 || response.status.code == 503 { response.headers[.retryAfter] = "1" }
        // Whoever has the secret may use it from a page.
        if url.secret != nil { response.headers[.accessControlAllowOrigin] = "*" }
        return response
    }

    /// - Returns: Whether the client asked to create a node, and that is new.
    private func accept(_ request: HTTPRequest, at url: PingURL, body: [UInt8], age: Duration, from address: String?)
        async throws
        -> Bool
    {
        guard [.get, .head, .post].contains(request.method) || url.dialect == .kuma && request.method != .options else {
            throw Failure(.methodNotAllowed, .unknownRequest, "this method is not allowed: use GET, HEAD, or POST")
        }
        // The secret may be revoked while the ping is delivered.
        let owner = url.secret.flatMap { access.rules[pingSecret: $0] }
        let target = try url.secret.map { try self.target(of: $0, from: address) }
        let holder = target == nil ? try holder(of: request, from: address) : nil
        let asked = try url.request(for: target, body: body, agent: request.headerFields[.userAgent])
        var isNew = false
        if let ping = asked.ping {
            isNew = try await deliver(ping, age: age, of: holder, from: address)
            if let sender = holder ?? owner {
                access.noteAdmission(of: ping.node.identity, with: sender, from: nil, isWatched: true)
            } else if target == nil {
                access.noteAdmissionWithoutKey(of: ping.node.identity)
            }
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
        if let holder, !holder.rights.mayPublish(for: ping.node.identity) {
            let reason = "the token needs a pattern that covers \(ping.node.identity) in the file 'tokens'"
            access.problems.noteRefusal(
                of: .node(ping.node.identity), holder: holder.fingerprint, at: MonotonicClock.now,
                "\(ping.node.identity) is refused: \(reason)")
            throw refusal(.forbidden, by: holder.name, at: address, reason)
        }
        let (phase, monitor) = detector.state.withLock { $0 }
        switch phase == .running ? await monitor?.send(ping, age: age) ?? .noAnswer : .noAnswer {
        case .accepted: return false
        case .registered: return true
        case .otherShard:
            throw Failure(
                .misdirectedRequest, .refused, "the node is in the shard of another detector: send the ping there")
        case .refused(let limit):
            throw Failure(.tooManyRequests, .busy, "the node is new, and the detector has reached \(limit.rawValue)")
        case .notShared:
            throw Failure(
                .serviceUnavailable, .refused, "the detector cannot reach its cluster: try again, or try another one")
        case .noAnswer: throw Failure.noAnswer
        }
    }

    private func target(of secret: String, from address: String?) throws(Failure) -> PingTarget {
        let holder = access.rules[pingSecret: secret]
        if let target = holder?.rights.pinged { return target }
        let reason =
            holder?.lapse
            ?? "unknown secret: add the line of 'phi keygen --ping' to \(access.settings.place(of: .pings))"
        access.noteRefusal(of: BearerToken(secret))
        _ = refusal(.notFound, by: holder?.name, at: address, reason)
        throw Failure(.notFound, .unknownNode, "not found")
    }

    /// - Returns: Nil if the request needs no token, and has none.
    private func holder(of request: HTTPRequest, from address: String?) throws(Failure) -> AccessRules.Holder? {
        let need: Admission.Need = request.headerFields[.authorization] != nil && admission.hasTokens ? .token : .read
        do {
            if let holder = try admission.admit(request, needing: need, from: address) { return holder }
        } catch {
            if let token = request.headerFields[.authorization]?.split(separator: " ").last {
                access.noteRefusal(of: BearerToken(String(token)))
            }
            throw error
        }
        // Any site can make a browser load a URL, also by a redirect, after which the request seems to come from no site.
        let language = request.headerFields[.acceptLanguage]
        guard ["Sec-Fetch-Site", "Origin", "Referer"].allSatisfy({ request[field: $0] == nil }), language ?? "*" == "*"
        else { throw refusal(.forbidden, at: address, "a browser cannot send a ping without a token: use curl") }
        return nil
    }

    private func refusal(_ status: HTTPResponse.Status, by name: String? = nil, at address: String?, _ reason: String)
        -> Failure
    {
        access.audit.refuse(.token, by: name, at: address, "Refused a ping from \(address ?? "localhost"): \(reason).")
        return Failure(status, .forbidden, reason)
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
