import PhiEvents

extension Receiver.Kind {
    package static let alive = Self(Alive())
}

/// A dead man's switch: a service that raises an alarm when Phi stops calling it.
struct Alive: Channel {
    /// Healthchecks.io answers a call that it has ignored with status 200 and one of these texts.
    ///
    /// Source: Healthchecks.io, “Pinging API”.
    private static let refusalsOfHealthchecks = ["OK (not found)", "OK (rate limited)"]
    /// Uptime Kuma begins each refusal like this (`server/routers/api-router.js`).
    private static let refusalOfKuma = "{\"ok\":false"

    let traits = Traits(
        memory: .none, batching: .none, rateLimit: .init(interval: .milliseconds(100), burst: 50),
        repeatInterval: .seconds(60))
    let head = ReceiverOption.url("alive")
    let options: [ReceiverOption] = [.bearerToken, .caFile, .every(upTo: .seconds(86_400))]

    func request(for delivery: Delivery, at time: Timestamp) -> Request {
        var request = Request(to: delivery.receiver.target)
        request.setBearerToken(delivery.receiver.secret)
        return request
    }

    func outcome(of answer: HTTPAnswer) -> Outcome {
        let isIgnored =
            Self.refusalsOfHealthchecks.contains(answer.body)
            || answer.body.filter { $0 != " " }.hasPrefix(Self.refusalOfKuma)
        guard answer.usualOutcome == .accepted, isIgnored else { return answer.usualOutcome }
        // Healthchecks.io counts more than five calls a minute as too many.
        return .unavailable("it ignored the call, and answered \(answer.body)", retryAfter: .seconds(15))
    }
}
