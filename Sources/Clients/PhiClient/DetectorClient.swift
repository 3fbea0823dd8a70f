import PhiAccrual
import PhiEventLoop
import PhiInvitations
import PhiZeroMQ

/// Asks a detector about its nodes, and changes how it watches them.
///
/// ```swift
/// let detector = try DetectorClient()
/// print(try await detector.explain(NodeIdentity(group: "edge", name: "edge-1")).sentences)
/// ```
///
/// Requests are sent one after the other. Each throws `ControlError` if the detector refuses, `NoAnswer` if it does not answer in time,
/// `HandshakeFailure` if the keys do not fit, and `CancellationError` as soon as the task is cancelled. The time is three seconds, and a minute for `tune`. It begins when earlier requests are done.
public final class DetectorClient: Sendable {
    private let thread: ResourceThread<ControlClient>

    /// Finds the detector, or the detectors of a cluster, as the command `phi` does. They need not run yet.
    /// - Throws: `ZeroMQError` if the first endpoint cannot be used.
    public convenience init() throws(ZeroMQError) { try self.init(anyOf: []) }

    /// - Parameter endpoint: Where the detector answers requests. It need not run yet.
    /// - Throws: `ZeroMQError` if the endpoint cannot be used.
    public convenience init(at endpoint: Endpoint) throws(ZeroMQError) { try self.init(anyOf: [endpoint]) }

    /// A client of a cluster. It turns to the next detector if one cannot be reached, and after a request that got no answer.
    ///
    /// - Parameter detectors: Where they answer requests. If the list is empty, they are found as by `init()`.
    /// - Throws: `ZeroMQError` if the first endpoint cannot be used.
    public init(anyOf detectors: [Endpoint]) throws(ZeroMQError) {
        let found = DetectorSearch(for: .control, note: printWarning).connections(given: detectors)
        thread = try ResourceThread(name: "phi-requests", owning: ControlClient(anyOf: found), until: WakeUp())
    }

    /// What the detector does at present: its policies, its limits, and what it received.
    public func status() async throws -> StatusAnswer { try await request(.status) }

    /// All nodes that the detector knows, with their verdicts.
    public func nodes() async throws -> [NodesAnswer.Node] {
        try await run { client in try client.nodes(within: .seconds(3)) }
    }

    /// Why a node is trusted or suspected, with its last events.
    public func explain(_ node: NodeIdentity) async throws -> ExplainAnswer { try await request(.explain(node)) }

    /// A node's present φ, and its threshold and timeout at a level.
    /// - Parameter level: Nil for the first level.
    public func suspicion(of node: NodeIdentity, level: String? = nil) async throws -> NodeSuspicion {
        let answer = try await explain(node)
        return try NodeSuspicion(of: answer.node, at: level ?? answer.levels.first?.name ?? "")
    }

    /// Announces a planned absence: the node is not suspected while it lasts.
    ///
    /// A paused node that falls silent is no member until it is heard again. But if this process has the node's `HeartbeatPublisher`,
    /// the node stays a member until the pause ends, or its connection closes.
    ///
    /// - Parameters:
    ///   - duration: Above 0, at most 366 days.
    ///   - reason: One line for people; at most 200 bytes.
    /// - Returns: When the absence ends.
    @discardableResult
    public func pause(_ node: NodeIdentity, for duration: Duration, reason: String = "") async throws -> Timestamp {
        let pause = try PauseRequest(.node(node), for: duration, isOwn: OwnNodes.contains(node), reason: reason)
        let answer: PauseAnswer = try await request(.pause(pause))
        return answer.until
    }

    /// Pauses only the alerts of a node. The node is suspected as usual, so hooks run. People learn of its death when the pause ends.
    ///
    /// The parameters and the result are those of `pause`.
    @discardableResult
    public func pauseAlerts(of node: NodeIdentity, for duration: Duration, reason: String = "") async throws
        -> Timestamp
    {
        let pause = try PauseRequest(.node(node), for: duration, isAlertsOnly: true, reason: reason)
        let answer: PauseAnswer = try await request(.pause(pause))
        return answer.until
    }

    /// Ends a planned absence, and a pause of alerts.
    /// - Returns: Whether there was one.
    @discardableResult
    public func resume(_ node: NodeIdentity) async throws -> Bool {
        let answer: ResumeAnswer = try await request(.resume(.node(node)))
        return answer.wasPaused
    }

    /// Makes the detector forget a node that will not come back, with all that it learned about it.
    public func forget(_ node: NodeIdentity) async throws {
        let _: ForgetAnswer = try await request(.forget(.node(node)))
    }

    /// Sets the policy of a level while the detector runs.
    ///
    /// - Parameters:
    ///   - level: Its name, such as `suspect`.
    ///   - policy: Nil removes what was set earlier in this way.
    ///   - group: Only for the nodes of this group; nil for all nodes.
    /// - Returns: The policy that is now in force, and the timeouts that it gives.
    @discardableResult
    public func tune(level: String, to policy: Policy?, group: String? = nil) async throws -> TuneAnswer {
        let scope = try group.map { name throws(InvalidName) in try PolicyScope(groupNamed: name) } ?? .everyone
        let request = TuneRequest(level: level, policy: policy, scope: scope)
        // All nodes get their new timeouts first: some seconds with a hundred thousand young ones.
        return try await self.request(.tune(request), within: .seconds(60))
    }

    package func request<Answer: Codable & Sendable>(
        _ request: DetectorRequest, within timeout: Duration = .seconds(3)
    ) async throws -> Answer {
        try await run { client in try client.request(request, within: timeout) }
    }

    package func events(_ query: EventQuery) async throws -> [EventMessage] {
        let answer: EventsAnswer<EventMessage> = try await run {
            try $0.request(ControlFrame(.events(query)), within: .seconds(3))
        }
        return answer.events
    }

    private func run<Answer: Sendable>(
        _ body: @escaping @Sendable (inout ControlClient) throws -> sending Answer
    ) async throws -> Answer {
        // The thread lives as long as this value.
        guard let answer = try await thread.run(body) else { throw CancellationError() }
        return answer
    }
}
