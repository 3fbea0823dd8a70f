/// The answer to one request of an HTTP probe, as far as it has arrived.
package struct HTTPAnswer: Sendable {
    package enum Verdict: Hashable, Sendable {
        case end(ProbeOutcome)
        case follow(HTTPLocation.URL)
    }

    private let check: HTTPCheck
    private let request: ProbeRequest
    /// Nil until the headers are complete.
    private var head: HTTPOutcome?
    private var body: BodySearch

    package init(to check: HTTPCheck, in request: ProbeRequest) {
        self.check = check
        self.request = request
        body = BodySearch(for: check.expect)
    }

    package var hasHead: Bool { head != nil }

    /// Whether the rest of the body is not worth reading.
    package var hasEnough: Bool { body.hasEnough }

    /// Whether no further byte can change the verdict. Kubelet also reads the start of the body, and fails if that breaks off.
    package var isDecided: Bool { request.probe.isOfURL && hasHead && body.isSettled }

    /// - Parameter location: Nil if the answer has no such header.
    package mutating func read(status: Int, location: HTTPLocation?) {
        let redirects = request.redirect?.count ?? 0
        head = HTTPOutcome(status: status, location: location, to: check, of: request.host, redirects: redirects)
        if [401, 403].contains(status), head == .failure("status \(status)"), lacksSecrets {
            head = .failure("status \(status) to a request without the password and headers")
        }
        if case .success = head { return }
        body = BodySearch(for: "")
    }

    package mutating func read(_ piece: some Collection<UInt8>) { body.read(piece) }

    /// It holds once the answer is decided, or has ended.
    package var verdict: Verdict {
        switch head {
        case nil: return .end(.failure("the answer ends within its headers"))
        case .follow(let url): return .follow(url)
        case .failure(let reason): return .end(.failure(reason))
        case .success(let warning):
            let outcome = body.outcome(warning: warning)
            // Kubelet warns of a redirect that it does not follow. For a URL, the user has asked for that.
            return .end(outcome.isSuccess && request.probe.isOfURL ? .success() : outcome)
        }
    }

    private var lacksSecrets: Bool {
        guard let url = request.redirect?.url, check.credentials != nil || !check.headers.isEmpty else { return false }
        return !check.sendsSecrets(to: url, from: request.host)
    }
}
