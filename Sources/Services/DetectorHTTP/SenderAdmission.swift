import HTTPTypes
import PhiAccrual
import PhiDetectorService
import PhiEventLoop
import PhiReceivingService
import PhiRoles

/// Decides who may send a ping or a heartbeat for a node, and keeps a record of it, so that a suspicion can name a refusal.
struct SenderAdmission: Sendable {
    let admission: Admission
    let access: AccessControl
    /// What is sent, for messages: `ping` or `heartbeat`.
    let noun: String

    /// - Parameter node: For which the request is; nil if its URL is invalid.
    /// - Returns: Nil if the request needs no token, and has none.
    func holder(
        of request: HTTPRequest, from caller: Caller, node: () -> NodeIdentity?
    ) throws(Failure) -> AccessRules.Holder? {
        let need: Admission.Need = request.headerFields[.authorization] != nil && admission.hasTokens ? .token : .read
        do {
            let holder = try admission.admit(request, needing: need, from: caller) { node().map { .report($0) } }
            if let holder { return holder }
        } catch {
            if let token = request.headerFields[.authorization]?.split(separator: " ").last {
                access.noteRefusal(of: BearerToken(String(token)))
            }
            throw error
        }
        // Any site can make a browser load a URL, also by a redirect, after which the request seems to come from no site.
        let language = request.headerFields[.acceptLanguage]
        guard ["Sec-Fetch-Site", "Origin", "Referer"].allSatisfy({ request[field: $0] == nil }), language ?? "*" == "*"
        else {
            throw refusal(.forbidden, at: caller.address, "a browser cannot send a \(noun) without a token: use curl")
        }
        return nil
    }

    /// - Throws: If the holder's patterns do not cover the node.
    func check(_ holder: AccessRules.Holder?, sendingFor node: NodeIdentity, from address: String?) throws(Failure) {
        guard let holder, !holder.rights.mayPublish(for: node) else { return }
        let reason =
            holder.isInvited
            ? "the token's invitation does not cover \(node): make another one with 'phi invite --http'"
            : "the token needs a pattern that covers \(node) in the file 'tokens'"
        access.problems.noteRefusal(
            of: .node(node), holder: holder.fingerprint, at: MonotonicClock.now, "\(node) is refused: \(reason)")
        throw refusal(.forbidden, by: holder.name, at: address, reason)
    }

    /// The detector has accepted what was sent for the node.
    func noteAdmission(of node: NodeIdentity, with holder: AccessRules.Holder?) {
        guard let holder else { return access.noteAdmissionWithoutKey(of: node) }
        access.noteAdmission(of: node, with: holder, from: nil, isWatched: true)
    }

    func refusal(_ status: HTTPResponse.Status, by name: String? = nil, at address: String?, _ reason: String)
        -> Failure
    {
        access.audit.refuse(
            .token, by: name, at: address, "Refused a \(noun) from \(address ?? "localhost"): \(reason).")
        return Failure(status, .forbidden, reason)
    }
}

extension Failure {
    /// Nil if the detector has accepted the ping or the heartbeat.
    ///
    /// - Parameter shardAdvice: What to do if another detector watches the node.
    init?(_ outcome: PingOutcome, shardAdvice: String) {
        switch outcome {
        case .accepted, .registered: return nil
        case .otherShard:
            self.init(.misdirectedRequest, .refused, "the node is in the shard of another detector: \(shardAdvice)")
        case .refused(let limit):
            self.init(.tooManyRequests, .busy, "the node is new, and the detector has reached \(limit.rawValue)")
        case .notShared:
            self.init(
                .serviceUnavailable, .refused, "the detector cannot reach its cluster: try again, or try another one")
        case .noAnswer: self = .noAnswer
        }
    }
}
